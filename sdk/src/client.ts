import { AccessControl } from './api/access.ts'
import { Agent } from './api/agent.ts'
import { Catalog, Coordinates, Health, Queries } from './api/catalog.ts'
import { ChangeStreams } from './api/changes.ts'
import { ClusterStatus, Operator, Snapshots } from './api/cluster.ts'
import { Enrolment } from './api/enrolment.ts'
import { Events, Keys, Sessions, Transactions } from './api/keys.ts'
import { ConfigEntries, Connect, Peerings } from './api/mesh.ts'
import { Namespaces } from './api/namespaces.ts'
import type { ReadOptions } from './api/options.ts'
import { isPassing } from './api/read.ts'
import type { Instance } from './discovery/instance.ts'
import { ServicePool } from './discovery/pool.ts'
import { findService, watchService, type FindOptions } from './discovery/watch.ts'
import { watchKeys, type KeyChanges, type WatchKeysOptions } from './keys/watch-keys.ts'
import { lead } from './locks/election.ts'
import { acquire, tryAcquire, type Lock, type LockOptions } from './locks/lock.ts'
import type { KeyValue } from './records/keys.ts'
import { Registration, type ServiceOptions } from './registration/registration.ts'
import { ApiError } from './transport/errors.ts'
import { Http } from './transport/http.ts'
import type { ClientSettings } from './transport/settings.ts'

/** A client for an agent. Its methods cover whole tasks; its groups have one method for each endpoint of the HTTP API. */
export class Client {
  /** @internal */
  readonly http: Http
  readonly acl: AccessControl
  readonly agent: Agent
  readonly catalog: Catalog
  readonly changes: ChangeStreams
  readonly config: ConfigEntries
  readonly connect: Connect
  readonly coordinate: Coordinates
  readonly enrolment: Enrolment
  readonly event: Events
  readonly health: Health
  readonly kv: Keys
  readonly namespace: Namespaces
  readonly operator: Operator
  readonly peering: Peerings
  readonly query: Queries
  readonly session: Sessions
  readonly snapshot: Snapshots
  readonly status: ClusterStatus
  readonly txn: Transactions
  #zone: Promise<string> | undefined

  constructor(settings?: ClientSettings)
  /** @internal */
  constructor(settings: ClientSettings, parent: Http)
  constructor(settings: ClientSettings = {}, parent?: Http) {
    const http = new Http(settings, parent)
    this.http = http
    this.acl = new AccessControl(http)
    this.agent = new Agent(http)
    this.catalog = new Catalog(http)
    this.changes = new ChangeStreams(http)
    this.config = new ConfigEntries(http)
    this.connect = new Connect(http)
    this.coordinate = new Coordinates(http)
    this.enrolment = new Enrolment(http)
    this.event = new Events(http)
    this.health = new Health(http)
    this.kv = new Keys(http)
    this.namespace = new Namespaces(http)
    this.operator = new Operator(http)
    this.peering = new Peerings(http)
    this.query = new Queries(http)
    this.session = new Sessions(http)
    this.snapshot = new Snapshots(http)
    this.status = new ClusterStatus(http)
    this.txn = new Transactions(http)
  }

  /**
   * Registers a service of this process with the agent, and keeps it registered until `close()`, even if the agent restarts or loses its
   * data.
   */
  register(service: ServiceOptions): Promise<Registration> {
    return Registration.create(this.#within(service), service)
  }

  /** The healthy instances of a service, without those that an override has set to weight 0 beside others. */
  findService(name: string, options: FindOptions = {}): Promise<readonly Instance[]> {
    return findService(this, name, options)
  }

  /** Yields the healthy instances of a service, immediately and after every change. */
  watchService(name: string, options: FindOptions = {}): AsyncGenerator<readonly Instance[], never, void> {
    return watchService(this, name, options)
  }

  /** Follows a service and chooses an instance for each request. Close it when you no longer need it. */
  pool(name: string, options: FindOptions = {}): ServicePool {
    return new ServicePool(this, name, options)
  }

  /** Yields the value of a key, immediately and after every change. Undefined while the key does not exist. */
  async *watchKey(key: string, options: ReadOptions = {}): AsyncGenerator<KeyValue | undefined, void, void> {
    yield* this.kv.get(key, options)
  }

  /** Yields all keys that begin with `prefix`, then every change. */
  watchKeys(prefix: string, options: WatchKeysOptions = {}): AsyncGenerator<KeyChanges, void, void> {
    return watchKeys(this, prefix, options)
  }

  /** Waits until this process holds the lock. Release it with `release()` or `await using`. */
  lock(key: string, options: LockOptions = {}): Promise<Lock> {
    return acquire(this.#within(options), key, options)
  }

  /** Undefined if another process holds the lock. */
  tryLock(key: string, options: LockOptions = {}): Promise<Lock | undefined> {
    return tryAcquire(this.#within(options), key, options)
  }

  /**
   * Waits until this process is the leader, runs `run`, and returns its result. If the leadership is lost, the lock's `signal` is
   * aborted; `run` should then return, and is called again when this process regains the leadership.
   */
  lead<T>(key: string, run: (leadership: Lock) => Promise<T> | T, options: LockOptions = {}): Promise<T> {
    return lead(this.#within(options), key, run, options)
  }

  /** A task sends many requests, and one renewal or heartbeat in the wrong namespace would end it. */
  #within({ namespace }: Pick<ClientSettings, 'namespace'>): Client {
    return namespace ? new Client({ ...this.http.settings, namespace }, this.http) : this
  }

  /** The availability zone of this process; empty if unknown. */
  zone(): Promise<string> {
    return (this.#zone ??= this.#findZone())
  }

  async #findZone(): Promise<string> {
    const { zone } = this.http.settings
    if (zone !== undefined) return zone
    try {
      return (await this.agent.self()).Meta?.['zone'] ?? ''
    } catch (error) {
      // Without this permission, all zones are alike. After other errors, the next caller retries.
      if (!(error instanceof ApiError) || isPassing(error)) this.#zone = undefined
      return ''
    }
  }

  /** @internal Reports an error that no caller sees. */
  readonly problem = (error: unknown): void => this.http.problem(error)

  /** Closes idle connections, and interrupts the streams of `changes`. Watches and registrations must be closed separately. */
  close(): void {
    this.http.close()
  }
}
