/** Decides whether a stopping server should first keep voting while the leader changes the group. Pure. */
import { lacksSpace, type ServerMember } from '../../agent/membership/tags.ts'
import type { Configuration, ServerId } from '../../raft/index.ts'
import { canDoWithout, toleratesFailureWithout } from './raft-members.ts'

export interface StoppingView {
  readonly self: ServerId
  /** The server wants to leave the group permanently. */
  readonly leaves: boolean
  readonly configuration: Configuration
  /** The other servers that are running. */
  readonly others: readonly ServerMember[]
  readonly cleanupDeadServers: boolean
}

/**
 * - `successor`: a new server is about to get a vote.
 * - `removal`: the leader can remove this server.
 * - `cleanup`: the others are not a majority until the leader has removed a failed server, as during a rolling update.
 */
export type Awaited = 'successor' | 'removal' | 'cleanup'

/** Undefined if waiting would not help, as when a whole cluster shuts down. */
export function awaitedBeforeStop(view: StoppingView): Awaited | undefined {
  const { self, configuration, others } = view
  const votes = (id: ServerId): boolean => configuration.servers.some((each) => each.id === id && each.voter)
  const staying = others.filter(({ stopping }) => stopping === undefined)
  const isAmong = (servers: readonly ServerMember[]) => (id: ServerId) =>
    servers.some((each) => each.id === id)
  if (!votes(self) || staying.length === 0) return undefined
  // If all voters stop, the leader removes none, and they would only pass the leadership around.
  const mayLeave = view.leaves && staying.some(({ id }) => votes(id))
  if (mayLeave && toleratesFailureWithout(self, configuration, isAmong(others))) return 'removal'
  const isNeeded = !canDoWithout(self, configuration, isAmong(staying))
  const maySucceed = ({ id, capacity }: ServerMember): boolean =>
    !votes(id) && (isNeeded ? !capacity?.isDiskFull : !lacksSpace(capacity))
  if (staying.some(maySucceed)) return 'successor'
  const voters = configuration.servers.filter(({ voter }) => voter).map(({ id }) => id)
  const hasFailed = voters.some((id) => id !== self && !isAmong(others)(id))
  const isOneShort = 2 * voters.filter(isAmong(staying)).length === voters.length
  return view.cleanupDeadServers && hasFailed && isOneShort ? 'cleanup' : undefined
}
