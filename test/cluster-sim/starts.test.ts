import { expect, test } from 'vitest'
import { useSimulator } from './fixture.ts'
import { simulate } from './host/simulate.ts'
import type { Bundles } from './host/world.ts'
import { mutations } from './mutations.ts'
import { Site } from './procedures/site.ts'
import { starts, SyncTraffic, type StartProcedure } from './procedures/starts.ts'

const simulator = useSimulator()
const bundles = await simulator.build()

async function follow(procedure: StartProcedure, built: Bundles): Promise<void> {
  const traffic = new SyncTraffic()
  const simulation = { seed: 1, bundles: built, onTrace: traffic.note.bind(traffic) }
  const { outcome } = await simulate(simulation, (world) => procedure(new Site(world, []), traffic))
  if ('error' in outcome) throw outcome.error
}

test.each(Object.entries(starts))('%s', (_, procedure) => follow(procedure, bundles))

test.each([
  ['session-misses-waiting-node', 'the session is created'],
  ['ticket-replaces-every-inventory', 'the returns are confirmed'],
  ['every-start-is-a-storm', 'a lone start does not wait'],
])('a procedure finds the planted bug %s', { tags: 'full' }, async (name, finding) => {
  const built = await simulator.build(mutations[name])
  const followAll = async (): Promise<void> => {
    for (const procedure of Object.values(starts)) await follow(procedure, built)
  }
  await expect(followAll()).rejects.toThrow(finding)
})
