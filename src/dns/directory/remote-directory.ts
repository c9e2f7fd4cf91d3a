/**
 * The registry of a client agent, and of other datacenters. Results are kept up to date
 * with blocking queries as long as they are used.
 */
import { withNamespacePrefix } from '../../domain/namespace.ts'
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Metrics } from '../../domain/metrics.ts'
import { codeIn } from '../../base/reply-error.ts'
import { stopAll } from '../../base/stop.ts'
import { heapShare } from '../../system/heap-share.ts'
import type { Outcome } from '../../follow/copy.ts'
import { createFollow, decodeJson, type FollowParts } from '../../follow/follow.ts'
import { ReplicaCache } from '../../follow/replica-cache.ts'
import type { ReplicaQuery } from '../../follow/replica.ts'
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
import { isPeer, peerAt } from '../answer/peer-place.ts'
import type { DeclaredName } from '../declared-name.ts'
import type { DnsConfig } from '../../config/dns.ts'

interface RemoteParts extends FollowParts {
  readonly clock: Clock
  readonly metrics: Metrics
  /** The size limit for all results as JSON. A prepared query template can return a large result for any number of names. */
  readonly bytesMax?: number
}

/** Queries for random names must not fill the memory, nor burden the servers with blocking queries. */
const subjectsMax = 2_048
/** The delay after a failure, and after an answer that something does not exist or may not be read. */
const [failureRetryMs, refusalRetryMs] = [1_000, 10_000]
/** A longer `max_stale`, such as the default, is not sent. Servers answer stale reads without a limit more cheaply. */
const sentStaleMsMax = 86_400_000

export class RemoteDirectory implements Directory {
  readonly #clock: Clock
  readonly #replicas: ReplicaCache
  #settings: DnsConfig
  #isStopped = false

  constructor(parts: RemoteParts, settings: DnsConfig) {
    const { clock, metrics, bytesMax = heapShare(1 / 8) } = parts
    this.#clock = clock
    this.#replicas = new ReplicaCache(createFollow(parts), { countMax: subjectsMax, bytesMax })
    this.#settings = settings
    metrics.gauge('dns.followed', () => this.#replicas.size)
    metrics.gauge('dns.unconfirmed', () => this.#unconfirmedMs())
  }

  instances(service: string, datacenter?: string, namespace?: string): Query<readonly Instance[] | Pending> {
    const isFar = this.#isFar(datacenter)
    const read = isFar ? (json: unknown) => instancesWithWanAddresses(readInstances(json)) : readInstances
    return this.#query(
      `/v1/health/service/${encodeURIComponent(service)}${scope(datacenter)}`,
      read,
      namespace,
    )
  }

  node(
    name: string,
    datacenter?: string,
    namespace?: string,
  ): Query<{ readonly node: Node } | undefined | Pending> {
    const isFar = this.#isFar(datacenter)
    const read = isFar ? (json: unknown) => nodeWithWanAddress(readNode(json)) : readNode
    return this.#query(`/v1/catalog/node/${encodeURIComponent(name)}${scope(datacenter)}`, read, namespace)
  }

  declared(
    declaration: DeclaredName,
    name: string,
    { datacenter, caller }: Scope,
    namespace?: string,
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
    return this.#query(`${target}#${declaration.label}`, read, namespace)
  }

  datacenters(list: 'seen' | 'complete'): Query<readonly string[] | Pending> {
    return this.#query(`/v1/catalog/datacenters${list === 'complete' ? '?complete' : ''}`, readDatacenters)
  }

  addressOwner(address: string): Query<AddressOwner | undefined | Pending> {
    return this.#query(`/v1/internal/dns/resident/${address}`, readAddressOwner)
  }

  watch(topics: readonly Topic[], run: () => void): () => void {
    let isWaiting = true
    const once = (): void => {
      if (!isWaiting) return
      unwatch()
      run()
    }
    const stops = topics.map((topic) => this.#replicas.watch(topic, once))
    const unwatch = stopAll([() => (isWaiting = false), ...stops])
    // A result may have been evicted while the same lookup added another.
    if (stops.includes(undefined)) this.#clock.soon(once)
    return unwatch
  }

  reconfigure(settings: DnsConfig): void {
    const before = this.#staleness()
    this.#settings = settings
    if (this.#staleness() !== before) this.forget()
  }

  stop(): void {
    this.#isStopped = true
    this.forget()
  }

  /** Discards all results. Those that a query is waiting for are requested again immediately, the others on demand. */
  forget(): void {
    this.#replicas.clear()
  }

  /** Whether WAN addresses apply. A peer's are meant for its own federation, so they do not, as in Consul. */
  #isFar(datacenter: string | undefined): boolean {
    return datacenter !== undefined && !isPeer(datacenter) && this.#settings.translateWanAddrs
  }

  /** `url` is that of the result, whose fragment is not sent. `read` gets undefined for what does not exist. */
  #query<T>(url: string, read: (json: unknown) => T, namespace?: string): Query<T | Pending> {
    const topic = withNamespacePrefix(namespace, url)
    const run = (): { index: number; value: T | Pending } => {
      if (this.#isStopped) throw failure('agent.stopping')
      const outcome = this.#replicas.read(topic, () => this.#replicaQuery(topic, read))
      return { index: 1, value: this.#valueOf(outcome, read) }
    }
    return { key: topic, topics: [topic], run }
  }

  #replicaQuery<T>(topic: Topic, read: (json: unknown) => T): ReplicaQuery<T> {
    const [url = ''] = topic.split('#')
    const staleness = this.#staleness()
    return {
      subject: `${url} for DNS`,
      target: staleness ? `${url}${url.includes('?') ? '&' : '?'}${staleness}` : url,
      retryMs: (_, { is }) => (is === 'unknown' ? failureRetryMs : refusalRetryMs),
      decode: (reply) => read(decodeJson(reply)),
    }
  }

  #staleness(): string | undefined {
    const { allowStale, maxStaleMs } = this.#settings
    if (!allowStale) return undefined
    return maxStaleMs < sentStaleMsMax ? `stale&max_stale=${maxStaleMs}ms` : 'stale'
  }

  /** Throws if waiting would not help. That results in SERVFAIL, after which a resolver tries its next agent. */
  #valueOf<T>(outcome: Outcome<T>, read: (json: undefined) => T): T | Pending {
    switch (outcome.is) {
      case 'known':
        return outcome.value
      case 'absent':
        return read(undefined)
      case 'denied':
        if (outcome.error.isUnknownToken) throw failure('access.unknown-token')
        // What a valid token may not read does not exist, as in Consul.
        return read(undefined)
      case 'unknown': {
        const { last, error } = outcome
        const { allowStale, maxStaleMs } = this.#settings
        if (last && allowStale && this.#clock.nowMs() - last.confirmedAtMs < maxStaleMs) return last.value
        if (codeIn(error) === 'dc.unreachable') throw failure('dc.unreachable')
        return pending
      }
    }
  }

  /** How long ago a server last confirmed the oldest value that can no longer be followed. 0 if there is none. */
  #unconfirmedMs(): number {
    const nowMs = this.#clock.nowMs()
    const ageOf = (outcome: Outcome<unknown>): number =>
      outcome.is === 'unknown' && outcome.last ? nowMs - outcome.last.confirmedAtMs : 0
    return Math.max(0, ...this.#replicas.outcomes().map(ageOf))
  }
}

/** Distinguishes the topics of this directory from those of a state. */
export function isRemote(topic: Topic): boolean {
  return topic.startsWith('/')
}

function scope(datacenter: string | undefined, caller?: string): string {
  if (isPeer(datacenter)) return `?peer=${peerAt(datacenter)}`
  const parts = [datacenter !== undefined && `dc=${datacenter}`, caller !== undefined && `caller=${caller}`]
  const given = parts.filter(Boolean)
  return given.length === 0 ? '' : `?${given.join('&')}`
}
