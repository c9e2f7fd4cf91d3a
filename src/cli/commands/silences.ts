import type { Silence } from '../../../sdk/src/gen/api.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { inNamespace, warnOfPartialNode } from '../namespaces.ts'
import { callAndWarn } from '../warnings.ts'

export const notificationsSilence = agentCommand({
  purpose: 'Silences new notifications for a service, node or peer; without a change, lists the silences.',
  usage: '[flags]',
  examples: [
    ['Silence alerts for a service for two hours', '-service=shop -ttl=2h -reason="database migration"'],
    ['End the silence of a node now', '-node=host-3 -remove'],
    ['List all silences', ''],
  ],
  flags: {
    service: { kind: 'text', value: 'NAME', help: 'The service, with its sidecars' },
    node: { kind: 'text', value: 'NAME', help: 'The node, with its instances' },
    peer: { kind: 'text', value: 'NAME', help: 'The peer, with all conditions of its peering' },
    ttl: { kind: 'text', value: 'DURATION', help: 'How long the silence lasts, e.g. 2h; at most 720h' },
    reason: { kind: 'text', value: 'TEXT', help: 'Reason, shown in the list of silences' },
    remove: { kind: 'boolean', help: 'End the silence now' },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error with silences',
  async run({ flags: { service, node, peer, ttl, reason, remove }, args, api, cli }) {
    if (args.length > 0) throw new CliError(`Unexpected argument "${args[0]}"; give -service, -node or -peer`)
    const query = { service, node, peering: peer }
    const isSetting = ttl !== undefined || reason !== undefined
    if (!isSetting && !remove) return cli.print(table(await api.call('GET /v1/health/silences', { query })))
    const [subject, second] = Object.entries({ service, node, peer }).filter(([, name]) => name)
    if (!subject || second) throw new CliError('Give either -service, -node or -peer')
    if (isSetting && remove) throw new CliError('Either give -ttl and -reason, or -remove')
    if (remove) {
      const { json } = await api.send('DELETE /v1/health/silence', { query })
      return cli.print(json() ? 'Removed\n' : 'There was no such silence\n')
    }
    if (!ttl || !reason) throw new CliError('A silence needs -ttl and -reason')
    await callAndWarn({ api, cli }, 'PUT /v1/health/silence', {
      body: {
        Service: service,
        Node: node,
        Peer: peer,
        Reason: reason,
        TTL: ttl,
      },
    })
    cli.print(`Silenced ${subject.join(' ')}${inNamespace(api)} for ${ttl}\n`)
    if (node) warnOfPartialNode(api, cli)
  },
})

function table(all: readonly Silence[]): string {
  if (all.length === 0) return 'No silences\n'
  const rows = all.map((each) => [
    each.Peer ? `(peer ${each.Peer})` : each.Service || '-',
    each.IsOfHost ? `${each.Node} (whole host, in default)` : each.Node || '-',
    each.ExpiresAt.replace(/\.\d+Z$/, 'Z'),
    each.Description || each.AccessorID || '-',
    each.Reason,
  ])
  return columns([['Service', 'Node', 'Ends', 'Set by', 'Reason'], ...rows])
}
