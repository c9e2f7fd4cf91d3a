import type { ApiResponse } from '../api/client/client.ts'
import { printable } from '../base/syntax/printable.ts'
import { warningsHeader, warningsIn } from '../base/warnings-header.ts'
import type { CliEnvironment } from './environment.ts'

/** Shows the warnings of a successful write on standard error. */
export function printWarnings(cli: CliEnvironment, { headers }: ApiResponse): void {
  for (const warning of warningsIn(headers[warningsHeader.toLowerCase()]))
    cli.printError(`Warning: ${printable(warning)}`)
}
