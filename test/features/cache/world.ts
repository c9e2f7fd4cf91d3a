/** A client agent's cache with servers behind it, without sockets and with a clock that stands still. */
import { createRegistryApi } from '../../../src/api/index.ts'
import type { AccessControl } from '../../../src/api/rights.ts'
import { bindFeatureRoutes } from '../../../src/api/routing/route.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { failure } from '../../../src/base/failure.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { pause } from '../../../src/base/pause.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { agentLayers } from '../../../src/boot/layers.ts'
import { Cache } from '../../../src/features/cache/client/cache.ts'
import { Offer } from '../../../src/features/cache/client/offer.ts'
import { OwnNode } from '../../../src/features/cache/client/own/own-node.ts'
import { CachedReads } from '../../../src/features/cache/client/reads.ts'
import { cacheRoutes } from '../../../src/features/cache/routes.ts'
import { Hosts } from '../../../src/features/cache/server/hosts.ts'
import { Pacer } from '../../../src/features/cache/server/pacer.ts'
import { Publisher, type SharedParts } from '../../../src/features/cache/server/publisher.ts'
import { meshCatalogHandlers } from '../../../src/features/mesh/catalog/server.ts'
import * as overrideHandlers from '../../../src/features/overrides/handlers.ts'
import { overrideRoutes } from '../../../src/features/overrides/routes.ts'
import { peerReadHandlers } from '../../../src/features/peering/reads/handlers.ts'
import { queryHandlers } from '../../../src/features/queries/api.ts'
import { replyOf, type ApiHandler, type ApiReply, type ApiRequest } from '../../../src/ports/request.ts'
import type { CheckStatus } from '../../../src/state/records.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { apiConfig } from '../../support/api-config.ts'
import { ask } from '../../support/api-world.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { classified, routes } from '../../support/routes.ts'
import { settle } from '../../support/settle.ts'

export const sharedParts = (clock: ManualClock, namespaces = 1): SharedParts => ({
  pacer: new Pacer(clock, () => namespaces),
  hosts: new Hosts(clock),
})

export class TestServer {
  readonly registry = new LocalRegistry()
  readonly api: ApiHandler
  readonly gauges = new Map<string, () => number | undefined>()

  readonly hosts: SharedParts['hosts']

  constructor(
    clock: ManualClock,
    access?: AccessControl,
    shared = sharedParts(clock),
    opened?: typeof queryHandlers,
  ) {
    this.hosts = shared.hosts
    const metrics = { ...silentMetrics, gauge: this.gauges.set.bind(this.gauges) }
    const cacheHandlers: typeof queryHandlers = (core) =>
      bindFeatureRoutes(cacheRoutes, undefined, new Publisher(core, metrics, shared))
    const parts = { registry: this.registry, clock, random: seededRandom(1), log, metrics, access, routes }
    const overrides: typeof queryHandlers = (core) =>
      bindFeatureRoutes(overrideRoutes, overrideHandlers, core)
    const peerReads = peerReadHandlers(this.registry.namespaces)
    const features = [overrides, queryHandlers, meshCatalogHandlers, peerReads, opened ?? cacheHandlers]
    const all = { ...parts, features, addressOwnerAt: () => undefined, defaultPolicy: 'allow' } as const
    this.api = classified(createRegistryApi(all, apiConfig))
  }

  register(name: string, node = 'n1', status: CheckStatus = 'passing'): void {
    this.registry.apply({
      type: 'register',
      node: aNode({ name: node, id: '' }),
      skipNodeUpdate: false,
      service: aService({ id: name, name }),
      checks: [aCheck({ id: name, serviceId: name, status })],
    })
  }

  setKey(key: string, value: string): void {
    this.registry.apply({ type: 'kv-set', key, value: Buffer.from(value), flags: 0, cas: undefined })
  }

  /** It answers stale reads, and fails the others. */
  loseLeader(lastContactMs = 5_000): void {
    this.registry.contact = () => ({ knownLeader: false, lastContactMs })
    this.registry.readBarrier = (mode) =>
      mode === 'stale' ? undefined : Promise.reject(failure('raft.no-leader'))
  }
}

export interface HostSettings {
  readonly access?: AccessControl
  readonly downPolicy?: string
  readonly tokenTtlMs?: number
  readonly bytesMax?: number
  readonly discoveryMaxStaleMs?: number
  readonly clock?: ManualClock
  readonly ownSecrets?: readonly string[]
}

export type Answered = Awaited<ReturnType<typeof ask>>

export const wallStartMs = Date.parse('2026-12-24T08:00:00Z')

export class TestHost {
  readonly clock: ManualClock
  readonly cache: Cache
  readonly ownNode: OwnNode
  /** Undefined while no server is reachable. */
  server: TestServer | undefined
  /** The reads of programs that reached a server. */
  readonly forwarded: string[] = []
  /** The bodies of the requests for streams, and what arrived through them. */
  readonly opened: string[] = []
  received = ''
  /** Streams that receive something meanwhile stay silent for good. */
  isFrozen = false
  /** What streams receive stays in a buffer until this resolves. */
  buffered: Promise<void> | undefined
  /** How long a request for a stream takes to reach the server. */
  requestDelayMs = 0
  /** Stands between the server's end of each new stream and the agent. */
  link = (stream: AsyncIterable<Buffer>): AsyncIterable<Buffer> => stream
  /** The smallest age that the settings allow. */
  configuredAgeMs = Infinity
  readonly #reads: CachedReads
  #connection = new Cancellation()

  constructor(settings: HostSettings = {}) {
    const { downPolicy = 'extend-cache', tokenTtlMs = 30_000, discoveryMaxStaleMs = 0 } = settings
    const clock = (this.clock = settings.clock ?? new ManualClock())
    this.server = new TestServer(clock, settings.access)
    const offer = new Offer(clock, () => this.configuredAgeMs)
    const tools = { clock, random: seededRandom(2), log, metrics: silentMetrics, offer }
    const bytesMax = (): number => settings.bytesMax ?? 64 * 1_048_576
    const acl = { downPolicy, cacheMs: tokenTtlMs }
    this.cache = new Cache({ ...tools, ask: this.#openStream, wallNowMs: this.wallNowMs, acl, bytesMax })
    const defaults = { ...apiConfig.queries, discoveryMaxStaleMs }
    const { cache } = this
    const secrets = (): readonly string[] => settings.ownSecrets ?? ['']
    this.ownNode = new OwnNode({
      cache,
      clock,
      datacenter: 'dc1',
      nodeName: 'here',
      classify: routes.classify,
      secrets,
      dnsSecret: () => secrets().at(-1) ?? '',
    })
    this.#reads = new CachedReads({
      ...tools,
      cache,
      ownNode: this.ownNode,
      forward: this.#forward,
      datacenter: 'dc1',
      defaults,
      bytesMax,
    })
  }

  readonly wallNowMs = (): number => wallStartMs + this.clock.nowMs()

  /** The server that is reachable now. */
  get reached(): TestServer {
    if (!this.server) throw new Error('no server is reachable')
    return this.server
  }

  /** Breaks the connection. From now on the agent reaches this server, or none. */
  connect(server: TestServer | undefined): void {
    this.server = server
    this.#connection.cancel()
    this.#connection = new Cancellation()
  }

  /** A request of a program, which may wait for the clock. */
  send(line: string, asked: Parameters<typeof ask>[2] = {}): Promise<Answered> {
    return ask((request) => this.#reads.handle({ ...request, caller: {} }), line, asked)
  }

  /** The same from a part of the agent. */
  sendOwn(line: string, asked: Parameters<typeof ask>[2] = {}): Promise<Answered> {
    return ask(this.#reads.handle, line, asked)
  }

  /** The same through the entrance of watches and xDS. */
  sendForProgram(line: string, asked: Parameters<typeof ask>[2] = {}): Promise<Answered> {
    const { watches } = agentLayers(
      {
        config: { nodeName: 'here', datacenter: 'dc1', translateWanAddrs: false },
        tools: { clock: this.clock, log, metrics: silentMetrics },
        servers: { alive: () => [], foreign: () => [] },
        tokens: undefined,
        agentApi: this.#forward,
      },
      this.#reads.handle,
    )
    return ask(watches, line, asked)
  }

  /** Lets time pass until the answer is there. */
  async get(target: string, secret = '', headers: Readonly<Record<string, string>> = {}): Promise<Answered> {
    let answered: Answered | undefined
    const token = secret === '' ? {} : { 'x-consul-token': secret }
    void this.send(`GET ${target}`, { headers: { ...token, ...headers } }).then((reply) => (answered = reply))
    for (let turn = 0; turn < 20 && !answered; turn++) await settle()
    await this.clock.advanceUntil(() => answered !== undefined, 5)
    return answered as Answered
  }

  /** Lets this much time pass, and all work that it causes. */
  async pass(ms = 20): Promise<void> {
    for (let left = ms; ; left -= 100) {
      for (let turn = 0; turn < 8; turn++) await settle()
      if (left <= 0) return
      this.clock.advance(Math.min(left, 100))
    }
  }

  readonly #forward: ApiHandler = (request) => {
    if (this.server) this.forwarded.push(`${request.path}?${request.query}`)
    return this.server?.api(request) ?? Promise.resolve(replyOf(failure('agent.no-servers')))
  }

  readonly #openStream = async (request: ApiRequest): Promise<ApiReply> => {
    this.opened.push(request.body.toString())
    if (!this.server) return replyOf(failure('agent.no-servers'))
    const connection = this.#connection
    const cancellation = new Cancellation()
    for (const each of [connection, request.cancellation]) each.onCancel(() => cancellation.cancel())
    const { server } = this
    if (this.requestDelayMs > 0) await pause(this.clock, this.requestDelayMs, cancellation)
    const reply = await server.api({ ...request, cancellation })
    return reply.stream ? { ...reply, stream: this.#relay(this.link(reply.stream), connection) } : reply
  }

  async *#relay(stream: AsyncIterable<Buffer>, connection: Cancellation): AsyncGenerator<Buffer> {
    for await (const chunk of stream) {
      if (connection.cancelled) break
      if (this.isFrozen) await new Promise(() => {})
      if (this.buffered) await this.buffered
      this.received += chunk.toString()
      // The link cuts a stream anywhere.
      yield chunk.subarray(0, 7)
      yield chunk.subarray(7)
    }
    if (connection.cancelled) throw new Error('the connection broke')
  }
}

/** The nodes in an answer of `/v1/health/service`. */
export function nodesIn({ json, status, text }: Answered): readonly string[] {
  if (status !== 200) throw new Error(`${status}: ${text}`)
  return (json as { Node: { Node: string } }[]).map(({ Node }) => Node.Node)
}
