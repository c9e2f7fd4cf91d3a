import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { groups } from './test/suites.ts'

const processors = availableParallelism()

export default defineConfig({
  test: {
    // The report at the end of a run has no diffs, so its messages must contain the values.
    chaiConfig: { truncateThreshold: 2_000 },
    // Generous: a timeout is there to end what hangs, never to measure speed.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    // CommonJS packages look here as they look to Node.
    deps: { interopDefault: false },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          include: groups.unit,
          // Loading the sources for each file would take as long as the tests.
          isolate: false,
          maxWorkers: processors + 1,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'shared',
          include: groups.shared,
          globalSetup: 'test/support/build-bundle.ts',
          maxWorkers: Math.min(2 * processors, 8),
          sequence: { groupOrder: 2 },
        },
      },
      {
        extends: true,
        test: {
          name: 'alone',
          include: groups.alone,
          globalSetup: 'test/support/build-bundle.ts',
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
})
