/** Goes on following a proxy for a while after its stream has ended, so that a restart of Envoy reads and builds nothing again. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import type { MeshWatch, ProxyRequest, ProxyState } from '../watch/proxy-state.ts'

export const retentionMs = 60_000

interface Parts {
  readonly watch: Pick<MeshWatch, 'watchProxy'>
  readonly clock: Pick<Clock, 'after'>
  /** Equal for as long as the permissions of the token do not change. Undefined if it is refused, or its permissions are unknown. */
  readonly rightsOf: (token: string | undefined) => Promise<string | undefined>
}

/** A watch that runs without a reader too. */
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

  /** A new watch may get further than one that lacks something or holds something back, and users restart Envoy for that. */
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
  /** One for each proxy. Only a registered one has a state, so the registrations of the agent limit their number. */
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
    // Servers of gRPC describe themselves, so nothing would limit their number.
    if (typeof proxy !== 'string') return yield* this.#parts.watch.watchProxy(request)
    const rights = await this.#parts.rightsOf(token)
    if (cancellation.cancelled) return
    const running = this.#resume(proxy, token, rights) ?? new RunningWatch(this.#parts.watch, request, rights)
    let changed = Promise.withResolvers<void>()
    running.onChange = () => changed.resolve()
    // A reader that is cancelled may never ask for the next state.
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
    // Watches of one token share queries, so a new one would also get what those of other proxies have read.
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
