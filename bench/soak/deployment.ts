/** A service that is deployed, used and removed. None of its names is ever used again. Its proxy and events are always in `default`. */
import { randomUUID } from 'node:crypto'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { DnsClient } from '../../test/support/dns-client.ts'
import { SimulatedEnvoy } from '../../test/support/simulated-envoy.ts'
import type { BenchAgent, BenchCluster } from '../clusters.ts'
import { instanceAddress, xdsPort } from './cluster.ts'
import { createNamespace, nextNamespace, readEverywhere } from './namespaces.ts'
import { findImport, importer, peerOf, peerWithImporter, setShared, untilImported } from './peering.ts'
import { ask, askJson, using } from './requests.ts'

const instances = [0, 1, 2]
const dnsCodes = { found: 0, absent: 3 }

const below = (end: number): number => Math.floor(Math.random() * end)
export const oneOf = <T>(from: readonly T[]): T => from[below(from.length)] as T
const value = (): string => 'v'.repeat(50 + below(500))

/** Agents that get only the requests that no other can answer: those about their own instances. */
export const restarting = new Set<BenchAgent>()

export class Deployment {
  readonly #name = `app-${randomUUID().slice(0, 13)}`
  readonly #namespace = nextNamespace(this.#name)
  readonly #prefix = this.#namespace ? `/ns/${this.#namespace}` : ''
  readonly #domain = this.#namespace ? `${this.#namespace}.ns.consul` : 'consul'
  readonly #exporter = this.#namespace ?? 'default'
  readonly #secret = randomUUID()
  readonly #cluster: BenchCluster
  /** The client agent that runs its instances. */
  readonly #home: BenchAgent
  /** Noted before the request that creates the thing, whose outcome may be unknown. */
  readonly #removals: (() => Promise<unknown>)[] = []

  constructor(cluster: BenchCluster) {
    this.#cluster = cluster
    this.#home = oneOf(this.#running().filter((agent) => !cluster.servers.includes(agent)))
  }

  async deploy(): Promise<void> {
    const [name, home, AccessorID] = [this.#name, this.#home, randomUUID()]
    if (this.#namespace === name) {
      this.#removals.push(() => ask(this.#any(), `DELETE /v1/namespace/${name}?force`))
      await createNamespace(this.#any(), name)
      this.#removals.push(() => ask(this.#any(), `DELETE /ns/${importer}/v1/peering/${peerOf(name)}`))
      await peerWithImporter(this.#any(), name)
    }
    this.#removals.push(() => ask(this.#any(), `DELETE ${this.#prefix}/v1/kv/${name}/?recurse`))
    this.#removals.push(() => ask(this.#any(), `DELETE /v1/acl/token/${AccessorID}`))
    const token = { AccessorID, SecretID: this.#secret, ServiceIdentities: [{ ServiceName: name }] }
    const Policies = this.#namespace ? [{ Name: readEverywhere }] : []
    await ask(this.#any(), 'PUT /v1/acl/token', { body: { ...token, Policies } })
    for (const at of instances) {
      await this.#register(home, `${name}-${at}`, {
        Name: name,
        Tags: [`release-${name}`],
        Meta: { 'protect-threshold': '0.5', 'protect-duration': '20s' },
        Check: { TTL: '10m', Status: 'passing' },
      })
    }
    const Proxy = {
      DestinationServiceName: name,
      Upstreams: [{ DestinationName: name, LocalBindPort: 9_000 }],
    }
    await this.#register(home, `${name}-proxy`, { Kind: 'connect-proxy', Name: `${name}-proxy`, Proxy }, '')
    await this.#register(this.#server(), `${name}-ttl`, { Name: `${name}-far`, Check: { TTL: '20s' } })
    const probe = { TCP: `${instanceAddress}:8080`, Interval: '10s' }
    await this.#register(this.#server(), `${name}-tcp`, { Name: `${name}-far`, Check: probe })
    for (const Kind of ['service-defaults', 'service-intentions'])
      this.#removals.push(() => ask(this.#any(), `DELETE /v1/config/${Kind}/${name}`))
    await ask(this.#any(), 'PUT /v1/config', {
      body: { Kind: 'service-defaults', Name: name, Protocol: 'http' },
    })
    this.#removals.push(() => this.#removeQuery())
    await ask(this.#any(), `POST ${this.#prefix}/v1/query`, {
      body: { Name: name, Service: { Service: name } },
    })
    this.#removals.push(() => setShared(this.#any(), this.#exporter, name, false))
    await setShared(this.#any(), this.#exporter, name, true)
    await using(home, () => untilImported(home, this.#exporter, name))
  }

  /** The steps that remove it, in their order. Each can be repeated. */
  get removals(): readonly (() => Promise<unknown>)[] {
    return this.#removals.toReversed()
  }

  readonly operations: Readonly<Record<string, () => Promise<unknown>>> = {
    'put key': () =>
      ask(this.#any(), `PUT ${this.#prefix}/v1/kv/${this.#name}/${below(3)}`, { body: value() }),
    'expiring key': () =>
      ask(this.#any(), `PUT ${this.#prefix}/v1/kv/expiring/${randomUUID()}?expire=10s`, { body: value() }),
    'read key': () => ask(this.#any(), `GET ${this.#prefix}/v1/kv/${this.#name}/${below(3)}`),
    'cached keys': () => ask(this.#home, `GET ${this.#prefix}/v1/kv/${this.#name}/?recurse&stale`),
    'cached health': () =>
      ask(this.#any(), `GET ${this.#prefix}/v1/health/service/${this.#name}?cached`, { token: this.#secret }),
    'read over HTTPS': () =>
      ask(
        this.#any(),
        `GET ${this.#prefix}/v1/health/service/${this.#name}?filter=Service.Port!=${below(1e4)}`,
        {
          isSecure: true,
        },
      ),
    'list services': () => ask(this.#any(), `GET ${this.#prefix}/v1/catalog/services?stale`),
    'check result': () =>
      ask(this.#home, `PUT ${this.#prefix}/v1/agent/check/update/service:${this.#name}-${oneOf(instances)}`, {
        body: { Status: oneOf(['passing', 'warning', 'critical']), Output: randomUUID() },
      }),
    heartbeat: () => ask(this.#server(), `PUT ${this.#prefix}/v1/agent/check/pass/service:${this.#name}-ttl`),
    override: () => this.#override(),
    DNS: () => this.#resolve(`${this.#name}.service`),
    'DNS, absent name': () => this.#resolve(`${randomUUID()}.service`),
    'DNS, prepared query': () => this.#resolve(`${this.#name}.query`),
    'read from a peer': () => this.#findImport(`peer=${peerOf(this.#exporter)}`),
    'shared name': () => this.#findImport('cached'),
    'DNS, peer': () =>
      this.#resolve(`${this.#name}.service`, `${importer}.ns.${peerOf(this.#exporter)}.peer.consul`),
    'DNS, shared name': () => this.#resolve(`${this.#name}.service`, `${importer}.ns.consul`),
    lock: () => this.#lock(),
    'blocking query': () => this.#block(),
    'stream of changes': () => this.#follow(),
    history: () => ask(this.#any(), `GET ${this.#prefix}/v1/health/history?service=${this.#name}`),
    consumers: () => ask(this.#any(), `GET ${this.#prefix}/v1/catalog/consumers/${this.#name}`),
    intentions: () =>
      ask(this.#any(), 'PUT /v1/config', {
        body: {
          Kind: 'service-intentions',
          Name: this.#name,
          Sources: [{ Name: randomUUID(), Action: 'allow' }],
        },
      }),
    leaf: () => ask(this.#home, `GET /v1/agent/connect/ca/leaf/${this.#name}`, { token: this.#secret }),
    'xDS stream': () => this.#configureProxy(),
    event: () => ask(this.#any(), `PUT /v1/event/fire/${this.#name}`, { body: randomUUID() }),
  }

  #running(): BenchAgent[] {
    return this.#cluster.agents.filter((agent) => !restarting.has(agent))
  }

  #any(): BenchAgent {
    return oneOf(this.#running())
  }

  #server(): BenchAgent {
    return oneOf(this.#running().filter((agent) => this.#cluster.servers.includes(agent)))
  }

  async #register(agent: BenchAgent, ID: string, service: object, prefix = this.#prefix): Promise<void> {
    this.#removals.push(() => ask(agent, `PUT ${prefix}/v1/agent/service/deregister/${ID}`))
    const body = { ID, Address: instanceAddress, Port: 8_080, ...service }
    await ask(agent, `PUT ${prefix}/v1/agent/service/register`, { body })
  }

  async #removeQuery(): Promise<void> {
    const queries = await askJson<{ ID: string; Name: string }[]>(this.#any(), `GET ${this.#prefix}/v1/query`)
    const own = queries.find(({ Name }) => Name === this.#name)
    if (own) await ask(this.#any(), `DELETE ${this.#prefix}/v1/query/${own.ID}`)
  }

  #override(): Promise<unknown> {
    const Node = `proconsul-${this.#cluster.agents.indexOf(this.#home) + 1}`
    const body = { Node, ServiceID: `${this.#name}-${oneOf(instances)}`, Weights: { Passing: 1 + below(99) } }
    return ask(this.#any(), `PUT ${this.#prefix}/v1/catalog/override`, { body })
  }

  async #findImport(query: string): Promise<void> {
    const agent = this.#any()
    await using(agent, () => findImport(agent, this.#name, query))
  }

  async #resolve(name: string, domain = this.#domain): Promise<void> {
    const agent = this.#any()
    const question = { name: `${name}.${domain}`, type: oneOf(['A', 'SRV'] as const), tcp: below(4) === 0 }
    await using(agent, async () => {
      const { code } = await new DnsClient(agent.host).ask(question)
      // All instances may be critical.
      if (code !== dnsCodes.found && code !== dnsCodes.absent) throw new Error(`DNS response code ${code}`)
    })
  }

  async #lock(): Promise<void> {
    const agent = this.#any()
    const body = { TTL: '10s', Behavior: 'delete' }
    const { ID } = await askJson<{ ID: string }>(agent, `PUT ${this.#prefix}/v1/session/create`, { body })
    await ask(agent, `PUT ${this.#prefix}/v1/kv/lock/${ID}?acquire=${ID}`, { body: 'held' })
    // The others expire.
    if (below(2)) await ask(agent, `PUT ${this.#prefix}/v1/session/destroy/${ID}`)
  }

  async #block(): Promise<void> {
    const [agent, path] = [this.#any(), `${this.#prefix}/v1/health/service/${this.#name}`]
    const { headers } = await ask(agent, `GET ${path}`)
    await ask(agent, `GET ${path}?index=${String(headers['x-consul-index'] ?? 1)}&wait=10s`)
  }

  #follow(): Promise<void> {
    const agent = this.#any()
    return using(agent, async (signal) => {
      const { status, body } = await agent.api.open('GET', `${this.#prefix}/v1/watch/service/${this.#name}`, {
        signal,
      })
      try {
        if (status !== 200) throw new Error(`status ${status}`)
        await Promise.race([finished(body.resume()), sleep(10_000)])
      } finally {
        body.destroy()
      }
    })
  }

  /** Unlike Envoy, the simulation does not connect again, so the end of its stream is a failure. */
  #configureProxy(): Promise<void> {
    return using(this.#home, async (signal) => {
      const envoy = new SimulatedEnvoy(`http://${this.#home.host}:${xdsPort}`, `${this.#name}-proxy`)
      const [ended, configured] = [Promise.withResolvers<never>(), Promise.withResolvers<void>()]
      signal.addEventListener('abort', () => ended.reject(signal.reason))
      envoy.onChange = (error) => {
        if (error) ended.reject(error)
        else if (envoy.isComplete) configured.resolve()
      }
      try {
        await Promise.race([ended.promise, Promise.all([configured.promise, sleep(5_000)])])
      } finally {
        envoy.close()
      }
    })
  }
}
