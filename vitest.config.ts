import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { LongestFirst } from './test/support/longest-first.ts'
import { groups } from './test/suites.ts'

const processors = availableParallelism()
const inProcess = { maxWorkers: processors + 1, sequence: { groupOrder: 1 } }
const globalSetup = 'test/support/build-bundle.ts'
/** Process tests mainly wait, so more of them run than there are processors. */
const waiting = { globalSetup, maxWorkers: Math.min(2 * processors, 8) }

const projects = [
  // Loading the sources again for each file would take as long as the tests.
  { name: 'unit', include: groups.unit, ...inProcess, isolate: false },
  { name: 'isolated', include: groups.isolated, ...inProcess },
  { name: 'shared', include: groups.shared, ...waiting, sequence: { groupOrder: 2 } },
  { name: 'browser', include: groups.browser, ...waiting, sequence: { groupOrder: 3 } },
  { name: 'alone', include: groups.alone, globalSetup, maxWorkers: 1, sequence: { groupOrder: 4 } },
]

export default defineConfig({
  test: {
    // The report at the end of a run has no diffs, so its messages must contain the values.
    chaiConfig: { truncateThreshold: 2_000 },
    // Generous: a timeout is there to end what hangs, never to measure speed.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    // CommonJS packages look here as they look to Node.
    deps: { interopDefault: false },
    sequence: { sequencer: LongestFirst },
    projects: projects.map((test) => ({ extends: true, test })),
  },
})
