/**
 * Tracks the callbacks that this leader has seen, and those that are waiting for the provider. Anyone can send a callback, so
 * at the limit the address with the most callbacks loses its oldest. Rejecting the newest would let one caller lock everyone
 * out.
 */
import { BoundedMap } from '../../../../base/bounded-map.ts'
import { Cancellation } from '../../../../base/cancellation.ts'
import { failure } from '../../../../base/failure.ts'
import { usedState } from './state.ts'

/** An evicted state still fails if it has produced a token, and the provider accepts each code only once. */
const seenMax = 10_000
/** More than the connections that one client may have to an agent. */
export const waitingMax = 512

export interface Sender {
  readonly address: string
  readonly cancellation: Cancellation
}

export class Callbacks {
  readonly #seen = new BoundedMap<string, true>({ countMax: seenMax })
  /** The waiting callbacks with their callers' addresses, oldest first. */
  readonly #waiting = new Map<Cancellation, string>()

  /** Runs `ask` once per login. Its signal is aborted if the caller disconnects or newer callbacks evict this one. */
  async once<T>(
    id: string,
    { address, cancellation }: Sender,
    ask: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    if (this.#seen.has(id)) throw usedState()
    this.#seen.set(id, true)
    const stop = new Cancellation()
    this.#waiting.set(stop, address)
    if (this.#waiting.size > waitingMax) this.#makeRoom()
    const forget = cancellation.onCancel(() => stop.cancel(failure('api.cancelled')))
    try {
      return await ask(stop.signal)
    } catch (error) {
      throw stop.cancelled ? stop.signal.reason : error
    } finally {
      forget()
      this.#waiting.delete(stop)
    }
  }

  #makeRoom(): void {
    const byAddress = Map.groupBy(this.#waiting.keys(), (stop) => this.#waiting.get(stop))
    const [oldest] = [...byAddress.values()].reduce((most, each) => (each.length > most.length ? each : most))
    if (!oldest) return
    const reason = `${waitingMax} logins are waiting for the identity provider, and your address has the most`
    this.#waiting.delete(oldest)
    oldest.cancel(failure('api.busy', { reason }))
  }
}
