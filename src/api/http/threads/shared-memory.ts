/** What the main thread and one HTTP thread must know of each other without waiting for a message. */
import { hrtime } from 'node:process'

export const slotCount = 4_096

/** A main thread that has been silent for longer may be stuck, and not know that its state is out of date. */
const vouchedNs = 250_000_000n
/** A sentinel for a healthy leader, whose state is never stale. */
const never = 2n ** 62n
/** A thread waits when the main thread is this many batches behind, as its clients would without threads. */
const backlogMax = 64

const [vouchedAt, currentAt] = [0, 1]

export class SharedMemory {
  readonly buffer: SharedArrayBuffer
  /** By the monotonic clock of the process, in nanoseconds. */
  readonly #times: BigInt64Array
  readonly #backlog: Int32Array
  /** 1 for each slot whose lease is valid. Only the main thread writes them. */
  readonly #slots: Uint8Array

  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(20 + slotCount)) {
    this.buffer = buffer
    this.#times = new BigInt64Array(buffer, 0, 2)
    this.#backlog = new Int32Array(buffer, 16, 1)
    this.#slots = new Uint8Array(buffer, 20)
  }

  holds(slot: number): boolean {
    return Atomics.load(this.#slots, slot) === 1
  }

  setHolds(slot: number, holds: boolean): void {
    Atomics.store(this.#slots, slot, holds ? 1 : 0)
  }

  /** The main thread reports that it is running, and how stale its state is. */
  vouch(lastContactMs: number | 'leads'): void {
    const now = hrtime.bigint()
    const current = lastContactMs === 'leads' ? never : now - BigInt(Math.round(lastContactMs * 1e6))
    Atomics.store(this.#times, currentAt, current)
    Atomics.store(this.#times, vouchedAt, now)
  }

  /** Never less than the main thread would report. Undefined if the main thread has not reported recently. */
  lastContactMs(): number | undefined {
    const now = hrtime.bigint()
    if (now - Atomics.load(this.#times, vouchedAt) > vouchedNs) return undefined
    return Math.max(0, Math.round(Number(now - Atomics.load(this.#times, currentAt)) / 1e6))
  }

  /** In the HTTP thread, after it has posted a batch. It may block. */
  notePosted(): void {
    let backlog = Atomics.add(this.#backlog, 0, 1) + 1
    while (backlog >= backlogMax) {
      Atomics.wait(this.#backlog, 0, backlog)
      backlog = Atomics.load(this.#backlog, 0)
    }
  }

  noteHandled(batches: number): void {
    if (Atomics.sub(this.#backlog, 0, batches) >= backlogMax) Atomics.notify(this.#backlog, 0)
  }
}
