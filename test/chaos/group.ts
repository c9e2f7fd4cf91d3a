import type { Agent } from './agent.ts'

interface Self {
  readonly Config: { readonly NodeID: string }
}
interface Group {
  readonly Servers: readonly { readonly ID: string; readonly Voter: boolean }[]
}

/** Requests to Raft's status may fail, so do not wait for them. */
const timeoutMs = 5_000

/** Prevents autopilot from treating slow hosts as unhealthy, and lets servers that return vote soon. */
export async function calmAutopilot({ api }: Agent): Promise<boolean> {
  const settings = {
    CleanupDeadServers: true,
    LastContactThreshold: '30s',
    MaxTrailingLogs: 250,
    ServerStabilizationTime: '1s',
  }
  const body = JSON.stringify(settings)
  const signal = AbortSignal.timeout(timeoutMs)
  return (await api.request('PUT', '/v1/operator/autopilot/configuration', { body, signal })).status === 200
}

/**
 * Returns whether the voters are exactly the running servers. Then none of them has lost acknowledged data,
 * and one may do so, because the others still have every write.
 */
export async function isWhole(servers: readonly Agent[]): Promise<boolean> {
  const [any] = servers as [Agent]
  try {
    const selves = await Promise.all(servers.map((server) => get<Self>(server, '/v1/agent/self')))
    const { Servers } = await get<Group>(any, '/v1/operator/raft/configuration')
    const running = selves.map(({ Config }) => Config.NodeID).toSorted()
    const voting = Servers.filter(({ Voter }) => Voter).map(({ ID }) => ID)
    return running.join() === voting.toSorted().join()
  } catch {
    return false // A server did not answer.
  }
}

async function get<T>({ api }: Agent, path: string): Promise<T> {
  const { status, body } = await api.request('GET', path, { signal: AbortSignal.timeout(timeoutMs) })
  if (status !== 200) throw new Error(`${path}: ${status}`)
  return JSON.parse(body.toString()) as T
}
