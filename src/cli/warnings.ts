import type { Arguments, ResponseOf, Route } from '../../sdk/src/transport/request.ts'
import type { ApiResponse } from '../api/client/client.ts'
import { printable } from '../formats/printable.ts'
import { warningsHeader, warningsIn } from '../domain/warnings-header.ts'
import type { AgentApi, CallOptions } from './agent-api.ts'
import type { CliEnvironment } from './environment.ts'

/** Shows the warnings of a successful write on standard error. */
export function printWarnings(cli: CliEnvironment, { headers }: ApiResponse): void {
  for (const warning of warningsIn(headers[warningsHeader.toLowerCase()]))
    cli.printError(`Warning: ${printable(warning)}`)
}

/** Like `api.put`, but also prints the warnings. */
export async function callAndWarn<R extends Route>(
  { api, cli }: { readonly api: AgentApi; readonly cli: CliEnvironment },
  route: R,
  ...parts: Arguments<R, CallOptions>
): Promise<ResponseOf<R>> {
  const response = await api.send(route, ...parts)
  printWarnings(cli, response)
  return response.json()
}
