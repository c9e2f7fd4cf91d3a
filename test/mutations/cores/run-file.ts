/** Runs a test file in this process with Vitest's own runner, as often as needed. Only the test file is loaded anew. */
import { pathToFileURL } from 'node:url'
import { TestRunner, type RunnerTestCase as Test, type VitestTestRunner as VitestRunner } from 'vitest'
import { startTests } from 'vitest/internal/browser'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'

export interface RunOptions {
  /** The tests to run, each with the time after which it counts as hanging. By default all, without a limit. */
  readonly limitsMs?: ReadonlyMap<string, number>
  /** Called when a test has ended, and without an ID for the code outside of tests. */
  readonly onEnd?: (test: string | undefined, tookMs: number) => void
}

const config = {
  root: process.cwd(),
  setupFiles: [],
  tags: [],
  sequence: { hooks: 'stack' },
  maxConcurrency: 1,
  testTimeout: 0,
  hookTimeout: 0,
} as unknown as VitestRunner['config']

let loads = 0
let failure: string | undefined
process.on('uncaughtException', (error) => (failure ??= String(error)))

// A test that was given up would otherwise advance its clock forever, and cost a new process.
const { advanceUntil } = ManualClock.prototype
ManualClock.prototype.advanceUntil = function (this: ManualClock, reached, stepMs) {
  const reachedInTime = (): boolean => {
    if (failure !== undefined) throw new Error('given up')
    return reached()
  }
  return advanceUntil.call(this, reachedInTime, stepMs)
}

/** Leaves out the waits for a processor, or a busy machine would kill mutants. */
function ownTimeMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000 + performance.eventLoopUtilization().idle
}

async function runWithin(test: Test, limitMs: number): Promise<void> {
  const untilMs = ownTimeMs() + limitMs
  const { promise: hanging, reject } = Promise.withResolvers()
  const timer = setInterval(() => ownTimeMs() > untilMs && reject(new Error('it hangs')), 50)
  try {
    await Promise.race([TestRunner.getTestFn(test)(), hanging])
  } finally {
    clearInterval(timer)
  }
}

/** Stops at the first failure, and returns its description. */
export async function runFile(file: string, { limitsMs, onEnd }: RunOptions): Promise<string | undefined> {
  failure = undefined
  let beganMs = 0
  const [ran] = await startTests([file], {
    config,
    importFile: () => import(`${pathToFileURL(file).href}?${++loads}`),
    onBeforeRunTask(test) {
      if (failure !== undefined || limitsMs?.has(test.id) === false) test.mode = 'skip'
      onEnd?.(undefined, 0)
      beganMs = ownTimeMs()
    },
    runTask: (test) => runWithin(test, limitsMs?.get(test.id) ?? Infinity),
    onAfterRunTask({ id, name, result }) {
      if (result?.state === 'fail') failure ??= `${name}: ${result.errors?.[0]?.message}`
      onEnd?.(id, ownTimeMs() - beganMs)
    },
  })
  await settle()
  return failure ?? (ran?.result?.state === 'fail' ? String(ran.result.errors?.[0]?.message) : undefined)
}
