import type { Freshness, MessageOf, Term } from './types.ts'

const timestampsMax = 64

/** The times that belong to the positions of a growing sequence, such as log indexes or heartbeat rounds. */
export class Timestamps {
  /** Positions and times both increase. */
  readonly #all: { readonly position: number; readonly atMs: number }[] = []

  /** If too many are pending, the newest is replaced, so `timeAt` can only err towards the past. */
  add(position: number, atMs: number): void {
    const all = this.#all
    if (atMs <= (all.at(-1)?.atMs ?? -Infinity)) return
    while (all.length >= timestampsMax || position <= (all.at(-1)?.position ?? -Infinity)) all.pop()
    all.push({ position, atMs })
  }

  /** The latest time at or before this position. Earlier ones are forgotten. */
  timeAt(position: number): number | undefined {
    const all = this.#all
    while (all[1] !== undefined && all[1].position <= position) all.shift()
    return all[0] !== undefined && all[0].position <= position ? all[0].atMs : undefined
  }
}

/**
 * What a follower knows about the leader's commit index. A heartbeat may have been queued for a long time, so its arrival time is
 * meaningless. It is dated from the arrival of an earlier heartbeat, whose reply the leader had received by then.
 */
export class LeaderCommit {
  #freshness: Freshness | undefined
  #term: Term = 0
  #round = 0
  #arrivals = new Timestamps()

  get freshness(): Freshness | undefined {
    return this.#freshness
  }

  onHeartbeat({ term, round, report }: MessageOf<'heartbeat'>, nowMs: number): void {
    if (report === undefined) return
    if (term !== this.#term) [this.#term, this.#round, this.#arrivals] = [term, 0, new Timestamps()]
    const arrivedAtMs = this.#arrivals.timeAt(report.answered)
    if (round > this.#round) this.#arrivals.add((this.#round = round), nowMs)
    if (arrivedAtMs === undefined) return
    const sentAtMs = Math.min(nowMs, arrivedAtMs + report.sinceAnswerMs)
    this.#freshness = { commit: report.commit, atMs: sentAtMs - report.ageMs }
  }
}
