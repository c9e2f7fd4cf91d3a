import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import { takeTurns } from '../../base/take-turns.ts'

/** Together these limit the burst of reads after a mass return, to 2,000 agents a second. */
const batchMax = 100
const batchEveryMs = 50

/** The waiting requests of one namespace. */
export interface RequestQueue {
  readonly isEmpty: boolean
  /** The nodes that may be asked now, in order. */
  due(): Iterator<string>
  ask(nodes: readonly string[]): void
}

/** Limits the rate of a leader's sync requests. Its namespaces take turns within each batch. */
export class SyncRequestPacer {
  readonly #clock: Clock
  /** In the order of their turns, each with its nodes of the batch that is being put together. */
  readonly #queues = new Map<RequestQueue, string[]>()
  #cancelBatch: Stop | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Call this when the queue has got a request. */
  add(queue: RequestQueue): void {
    this.#queues.set(queue, [])
    if (!this.#cancelBatch) this.#sendBatch()
  }

  remove(queue: RequestQueue): void {
    this.#queues.delete(queue)
    if (this.#queues.size === 0) this.stop()
  }

  /** Drops all waiting requests. */
  stop(): void {
    this.#queues.clear()
    this.#cancelBatch?.()
    this.#cancelBatch = undefined
  }

  #sendBatch(): void {
    for (const queue of this.#queues.keys()) if (queue.isEmpty) this.#queues.delete(queue)
    this.#cancelBatch =
      this.#queues.size > 0 ? this.#clock.after(batchEveryMs, () => this.#sendBatch()) : undefined
    const parts = [...this.#queues]
    const due = new Map(parts.map(([queue]) => [queue, queue.due()]))
    let taken = 0
    takeTurns(this.#queues, (nodes, queue) => {
      const next = taken < batchMax ? due.get(queue)?.next() : undefined
      if (!next || next.done) return false
      nodes.push(next.value)
      taken++
      return true
    })
    for (const [queue, nodes] of parts) queue.ask(nodes.splice(0))
  }
}
