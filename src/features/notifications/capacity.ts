/** What one watch may still queue and announce. Pure. */
import type { Failure, Message } from './records.ts'

/** These limits apply to each watch. */
export const limits = { announced: 20_000, queuedMessages: 200, queuedChanges: 20_000 }

/** A namespace that uses less than `share` of a limit may fill it to `load`, so a noisy one cannot take its alerts away. */
const reserve = { share: 0.1, load: 2 }

/** Both arguments are fractions of a limit: what all namespaces use, and what one does. */
const fitsReserve = (all: number, own: number): boolean => all < reserve.load && own < reserve.share

const queueLoad = (sizes: readonly number[]): number =>
  Math.max(sizes.length / limits.queuedMessages, sizes.reduce((a, b) => a + b, 0) / limits.queuedChanges)

const byNamespace = (rows: readonly Failure[]): Map<string | undefined, Failure[]> =>
  Map.groupBy(rows, ({ namespace }) => namespace)

function queueLoadByNamespace(queue: readonly Message[]): ReadonlyMap<string | undefined, number> {
  const parts = queue.flatMap(({ changes }) => [...byNamespace(changes)])
  const loads = new Map<string | undefined, number>()
  for (const [name, own] of Map.groupBy(parts, ([namespace]) => namespace))
    loads.set(name, queueLoad(own.map(([, changes]) => changes.length)))
  return loads
}

/** Valid until the next write. It counts by namespace only once a limit is reached. */
export class Capacity {
  readonly #queue: readonly Message[]
  readonly #announced: readonly Failure[]
  readonly #queueLoad: number
  #queueLoadIn: ReturnType<typeof queueLoadByNamespace> | undefined
  #announcedIn: ReturnType<typeof byNamespace> | undefined

  constructor(queue: readonly Message[], announced: readonly Failure[]) {
    this.#queue = queue
    this.#announced = announced
    this.#queueLoad = queueLoad(queue.map(({ changes }) => changes.length))
  }

  get isQueueFull(): boolean {
    return this.#queueLoad >= 1
  }

  mayQueue(changes: readonly Failure[]): boolean {
    if (!this.isQueueFull) return true
    const loads = (this.#queueLoadIn ??= queueLoadByNamespace(this.#queue))
    return changes.some(({ namespace }) => fitsReserve(this.#queueLoad, loads.get(namespace) ?? 0))
  }

  mayAnnounce(added: readonly Failure[]): boolean {
    const load = (this.#announced.length + added.length) / limits.announced
    if (added.length === 0 || load <= 1) return true
    const open = (this.#announcedIn ??= byNamespace(this.#announced))
    return added.some(({ namespace }) =>
      fitsReserve(load, (open.get(namespace)?.length ?? 0) / limits.announced),
    )
  }
}
