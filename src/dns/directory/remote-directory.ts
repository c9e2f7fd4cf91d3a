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
import type { Query, Topic } from '../../state/reader.ts'
import {
  pending,
  type Directory,
  type Instance,
  type Node,
  type Pending,
  type Prepared,
  type AddressOwner,
} from './directory.ts'
import { instancesWithWanAddresses, nodeWithWanAddress } from './wan-addresses.ts'
import { readDatacenters, readInstances, readNode, readPrepared, readAddressOwner } from './remote-records.ts'
import type { DnsConfig } from '../../config/dns.ts'

interface RemoteParts {
  readonly handler: ApiHandler
  readonly clock: Clock
  readonly metrics: Metrics
}

/** Queries for random names must not fill the memory, nor burden the servers with blocking queries. */
const subjectsMax = 2_048
/** Duration of a blocking query. */
const waitS = 300
/** Must be longer than a blocking query, because cached answers hide further use until it ends. */
const idleMsMax = 2 * waitS * 1_000
/** Time between attempts after an error. */
const pauseMs = 1_000
/** A server that has just started knows no other datacenter until it has joined them again. */
const rejoinMs = 60_000
/** Endpoints without blocking queries are polled at this interval, and for this long after their last use. */
const pollMs = 10_000
const pollIdleMsMax = 20_000

/** A result that is kept up to date. */
interface Followed {
  readonly topic: Topic
  readonly read: (json: unknown) => unknown
  readonly ended: Cancellation
  value: unknown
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
  #settings: DnsConfig
  /** Oldest first. */
  readonly #followed = new Map<Topic, Followed>()
  readonly #watchers = new Map<Topic, Set<() => void>>()

  constructor(parts: RemoteParts, settings: DnsConfig) {
    this.#parts = parts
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

  preparedQuery(name: string, datacenter?: string, caller?: string): Query<Prepared | undefined | Pending> {
    const read = (json: unknown): Prepared | undefined => {
      const found = readPrepared(json)
      const isFar = datacenter !== undefined || found?.isFar
      return found && isFar && this.#settings.translateWanAddrs
        ? { ...found, instances: instancesWithWanAddresses(found.instances) }
        : found
    }
    return this.#query(`/v1/internal/query/${encodeURIComponent(name)}${scope(datacenter, caller)}`, read)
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

  /** `topic` is the URL of the result. Throws if its datacenter is unreachable. */
  #query<T>(topic: Topic, read: (json: unknown) => T): Query<T | Pending> {
    const run = (): { index: number; value: T | Pending } => {
      const followed = this.#followed.get(topic) ?? this.#follow(topic, read)
      followed.askedMs = this.#parts.clock.nowMs()
      if (followed.isUnreachable && followed.value === pending) throw failure('dc.unreachable')
      return { index: 1, value: followed.value as T | Pending }
    }
    return { key: topic, topics: [topic], run }
  }

  #follow(topic: Topic, read: (json: unknown) => unknown): Followed {
    if (this.#followed.size >= subjectsMax) this.#giveUp(this.#leastUseful())
    const nowMs = this.#parts.clock.nowMs()
    const ended = new Cancellation()
    const lost = { isLost: false, isUnreachable: false }
    const followed = {
      topic,
      read,
      ended,
      value: pending,
      index: 0,
      confirmedMs: nowMs,
      ...lost,
      askedMs: nowMs,
    }
    this.#followed.set(topic, followed)
    void this.#keepUpdated(followed)
    return followed
  }

  /** While servers are unreachable, queries for random names must not displace known values. */
  #leastUseful(): Followed {
    const [oldest, ...others] = this.#followed.values()
    const isUnknown = ({ isLost, value }: Followed): boolean => isLost && value === pending
    return others.find(isUnknown) ?? (oldest as Followed)
  }

  async #keepUpdated(followed: Followed): Promise<void> {
    const { ended, read } = followed
    let index = '0'
    while (!ended.cancelled) {
      const reply = await this.#ask(followed, index)
      if (ended.cancelled) return
      const json = reply.status === 200 ? parseJson(reply.body) : undefined
      followed.isLost = (json === undefined && !isNowhere(reply)) || this.#isDoubtful(followed, reply)
      followed.isUnreachable = followed.isLost && codeOf(reply) === 'dc.unreachable'
      if (followed.isLost) {
        this.#forgetIfTooOld(followed)
        if (followed.isUnreachable && followed.value === pending) {
          this.#wake(followed.topic)
          if (this.#parts.clock.nowMs() - followed.askedMs > pollIdleMsMax) return this.#giveUp(followed)
        }
        // The next server then answers immediately instead of waiting for a change.
        index = '0'
        await this.#pause(pauseMs, ended)
        continue
      }
      followed.value = read(json)
      followed.confirmedMs = this.#parts.clock.nowMs()
      index = reply.headers['X-Consul-Index'] ?? '0'
      followed.index = Number(index)
      followed.unknownSinceMs = undefined
      const idleMs = followed.confirmedMs - followed.askedMs
      // Reverse lookups concern addresses anywhere, most of them only once.
      if (idleMs > (index === '0' ? pollIdleMsMax : idleMsMax)) return this.#giveUp(followed)
      // Even if nothing changed, because new lookups then show that the value is still in use.
      this.#wake(followed.topic)
      if (index === '0') await this.#pause(pollMs, ended)
    }
  }

  /** Whether the server that answered may know less than we do. */
  #isDoubtful(followed: Followed, reply: ApiReply): boolean {
    if (followed.value === pending || followed.index === 0) return false
    if (codeOf(reply) !== 'dc.unknown') return isBehind(reply, followed.index)
    followed.unknownSinceMs ??= this.#parts.clock.nowMs()
    return this.#parts.clock.nowMs() - followed.unknownSinceMs < rejoinMs
  }

  #ask({ topic, ended }: Followed, index: string): Promise<ApiReply> {
    const [path = '', scope = ''] = topic.split('?')
    const consistency = this.#settings.allowStale ? '&stale' : ''
    return this.#parts.handler({
      method: 'GET',
      path,
      query: `${scope}&index=${index}&wait=${waitS}s${consistency}`,
      headers: {},
      body: noBody,
      cancellation: ended,
    })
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
    followed.ended.cancel()
    // Waiting lookups would immediately follow it again and displace another one, without end.
    if (followed.value !== pending) this.#wake(followed.topic)
  }

  #wake(topic: Topic): void {
    const watchers = this.#watchers.get(topic)
    this.#watchers.delete(topic)
    if (watchers) for (const run of watchers) run()
  }

  #pause(ms: number, ended: Cancellation): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const cancelTimer = this.#parts.clock.after(ms, resolve)
    const forget = ended.onCancel(resolve)
    return promise.finally(() => {
      cancelTimer()
      forget()
    })
  }
}

const noBody = Buffer.alloc(0)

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

function parseJson(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString())
  } catch {
    return undefined
  }
}
