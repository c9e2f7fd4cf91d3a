import type { CatalogOverride, CatalogService, OverrideChange } from '../../../sdk/src/gen/api.ts'
import type { QueryOf, Sent } from '../../../sdk/src/transport/request.ts'
import type { AgentApi } from '../agent-api.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand, type Call } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { splitPair } from './services.ts'
import { inNamespace } from '../namespaces.ts'

const flagTable = {
  node: { kind: 'text', value: 'NAME', help: 'Node of the instance' },
  id: { kind: 'text', value: 'ID', help: 'ID of the instance, with -node' },
  name: { kind: 'text', value: 'NAME', help: 'All present instances of this service, instead of -id' },
  'with-tag': {
    kind: 'text',
    value: 'TAG',
    help: 'With -name: only the instances with this tag; a weight also applies to later ones',
  },
  weight: { kind: 'number', value: 'WEIGHT', help: 'Weight while passing, from 0 (no traffic) to 65535' },
  'warning-weight': {
    kind: 'number',
    value: 'WEIGHT',
    help: 'Weight while a check warns (default: 1, or 0 with -weight=0)',
  },
  tag: { kind: 'list', value: 'TAG', help: 'Add a tag, or hide one with !TAG; can be repeated' },
  meta: { kind: 'list', value: 'KEY=VALUE', help: 'Set metadata, or hide it with KEY=; can be repeated' },
  maintenance: { kind: 'text', value: 'REASON', help: 'Put the instances into maintenance mode' },
  reason: { kind: 'text', value: 'TEXT', help: 'Reason, shown in the list of overrides' },
  ttl: {
    kind: 'text',
    value: 'DURATION',
    help: 'Remove what this command sets after this duration, e.g. 2h',
  },
  remove: { kind: 'text', value: 'PARTS', help: 'Remove "all", or some of maintenance,weights,tags,meta' },
  datacenter: clusterFlags.datacenter,
} as const

type Flags = Call<typeof flagTable>['flags']

export const servicesOverride = agentCommand({
  purpose:
    'Changes weights, tags, metadata or maintenance of instances on any host; without a change, lists the overrides.',
  usage: '[flags]',
  examples: [
    [
      'Send a small share of traffic to the canaries',
      '-name=web -with-tag=canary -weight=5 -reason="release 2.1"',
    ],
    ['Add a tag to one instance for an hour', '-node=host-3 -id=web-1 -tag=debug -ttl=1h'],
    ['Return to the registered weights', '-name=web -remove=weights'],
    ['List all overrides', ''],
  ],
  flags: flagTable,
  errorPrefix: 'Error with overrides',
  async run({ flags, args, api, cli }) {
    if (args.length > 0) throw new CliError(`Unexpected argument "${args[0]}"; name a service with -name`)
    if (flags['with-tag'] !== undefined && !flags.name) throw new CliError('-with-tag requires -name')
    const change = changeOf(flags)
    if (change && flags.remove !== undefined)
      throw new CliError('Either set values or give -remove, not both')
    if (!change && flags.remove === undefined) return cli.print(await list(api, flags))
    if (!flags.name && !(flags.node && flags.id)) {
      throw new CliError('Name one instance with -node and -id, or those of a service with -name')
    }
    if (!change) return cli.print(await remove(api, flags))
    const targets = await targetsOf(api, flags)
    await api.call('PUT /v1/catalog/override', { body: targets.map((target) => ({ ...target, ...change })) })
    cli.print(
      columns(
        targets.map(({ Node, ServiceID }) => [`Overridden: ${ServiceID} on ${Node}${inNamespace(api)}`]),
      ),
    )
  },
})

/** Whether the flags mean every instance with the tag, including those that register later. */
const isSelector = (flags: Flags): boolean =>
  !!flags['with-tag'] && flags.node === undefined && flags.id === undefined

/** Undefined if the flags set nothing. */
type Change = Omit<Sent<OverrideChange>, 'Node'>

function changeOf(flags: Flags): Change | undefined {
  const { weight, 'warning-weight': warning, tag, meta, maintenance, reason, ttl } = flags
  if (warning !== undefined && weight === undefined) throw new CliError('-warning-weight requires -weight')
  if ([weight, tag, meta, maintenance].every((value) => value === undefined)) {
    if (reason === undefined && ttl === undefined) return undefined
    throw new CliError('-reason and -ttl require -weight, -tag, -meta or -maintenance')
  }
  return {
    Maintenance: maintenance,
    Weights: weight === undefined ? undefined : { Passing: weight, Warning: warning },
    WithTag: isSelector(flags) && weight !== undefined ? flags['with-tag'] : undefined,
    Tags: tag,
    Meta: meta && Object.fromEntries(meta.map((pair) => splitPair('meta', pair))),
    Reason: reason,
    TTL: ttl,
  }
}

type Target = Pick<CatalogService, 'Node' | 'ServiceID'>

async function targetsOf(api: AgentApi, flags: Flags): Promise<readonly Target[]> {
  const found = await instancesOf(api, flags)
  if (found.length > 0) return found
  throw new CliError(
    `No instance of "${flags.name}" matches, or the token lacks node:read or service:read; 'proconsul catalog services -tags' lists what there is`,
  )
}

async function instancesOf(api: AgentApi, flags: Flags): Promise<readonly Target[]> {
  const { node, id = '', name, 'with-tag': tag } = flags
  if (!name) return [{ Node: node ?? '', ServiceID: id }]
  const all = await api.call('GET /v1/catalog/service/{service}', { path: { service: name }, query: { tag } })
  // The override would be stored for a local node that has the name of the peer's.
  const peer = all.find(({ PeerName }) => PeerName)?.PeerName
  if (peer)
    throw new CliError(
      `${name} is a shared name; override its instances where they are registered, in ${peer}`,
    )
  const found = all.filter(
    ({ Node, ServiceID }) =>
      (node === undefined || Node.toLowerCase() === node.toLowerCase()) &&
      (flags.id === undefined || ServiceID === id),
  )
  return found.map(({ Node, ServiceID }) => ({ Node, ServiceID }))
}

async function remove(api: AgentApi, flags: Flags): Promise<string> {
  const part = flags.remove === 'all' ? undefined : flags.remove
  if (part === '') throw new CliError('-remove needs "all", or some of maintenance,weights,tags,meta')
  const ofTag = async () =>
    (await instancesOf(api, flags)).map(({ Node, ServiceID }) => ({ node: Node, 'service-id': ServiceID }))
  const removesWeights = part === undefined || /weights/i.test(part)
  const removesSelector = isSelector(flags) && removesWeights
  const selections =
    flags['with-tag'] === undefined
      ? [{ node: flags.node, 'service-id': flags.id }]
      : [...(await ofTag()), ...(removesSelector ? [{ 'with-tag': flags['with-tag'], part: 'weights' }] : [])]
  let isRemoved = false
  for (const selection of selections) {
    // The agent validates the parts.
    const query = { service: flags.name, part, ...selection } as QueryOf<'DELETE /v1/catalog/override'>
    if (await api.call('DELETE /v1/catalog/override', { query })) isRemoved = true
  }
  return isRemoved ? 'Removed\n' : 'There was no such override\n'
}

async function list(api: AgentApi, { node, id, name, 'with-tag': tag }: Flags): Promise<string> {
  if (tag !== undefined) throw new CliError('-with-tag requires a change or -remove')
  const all = await api.call('GET /v1/catalog/overrides', {
    query: {
      node,
      service: name,
      'service-id': id,
    },
  })
  if (all.length === 0) return 'No overrides\n'
  const seconds = (time = '-'): string => time.replace(/\.\d+Z$/, 'Z')
  const rows = all.flatMap((override) =>
    Object.entries(override.Origins).map(([part, origin]) => [
      override.Node || '-',
      (override.WithTag ? `tag ${override.WithTag}` : override.ServiceID || '-') +
        (override.AbsentSince ? ' (absent)' : ''),
      override.ServiceName || '-',
      partText(override, part),
      origin.Description || origin.AccessorID || '-',
      seconds(origin.SetAt),
      seconds(origin.ExpiresAt),
      (part === 'Maintenance' && override.Maintenance) || origin.Reason,
    ]),
  )
  for (const { Node, HostMaintenance } of all)
    if (HostMaintenance !== undefined)
      rows.push([Node, '-', '-', 'maintenance of the whole host', '-', '-', '-', HostMaintenance])
  return columns([['Node', 'ID', 'Service', 'Override', 'Set by', 'Set at', 'Expires', 'Reason'], ...rows])
}

function partText({ Weights, Tags = [], Meta = {} }: CatalogOverride, part: string): string {
  if (part === 'Weights') return `weight ${Weights?.Passing} (warning ${Weights?.Warning})`
  if (part === 'Tags') return `tags ${Tags.join(',')}`
  const pairs = Object.entries(Meta).map((pair) => pair.join('='))
  return part === 'Meta' ? `meta ${pairs.join(',')}` : 'maintenance'
}
