import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'

/** Together these limit the burst of reads after a mass return, to 2,000 agents a second. */
const [batchMax, batchEveryMs] = [100, 50]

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
  /** In the order of their turns. */
  readonly #queues = new Set<RequestQueue>()
  #cancelBatch: Stop | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Call this when the queue has got a request. */
  add(queue: RequestQueue): void {
    this.#queues.add(queue)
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
    for (const queue of this.#queues) if (queue.isEmpty) this.#queues.delete(queue)
    this.#cancelBatch =
      this.#queues.size > 0 ? this.#clock.after(batchEveryMs, () => this.#sendBatch()) : undefined
    const parts = Array.from(this.#queues, (queue) => ({ queue, due: queue.due(), nodes: [] as string[] }))
    // A part goes to the end after each node that it gets, until it has no more.
    const turns = [...parts]
    for (let taken = 0, part; taken < batchMax && (part = turns.shift());) {
      const { done, value: node } = part.due.next()
      if (done) continue
      part.nodes.push(node)
      turns.push(part)
      taken++
      // With more namespaces than a batch has room, the next batch begins with those that were left out.
      this.#queues.delete(part.queue)
      this.#queues.add(part.queue)
    }
    for (const { queue, nodes } of parts) queue.ask(nodes)
  }
}
