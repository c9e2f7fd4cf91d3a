/** Writes the network coordinates of nodes to the catalog: new ones soon, and later ones only if distances have changed. */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import { keptCoordinateMs } from '../../ports/coordinate-reports.ts'
import type { Command, StateReader } from '../../state/index.ts'
import type { NodeCoordinate } from '../../state/records.ts'
import { haveDistancesChanged } from './distance-changes.ts'

interface BatchParts {
  readonly clock: Clock
  readonly state: Pick<StateReader, 'coordinateOf' | 'node'>
  readonly write: (command: Command) => Promise<unknown>
}

/**
 * Agents that have not moved are silent. Their last reports must stay in the comparisons, or a host that moves would
 * be compared with nobody, and its coordinate would be written beside others from before the whole system drifted.
 */
interface Report {
  readonly update: NodeCoordinate
  readonly keptUntilMs: number
}

/** First coordinates of many nodes are combined into one log entry during this time. */
const gatherMs = 5_000
/**
 * Time between comparisons. It doubles with each write, and halves when nothing has changed: in a network whose delays vary
 * all the time, no coordinate stays right for long.
 */
const compareMsMin = 60_000
const compareMsMax = 3_600_000
/** In one log entry, and waiting for their first write. */
const nodesMax = 4_096

export class CoordinateBatches {
  readonly #parts: BatchParts
  /** The latest coordinates of nodes without one in the catalog, and of the others, by name in lower case. */
  readonly #first = new Map<string, NodeCoordinate>()
  readonly #later = new Map<string, Report>()
  #isComparisonDue = false
  #compareMs = compareMsMin
  #cancelWrite = (): void => {}
  #cancelComparison = (): void => {}

  constructor(parts: BatchParts) {
    this.#parts = parts
  }

  /** Throws `link.busy` if too many nodes are waiting. */
  note(update: NodeCoordinate, { isKept } = { isKept: false }): void {
    const { clock, state } = this.#parts
    const name = update.node.toLowerCase()
    if (state.coordinateOf(name)) {
      if (!this.#isComparisonDue) this.#cancelComparison = clock.after(this.#compareMs, () => this.#compare())
      this.#isComparisonDue = true
      this.#later.set(name, { update, keptUntilMs: isKept ? clock.nowMs() + keptCoordinateMs : -Infinity })
      return
    }
    if (this.#first.size >= nodesMax)
      throw failure('link.busy', { reason: `${nodesMax} coordinates are waiting to be written` })
    if (this.#first.size === 0) this.#cancelWrite = clock.after(gatherMs, () => this.#writeFirst())
    // A kept report would be from before the node was removed.
    this.#later.delete(name)
    this.#first.set(name, update)
  }

  stop(): void {
    this.#cancelWrite()
    this.#cancelComparison()
    this.#isComparisonDue = false
    this.#first.clear()
    this.#later.clear()
  }

  #writeFirst(): void {
    const { state } = this.#parts
    const waiting = [...this.#first.values()]
    this.#first.clear()
    // Anyone can report a coordinate for a node that does not exist.
    void this.#write(waiting.filter(({ node }) => state.node(node).run().value))
  }

  #compare(): void {
    const { state, clock } = this.#parts
    const places = [...this.#later].flatMap(([name, { update, keptUntilMs }]) => {
      const known = state.coordinateOf(name)
      if (!known || clock.nowMs() >= keptUntilMs) this.#later.delete(name)
      return known ? [{ known, now: update.coordinate, update }] : []
    })
    this.#isComparisonDue = false
    const isChanged = haveDistancesChanged(places)
    const nextMs = isChanged ? this.#compareMs * 2 : this.#compareMs / 2
    this.#compareMs = Math.min(compareMsMax, Math.max(compareMsMin, nextMs))
    // Write all of them, because only coordinates from about the same time are consistent with each other.
    if (isChanged) void this.#write(places.map(({ update }) => update))
  }

  async #write(coordinates: readonly NodeCoordinate[]): Promise<void> {
    try {
      for (let from = 0; from < coordinates.length; from += nodesMax) {
        const part = coordinates.slice(from, from + nodesMax)
        await this.#parts.write({ type: 'set-coordinates', coordinates: part })
      }
    } catch {
      // This server no longer leads. Each node reports again to the next leader.
    }
  }
}
