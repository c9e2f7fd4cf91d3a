import type { RaftConfiguration } from '../../../sdk/src/gen/api.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { clusterFlags, type AgentApi, type CallOptions } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'

type Peer = RaftConfiguration['Servers'][number]

export const listPeers = agentCommand({
  purpose:
    'Lists the servers in the Raft group, and their replication progress. Names unreachable servers on standard error.',
  usage: '[flags]',
  examples: [
    ['Show the leader, and servers that lag behind', ''],
    ['Query any server, for clusters without a leader', '-stale'],
  ],
  flags: clusterFlags,
  errorPrefix: 'Error getting peers: Failed to retrieve raft configuration',
  async run({ api, cli }) {
    const { Servers } = await api.call('GET /v1/operator/raft/configuration')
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
    // Scripts rely on the table and the exit code, so a failure here changes neither.
    const unreachable = await (leader ? silentToLeader(api) : failedInGossip(api)).catch(() => undefined)
    for (const { ID, Node, Address } of Servers)
      if (unreachable?.includes(ID)) cli.printError(`Warning: server ${Node} at ${Address} is unreachable`)
  },
})

const answerMsMax = 2_000
const silentMsMax = 1_000
const aliveStatus = 1

/** Status 429 means that a server is unhealthy. */
const soon = (): CallOptions => ({ accept: 429, signal: AbortSignal.timeout(answerMsMax) })

async function silentToLeader(api: AgentApi): Promise<readonly string[]> {
  const { Servers } = await api.call('GET /v1/operator/autopilot/health', soon())
  return Servers.flatMap(({ ID, Healthy, SerfStatus, LastContact }) => {
    const isSilent = (parseDurationMs(LastContact) ?? 0) >= silentMsMax
    return !Healthy && (isSilent || SerfStatus === 'failed') ? ID : []
  })
}

/** A renamed server leaves a failed member with its ID behind. */
async function failedInGossip(api: AgentApi): Promise<readonly string[]> {
  const members = await api.call('GET /v1/agent/members', soon())
  const alive = new Set(members.flatMap(({ Status, Tags }) => (Status === aliveStatus ? Tags.id : [])))
  return members.flatMap(({ Tags }) => Tags.id ?? []).filter((id) => !alive.has(id))
}

function trails(peer: Peer, leader: Peer | undefined): string {
  if (peer === leader || peer.LastIndex === undefined || leader?.LastIndex === undefined) return '-'
  const commits = Math.max(0, leader.LastIndex - peer.LastIndex)
  return commits === 1 ? '1 commit' : `${commits} commits`
}
