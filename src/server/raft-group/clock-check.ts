/** Compares the wall clock of this server with those of the voters. */
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { poll } from '../../base/poll.ts'
import type { Stop } from '../../base/stop.ts'
import type { RaftServer, Server, ServerId } from '../../raft/index.ts'
import { majorityOf } from './server-health.ts'

const toleranceMs = 60_000
const lookEveryMs = 1_000
const compareEveryMs = 30_000
/** The comparison interval while this server has the condition. */
const degradedEveryMs = 5_000
/** A slower response is too imprecise a measure of the other clock, and a larger step of our own clock invalidates a comparison. */
const precisionMs = 5_000
/** One lost response must not decide, but a server that is down must not postpone the result forever. */
const attemptsMax = 5

export interface ClockCheckParts {
  readonly raft: Pick<RaftServer, 'status'>
  /** Undefined if the server does not respond. */
  readonly ask: (id: ServerId, address: string) => Promise<{ readonly wallMs?: number } | undefined>
  readonly servers: Pick<ServerDirectory, 'addressOf' | 'nameOf'>
  readonly clock: Clock
  readonly wallNowMs: () => number
}

interface Comparison {
  /** How far the clock of each voter is ahead of ours. */
  readonly offsetsMs: Map<ServerId, number>
  readonly voters: number
  /** Our wall clock minus our monotonic one. It changes when the clock is set, or the machine was suspended. */
  readonly originMs: number
}

export class ClockCheck {
  readonly stop: Stop
  readonly #parts: ClockCheckParts
  #last: Comparison | undefined
  #attempts = 0
  #dueMs = 0

  constructor(parts: ClockCheckParts) {
    this.#parts = parts
    this.stop = poll(parts.clock, lookEveryMs, () => this.#compareIfDue())
  }

  /** False while the clock is wrong, and from a start or a jump until it has been compared. */
  get isTrusted(): boolean {
    return this.#others().length === 0 || (this.#current() !== undefined && !this.isWrong(this.#self))
  }

  /** True if a majority of the voters agrees on a time that is over a minute away from that of this server. */
  isWrong(id: ServerId): boolean {
    const comparison = this.#current()
    const offsetMs = id === this.#self ? 0 : comparison?.offsetsMs.get(id)
    const agreed = comparison ? agreedOffsets(comparison) : []
    return offsetMs !== undefined && agreed.length > 0 && agreed.every((each) => isFar(each - offsetMs))
  }

  conditions(): readonly Condition[] {
    const comparison = this.#current()
    const isWrong = this.isWrong(this.#self)
    if (!comparison || (!isWrong && agreedOffsets(comparison).length > 0)) return []
    const distances = [...comparison.offsetsMs]
      .filter(([, offsetMs]) => isFar(offsetMs))
      .map(([id, offsetMs]) => `${describe(offsetMs)} that of ${this.#parts.servers.nameOf(id) ?? id}`)
    if (distances.length === 0) return []
    const outcome = isWrong
      ? 'correct it. Until then this server yields leadership to other servers and postpones deleting expired data'
      : 'no majority agrees on the time, so tokens, silences and overrides may expire too early; correct the clocks'
    const message = `the clock of this server is ${distances.toSorted().join(', and ')}; ${outcome}`
    return [{ code: 'clock-differs', message }]
  }

  async #compareIfDue(): Promise<void> {
    const { raft, clock } = this.#parts
    const { id, leader, configuration } = raft.status()
    if (leader === undefined || (this.#current() && clock.nowMs() < this.#dueMs)) return
    const voters = configuration.servers.filter(({ voter }) => voter)
    const offsetsMs = new Map(voters.some((voter) => voter.id === id) ? [[id, 0]] : [])
    const comparison = { offsetsMs, voters: voters.length, originMs: this.#originMs() }
    const answered = await Promise.all(this.#others().map((server) => this.#measure(server, comparison)))
    if (this.#last !== comparison && answered.includes(false) && ++this.#attempts < attemptsMax) return
    this.#last = comparison
    this.#attempts = 0
    this.#dueMs = clock.nowMs() + (this.conditions().length > 0 ? degradedEveryMs : compareEveryMs)
  }

  /** Resolves with whether the server has responded in time. */
  async #measure({ id, address }: Server, comparison: Comparison): Promise<boolean> {
    const { ask, servers, wallNowMs } = this.#parts
    const askedMs = wallNowMs()
    const report = await ask(id, servers.addressOf(id, address))
    const answeredMs = wallNowMs()
    if (!report || Math.abs(answeredMs - askedMs) > precisionMs) return false
    if (report.wallMs === undefined) return true
    // The server read its clock at some moment in between, so latency never counts as a clock difference.
    comparison.offsetsMs.set(id, report.wallMs - Math.min(Math.max(report.wallMs, askedMs), answeredMs))
    // A server that is down must not delay the result.
    if (agreedOffsets(comparison).length > 0) this.#last = comparison
    return true
  }

  #current(): Comparison | undefined {
    const last = this.#last
    return last && Math.abs(this.#originMs() - last.originMs) <= precisionMs ? last : undefined
  }

  #originMs(): number {
    return this.#parts.wallNowMs() - this.#parts.clock.nowMs()
  }

  #others(): readonly Server[] {
    const { id: self, configuration } = this.#parts.raft.status()
    return configuration.servers.filter(({ id, voter }) => voter && id !== self)
  }

  get #self(): ServerId {
    return this.#parts.raft.status().id
  }
}

const isFar = (offsetMs: number): boolean => Math.abs(offsetMs) > toleranceMs

/** The offsets of the voters that belong to a majority whose clocks are within the tolerance of each other. */
function agreedOffsets({ offsetsMs, voters }: Comparison): readonly number[] {
  const all = [...offsetsMs.values()]
  return all
    .map((earliest) => all.filter((each) => each >= earliest && !isFar(each - earliest)))
    .filter(({ length }) => length >= majorityOf(voters))
    .flat()
}

const describe = (offsetMs: number): string =>
  `${formatDurationMs(Math.round(Math.abs(offsetMs) / 1_000) * 1_000)} ${offsetMs > 0 ? 'behind' : 'ahead of'}`
