import type { RaftConfiguration } from '../../../sdk/src/index.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'

type Peer = RaftConfiguration['Servers'][number] & { readonly LastIndex?: number }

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
    // Scripts rely on the table and the exit code, so a failure here changes neither.
    const unreachable = await (leader ? silentToLeader(api) : failedInGossip(api)).catch(() => undefined)
    for (const { ID, Node, Address } of Servers)
      if (unreachable?.includes(ID)) cli.printError(`Warning: server ${Node} at ${Address} is unreachable`)
  },
})

const answerMsMax = 2_000
const silentMsMax = 1_000
const aliveStatus = 1

/** The health endpoint answers with 429 if a server is unhealthy. */
async function getSoon<T>(api: AgentApi, path: string): Promise<T> {
  const { body } = await api.send('GET', path, { accept: 429, signal: AbortSignal.timeout(answerMsMax) })
  return api.read(body)
}

async function silentToLeader(api: AgentApi): Promise<readonly string[]> {
  type Health = { Servers: { ID: string; Healthy: boolean; SerfStatus: string; LastContact: string }[] }
  const { Servers } = await getSoon<Health>(api, '/v1/operator/autopilot/health')
  return Servers.flatMap(({ ID, Healthy, SerfStatus, LastContact }) => {
    const isSilent = (parseDurationMs(LastContact) ?? 0) >= silentMsMax
    return !Healthy && (isSilent || SerfStatus === 'failed') ? ID : []
  })
}

/** A renamed server leaves a failed member with its ID behind. */
async function failedInGossip(api: AgentApi): Promise<readonly string[]> {
  const members = await getSoon<{ Status: number; Tags: { id: string } }[]>(api, '/v1/agent/members')
  const alive = new Set(members.flatMap(({ Status, Tags }) => (Status === aliveStatus ? Tags.id : [])))
  return members.map(({ Tags }) => Tags.id).filter((id) => !alive.has(id))
}

function trails(peer: Peer, leader: Peer | undefined): string {
  if (peer === leader || peer.LastIndex === undefined || leader?.LastIndex === undefined) return '-'
  const commits = Math.max(0, leader.LastIndex - peer.LastIndex)
  return commits === 1 ? '1 commit' : `${commits} commits`
}
