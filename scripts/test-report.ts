/** Reads the JSON report of vitest. */
import { relative } from 'node:path'
import { stripVTControlCharacters } from 'node:util'

/** The fields that we use. */
export interface Report {
  readonly numPassedTests: number
  readonly numFailedTests: number
  readonly testResults: readonly FileResult[]
}

interface FileResult {
  readonly name: string
  readonly status: string
  readonly message?: string
  readonly assertionResults: readonly TestResult[]
}

interface TestResult {
  readonly status: string
  readonly fullName: string
  readonly tags?: readonly string[]
  readonly failureMessages?: readonly string[]
}

export function failuresIn({ testResults }: Report): string[] {
  return testResults.flatMap(({ name, status, message = '', assertionResults }) => {
    const failed = assertionResults.filter((test) => test.status === 'failed')
    const file = relative(process.cwd(), name)
    if (failed.length === 0) return status === 'failed' ? [withReasons(file, [message])] : []
    return failed.map((test) => withReasons(`${file}: ${test.fullName}`, test.failureMessages))
  })
}

/** The beginning of each error, because the end of a long log is often all that is kept. */
function withReasons(name: string, messages: readonly string[] = []): string {
  const lines = messages.flatMap((message) => {
    const all = stripVTControlCharacters(message).split('\n')
    return all.filter((line) => !line.includes('/node_modules/')).slice(0, 12)
  })
  return [name, ...lines.map((line) => `  | ${line.slice(0, 300)}`)].join('\n')
}
