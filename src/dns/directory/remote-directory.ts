/**
 * The registry of a client agent, and of other datacenters. Results are kept up to date
 * with blocking queries as long as they are used.
 */
import { isBehind, type ApiHandler, type ApiReply } from '../../ports/request.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { codeOf } from '../../base/error-code.ts'
import { failure } from '../../base/failure.ts'
import type { Clock } from '../../base/clock.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { Random } from '../../base/random.ts'
import { heapShare } from '../../base/system/heap-share.ts'
import { createFollow, decodeJson, type Follow } from '../../follow/follow.ts'
import type { Query, Topic } from '../../state/reader.ts'
import {
  pending,
  type Directory,
  type Instance,
  type Node,
  type Pending,
  type Declared,
  type Scope,
  type AddressOwner,
} from './directory.ts'
import { instancesWithWanAddresses, nodeWithWanAddress } from './wan-addresses.ts'
import { readDatacenters, readInstances, readNode, readAddressOwner } from './remote-records.ts'
import type { DeclaredName } from '../declared-name.ts'
import type { DnsConfig } from '../../config/dns.ts'

interface RemoteParts {
  readonly handler: ApiHandler
  readonly clock: Clock
  readonly random?: Random
  readonly metrics: Metrics
  /** Of all results as JSON. A template of a prepared query gives its large result for any number of names. */
  readonly bytesMax?: number
}

/** Queries for random names must not fill the memory, nor burden the servers with blocking queries. */
const subjectsMax = 2_048
/** Duration of a blocking query. */
const waitMs = 300_000
/** Must be longer than a blocking query, because cached answers hide further use until it ends. */
const idleMsMax = 2 * waitMs
/** Time between attempts after an error. */
const retryMs = 1_000
/** A server that has just started knows no other datacenter until it has joined them again. */
const rejoinMs = 60_000
/** Endpoints without blocking queries are polled for this long after their last use. */
const pollIdleMsMax = 20_000

/** A result that is kept up to date. */
interface Followed {
  readonly topic: Topic
  readonly ended: Cancellation
  value: unknown
  /** Of the value as JSON. */
  bytes: number
  /** Of the value; 0 if it has none. */
  index: number
  /** When a server last confirmed the value. */
  confirmedMs: number
  /** Whether the last request failed. */
  isLost: boolean
  /** Whether the datacenter is unreachable, so that waiting would not help. */
  isUnreachable: boolean
  /** Since when servers say that they do not know its datacenter. */
  unknownSinceMs?: number | undefined
  askedMs: number
}

export class RemoteDirectory implements Directory {
  readonly #parts: RemoteParts
  readonly #follow: Follow
  #settings: DnsConfig
  /** Oldest first. */
  readonly #followed = new Map<Topic, Followed>()
  readonly #watchers = new Map<Topic, Set<() => void>>()
  readonly #bytesMax: number
  #bytes = 0

  constructor(parts: RemoteParts, settings: DnsConfig) {
    this.#bytesMax = parts.bytesMax ?? heapShare(1 / 8)
    this.#parts = parts
    this.#follow = createFollow(parts)
    this.#settings = settings
    parts.metrics.gauge('dns.followed', () => this.#followed.size)
    parts.metrics.gauge('dns.unconfirmed', () => this.#unconfirmedMs())
  }

  instances(service: string, datacenter?: string): Query<readonly Instance[] | Pending> {
    const isFar = datacenter !== undefined && this.#settings.translateWanAddrs
    const read = isFar ? (json: unknown) => instancesWithWanAddresses(readInstances(json)) : readInstances
    return this.#query(`/v1/health/service/${encodeURIComponent(service)}${scope(datacenter)}`, read)
  }

  node(name: string, datacenter?: string): Query<{ readonly node: Node } | undefined | Pending> {
    const isFar = datacenter !== undefined && this.#settings.translateWanAddrs
    const read = isFar ? (json: unknown) => nodeWithWanAddress(readNode(json)) : readNode
    return this.#query(`/v1/catalog/node/${encodeURIComponent(name)}${scope(datacenter)}`, read)
  }

  declared(
    declaration: DeclaredName,
    name: string,
    { datacenter, caller }: Scope,
  ): Query<Declared | undefined | Pending> {
    const read = (json: unknown): Declared | undefined => {
      if (json === undefined) return undefined
      const { rows, isForeign, ...found } = declaration.decode(json)
      const isFar = (datacenter !== undefined || isForeign) && this.#settings.translateWanAddrs
      const instances = readInstances(rows)
      return { ...found, instances: isFar ? instancesWithWanAddresses(instances) : instances }
    }
    const target = declaration.path(name) + scope(datacenter, caller)
    // Another kind of name may read the same target differently.
    return this.#query(`${target}#${declaration.label}`, read)
  }

  datacenters(): Query<readonly string[] | Pending> {
    return this.#query('/v1/catalog/datacenters', readDatacenters)
  }

  addressOwner(address: string): Query<AddressOwner | undefined | Pending> {
    return this.#query(`/v1/internal/dns/resident/${address}`, readAddressOwner)
  }

  watch(topics: readonly Topic[], run: () => void): () => void {
    const unwatch = (): void => {
      for (const topic of topics) {
        const watchers = this.#watchers.get(topic)
        // Watchers of values that were given up before they arrived would otherwise stay forever.
        if (watchers?.delete(once) && watchers.size === 0) this.#watchers.delete(topic)
      }
    }
    const once = (): void => {
      unwatch()
      run()
    }
    for (const topic of topics) {
      const watchers = this.#watchers.get(topic) ?? new Set()
      this.#watchers.set(topic, watchers.add(once))
    }
    return unwatch
  }

  reconfigure(settings: DnsConfig): void {
    this.#settings = settings
  }

  stop(): void {
    for (const followed of this.#followed.values()) this.#giveUp(followed)
  }

  /** Discards all results. Those that someone waits for are requested again at once, the others when they are needed. */
  forget(): void {
    const topics = [...this.#followed.keys()]
    this.stop()
    for (const topic of topics) this.#wake(topic)
  }

  /** `topic` is the URL of the result, whose fragment is not sent. Throws if its datacenter is unreachable. */
  #query<T>(topic: Topic, read: (json: unknown) => T): Query<T | Pending> {
    const run = (): { index: number; value: T | Pending } => {
      const followed = this.#followed.get(topic) ?? this.#start(topic, read)
      followed.askedMs = this.#parts.clock.nowMs()
      if (followed.isUnreachable && followed.value === pending) throw failure('dc.unreachable')
      return { index: 1, value: followed.value as T | Pending }
    }
    return { key: topic, topics: [topic], run }
  }

  #start(topic: Topic, read: (json: unknown) => unknown): Followed {
    if (this.#followed.size >= subjectsMax) this.#giveUp(this.#leastUseful())
    const nowMs = this.#parts.clock.nowMs()
    const followed: Followed = {
      topic,
      ended: new Cancellation(),
      value: pending,
      bytes: 0,
      index: 0,
      confirmedMs: nowMs,
      isLost: false,
      isUnreachable: false,
      askedMs: nowMs,
    }
    this.#followed.set(topic, followed)
    void this.#keepUpdated(followed, read)
    return followed
  }

  /** While servers are unreachable, queries for random names must not displace known values. */
  #leastUseful(): Followed {
    const [oldest, ...others] = this.#followed.values()
    const isUnknown = ({ isLost, value }: Followed): boolean => isLost && value === pending
    return others.find(isUnknown) ?? (oldest as Followed)
  }

  async #keepUpdated(followed: Followed, read: (json: unknown) => unknown): Promise<void> {
    const { topic, ended } = followed
    const [url = ''] = topic.split('#')
    const target = (): string =>
      this.#settings.allowStale ? `${url}${url.includes('?') ? '&' : '?'}stale` : url
    const retry = { delayMs: () => retryMs, onFailure: () => this.#lose(followed) }
    const answers = this.#follow({ target, waitMs, retry, cancellation: ended }, (reply) => {
      followed.isUnreachable = codeOf(reply) === 'dc.unreachable'
      if (this.#isDoubtful(followed, reply)) throw new Error('the server may know less than this agent')
      const value = read(isNowhere(reply) ? undefined : decodeJson(reply))
      return { value, bytes: reply.body.length, index: Number(reply.headers['X-Consul-Index'] ?? 0) }
    })
    for await (const { value, bytes, index } of answers) {
      if (ended.cancelled) return
      const confirmedMs = this.#parts.clock.nowMs()
      Object.assign(followed, { value, index, confirmedMs, isLost: false, unknownSinceMs: undefined })
      this.#resize(followed, bytes)
      // Reverse lookups concern addresses anywhere, most of them only once.
      if (confirmedMs - followed.askedMs > (index === 0 ? pollIdleMsMax : idleMsMax))
        return this.#giveUp(followed)
      // Even if nothing changed, because new lookups then show that the value is still in use.
      this.#wake(topic)
    }
  }

  /** Gives up the oldest other results until all fit. */
  #resize(followed: Followed, bytes: number): void {
    this.#bytes += bytes - followed.bytes
    followed.bytes = bytes
    for (const other of this.#followed.values()) {
      if (this.#bytes <= this.#bytesMax) return
      if (other !== followed && other.bytes > 0) this.#giveUp(other)
    }
  }

  #lose(followed: Followed): void {
    followed.isLost = true
    this.#forgetIfTooOld(followed)
    if (!followed.isUnreachable || followed.value !== pending) return
    this.#wake(followed.topic)
    if (this.#parts.clock.nowMs() - followed.askedMs > pollIdleMsMax) this.#giveUp(followed)
  }

  /** Whether the server that answered may know less than we do. */
  #isDoubtful(followed: Followed, reply: ApiReply): boolean {
    if (followed.value === pending || followed.index === 0) return false
    if (codeOf(reply) !== 'dc.unknown') return isBehind(reply, followed.index)
    followed.unknownSinceMs ??= this.#parts.clock.nowMs()
    return this.#parts.clock.nowMs() - followed.unknownSinceMs < rejoinMs
  }

  /**
   * How long the oldest values in use have been without confirmation
   * by a server. 0 if all servers are reachable.
   */
  #unconfirmedMs(): number {
    const lost = [...this.#followed.values()].filter(({ isLost }) => isLost)
    return lost.reduce((most, { confirmedMs }) => Math.max(most, this.#parts.clock.nowMs() - confirmedMs), 0)
  }

  #forgetIfTooOld(followed: Followed): void {
    const { allowStale, maxStaleMs } = this.#settings
    const ageMs = this.#parts.clock.nowMs() - followed.confirmedMs
    if (followed.value === pending || (allowStale && ageMs < maxStaleMs)) return
    followed.value = pending
    this.#wake(followed.topic)
  }

  #giveUp(followed: Followed): void {
    this.#followed.delete(followed.topic)
    this.#bytes -= followed.bytes
    followed.bytes = 0
    followed.ended.cancel()
    // Waiting lookups would immediately follow it again and displace another one, without end.
    if (followed.value !== pending) this.#wake(followed.topic)
  }

  #wake(topic: Topic): void {
    const watchers = this.#watchers.get(topic)
    this.#watchers.delete(topic)
    if (watchers) for (const run of watchers) run()
  }
}

/** Distinguishes the topics of this directory from those of a state. */
export function isRemote(topic: Topic): boolean {
  return topic.startsWith('/')
}

function scope(datacenter: string | undefined, caller?: string): string {
  const parts = [datacenter !== undefined && `dc=${datacenter}`, caller !== undefined && `caller=${caller}`]
  const given = parts.filter(Boolean)
  return given.length === 0 ? '' : `?${given.join('&')}`
}

/**
 * True if the answer is that nothing exists: the datacenter is unknown, the server has another version without this
 * endpoint (404), or our token has no permission.
 */
function isNowhere(reply: ApiReply): boolean {
  return reply.status === 404 || reply.status === 403 || codeOf(reply) === 'dc.unknown'
}
