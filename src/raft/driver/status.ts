import type { Configuration, CoreStatus, LogIndex, ServerId } from '../core/types.ts'

/** True if listeners need not be notified. Checked in every pump, so it avoids comparing whole objects. */
export function isSame(status: CoreStatus, before: CoreStatus): boolean {
  return (
    status.role === before.role &&
    status.term === before.term &&
    status.leader === before.leader &&
    status.ready === before.ready &&
    status.configuration === before.configuration
  )
}

export function durableCommit({ commit, durable }: CoreStatus): LogIndex {
  return Math.min(commit, durable)
}

export function addressesOf({ servers }: Configuration): ReadonlyMap<ServerId, string> {
  return new Map(servers.map(({ id, address }) => [id, address]))
}

/** A server that has diverged neither leads nor follows. */
export function withdrawn(status: CoreStatus): CoreStatus {
  return { ...status, role: 'follower', leader: undefined, ready: false }
}
