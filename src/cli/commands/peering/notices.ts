/** What the commands that peer say on standard error. The peering exists by then, so a failed read is no error. */
import type { Member } from '../../../../sdk/src/index.ts'
import { gates } from '../../../base/format-level.ts'
import { printable } from '../../../base/syntax/printable.ts'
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

const alive = 1
const namesMax = 10

/** Consul's agents have no tag `format`, and know peers. */
const isOlder = ({ Status, Tags }: Member): boolean =>
  Status === alive && Number(Tags.format ?? gates.peering) < gates.peering

export async function warnOfOlderAgents(api: AgentApi, cli: CliEnvironment): Promise<void> {
  // An agent knows only the members of its own datacenter.
  if (api.datacenter !== undefined) return
  const members = await api.get<Member[] | null>('/v1/agent/members').catch(() => null)
  const older = (members ?? []).filter(isOlder).map(({ Name }) => Name)
  if (older.length === 0) return
  const more = older.length > namesMax ? ` and ${older.length - namesMax} more` : ''
  const names = printable(older.toSorted().slice(0, namesMax).join(', '))
  cli.printError(
    `Warning: these agents run an older release, which neither resolves .peer names nor manages peerings: ${names}${more}. Upgrade the agents of gateways, and pipelines that use kv sync -verify, before you share a name.`,
  )
}
