/**
 * Reports the network coordinate of this node to the catalog. On a quiet network, most reports would only repeat the last
 * one. So once the leader has said that it keeps the coordinate, the next report waits until that has moved or is old.
 */
import type { Coordinate as CoordinateJson } from '../../../sdk/src/gen/api.ts'
import type { Clock } from '../../base/clock.ts'
import { rawDistance, roundTripMs, type Coordinate } from '../../domain/coordinate.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { Stop } from '../../base/stop.ts'
import { coordinateJson } from '../../consul-json/coordinate.ts'
import type { GossipPool } from '../../gossip/index.ts'
import { keptCoordinateHeader, keptCoordinateMs } from '../../ports/coordinate-reports.ts'
import { apiCall, type ApiHandler } from '../../ports/request.ts'

/** The minimum reporting interval per agent, and the maximum rate for the whole datacenter. Both match Consul. */
const intervalMsMin = 15_000
const perSecondMax = 64
/** A coordinate that has not moved is old after this many intervals. */
const intervalsMax = 8
/** A coordinate has moved if it has shifted by this share of its mean distance to other members. The leader needs 40 %. */
const movedShare = 0.25
/** Round trips within a rack vary by about this much. */
const movedMsMin = 0.5
const comparedMax = 16

interface ReporterParts {
  readonly pool: Pick<GossipPool, 'self' | 'members' | 'size' | 'coordinate' | 'coordinateOf'>
  readonly catalog: ApiHandler
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
}

export class CoordinateReporter {
  readonly #parts: ReporterParts
  /** The last report, if the leader keeps it and the catalog has a coordinate of this node. */
  #kept: { readonly coordinate: Coordinate; readonly atMs: number } | undefined
  #skipped = 0
  #doubts = 0
  #cancelTimer: Stop | undefined

  constructor(parts: ReporterParts) {
    this.#parts = parts
  }

  start(): Stop {
    this.#schedule()
    return () => this.#cancelTimer?.()
  }

  /** Call when the leader has changed, or the catalog may have lost this node. */
  reportAgain(): void {
    this.#kept = undefined
    this.#doubts++
  }

  #schedule(): void {
    const { pool, clock, random } = this.#parts
    const intervalMs = Math.max(intervalMsMin, (pool.size() / perSecondMax) * 1_000)
    this.#cancelTimer = clock.after(intervalMs * (1 + random.next()), () => {
      this.#schedule()
      if (this.#isDue()) void this.#report()
    })
  }

  #isDue(): boolean {
    if (!this.#kept) return true
    const isOld =
      ++this.#skipped >= intervalsMax || this.#parts.clock.nowMs() - this.#kept.atMs > keptCoordinateMs / 2
    return isOld || this.#hasMovedFrom(this.#kept.coordinate)
  }

  #hasMovedFrom(reported: Coordinate): boolean {
    const { pool } = this.#parts
    const now = pool.coordinate()
    const shiftedMs = shiftMs(reported, now)
    if (shiftedMs < movedMsMin) return false
    const { name: self } = pool.self()
    const distancesMs = pool
      .members()
      .values()
      .flatMap(({ name }) => {
        const other = name === self ? undefined : pool.coordinateOf(name)
        return other ? [roundTripMs(now, other) ?? 0] : []
      })
      .take(comparedMax)
      .toArray()
    return shiftedMs * distancesMs.length >= movedShare * distancesMs.reduce((sum, ms) => sum + ms, 0)
  }

  async #report(): Promise<void> {
    const { pool, catalog, clock, log } = this.#parts
    const report = { coordinate: pool.coordinate(), atMs: clock.nowMs() }
    const doubts = this.#doubts
    const update = { Node: pool.self().name, Coord: coordinateJson(report.coordinate) as CoordinateJson }
    const request = apiCall('PUT /v1/coordinate/update', { body: update })
    const { status, body, headers } = await catalog({
      ...request,
      headers: { [keptCoordinateHeader.toLowerCase()]: '1' },
    })
    // The answer may be that of a leader that has been replaced since.
    this.#kept = keptCoordinateHeader in headers && doubts === this.#doubts ? report : undefined
    this.#skipped = 0
    // The next report follows soon and is more accurate.
    if (status !== 200)
      log.debug("the servers did not accept this node's network coordinate", { reason: body.toString() })
  }
}

/** The most by which a change of a coordinate can change its distance to any other. */
function shiftMs(from: Coordinate, to: Coordinate): number {
  const inSpace = rawDistance({ ...from, height: 0 }, { ...to, height: 0 })
  return 1_000 * (inSpace + Math.abs(to.height - from.height) + Math.abs(to.adjustment - from.adjustment))
}
