/** What the commands that peer say on standard error. The peering exists by then, so a failed read is no error. */
import { printable } from '../../../formats/printable.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { inNamespace } from '../../namespaces.ts'
import { readPeering } from './requests.ts'

/** An export outlives its peering, so a forgotten one would silently reach the next peer of that name. */
export async function printExports(api: AgentApi, cli: CliEnvironment, peer: string): Promise<void> {
  try {
    const names = (await readPeering(api, peer)).StreamStatus.ExportedServices ?? []
    const sentence =
      names.length > 0
        ? `These services${inNamespace(api)} will be exported to ${peer}: ${names.join(', ')}`
        : `No service${inNamespace(api)} is exported to ${peer} yet.`
    cli.printError(printable(sentence))
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    cli.printError(`Warning: cannot tell what will be exported to ${peer}. ${error.message}`)
  }
}
