/** Determines the health of each server in the Raft group from Raft and gossip. Pure. */
import type { Configuration, LogIndex, Replica, ServerId, Term } from '../../raft/index.ts'
import type { AutopilotData } from '../../state/index.ts'
import { lacksSpace, type ServerMember } from '../../agent/membership/tags.ts'

export interface ServerHealth extends Replica {
  readonly id: ServerId
  readonly healthy: boolean
  /** The server keeps up and could vote; its only problem is that the state is close to its capacity. */
  readonly isOnlyShort?: boolean
  /** When `healthy` last changed. */
  readonly sinceMs: number
}

export interface HealthView {
  readonly configuration: Configuration
  readonly replicas: ReadonlyMap<ServerId, Replica>
  readonly member: (id: ServerId) => ServerMember | undefined
  /** Under load, followers always lack the newest proposals, so the committed index counts. */
  readonly leader: { readonly commit: LogIndex; readonly lastTerm: Term }
  readonly settings: Pick<AutopilotData, 'lastContactThresholdMs' | 'maxTrailingLogs'>
  readonly nowMs: number
}

const unheard: Replica = { silentMs: Infinity, lastIndex: 0, lastTerm: 0 }

/** `before`: the previous result, from which the time of the last change follows. */
export function evaluateHealth(
  view: HealthView,
  before: ReadonlyMap<ServerId, ServerHealth>,
): ReadonlyMap<ServerId, ServerHealth> {
  const { configuration, replicas, nowMs } = view
  return new Map(
    configuration.servers.map(({ id }) => {
      const replica = replicas.get(id) ?? unheard
      const member = view.member(id)
      const works = member?.status === 'alive' && !member.capacity?.isDiskFull && keepsUp(replica, view)
      const healthy = works && !lacksSpace(member.capacity)
      const old = before.get(id)
      const sinceMs = old?.healthy === healthy ? old.sinceMs : nowMs
      return [id, { ...replica, id, healthy, sinceMs, ...(works && !healthy && { isOnlyShort: true }) }]
    }),
  )
}

function keepsUp(
  { silentMs, lastIndex, lastTerm, isStalled }: Replica,
  { leader, settings }: HealthView,
): boolean {
  return (
    !isStalled &&
    silentMs <= settings.lastContactThresholdMs &&
    lastTerm === leader.lastTerm &&
    lastIndex + settings.maxTrailingLogs >= leader.commit
  )
}

/** How many more servers may fail before the group loses its majority. */
export function failureTolerance(
  { servers }: Configuration,
  health: ReadonlyMap<ServerId, ServerHealth>,
): number {
  const voters = servers.filter(({ voter }) => voter)
  const healthy = voters.filter(({ id }) => health.get(id)?.healthy)
  return Math.max(0, healthy.length - majorityOf(voters.length))
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}
