/** Follows a service and chooses an instance for each request. */
import type { Client } from '../client.ts'
import { pause, unlessAborted } from '../transport/pause.ts'
import { Choice } from './choice.ts'
import type { Instance } from './instance.ts'
import type { FindOptions } from './watch.ts'

/** After a permanent error, such as a missing permission. */
const retryMs = 5_000

interface PoolOptions extends FindOptions {
  /** Filters the instances that the agent returns. */
  readonly select?: (instance: Instance) => boolean
}

export class ServicePool {
  readonly name: string
  readonly #choice = new Choice()
  readonly #end = new AbortController()
  readonly #listeners = new Set<() => void>()
  /** Settles once the instances are known, or the lookup has failed. */
  readonly #known: Promise<void>
  readonly #timeoutMs: number
  #isKnown = false
  #exists = false
  #failure: unknown

  constructor(client: Client, name: string, options: PoolOptions = {}) {
    this.name = name
    this.#timeoutMs = client.http.settings.timeoutMs ?? 30_000
    this.#known = new Promise((resolve) => void this.#follow(client, options, resolve))
  }

  /** The healthy instances; empty until they are known. */
  get instances(): readonly Instance[] {
    return this.#choice.instances
  }

  /** @internal Whether the agent named any instance, selected or not. */
  get exists(): boolean {
    return this.#exists
  }

  /** Why the instances are unknown. */
  get failure(): unknown {
    return this.#failure
  }

  /** Whether an instance with this `host` is still healthy. */
  has(host: string): boolean {
    return this.#choice.has(host)
  }

  /**
   * The next instance, by weight and zone, besides those in `tried`. Waits until the instances are known. Undefined if there
   * is none.
   */
  async next(tried?: ReadonlySet<string>, signal?: AbortSignal): Promise<Instance | undefined> {
    if (!this.#isKnown) await this.#untilKnown(signal)
    // Known instances stay in use until the pool is closed.
    const isUseless = this.instances.length === 0 || this.#end.signal.aborted
    if (this.#failure !== undefined && isUseless) throw this.#failure
    return this.#choice.next(tried)
  }

  /** The pool keeps trying to reach the agent, but its callers cannot wait forever. */
  async #untilKnown(signal?: AbortSignal): Promise<void> {
    const limit = new AbortController()
    const reason = `no agent returned the instances of service ${this.name} within ${this.#timeoutMs} ms`
    const error = Object.assign(new Error(reason), { code: 'ETIMEDOUT' })
    const timer = setTimeout(() => limit.abort(error), this.#timeoutMs)
    const signals = signal ? [signal, limit.signal] : [limit.signal]
    await unlessAborted(this.#known, AbortSignal.any(signals)).finally(() => clearTimeout(timer))
  }

  /** Skips an instance for a few seconds, because it was unreachable. */
  rest(host: string): void {
    this.#choice.rest(host)
  }

  /** Calls the listener after every change. The returned function removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  close(): void {
    this.#end.abort(new Error(`the pool of service ${this.name} was closed`))
  }

  async #follow(client: Client, { select, ...options }: PoolOptions, known: () => void): Promise<void> {
    const { signal } = this.#end
    const settle = (failure?: unknown): void => {
      this.#failure = failure
      this.#isKnown = true
      known()
      for (const listener of this.#listeners) listener()
    }
    while (!signal.aborted) {
      try {
        // The choice applies the weights itself, after `select`, and falls back to weight 0 if all others refuse.
        const wanted = { unref: true, ...options, zeroWeight: true, signal }
        for await (const instances of client.watchService(this.name, wanted)) {
          this.#choice.update(select ? instances.filter(select) : instances, await client.zone())
          this.#exists = instances.length > 0
          settle()
        }
      } catch (error) {
        settle(error)
        if (signal.aborted) return
        client.problem(error)
        await pause(retryMs, signal, true).catch(() => {})
      }
    }
  }
}
