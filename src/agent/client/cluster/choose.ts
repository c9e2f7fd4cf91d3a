/** Which cluster a client agent uses, because a gossip pool can contain the servers of several. Pure; see src/agent/DESIGN.md. */
import type { ServerMember } from '../../membership/tags.ts'

export interface Facts {
  readonly saved: string | undefined
  readonly current: string | undefined
  /** What has run beside the agent's cluster: the IDs of other clusters, and the `copyKey` of copied servers. */
  readonly bans: readonly string[]
  /** The clusters behind the join addresses, best first. */
  readonly joined: readonly string[]
  /** The join settings are new, and have not led to the saved cluster. */
  readonly isReconfigured: boolean
  /** During the first attempt to join, gossip may have met only strangers. */
  readonly isFirstAttempt: boolean
  /** Join addresses and saved members have had time to answer. */
  readonly hasWaited: boolean
}

/** `servers` are alive, and do not yield. */
export function chooseCluster(facts: Facts, servers: readonly ServerMember[]): string | undefined {
  const { saved, current, bans, joined, isReconfigured, isFirstAttempt, hasWaited } = facts
  const prefersJoined = isFirstAttempt && isReconfigured
  const lacksAnswer = prefersJoined && joined.length === 0
  if (lacksAnswer && !hasWaited) return undefined
  const running = servers.flatMap(({ cluster }) => cluster || [])
  const qualifies = (cluster: string): boolean =>
    running.includes(cluster) &&
    (!bans.includes(cluster) || (hasWaited && overridesBan(facts, cluster, servers)))
  return [
    // One old server that returns without a quorum must not end a provisional move.
    isProvisional(facts) ? current : undefined,
    ...(prefersJoined ? [...joined, saved] : [saved, ...joined]),
    current,
    ...(!isFirstAttempt || lacksAnswer ? running : []),
  ].find((cluster) => cluster !== undefined && qualifies(cluster))
}

export const isProvisional = ({ current, bans }: Facts): boolean => bans.some((ban) => ban === current)

/** A join address outranks a ban, unless that cluster reports that the saved one still has a leader. */
export function overridesBan(
  { saved, current, joined }: Facts,
  cluster: string,
  servers: readonly ServerMember[],
): boolean {
  const seesSaved = servers.some((server) => server.cluster === cluster && server.beside?.cluster === saved)
  return (cluster === current || joined.includes(cluster)) && !seesSaved
}

export const copyKey = ({ id, address }: Pick<ServerMember, 'id' | 'address'>): string => `${id} ${address}`
