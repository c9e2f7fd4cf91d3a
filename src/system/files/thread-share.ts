import { env } from 'node:process'

interface Waiting {
  readonly start: () => void
  readonly reject: (error: Error) => void
}

/** `fraction` of libuv's pool, but at least one thread. */
export const threadsOf = (fraction: number): number =>
  Math.max(1, Math.floor(fraction * (Number(env['UV_THREADPOOL_SIZE']) || 4)))

/**
 * Limits how many threads of libuv's pool one kind of work occupies. Files, compression and name lookups share that pool,
 * so unlimited work of one kind would delay the others, including the Raft log.
 */
export class ThreadShare {
  readonly #waiting = new Set<Waiting>()
  #free: number

  constructor(fraction: number) {
    this.#free = threadsOf(fraction)
  }

  /** Jobs start in the order of the calls. Each must use one thread at a time. */
  async run<T>(job: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1
    else await new Promise<void>((start, reject) => this.#waiting.add({ start, reject }))
    try {
      return await job()
    } finally {
      const [next] = this.#waiting
      if (next && this.#waiting.delete(next)) next.start()
      else this.#free += 1
    }
  }

  /** Rejects the jobs that have not started. */
  rejectWaiting(error: Error): void {
    for (const { reject } of this.#waiting) reject(error)
    this.#waiting.clear()
  }
}
