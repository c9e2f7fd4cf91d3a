/** Measures Raft from outside, because Raft itself has no metrics. */
import type { Clock } from '../../base/clock.ts'
import type { Meter, Metrics } from '../../domain/metrics.ts'
import type { LogStore, RaftServer, RaftStatus } from '../../raft/index.ts'
import type { GroupHealth, GroupOperator } from '../../ports/operator.ts'
import type { Timeline } from './timeline.ts'

interface Tools {
  readonly metrics: Metrics
  readonly clock: Clock
}

type Write = Parameters<LogStore['persist']>[0]

/** A log store that measures its writes and the age of its oldest entry. */
export class MeasuredStore implements LogStore {
  readonly open: LogStore['open']
  readonly read: LogStore['read']
  readonly term: LogStore['term']
  readonly verify: LogStore['verify']
  readonly close: LogStore['close']
  readonly #store: LogStore
  readonly #clock: Clock
  readonly #timeline: Timeline
  readonly #writes: Meter
  #lastIndex = 0
  /** Log positions at earlier times, oldest first. Entries after the first mark are newer than it. */
  #marks: { readonly index: number; readonly atMs: number }[]

  constructor(store: LogStore, { metrics, clock, timeline }: Tools & { readonly timeline: Timeline }) {
    this.open = () => store.open()
    this.read = (from, bytesMax) => store.read(from, bytesMax)
    this.term = (index) => store.term(index)
    this.verify = () => store.verify()
    this.close = () => store.close()
    this.#store = store
    this.#clock = clock
    this.#timeline = timeline
    this.#writes = metrics.meter('raft.leader.dispatchLog')
    this.#marks = [{ index: 0, atMs: clock.nowMs() }]
    metrics.gauge('raft.leader.oldestLogAge', () => clock.nowMs() - (this.#marks[0]?.atMs ?? 0))
  }

  async persist(write: Write): Promise<void> {
    const beganMs = this.#clock.nowMs()
    await this.#store.persist(write)
    this.#writes.add(this.#clock.nowMs() - beganMs)
    this.#timeline.wrote(write.hard.term, write.hard.votedFor)
    this.#lastIndex = write.entries.at(-1)?.index ?? this.#lastIndex
  }

  compact(upTo: number): Promise<void> {
    this.#marks.push({ index: this.#lastIndex, atMs: this.#clock.nowMs() })
    while ((this.#marks[1]?.index ?? Number.POSITIVE_INFINITY) <= upTo) this.#marks.shift()
    return this.#store.compact(upTo)
  }

  reset(...[index, term, hard]: Parameters<LogStore['reset']>): Promise<void> {
    this.#marks = [{ index, atMs: this.#clock.nowMs() }]
    return this.#store.reset(index, term, hard)
  }
}

/** How often the leader records its last contact with the others. */
const contactMs = 1_000

/** The returned function stops this. */
export function measureRaft(raft: RaftServer, { metrics, clock }: Tools): () => void {
  metrics.gauge('raft.last_index', () => raft.status().lastIndex)
  metrics.gauge('raft.applied_index', () => raft.status().applied)
  metrics.gauge('server.isLeader', () => (raft.status().role === 'leader' ? 1 : 0))

  const states = {
    leader: metrics.meter('raft.state.leader'),
    candidate: metrics.meter('raft.state.candidate'),
    follower: metrics.meter('raft.state.follower'),
  }
  let before: RaftStatus['role'] | undefined
  const forget = raft.onStatus(({ role }) => {
    if (role === before || role === 'pre-candidate') return
    before = role
    states[role].add(1)
  })

  const contacts = metrics.meter('raft.leader.lastContact')
  const look = (): void => {
    for (const { silentMs } of raft.replicas().values()) contacts.add(silentMs)
    cancelTimer = clock.after(contactMs, look)
  }
  let cancelTimer = clock.after(contactMs, look)
  return () => {
    forget()
    cancelTimer()
  }
}

/**
 * Only the leader knows the health of the servers, so its followers report nothing. A server without a leader
 * reports 0. If the series vanished instead, an alert on it would resolve just when the quorum is lost.
 * The neutral values are the best possible, so that the minimum over all servers is the leader's.
 */
export function measureGroup(
  operator: GroupOperator,
  { raft, metrics }: { readonly raft: RaftServer; readonly metrics: Metrics },
): void {
  const judged = (): Pick<GroupHealth, 'healthy' | 'failureTolerance'> | undefined => {
    const { role, leader } = raft.status()
    if (role === 'leader') return operator.health()
    return leader === undefined ? { healthy: false, failureTolerance: 0 } : undefined
  }
  const healthy = (): number | undefined => {
    const health = judged()
    return health && Number(health.healthy)
  }
  const toleranceMax = (): number => {
    const voters = raft.status().configuration.servers.filter(({ voter }) => voter)
    return Math.max(0, Math.floor((voters.length - 1) / 2))
  }
  metrics.gauge('autopilot.failure_tolerance', () => judged()?.failureTolerance, toleranceMax)
  metrics.gauge('autopilot.healthy', healthy, () => 1)
}
