import { expect, test } from 'vitest'
import { Departure } from '../../src/agent/departure.ts'
import type { Pools } from '../../src/agent/membership/pools.ts'

test('an agent sends nothing to the catalog after it has announced its departure', async () => {
  const steps: string[] = []
  const does = (step: string) => async (): Promise<void> => void steps.push(step)
  const pools = { lan: { leave: does('leave') }, wan: undefined } as unknown as Pools
  const departure = new Departure(
    { server: undefined, pools, local: { prepareRestart: () => {}, stop: does('stop') } },
    { holdMs: 0 },
  )
  await departure.leave(false)
  expect(steps).toEqual(['stop', 'leave'])
})
