/** Finds the skipped tests in the report of vitest, and compares them with the list of those that CI may skip. */
import { relative } from 'node:path'
import type { AllowedSkip } from '../test/allowed-skips.ts'
import type { Report } from './test-report.ts'

export interface Skip {
  /** The file and the full name of the test. */
  readonly name: string
  /** Undefined if the list does not have the test. */
  readonly reason: string | undefined
}

/** A file that fails anyway is left out: vitest skips the tests behind a failed hook. */
function filesIn({
  testResults,
}: Report): { file: string; tests: Report['testResults'][0]['assertionResults'] }[] {
  return testResults
    .filter(({ status }) => status !== 'failed')
    .map(({ name, assertionResults }) => ({ file: relative(process.cwd(), name), tests: assertionResults }))
}

const names = ({ test = '' }: AllowedSkip, fullName: string): boolean => fullName.startsWith(test)

/** Tests that do not match the `filter` of `-t`, or that wait for `--full`, were not asked for and do not count. */
export function skipsIn(
  report: Report,
  allowed: readonly AllowedSkip[],
  isFull: boolean,
  filter?: RegExp,
): Skip[] {
  return filesIn(report).flatMap(({ file, tests }) =>
    tests
      .filter(({ tags }) => isFull || !tags?.includes('full'))
      .filter(({ status, fullName }) => status !== 'passed' && (filter?.test(fullName) ?? true))
      .map(({ fullName }) => ({
        name: `${file}: ${fullName}`,
        reason: allowed.find((entry) => entry.file === file && names(entry, fullName))?.reason,
      })),
  )
}

/** The entries whose file ran, and has no such test. */
export function outdatedEntries(report: Report, allowed: readonly AllowedSkip[]): AllowedSkip[] {
  return filesIn(report).flatMap(({ file, tests }) =>
    allowed.filter((entry) => entry.file === file && !tests.some(({ fullName }) => names(entry, fullName))),
  )
}
