import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { filesMax, filesMin } from './test/support/admission.ts'
import { LongestFirst } from './test/support/longest-first.ts'
import { groups } from './test/suites.ts'

// Workers inherit it. Without it, each strips the types of all that it imports again.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/tests')

const inProcess = { maxWorkers: availableParallelism() + 1, sequence: { groupOrder: 1 } }
const globalSetup = 'test/support/build-bundle.ts'

/** Node.js loads the files itself. Vite would transform each, and turn each use of an import into a call; only mocks need that. */
const native = { experimental: { viteModuleRunner: false, nodeLoader: false } }

/** Programs of other languages are built to run once, so their tools leave out what pays off later. */
const quickBuilds = {
  MAVEN_OPTS: `${process.env['MAVEN_OPTS'] ?? ''} -XX:TieredStopAtLevel=1`.trim(),
  PIP_COMPILE: 'false',
}

const projects = [
  // Loading the sources again for each file would take as long as the tests.
  {
    name: 'unit',
    include: groups.unit,
    ...inProcess,
    isolate: false,
    ...native,
  },
  { name: 'isolated', include: groups.isolated, ...inProcess, ...native },
  { name: 'mocking', include: groups.mocking, ...inProcess },
  // Process tests mainly wait, so more of them run than there are processors. `admission.ts` decides how many.
  {
    name: 'shared',
    include: groups.shared,
    globalSetup: [globalSetup, 'test/support/admission-host.ts'],
    setupFiles: 'test/support/await-admission.ts',
    env: quickBuilds,
    ...native,
    maxWorkers: filesMax,
    sequence: { groupOrder: 2 },
  },
  {
    name: 'browser',
    include: groups.browser,
    globalSetup,
    ...native,
    maxWorkers: filesMin,
    sequence: { groupOrder: 3 },
  },
  {
    name: 'heavy',
    include: groups.heavy,
    globalSetup,
    ...native,
    maxWorkers: 2,
    sequence: { groupOrder: 4 },
  },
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
    setupFiles: ['test/support/cpu-time.ts', 'test/support/save-compile-cache.ts'],
    // Only code that runs in the test processes counts; agents that a test starts are not measured.
    coverage: {
      include: ['src/**/*.ts', 'sdk/src/**/*.ts'],
      exclude: ['src/gen'],
      reporter: ['text-summary', 'html', 'json'],
      reportOnFailure: true,
    },
    tags: [{ name: 'full', description: 'Runs only with --full, before a release.' }],
    sequence: { sequencer: LongestFirst },
    projects: projects.map((test) => ({ extends: true, test })),
  },
})
