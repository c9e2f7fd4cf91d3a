import type { RaftConfiguration } from '../../../sdk/src/index.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'

type Peer = RaftConfiguration['Servers'][number] & { readonly LastIndex?: number }

export const listPeers = agentCommand({
  purpose: 'Lists the servers in the Raft group, and their replication progress.',
  usage: '[flags]',
  examples: [
    ['Show the leader, and servers that lag behind', ''],
    ['Query any server, for clusters without a leader', '-stale'],
  ],
  flags: clusterFlags,
  errorPrefix: 'Error getting peers: Failed to retrieve raft configuration',
  async run({ api, cli }) {
    const { Servers } = await api.get<{ readonly Servers: readonly Peer[] }>(
      '/v1/operator/raft/configuration',
    )
    const leader = Servers.find(({ Leader }) => Leader)
    const rows = Servers.map((peer) => [
      peer.Node,
      peer.ID,
      peer.Address,
      peer.Leader ? 'leader' : 'follower',
      peer.Voter,
      peer.ProtocolVersion || '<=1',
      peer.LastIndex ?? '-',
      trails(peer, leader),
    ])
    const head = [
      'Node',
      'ID',
      'Address',
      'State',
      'Voter',
      'RaftProtocol',
      'Commit Index',
      'Trails Leader By',
    ]
    cli.print(columns([head, ...rows]))
  },
})

function trails(peer: Peer, leader: Peer | undefined): string {
  if (peer === leader || peer.LastIndex === undefined || leader?.LastIndex === undefined) return '-'
  const commits = Math.max(0, leader.LastIndex - peer.LastIndex)
  return commits === 1 ? '1 commit' : `${commits} commits`
}
