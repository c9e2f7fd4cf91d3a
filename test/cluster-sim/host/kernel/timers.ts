/** `node:timers` and `node:timers/promises` on virtual time. */
import { cancel, type Event } from './event-queue.ts'
import { current, kernel } from './kernel.ts'

type Callback = (...given: unknown[]) => void

/** Without a cost, a loop of `setImmediate` that waits for the clock would never end. */
const turnMs = 0.01

class Timer {
  readonly #owner = current()
  readonly #delayMs: number
  readonly #run: () => void
  #event: Event | undefined

  constructor(run: () => void, delayMs: number) {
    this.#run = run
    this.#delayMs = delayMs
    this.#event = kernel().schedule(this.#owner, delayMs, run)
  }

  /** As in Node.js, it restarts a timer that has fired, but not one that was cleared. */
  refresh(): this {
    if (!this.#event) return this
    cancel(this.#event)
    this.#event = kernel().schedule(this.#owner, this.#delayMs, this.#run)
    return this
  }

  close(): void {
    cancel(this.#event)
    this.#event = undefined
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

const delayOf = (ms = 1): number => (ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1)

export const withArguments = (run: Callback, given: unknown[]): (() => void) =>
  given.length > 0 ? () => run(...given) : run

function clear(timer: unknown): void {
  if (timer instanceof Timer) timer.close()
}

export const timers = {
  setTimeout: (run: Callback, ms?: number, ...given: unknown[]): Timer =>
    new Timer(withArguments(run, given), delayOf(ms)),
  setImmediate: (run: Callback, ...given: unknown[]): Timer => new Timer(withArguments(run, given), turnMs),
  setInterval(run: Callback, ms?: number, ...given: unknown[]): Timer {
    const timer = new Timer(() => {
      timer.refresh()
      run(...given)
    }, delayOf(ms))
    return timer
  },
  clearTimeout: clear,
  clearImmediate: clear,
  clearInterval: clear,
}

interface WaitOptions {
  readonly signal?: AbortSignal
}

function wait<T>(delayMs: number, value: T, { signal }: WaitOptions = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    const timer = new Timer(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    }, delayMs)
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort)
  })
}

export const timerPromises = {
  setTimeout: <T>(ms?: number, value?: T, options?: WaitOptions) => wait(delayOf(ms), value, options),
  setImmediate: <T>(value?: T, options?: WaitOptions) => wait(turnMs, value, options),
  async *setInterval<T>(ms?: number, value?: T, options?: WaitOptions): AsyncGenerator<T | undefined> {
    for (;;) yield await wait(delayOf(ms), value, options)
  },
}

export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController()
  const abort = (): void =>
    controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  timers.setTimeout(abort, ms)
  return controller.signal
}
