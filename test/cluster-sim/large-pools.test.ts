/** Pools in which every join of a client agent is short, under procedures and the simulator. */
import { expect, test } from 'vitest'
import { ifFull } from '../support/full.ts'
import { useSimulator } from './fixture.ts'
import { simulate } from './host/simulate.ts'
import type { Bundles, SourceEdit } from './host/world.ts'
import { largePools } from './large-pools.ts'
import { mutations } from './mutations.ts'
import { planOf, withLargePools } from './plan.ts'
import { shortJoins } from './procedures/short-joins.ts'
import { Site, type Procedure } from './procedures/site.ts'
import { attempt } from './search/attempt.ts'
import { storyOf } from './search/story.ts'
import { plainSettings } from './settings.ts'

const simulator = useSimulator()
const bundles = await simulator.build(largePools)
const planted = (name: string): Promise<Bundles> =>
  simulator.build([...largePools, mutations[name] as SourceEdit])

async function follow(procedure: Procedure, built: Bundles): Promise<void> {
  const { outcome } = await simulate({ seed: 1, bundles: built }, (world) => procedure(new Site(world, [])))
  if ('error' in outcome) throw outcome.error
}

test.each(Object.entries(shortJoins))('%s', (_, procedure) => follow(procedure, bundles))

test.each([
  ['list-rests-on-short-answer', 'the first list is whole'],
  ['fetch-never-asks-server', 'the first list is answered'],
  ['newcomer-passes-on-short-answer', 'the first list is whole'],
])('a procedure finds the planted bug %s', { tags: 'full' }, async (name, finding) => {
  const built = await planted(name)
  const followAll = async (): Promise<void> => {
    for (const procedure of Object.values(shortJoins)) await follow(procedure, built)
  }
  await expect(followAll()).rejects.toThrow(finding)
})

/** Seed 8 kills each agent. 7 and 29 have a server and a client agent of the last release. */
test.each([8, 7, ...ifFull(14, 29)])('seed %i keeps every promise with short joins', async (seed) => {
  const outcome = await attempt({ plan: withLargePools(planOf(seed)), bundles, keepsLog: true })
  expect(storyOf(outcome)).toMatch(/hasLargePools = true.*Every promise holds\.$/s)
  expect(outcome.log.join('\n')).toContain('fetched the list of members')
})

test('a plan finds the planted bug list-rests-on-short-answer', { tags: 'full' }, async () => {
  const steps = [{ type: 'reinstall', atMs: 50_000, host: 'a', forMs: 70_000, tokenAfterMs: 0 }] as const
  // Three servers would together name nearly all members.
  const settings = { ...plainSettings, servers: 1, latencyMs: 4 } as const
  const built = await planted('list-rests-on-short-answer')
  const broken = new Set<string | undefined>()
  // A short answer is a random sample, which may happen to have all members that the judge expects.
  for (const seed of [16, 17, 18, 19]) {
    const { violation } = await attempt({ plan: withLargePools({ seed, settings, steps }), bundles: built })
    broken.add(violation?.promise)
  }
  broken.delete(undefined)
  expect([...broken]).toEqual(['all-members'])
})
