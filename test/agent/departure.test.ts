import { expect, test } from 'vitest'
import { Departure } from '../../src/agent/departure.ts'
import type { Pools } from '../../src/agent/membership/pools.ts'

type Server = ConstructorParameters<typeof Departure>[0]['server']

function aDeparture(server?: Server): { readonly departure: Departure; readonly steps: readonly string[] } {
  const steps: string[] = []
  const does = (step: string) => async (): Promise<void> => void steps.push(step)
  const pools = { lan: { leave: does('leave') }, wan: undefined } as unknown as Pools
  const local = { prepareRestart: () => {}, stop: does('stop') }
  return { departure: new Departure({ server, pools, local }, { holdMs: 0 }), steps }
}

const aServer = ({ mayLeave }: { readonly mayLeave: boolean }): Server => ({
  prepareLeave: async () => {},
  prepareStop: async () => mayLeave,
  resign: async () => {},
  removed: async () => {},
})

test('an agent sends nothing to the catalog after it has announced its departure', async () => {
  const { departure, steps } = aDeparture()
  await departure.leave(false)
  expect(steps).toEqual(['stop', 'leave'])
})

test('on a signal, a server leaves only if the others do not need its vote', async () => {
  const needed = aDeparture(aServer({ mayLeave: false }))
  await expect(needed.departure.leaveOnSignal()).rejects.toMatchObject({ code: 'agent.needed' })
  expect(needed.steps).toEqual([])

  const removed = aDeparture(aServer({ mayLeave: true }))
  await removed.departure.leaveOnSignal()
  expect(removed.steps).toEqual(['stop', 'leave'])
})
