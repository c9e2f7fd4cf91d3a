/** The process in which mutants run. It reports a verdict for each, and exits when one has damaged it. */
import { once } from 'node:events'
import { globSync, readFileSync } from 'node:fs'
import { registerHooks, stripTypeScriptTypes } from 'node:module'
import { relative } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { runFile } from './run-file.ts'
import { instrumentAll, type Core, type NamesByFile } from './table.ts'

export interface Job {
  readonly core: Core
  readonly names: NamesByFile | undefined
  readonly mutants: readonly string[]
}

export type Verdict = 'killed' | 'survived' | 'uncovered'
/** Without a verdict, the mutant is about to run, or still running. */
export type Progress = readonly [mutant: string, verdict?: Verdict]

interface TestCoverage {
  readonly file: string
  readonly id: string
  readonly tookMs: number
  readonly reached: ReadonlySet<string>
}

const [{ core, names, mutants }] = (await once(process, 'message')) as [Job]
const testFiles = globSync(core.tests.map((pattern) => `test/${pattern}.test.ts`)).toSorted()
const scripts = new Map([
  ...[...instrumentAll(core, names)].map(([file, { code }]) => [file, code] as const),
  ...testFiles.map((file) => [file, stripTypeScriptTypes(readFileSync(file, 'utf8'))] as const),
])
registerHooks({
  load(url, context, nextLoad) {
    const source = url.startsWith('file:') && scripts.get(relative('.', fileURLToPath(url)))
    return source ? { format: 'module', source, shortCircuit: true } : nextLoad(url, context)
  },
})

let active: string | undefined
let calls = 0
/** More calls of `isMutant` mean an endless loop. */
let callsMax = Infinity
let reached: Set<string> | undefined
Object.assign(globalThis, {
  isMutant(id: string): boolean {
    reached?.add(id)
    if (++calls > callsMax) throw new Error('endless loop')
    return id === active
  },
})

async function measureCoverage(file: string): Promise<readonly TestCoverage[]> {
  const tests: TestCoverage[] = []
  let bySetup = new Set<string>()
  const lately = (reached = new Set<string>())
  const onEnd = (id: string | undefined, tookMs: number): void => {
    if (id === undefined) bySetup = bySetup.union(lately)
    else tests.push({ file, id, tookMs, reached: bySetup.union(lately) })
    lately.clear()
  }
  const failure = await runFile(file, { onEnd })
  reached = undefined
  if (failure === undefined) return tests
  console.error(`${file} fails even without a mutant: ${failure}`)
  return process.exit(1)
}

/** Returns the test that has failed. */
async function run(file: string, tests: readonly TestCoverage[], mutant?: string) {
  let last = tests[0]
  active = mutant
  calls = 0
  const failure = await runFile(file, {
    limitsMs: new Map(tests.map(({ id, tookMs }) => [id, 400 + 4 * tookMs])),
    onEnd(id) {
      last = tests.find((test) => test.id === id) ?? last
      // Hundreds of passing tests may outlast the watchdog, which would count a survivor as killed.
      if (id !== undefined && mutant !== undefined) void report(mutant)
    },
  })
  active = undefined
  return failure === undefined ? undefined : last
}

/** Whether a test that was given up still keeps the event loop busy. */
async function isSpinning(): Promise<boolean> {
  const before = performance.eventLoopUtilization()
  for (let tries = 0; tries < 50 && performance.eventLoopUtilization(before).idle === 0; tries++)
    await sleep(2)
  return performance.eventLoopUtilization(before).idle === 0
}

const costMs = (tests: readonly TestCoverage[]): number => tests.reduce((sum, { tookMs }) => sum + tookMs, 0)

async function judge(mutant: string, coverage: readonly TestCoverage[]): Promise<Verdict> {
  const covering = coverage.filter((test) => test.reached.has(mutant))
  const byFile = [...Map.groupBy(covering, ({ file }) => file)]
  for (const [file, tests] of byFile.toSorted(
    ([, a], [, b]) => costMs(a) / a.length - costMs(b) / b.length,
  )) {
    const killer = await run(file, tests, mutant)
    if (!killer) continue
    // A mutant can leave a wrong value in a cache. The test would then fail for all later mutants, which would count as killed.
    if ((await isSpinning()) || (await run(file, [killer]))) process.exit(1)
    return 'killed'
  }
  return covering.length > 0 ? 'survived' : 'uncovered'
}

const report = (...progress: Progress) => new Promise((resolve) => process.send?.(progress, resolve))

const coverage: TestCoverage[] = []
for (const file of testFiles) coverage.push(...(await measureCoverage(file)))
callsMax = 1_000_000 + 5 * calls
for (const mutant of mutants) {
  await report(mutant)
  await report(mutant, await judge(mutant, coverage))
}
process.exit(0)
