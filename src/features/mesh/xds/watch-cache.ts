/** Keeps a proxy's watch running briefly after its stream ends, so that an Envoy restart needs no new reads or rebuilds. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import type { MeshWatch, ProxyRequest, ProxyState } from '../watch/proxy-state.ts'

export const retentionMs = 60_000

interface Parts {
  readonly watch: Pick<MeshWatch, 'watchProxy'>
  readonly clock: Pick<Clock, 'after'>
  /** Returns a value that is stable while the token's permissions are. Undefined if the token is rejected or cannot be resolved. */
  readonly rightsOf: (token: string | undefined) => Promise<string | undefined>
}

/** A watch that keeps running without a reader. */
class RunningWatch {
  readonly token: string | undefined
  /** The version of the token's permissions before the watch read anything. */
  readonly rights: string | undefined
  readonly cancellation = new Cancellation()
  state: ProxyState | undefined
  error: Error | undefined
  onChange = (): void => {}

  constructor(watch: Parts['watch'], { proxy, token }: ProxyRequest, rights: string | undefined) {
    this.token = token
    this.rights = rights
    void this.#run(watch.watchProxy({ proxy, token, cancellation: this.cancellation }))
  }

  /** A new watch may get further than an incomplete one, and users restart Envoy for exactly that reason. */
  get isComplete(): boolean {
    const { state, error } = this
    return !error && !!state && !state.isPartial && state.problems.length === 0 && !state.heldBack?.length
  }

  async #run(states: AsyncIterable<ProxyState>): Promise<void> {
    try {
      for await (const state of states) {
        this.state = state
        this.onChange()
      }
    } catch (error) {
      this.error = error as Error
      this.onChange()
    }
  }
}

export class WatchCache {
  readonly #parts: Parts
  /** One entry per proxy. Only registered proxies have a state, so the agent's registrations bound this map. */
  readonly #cached = new Map<string, { readonly running: RunningWatch; readonly stopTimer: Stop }>()
  #isStopped = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /**
   * Like the method of `MeshWatch`. A cached watch holds private keys, so it serves only the same token with unchanged
   * permissions.
   */
  async *watchProxy(request: ProxyRequest): AsyncGenerator<ProxyState> {
    const { proxy, token, cancellation } = request
    // gRPC servers define their own registration, so nothing would bound their number in the cache.
    if (typeof proxy !== 'string') return yield* this.#parts.watch.watchProxy(request)
    const rights = await this.#parts.rightsOf(token)
    if (cancellation.cancelled) return
    const running = this.#resume(proxy, token, rights) ?? new RunningWatch(this.#parts.watch, request, rights)
    let changed = Promise.withResolvers<void>()
    running.onChange = () => changed.resolve()
    // A cancelled reader may never request the next state.
    const reading = new Cancellation()
    reading.onCancel(() => {
      changed.resolve()
      this.#keep(proxy, running)
    })
    const forget = cancellation.onCancel(() => reading.cancel())
    try {
      let previous: ProxyState | undefined
      while (!reading.cancelled) {
        changed = Promise.withResolvers()
        if (running.error) throw running.error
        if (running.state && running.state !== previous) yield (previous = running.state)
        await changed.promise
      }
    } finally {
      forget()
      reading.cancel()
    }
  }

  stop(): void {
    this.#isStopped = true
    for (const proxy of this.#cached.keys()) this.#drop(proxy)
  }

  #resume(proxy: string, token: string | undefined, rights: string | undefined): RunningWatch | undefined {
    // Watches with the same token share queries, so a new watch would also get what other proxies' watches have read.
    for (const [other, { running }] of this.#cached)
      if (running.token === token && running.rights !== rights) this.#drop(other)
    const running = this.#cached.get(proxy)?.running
    return running && running.token === token ? this.#remove(proxy) : undefined
  }

  #keep(proxy: string, running: RunningWatch): void {
    if (this.#isStopped || running.rights === undefined || !running.isComplete)
      return running.cancellation.cancel()
    this.#drop(proxy)
    this.#cached.set(proxy, {
      running,
      stopTimer: this.#parts.clock.after(retentionMs, () => this.#drop(proxy)),
    })
    running.onChange = () => {
      if (!running.isComplete) this.#drop(proxy)
    }
  }

  #drop(proxy: string): void {
    this.#remove(proxy)?.cancellation.cancel()
  }

  #remove(proxy: string): RunningWatch | undefined {
    const cached = this.#cached.get(proxy)
    this.#cached.delete(proxy)
    cached?.stopTimer()
    return cached?.running
  }
}
