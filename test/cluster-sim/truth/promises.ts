/** What must hold in every run. No check knows which operations a run has; it only asks what the disruptions excuse. */
import type { Host } from '../cluster/host.ts'

export const promises = {
  'no-crash': 'No agent crashes, logs a stack trace, or spins.',
  durable: 'A default read has every acknowledged write.',
  once: 'A write takes effect at most once, and a refused one never.',
  ordered: 'A write that was abandoned, or has failed, never undoes a later one through the same agent.',
  linearizable:
    'One order of all calls explains the results of keys, transactions and locks, and keeps each lock delay.',
  fresh: 'An answer is as fresh as it claims, and as the manual promises.',
  confirmed:
    'A server confirms an idle cache within the interval that it has announced, and that the agent has offered.',
  monotonic: 'The cache of a client agent never goes back to an older state.',
  wakes: 'A blocking query ends when its answer is outdated.',
  listed: 'A registered instance is never reported as absent.',
  unlisted: 'A deregistered instance leaves every answer.',
  offered: 'A healthy instance on an undisturbed host gets traffic.',
  withheld: 'A failing or unreachable instance gets no traffic, even if its agent can only gossip.',
  'latest-tags': 'An instance has the tags of their last acknowledged change.',
  'heartbeat-restores': 'An instance that was removed for missing heartbeats returns with them.',
  available: 'An undisturbed agent answers while a majority of the servers is undisturbed.',
  'fails-over':
    'When one server fails, reads and stamped writes at the other agents succeed after a short delay.',
  'waits-for-slow-link': 'A large value crosses a slow link once, in about the time that the link needs.',
  'hides-stamps': 'No application gets the error raft.stamp-refused.',
  'stable-leader': 'The leader stays while no server is disturbed.',
  'one-holder': 'A lock has one holder at a time, and its fencing token grows.',
  'session-lasts': 'A session that is renewed on an undisturbed host does not end.',
  'lock-passes': 'The lock of a holder that is gone passes to one who waits.',
  authorized: 'A valid token is accepted.',
  revoked: 'A deleted, narrowed or expired token is refused.',
  'outage-announced': 'The receiver hears of every lasting outage.',
  'outage-shown': 'The overview never says "All is well" during a lasting outage.',
  'recovery-announced': 'The receiver hears of every lasting recovery.',
  'true-message': 'No alarm comes without a failure, and no recovery during an outage.',
  'in-order': 'The messages about a service arrive in the order in which they were made.',
  'has-condition': 'An agent that cannot do its job has a condition, and the leader knows it.',
  'true-time': 'Only a wrong clock counts as one. Its server hands over, and ends no timed record early.',
  'next-step': 'After a mistake in a recovery, an agent that refuses to work names the next step.',
  'imports-stay': 'An imported service whose exporter always had instances is never empty.',
  'all-members': 'An agent that has joined lists all members, or says that it cannot yet.',
  converges: 'After healing, members, voters, nodes, readers and peers agree, and no condition remains.',
}

export type PromiseName = keyof typeof promises

export interface Violation {
  readonly promise: PromiseName
  readonly text: string
  /** Those of the instances concerned, or else the one that answered. */
  readonly hosts: readonly Host[]
}
