/** Runs in an HTTP thread: serves cached responses for which it has a lease, and relays all other requests. */
import { ownBytes } from '../../../base/own-bytes.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../../ports/route.ts'
import type { Sender } from './channel.ts'
import type { Grant, ToMain } from './messages.ts'
import { callerOf, type Relay } from './relay.ts'
import { slotCount, type SharedMemory } from './shared-memory.ts'

const cachedBytesMax = 32 * 1_048_576
const keyLengthMax = 4_096
/** A response that is not requested between two sweeps is evicted. */
const sweepEveryMs = 2_500
const waitsForChange = /(^|&)index=[1-9]/
const lastContactHeader = 'X-Consul-Lastcontact'

interface CachedAnswer extends Grant {
  readonly slot: number
  reply: ApiReply
  isUsed: boolean
}

interface KeptParts {
  readonly relay: Pick<Relay, 'ask' | 'barrier'>
  readonly main: Pick<Sender<ToMain>, 'send'>
  readonly memory: Pick<SharedMemory, 'holds' | 'lastContactMs'>
}

export class ThreadCache {
  readonly #parts: KeptParts
  readonly #byKey = new Map<string, CachedAnswer>()
  /** Only one of several identical requests asks for the lease. */
  readonly #requested = new Set<string>()
  readonly #freeSlots = Array.from({ length: slotCount }, (_, slot) => slot)
  #bytes = 0
  #sweeper: NodeJS.Timeout | undefined

  constructor(parts: KeptParts) {
    this.#parts = parts
  }

  readonly handler: ClassifiedHandler = (request) => {
    const key = keyOf(request)
    if (key === undefined) return this.#parts.relay.ask(request)
    const cached = this.#valid(key)
    if (!cached) return this.#ask(request, key)
    const beganMs = performance.now()
    if (cached.isStale) return this.#repeat(request, key, beganMs)
    return this.#parts.relay
      .barrier()
      .then((hasPassed) => (hasPassed ? this.#repeat(request, key, beganMs) : this.#ask(request, key)))
  }

  /** After a barrier, this checks the lease again. That makes the read linearizable. */
  #repeat(request: ClassifiedRequest, key: string, beganMs: number): Promise<ApiReply> {
    // The order matters: the change that revokes the lease may also make the state fresher.
    const lastContactMs = this.#parts.memory.lastContactMs()
    const cached = this.#valid(key)
    if (!cached || lastContactMs === undefined) return this.#ask(request, key)
    cached.isUsed = true
    const { slot, reply } = cached
    const lastContact = String(lastContactMs)
    if (reply.headers[lastContactHeader] !== lastContact)
      cached.reply = { ...reply, headers: { ...reply.headers, [lastContactHeader]: lastContact } }
    const tookMs = performance.now() - beganMs
    this.#parts.main.send({ type: 'repeated', slot, caller: callerOf(request), status: reply.status, tookMs })
    return Promise.resolve(cached.reply)
  }

  #valid(key: string): CachedAnswer | undefined {
    const cached = this.#byKey.get(key)
    if (!cached || !this.#parts.memory.holds(cached.slot)) return undefined
    return cached.expiresAtMs === undefined || Date.now() < cached.expiresAtMs ? cached : undefined
  }

  #ask(request: ClassifiedRequest, key: string): Promise<ApiReply> {
    const { relay } = this.#parts
    this.#drop(key)
    const slot = this.#requested.has(key) ? undefined : this.#freeSlots.pop()
    if (slot === undefined) return relay.ask(request)
    this.#requested.add(key)
    return relay.ask(request, slot, (grant, reply) => {
      this.#requested.delete(key)
      if (!grant) return void this.#freeSlots.push(slot)
      if (this.#bytes + reply.body.length > cachedBytesMax) return this.#release(slot)
      this.#byKey.set(key, { ...grant, slot, reply: { ...reply, body: ownBytes(reply.body) }, isUsed: true })
      this.#bytes += reply.body.length
      this.#sweeper ??= setTimeout(this.#sweep, sweepEveryMs).unref()
    })
  }

  #drop(key: string): void {
    const cached = this.#byKey.get(key)
    if (!cached) return
    this.#byKey.delete(key)
    this.#bytes -= cached.reply.body.length
    this.#release(cached.slot)
  }

  /** The main thread learns of it before the next request with this slot, because messages keep their order. */
  #release(slot: number): void {
    this.#parts.main.send({ type: 'release', slot })
    this.#freeSlots.push(slot)
  }

  readonly #sweep = (): void => {
    for (const [key, cached] of this.#byKey) {
      if (!cached.isUsed || !this.#valid(key)) this.#drop(key)
      cached.isUsed = false
    }
    this.#sweeper = this.#byKey.size > 0 ? this.#sweeper?.refresh() : undefined
  }
}

/** Everything that the main thread would see of the request, with its token. Undefined if it can get no lease. */
function keyOf({ route, namedNamespace, path, query, headers }: ClassifiedRequest): string | undefined {
  if (!route.isLeasable || route.isWrite || waitsForChange.test(query)) return undefined
  const key = JSON.stringify([namedNamespace, path, query, headers])
  return key.length <= keyLengthMax ? key : undefined
}
