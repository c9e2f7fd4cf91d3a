/**
 * Runs checks and test suites, and ends with a line `N passed, N failed`. `test/suites.ts` lists the suites.
 *
 *     npm test                      types, lint, unit, sim and smoke
 *     npm test -- rest              the other suites of CI; .ci/run installs what they need
 *     npm test -- rest:core         one part of those; the others are rest:e2e and rest:integration
 *     npm test -- prerelease        the suites that CI leaves out, and all files named *.full.test.ts
 *     npm test -- e2e --full        with the files, tests and repetitions that CI leaves out
 *     npm test -- unit              one suite, or several
 *     npm test -- unit test/state   only files whose path contains this
 *     npm test -- unit -t "kv"      options go to vitest
 *     npm test -- --strict          a skipped test fails, unless test/allowed-skips.ts lists it
 *     npm run coverage              unit and sim, or what you name, with a report in coverage/
 */
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { constants, setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { allowedSkips } from '../test/allowed-skips.ts'
import { prereleaseSuites, quickSuites, rest, restParts, suites } from '../test/suites.ts'
import { codeFolders } from './format.ts'
import { failuresIn, type Report } from './test-report.ts'
import { outdatedEntries, skipsIn, type Skip } from './test-skips.ts'

interface Outcome {
  readonly passed: number
  /** A text for each failure. They are repeated at the end, where they are visible. */
  readonly failures: readonly string[]
  readonly skips?: readonly Skip[]
}

const bin = join(import.meta.dirname, '../node_modules/.bin')
const isFull = process.argv.includes('--full') || process.argv.includes('prerelease')
const environment = { ...process.env, PATH: `${bin}:${process.env['PATH']}`, FULL_TESTS: isFull ? '1' : '' }

const code = codeFolders.join(' ')
/** Checks only the files that the changes since the last run affect. A second checker would repeat much of the work. */
const typeCheck = (project: string, name: string): string =>
  `tsc -p ${project} --checkers 1 --incremental --tsBuildInfoFile node_modules/.cache/types/${name}.tsbuildinfo`
const checks = new Map([
  ['types', [typeCheck('.', 'main'), typeCheck('ui', 'ui')]],
  ['lint', [`oxlint --type-aware --quiet ${code}`, `oxfmt --check ${code}`]],
])
const filesIn = (names: readonly string[]): string[] => names.flatMap((name) => suites[name] ?? [])
const fullFiles = filesIn(Object.keys(suites)).filter((file) => file.endsWith('.full.test.ts'))
const filesOf = new Map([
  ...Object.entries(suites),
  ['rest', rest],
  ...Object.entries(restParts).map(([part, files]) => [`rest:${part}`, files] as const),
  ['prerelease', [...filesIn(prereleaseSuites), ...fullFiles]],
])

function succeeds([name = '', ...args]: readonly string[], isInBackground = false): Promise<boolean> {
  return new Promise((resolve) => {
    // The compiler and the linter are Go programs, and need a third less CPU time on one thread.
    const env = isInBackground ? { ...environment, GOMAXPROCS: '1' } : environment
    const child = spawn(name, args, { stdio: 'inherit', env })
    if (isInBackground && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW)
    child
      .on('error', (error) => console.error(`${name} cannot be started: ${error.message}`))
      .on('close', (status) => resolve(status === 0))
  })
}

async function check(commands: readonly string[], isInBackground: boolean): Promise<Outcome> {
  const failures: string[] = []
  for (const command of commands)
    if (!(await succeeds(command.split(' '), isInBackground))) failures.push(command)
  return { passed: commands.length - failures.length, failures }
}

/** The pattern of `-t`, in whichever way it is written. */
async function nameFilter(options: readonly string[]): Promise<RegExp | undefined> {
  if (options.length === 0) return undefined
  const { parseCLI } = await import('vitest/node')
  const pattern = parseCLI(['vitest', 'run', ...options]).options.testNamePattern
  return pattern === undefined ? undefined : new RegExp(pattern)
}

function strictFailures(report: Report, skips: readonly Skip[]): string[] {
  const list = 'test/allowed-skips.ts'
  return [
    ...skips
      .filter(({ reason }) => reason === undefined)
      .map(
        ({ name }) =>
          `${name}\n  | it was skipped; install what it needs, or list it with a reason in ${list}`,
      ),
    ...outdatedEntries(report, allowedSkips).map(
      ({ file, test }) =>
        `${list}\n  | ${file} has no test that begins with "${test}"; correct or remove the entry`,
    ),
  ]
}

async function vitest(files: readonly string[], options: readonly string[]): Promise<Outcome> {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-test-'))
  const file = join(folder, 'report.json')
  const reporters = ['default', 'json', './scripts/test-times.ts'].map((name) => `--reporter=${name}`)
  try {
    const isFine = await succeeds([
      'vitest',
      'run',
      ...files,
      ...reporters,
      `--outputFile=${file}`,
      ...(isFull ? [] : ['--tags-filter=!full']),
      ...options,
    ])
    const report = JSON.parse(readFileSync(file, 'utf8')) as Report
    const failures = failuresIn(report)
    // An unhandled rejection and an empty run are failures without a failed test.
    if (failures.length === 0 && (!isFine || report.numPassedTests === 0))
      failures.push('vitest: no test ran, or an error outside of tests; see above')
    const skips = skipsIn(report, allowedSkips, isFull, await nameFilter(options))
    if (isStrict) failures.push(...strictFailures(report, skips))
    return { passed: report.numPassedTests, failures, skips }
  } catch (error) {
    return { passed: 0, failures: [`vitest gave no report: ${String(error)}`] }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function timed(name: string, run: () => Promise<Outcome>): Promise<Outcome> {
  const startedAtMs = performance.now()
  const outcome = await run()
  const seconds = ((performance.now() - startedAtMs) / 1_000).toFixed(1)
  const verdict = outcome.failures.length === 0 ? 'ok' : `${outcome.failures.length} FAILED`
  console.log(`== ${name}: ${verdict} (${outcome.passed} passed in ${seconds} s)\n`)
  return outcome
}

const isStrict = process.argv.includes('--strict')
const hasCoverage = process.argv.includes('--coverage')
const args = process.argv.slice(2).filter((arg) => !['--strict', '--coverage', '--full'].includes(arg))
const firstOption = args.findIndex((arg) => arg.startsWith('-'))
const words = firstOption === -1 ? args : args.slice(0, firstOption)
const options = [...args.slice(words.length), ...(hasCoverage ? ['--coverage'] : [])]
const named = words.filter((word) => checks.has(word) || filesOf.has(word))
const paths = words.filter((word) => !named.includes(word))
const usual = paths.length > 0 ? Object.keys(suites) : [...checks.keys(), ...quickSuites]
const chosen = named.length > 0 ? named : hasCoverage ? ['unit', 'sim'] : usual

/** Without `--full`, a file for releases runs only if a path names it as such. */
function isWanted(file: string): boolean {
  const matching = paths.filter((path) => file.includes(path))
  if (!isFull && fullFiles.includes(file)) return matching.some((path) => path.includes('.full'))
  return paths.length === 0 || matching.length > 0
}

const hasTests = chosen.some((name) => filesOf.has(name))
// Beside tests, checks take the time that those leave over.
const running = [...checks]
  .filter(([name]) => chosen.includes(name))
  .map(([name, commands]) => timed(name, () => check(commands, hasTests)))
if (hasTests) {
  const files = [...new Set(chosen.flatMap((name) => filesOf.get(name) ?? []))].filter(isWanted)
  const none = `no test file matches ${paths.join(' or ')}${isFull ? '' : ' without --full'}; the suites are ${[...filesOf.keys()].join(', ')}`
  running.push(
    files.length > 0
      ? timed('tests', () => vitest(files, options))
      : Promise.resolve({ passed: 0, failures: [none] }),
  )
}
const outcomes = await Promise.all(running)

for (const { name, reason } of outcomes.flatMap(({ skips = [] }) => skips))
  console.log(`SKIPPED ${name}${reason === undefined ? '' : ` (${reason})`}`)
const failures = outcomes.flatMap((outcome) => outcome.failures)
for (const failure of failures) console.log(`FAILED ${failure}`)
console.log(`${outcomes.reduce((sum, { passed }) => sum + passed, 0)} passed, ${failures.length} failed`)
process.exitCode = failures.length === 0 ? 0 : 1
