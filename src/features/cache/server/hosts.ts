/** The hosts whose caches follow a server, in all namespaces. Each has one connection for all its streams. */
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import { confirmMs } from '../protocol.ts'
import { intervalFor } from './schedule.ts'

/** Each message looks at its neighbours. A server that forwards for others has thousands of streams on one connection. */
const neighboursMax = 16

export class Hosts<Stream extends { readonly offerMs: number }> {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #byConnection = new Map<object, Set<Stream>>()
  #wantedMs = confirmMs
  #countAgainAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** The interval of confirmations that the server would like. */
  get wantedMs(): number {
    const nowMs = this.#clock.nowMs()
    if (nowMs < this.#countAgainAtMs) return this.#wantedMs
    this.#countAgainAtMs = nowMs + confirmMs
    const offersMs = Array.from(this.#byConnection.values(), (streams) =>
      streams.values().reduce((least, { offerMs }) => Math.min(least, offerMs), Infinity),
    )
    return (this.#wantedMs = intervalFor(offersMs))
  }

  /** Returns the streams of the same host, and the function that takes this one out again. */
  add(stream: Stream, connection: object): { readonly neighbours: Iterable<Stream>; readonly remove: Stop } {
    const neighbours = this.#byConnection.get(connection) ?? new Set()
    if (neighbours.size >= neighboursMax) return { neighbours: [], remove: () => {} }
    this.#byConnection.set(connection, neighbours.add(stream))
    const remove = (): void => {
      if (neighbours.delete(stream) && neighbours.size === 0) this.#byConnection.delete(connection)
    }
    return { neighbours, remove }
  }
}
