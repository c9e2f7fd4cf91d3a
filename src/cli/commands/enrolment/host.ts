import type { RemovedHost } from '../../../../sdk/src/gen/api.ts'
import { printable } from '../../../formats/printable.ts'
import { clusterFlags } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand } from '../../command.ts'
import { keyProgress } from './key-progress.ts'
import { minuteOf, onlyArgument } from './text.ts'

const { datacenter } = clusterFlags

export const list = agentCommand({
  purpose: 'Lists the enrolled hosts. While the cluster key is being replaced, it also shows the next step.',
  usage: '[flags]',
  examples: [['Those of this datacenter', '']],
  flags: { datacenter },
  errorPrefix: 'Error listing the hosts',
  async run({ api, cli }) {
    const hosts = await api.call('GET /v1/hosts')
    const rows = hosts.map((host) => [
      host.Name,
      host.Status,
      `${host.Invitation}${host.Ephemeral ? ' (ephemeral)' : ''}`,
      minuteOf(host.EnrolledAt),
    ])
    if (rows.length > 0) cli.print(columns([['Name', 'Status', 'Invitation', 'Enrolled'], ...rows]))
    else cli.printError('No hosts have enrolled. Invite one with: proconsul invite create')
    const key = await api.call('GET /v1/operator/cluster-key')
    for (const line of keyProgress(key, hosts)) cli.printError(printable(line))
  },
})

export const remove = agentCommand({
  purpose: 'Removes an enrolled host. It loses its access at once, and needs another invitation to return.',
  usage: '[flags] NAME',
  examples: [
    ['A host that was retired', 'web-1'],
    ['A host that you no longer trust', '-stolen web-1'],
  ],
  flags: {
    stolen: { kind: 'boolean', help: 'Also revoke its invitation, and replace the gossip key' },
    datacenter,
  },
  errorPrefix: 'Error removing the host',
  async run({ flags: { stolen }, args, api, cli }) {
    const name = onlyArgument(args, "a name from 'proconsul host list'")
    const removed = await api.call('DELETE /v1/host/{name}', { path: { name }, query: { stolen } })
    const lines = [
      `Removed ${removed.Name}: its token and certificate no longer work.`,
      ...(stolen ? afterTheft(removed) : afterRemoval(removed, api.datacenter)),
    ]
    cli.print(lines.map((line) => `${printable(line)}\n`).join(''))
  },
})

function afterRemoval({ Name, Invitation, InvitationStatus }: RemovedHost, datacenter?: string): string[] {
  const invitation = InvitationStatus === 'valid' ? `, and invitation ${Invitation} is still valid` : ''
  const where = datacenter ? ` -datacenter=${datacenter}` : ''
  return [
    `It still knows the gossip key${invitation}.`,
    `If you do not trust it, run: proconsul host remove -stolen${where} ${Name}`,
  ]
}

function afterTheft({ Invitation }: RemovedHost): string[] {
  return [
    `Invitation ${Invitation} is revoked, and the gossip key is being replaced.`,
    "Delete the tokens of that host's applications yourself: they still work.",
  ]
}
