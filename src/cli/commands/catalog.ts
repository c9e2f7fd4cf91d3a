import type { CatalogService, Node } from '../../../sdk/src/gen/api.ts'
import { compareKeys } from '../../base/order.ts'
import { printable } from '../../formats/printable.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

type Texts = Readonly<Record<string, string>>

/** A row of the list of nodes, or of the instances of a service. */
type Row = Node | CatalogService

const nodeMeta = {
  kind: 'list',
  value: 'KEY=VALUE',
  help: 'Only nodes with this metadata; can be repeated',
} as const

/** Typed as `key=value`, sent as `key:value`. */
const metaQuery = (pairs: readonly string[] | undefined): string[] | undefined =>
  pairs?.map((pair) => pair.replace('=', ':'))

/** `catalog nodes web` would otherwise print all nodes, not those of `web`. */
function expectNone(args: readonly string[]): void {
  if (args.length > 0) throw new CliError(`Too many arguments (expected 0, got ${args.length})`)
}

export const catalogNodes = agentCommand({
  purpose: 'Lists the nodes of a datacenter.',
  usage: '[flags]',
  examples: [
    ['All nodes', ''],
    ['Nodes that run a service', '-service=web'],
  ],
  flags: {
    detailed: { kind: 'boolean', help: 'Print full IDs, tagged addresses and metadata' },
    near: {
      kind: 'text',
      value: 'NODE',
      help: 'Sort by round-trip time from this node; _agent: from the agent',
    },
    service: { kind: 'text', value: 'NAME', help: 'Only nodes that run this service' },
    filter: { kind: 'text', value: 'EXPRESSION', help: "Only nodes that match, e.g. 'Meta.rack == a1'" },
    'node-meta': nodeMeta,
    ...clusterFlags,
  },
  errorPrefix: 'Error listing nodes',
  async run({ flags, args, api, cli }) {
    expectNone(args)
    const { service } = flags
    const query = { near: flags.near, filter: flags.filter, 'node-meta': metaQuery(flags['node-meta']) }
    const found = unique(
      await (service
        ? api.call('GET /v1/catalog/service/{service}', { path: { service }, query })
        : api.call('GET /v1/catalog/nodes', { query })),
    )
    if (found.length === 0) cli.printError('No nodes match the given query - try expanding your search.')
    else cli.print(columns(flags.detailed ? detailed(found) : overview(found)))
  },
})

/** The response has one entry for each instance of the service. */
function unique(nodes: readonly Row[]): Row[] {
  return [...new Map(nodes.map((node) => [node.Node, node])).values()]
}

function overview(nodes: readonly Row[]): string[][] {
  const rows = nodes.map(({ Node, ID, Address, Datacenter }) => [Node, ID.slice(0, 8), Address, Datacenter])
  return [['Node', 'ID', 'Address', 'DC'], ...rows]
}

function detailed(nodes: readonly Row[]): string[][] {
  const rows = nodes.map((node) => {
    const { Node, ID, Address, Datacenter, TaggedAddresses } = node
    return [
      Node,
      ID,
      Address,
      Datacenter,
      list(TaggedAddresses),
      list('NodeMeta' in node ? node.NodeMeta : node.Meta),
    ]
  })
  return [['Node', 'ID', 'Address', 'DC', 'TaggedAddresses', 'Meta'], ...rows]
}

const list = (texts: Texts | null | undefined): string =>
  Object.entries(texts ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .sort()
    .join(', ')

export const catalogServices = agentCommand({
  purpose: 'Lists the names of the services of a datacenter.',
  usage: '[flags]',
  examples: [
    ['All services, with their tags', '-tags'],
    ['Services on one node', '-node=web-1'],
    ['Services that the peer prod exports to us', '-peer=prod'],
  ],
  flags: {
    tags: { kind: 'boolean', help: 'Print the tags of each service' },
    node: { kind: 'text', value: 'NODE', help: 'Only services on this node, by name or ID' },
    peer: { kind: 'text', value: 'NAME', help: 'List the imports from this peer instead' },
    'node-meta': nodeMeta,
    ...clusterFlags,
  },
  errorPrefix: 'Error listing services',
  async run({ flags, args, api, cli }) {
    expectNone(args)
    const peer = flags.peer || undefined
    const query = { 'node-meta': metaQuery(flags['node-meta']), peer }
    const services = flags.node
      ? await servicesOf(api, flags.node, peer)
      : await api.call('GET /v1/catalog/services', { query })
    const rows = Object.entries(services).sort(compareKeys)
    if (rows.length === 0) cli.printError('No services match the given query - try expanding your search.')
    else if (flags.tags)
      cli.print(
        columns(
          rows.map(([name, tags]) => [name, [...tags].sort().join(',')]),
          6,
        ),
      )
    else cli.print(rows.map(([name]) => `${printable(name)}\n`).join(''))
  },
})

async function servicesOf(
  api: AgentApi,
  node: string,
  peer: string | undefined,
): Promise<Record<string, string[]>> {
  const answer = await api.call('GET /v1/catalog/node/{node}', { path: { node }, query: { peer } })
  // A peer may call a service `constructor`.
  const services: Record<string, string[]> = Object.create(null)
  for (const { Service, Tags } of Object.values(answer?.Services ?? {})) {
    services[Service] = [...new Set([...(services[Service] ?? []), ...(Tags ?? [])])]
  }
  return services
}

export const catalogDatacenters = agentCommand({
  purpose: 'Lists the known datacenters.',
  usage: '[flags]',
  examples: [['Print one name per line', '']],
  flags: clusterFlags,
  errorPrefix: 'Error listing datacenters',
  async run({ args, api, cli }) {
    expectNone(args)
    const names = await api.call('GET /v1/catalog/datacenters')
    cli.print(names.map((name) => `${name}\n`).join(''))
  },
})
