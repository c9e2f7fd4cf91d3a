import type { CatalogOverride, Check } from '../../../sdk/src/gen/api.ts'
import { agentCommand } from '../command.ts'
import { clusterFlags, observing, type AgentApi } from '../agent-api.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { printable } from '../../formats/printable.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'

import { otherNamespaces } from '../backup/cluster-services.ts'
import { namespaceFlags, warnOfPartialNode } from '../namespaces.ts'

export const maint = agentCommand({
  purpose:
    'Enables or disables maintenance mode of the node or a service; without flags, lists what is in maintenance.',
  usage: '[flags]',
  examples: [
    ['Hide all services on this node from discovery', '-enable -reason="new disks"'],
    ['End maintenance of one service', '-disable -service=web-1'],
    ['Drain another host for two hours', '-node=host-3 -enable -reason="kernel update" -ttl=2h'],
  ],
  flags: {
    enable: { kind: 'boolean', help: 'Enable maintenance mode' },
    disable: { kind: 'boolean', help: 'Disable maintenance mode' },
    reason: { kind: 'text', value: 'TEXT', help: 'Reason, shown in the catalog' },
    service: { kind: 'text', value: 'ID', help: 'ID of a service instance, instead of the whole node' },
    node: {
      kind: 'text',
      value: 'NAME',
      help: 'Any node, by an override in the catalog, instead of this agent',
    },
    ttl: {
      kind: 'text',
      value: 'DURATION',
      help: 'With -node: end the maintenance after this duration, e.g. 2h',
    },
    datacenter: {
      ...clusterFlags.datacenter,
      help: "With -node: its datacenter (default: the agent's)",
    },
  },
  errorPrefix: 'Error changing maintenance mode',
  async run({ flags, api, cli }) {
    const { enable = false, disable = false, reason, service, node, ttl } = flags
    if (node === '') throw new CliError('-node needs the name of a node')
    if (ttl !== undefined && !(node && enable))
      throw new CliError('-ttl may only be provided with -node and -enable')
    if (flags.datacenter && !node) throw new CliError('-datacenter may only be provided with -node')
    if (enable && disable) throw new CliError('Only one of -enable or -disable may be provided')
    if (reason && !enable) throw new CliError('Reason may only be provided with -enable')
    if (!enable && !disable) {
      if (service) throw new CliError('Service requires either -enable or -disable')
      const overrides = node ? [] : await drainingOverrides(api, undefined)
      return cli.print((await list(api, node)) + overrides.map(overrideBlock).join(''))
    }
    const query = { enable, reason: reason || undefined }
    if (!node && service)
      await api.send('PUT /v1/agent/service/maintenance/{id}', { path: { id: service }, query })
    else if (!node) await api.send('PUT /v1/agent/maintenance', { query })
    else if (disable) await endOverride(api, node, service)
    else
      await api.call('PUT /v1/catalog/override', {
        body: {
          Node: node,
          ServiceID: service,
          Maintenance: reason || noReason,
          TTL: ttl,
        },
      })
    const what = service ? 'Service' : 'Node'
    const whom =
      (service ? ` for ${JSON.stringify(service)}` : '') + (node ? ` on ${JSON.stringify(node)}` : '')
    cli.print(`${what} maintenance is now ${enable ? 'enabled' : 'disabled'}${whom}\n`)
    if (node && !service) warnOfPartialNode(api, cli)
    if (node && !service && disable && api.namespace === undefined) await warnOfOtherDrains(api, cli, node)
    if (node || enable) return
    for (const each of await drainingOverrides(api, service || undefined)) {
      const what = each.ServiceID ? `the instance "${each.ServiceID}"` : `the node "${each.Node}"`
      cli.printError(
        printable(
          `An override still drains ${what}: ${each.Maintenance}. To end it, run: ${endCommand(each)}`,
        ),
      )
    }
  },
})

const noReason = 'An operator enabled maintenance mode, and gave no reason.'

interface Drain extends CatalogOverride {
  /** The flags for the namespace in which it can be ended. */
  readonly scope: readonly string[]
}

/** Outside `default`, one record may have both its own drain and that of its host. */
function drainsIn(api: AgentApi, record: CatalogOverride): readonly Drain[] {
  return [
    { ...record, scope: namespaceFlags(api) },
    { ...record, Maintenance: record.HostMaintenance ?? '', scope: [`-namespace=${defaultNamespace}`] },
  ].filter(({ Maintenance }) => Maintenance)
}

/**
 * The overrides that drain this agent's node, or its instances, or only `service`. The agent's own maintenance works without servers and
 * without permission to read the catalog, so a failure only leaves them out.
 */
async function drainingOverrides(api: AgentApi, service: string | undefined): Promise<readonly Drain[]> {
  try {
    const node = await nodeOf(api, service)
    const all = await api.call('GET /v1/catalog/overrides', { query: { node, stale: true }, ...observing })
    return all
      .filter(({ ServiceID }) => !service || [service, ''].includes(ServiceID))
      .flatMap((each) => drainsIn(api, each))
  } catch (error) {
    if (error instanceof CliError) return []
    throw error
  }
}

/** Ending the drain of a whole host leaves the drains that were made in other namespaces. */
async function warnOfOtherDrains(api: AgentApi, cli: CliEnvironment, node: string): Promise<void> {
  const unlessFailed = (place: string) => (error: unknown) => {
    if (!(error instanceof CliError)) throw error
    cli.printError(printable(`Warning: "${node}" may still be drained in ${place}: ${error.message}`))
    return []
  }
  for (const name of await otherNamespaces(api).catch(unlessFailed('other namespaces'))) {
    const all = await api
      .withNamespace(name)
      .call('GET /v1/catalog/overrides', { query: { node }, ...observing })
      .catch(unlessFailed(`namespace ${name}`))
    const drain = all.find(({ ServiceID, Maintenance }) => ServiceID === '' && Maintenance)
    if (!drain) continue
    const command = endCommand({ ...drain, scope: [`-namespace=${name}`] })
    cli.printError(
      printable(
        `"${node}" is still drained in namespace ${name}: ${drain.Maintenance}. To end it, run: ${command}`,
      ),
    )
  }
}

/** A server also handles cluster services, which are registered on other nodes. */
async function nodeOf(api: AgentApi, service: string | undefined): Promise<string> {
  const { Config } = await api.call('GET /v1/agent/self')
  if (!Config) throw new CliError('The agent did not report its node name')
  const { NodeName } = Config
  if (!service) return NodeName
  const filter = `ServiceID == ${JSON.stringify(service)}`
  return (
    Object.values(await api.call('GET /v1/agent/checks', { query: { filter }, ...observing }))[0]?.Node ??
    NodeName
  )
}

const endCommand = ({ Node, ServiceID, scope }: Drain): string =>
  [
    'proconsul maint -disable',
    ...scope,
    `-node=${Node}`,
    ...(ServiceID ? [`-service=${ServiceID}`] : []),
  ].join(' ')

function overrideBlock(drain: Drain): string {
  const { Node, ServiceID, Maintenance = '' } = drain
  const head = ServiceID ? `Service:\n  ID:     ${printable(ServiceID)}` : `Node:\n  Name:   ${Node}`
  return `${head}\n  Reason: ${printable(Maintenance)}\n  Set by an override; to end it, run: ${printable(endCommand(drain))}\n\n`
}

/** Fails for an unknown name, and if the node's own agent still has maintenance enabled, because traffic would not resume. */
async function endOverride(api: AgentApi, node: string, service: string | undefined): Promise<void> {
  const query = { node, 'service-id': service || undefined, part: 'maintenance' } as const
  const isRemoved = await api.call('DELETE /v1/catalog/override', { query })
  const id = maintenanceCheckId(service || undefined)
  const checks = await api.call('GET /v1/health/node/{node}', { path: { node }, query: { registered: true } })
  if (checks.some(({ CheckID }) => CheckID === id)) {
    const instance = service ? [...namespaceFlags(api), `-service=${service}`] : []
    const command = `'${['proconsul maint -disable', ...instance].join(' ')}'`
    throw new CliError(
      checks.some(({ CheckID }) => CheckID === 'serfHealth')
        ? `The agent of "${node}" has enabled maintenance itself; run ${command} on that host`
        : `"${node}" has no agent, and its maintenance is not an override; for a cluster service, run ${command} on a server`,
    )
  }
  if (!isRemoved) await requireKnown(api, node, service)
}

async function requireKnown(api: AgentApi, node: string, service?: string): Promise<void> {
  const found = await api.call('GET /v1/catalog/node/{node}', { path: { node } })
  if (!found) throw new CliError(`Unknown node "${node}"; 'proconsul catalog nodes' lists them`)
  if (service && !Object.hasOwn(found.Services, service))
    throw new CliError(`Unknown service ID "${service}" on "${node}"`)
}

async function list(api: AgentApi, node: string | undefined): Promise<string> {
  // A reason may come from another user.
  const remote = (check: Check): readonly [string, Check] => [
    check.CheckID,
    { ...check, Notes: printable(check.Notes) },
  ]
  const checks = node
    ? (await api.call('GET /v1/health/node/{node}', { path: { node }, query: { consistent: true } })).map(
        remote,
      )
    : Object.entries(await api.call('GET /v1/agent/checks'))
  // An empty list would wrongly suggest that a misspelled node is not in maintenance.
  if (node && checks.length === 0) await requireKnown(api, node)
  const blocks = checks.map(([id, { Node, ServiceID, Notes }]) => {
    if (id === '_node_maintenance') return `Node:\n  Name:   ${Node}\n  Reason: ${Notes}\n\n`
    if (!id.startsWith('_service_maintenance:')) return ''
    return `Service:\n  ID:     ${ServiceID}\n  Reason: ${Notes}\n\n`
  })
  return blocks.join('')
}
