import type { ApiResponse } from '../api/client/client.ts'
import { printable } from '../formats/printable.ts'
import { warningsHeader, warningsIn } from '../domain/warnings-header.ts'
import { exactText } from '../formats/exact-json.ts'
import type { AgentApi } from './agent-api.ts'
import type { CliEnvironment } from './environment.ts'

/** Shows the warnings of a successful write on standard error. */
export function printWarnings(cli: CliEnvironment, { headers }: ApiResponse): void {
  for (const warning of warningsIn(headers[warningsHeader.toLowerCase()]))
    cli.printError(`Warning: ${printable(warning)}`)
}

/** Like `api.put`, but also prints the warnings. */
export async function putAndWarn<T>(
  { api, cli }: { readonly api: AgentApi; readonly cli: CliEnvironment },
  path: string,
  json: object,
): Promise<T> {
  const response = await api.send('PUT', path, { body: exactText(json) })
  printWarnings(cli, response)
  return api.read<T>(response.body)
}
