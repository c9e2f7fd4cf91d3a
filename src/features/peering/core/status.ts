/** How the stored state of a peering follows its stream. Pure. */
import { isAcceptor, withoutRole, type Peering, type PeeringPatch } from '../state/peerings.ts'

/** How long a peering may lack a stream, and a shared name a usable instance, before a condition says so. */
export const toleratedMs = 60_000
/** An election or a restore breaks a stream for seconds, and replacing five servers takes up to five elections. */
const excused = { breakMs: 30_000, breaksMax: 5 }

/** What the leader sees of a stream that the peer has accepted. */
export interface StreamView {
  readonly ageMs: number
  /** Whether the peer's list and a message for each of its services have arrived, and storing them has not failed. */
  readonly isApplied: boolean
}

export const hasLasted = (stream: StreamView | undefined): boolean =>
  stream !== undefined && stream.isApplied && stream.ageMs >= toleratedMs

type Status = Pick<Peering, 'state' | 'stateSinceMs' | 'downSinceMs' | 'isDown'>

/**
 * A link that breaks every few seconds is often up when somebody looks, and so is one whose messages cannot be stored.
 * Neither delivers changes reliably. So it takes a stream that has lasted, and has been applied, to reset the timer.
 *
 * But a few short breaks are excused, or a rolling restart would page. They are counted, because a peer does not say
 * why it has closed a stream. `shortStreams` is how many in a row have not lasted, under this leader.
 */
export function nextStatus(
  before: Status,
  stream: StreamView | undefined,
  nowMs: number,
  shortStreams: number,
): Status {
  const stateWithoutStream = before.state === 'ACTIVE' ? 'FAILING' : before.state
  const state = stream ? 'ACTIVE' : stateWithoutStream
  const stateSinceMs = state === before.state ? before.stateSinceMs : nowMs
  const isExcused =
    !before.isDown && shortStreams < excused.breaksMax && nowMs - before.downSinceMs <= excused.breakMs
  if (hasLasted(stream) || (stream?.isApplied && isExcused))
    return { state, stateSinceMs, downSinceMs: 0, isDown: false }
  // A young stream has yet to prove itself, and an unused token is no outage. Both leave the timer as it is.
  const isBroken = stream ? stream.ageMs >= toleratedMs : state === 'FAILING' || state === 'ESTABLISHING'
  const downSinceMs = before.downSinceMs || (isBroken ? nowMs : 0)
  const isOverdue = isBroken && nowMs - downSinceMs >= toleratedMs
  return { state, stateSinceMs, downSinceMs, isDown: before.isDown || isOverdue }
}

const hasOpenToken = (each: Peering): boolean =>
  isAcceptor(each) && (each.tokenHash !== '' || each.pendingHash !== '')

/** The peer has deleted its half. */
export function terminated(before: Peering, nowMs: number): PeeringPatch {
  return {
    // A tool that replaces the peer's half asks us for a new token at about the same time. That token must stay valid.
    ...(hasOpenToken(before) ? { activeHash: '', pairedNamespace: '' } : withoutRole),
    state: 'TERMINATED',
    stateSinceMs: nowMs,
    downSinceMs: before.downSinceMs || nowMs,
    isDown: true,
    isListAwaited: true,
    awaited: [],
  }
}

/** The namespace of the other half was deleted. Its name stays for messages, unless a token may bring another peer. */
export function orphaned(before: Peering, nowMs: number): PeeringPatch {
  const pairedNamespace = hasOpenToken(before) ? '' : before.pairedNamespace
  return { ...terminated(before, nowMs), exports: [], pairedNamespace }
}

export const isOrphan = ({ state, pairedNamespace }: Peering): boolean =>
  state === 'TERMINATED' && pairedNamespace !== ''
