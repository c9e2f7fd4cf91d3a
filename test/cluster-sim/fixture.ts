/** What the tests of the simulator share. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect } from 'vitest'
import { buildBundles, type Edits } from './host/bundle.ts'
import { lastRelease, type Bundles } from './host/world.ts'
import { Search } from './search/search.ts'
import { commandFor, storyOf } from './search/story.ts'
import { Worker } from './search/workers.ts'

export interface Fixture {
  build(edit?: Edits): Promise<Bundles>
  newWorker(): Worker
}

/** Bundles in a temporary folder, and workers, which all end with the test file. */
export function useSimulator(): Fixture {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-cluster-sim-'))
  const workers: Worker[] = []
  let released: Promise<Bundles> | undefined
  afterAll(async () => {
    await Promise.all(workers.map((worker) => worker.stop()))
    rmSync(folder, { recursive: true })
  })
  return {
    build: async (edit) => ({
      ...(await (released ??= buildBundles(folder, { releases: [lastRelease] }))),
      ...(await buildBundles(folder, { releases: ['current'], ...(edit && { edit }) })),
    }),
    newWorker: () => workers[workers.push(new Worker()) - 1] as Worker,
  }
}

/** Until the first unexpected failure. */
export async function searchTenSeeds(firstSeed: number, bundles: Bundles, worker: Worker): Promise<Search> {
  const search = new Search(bundles, { firstSeed, runs: 10, minutes: Infinity, keepsGoing: false })
  await search.run([worker], () => {})
  return search
}

/** Ten seeds keep every promise, apart from expected failures. */
export async function expectSoundSeeds(firstSeed: number, bundles: Bundles, worker: Worker): Promise<void> {
  expectSound(await searchTenSeeds(firstSeed, bundles, worker), 10)
}

export function expectSound(search: Search, runs: number): void {
  const stories = search.unexpected.map(
    (outcome) => `${storyOf(outcome)}\n${commandFor({ seed: outcome.plan.seed, plain: [] })} --shrink`,
  )
  expect(stories.join('\n')).toBe('')
  expect(search.totals.steps).toBeGreaterThan(5 * runs)
  expect(search.totals.answers).toBeGreaterThan(1_000 * runs)
  expect(search.abandonedSeeds).toEqual([])
  expect(search.judgements.histories.undecided).toBe(0)
}
