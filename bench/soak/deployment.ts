/** A service that is deployed, used and removed. None of its names is ever used again. */
import { randomUUID } from 'node:crypto'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../../src/api/client/client.ts'
import { DnsClient } from '../../test/support/dns-client.ts'
import { eventually } from '../../test/support/eventually.ts'
import { SimulatedEnvoy } from '../../test/support/simulated-envoy.ts'
import type { BenchAgent, BenchCluster } from '../clusters.ts'
import { httpsPort, instanceAddress, xdsPort } from './cluster.ts'

const patienceMs = 20_000
const instances = [0, 1, 2]

const below = (end: number): number => Math.floor(Math.random() * end)
export const oneOf = <T>(from: readonly T[]): T => from[below(from.length)] as T
const value = (): string => 'v'.repeat(50 + below(500))

interface Request {
  readonly body?: string | object
  readonly token?: string
}

/** Throws unless the status is 200, or 404 for what may have gone. */
export async function ask(api: ApiClient, line: string, { body = '', token }: Request = {}): Promise<Buffer> {
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const reply = await api.request(method, path, {
    query,
    body: typeof body === 'string' ? body : JSON.stringify(body),
    headers: token ? { 'X-Consul-Token': token } : {},
    signal: AbortSignal.timeout(patienceMs),
  })
  const mayBeGone = path.startsWith('/v1/kv/') || method === 'DELETE' || path.includes('deregister')
  if (reply.status === 200 || (reply.status === 404 && mayBeGone)) return reply.body
  throw new Error(`${reply.status} ${reply.body.toString()}`)
}

/** Agents that get no new requests. */
export const restarting = new Set<BenchAgent>()

const secureClients = new Map<BenchAgent, ApiClient>()

function overHttps(agent: BenchAgent): ApiClient {
  const address = `https://${agent.host}:${httpsPort}`
  const api = secureClients.get(agent) ?? new ApiClient({ address, tls: { rejectUnauthorized: false } })
  secureClients.set(agent, api)
  return api
}

export class Deployment {
  readonly #name = `app-${randomUUID().slice(0, 13)}`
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
    const [name, home, AccessorID] = [this.#name, this.#home.api, randomUUID()]
    this.#removals.push(() => ask(this.#any(), `DELETE /v1/kv/${name}/?recurse`))
    this.#removals.push(() => ask(this.#any(), `DELETE /v1/acl/token/${AccessorID}`))
    const token = { AccessorID, SecretID: this.#secret, ServiceIdentities: [{ ServiceName: name }] }
    await ask(this.#any(), 'PUT /v1/acl/token', { body: token })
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
    await this.#register(home, `${name}-proxy`, { Kind: 'connect-proxy', Name: `${name}-proxy`, Proxy })
    await this.#register(this.#server(), `${name}-ttl`, { Name: `${name}-far`, Check: { TTL: '20s' } })
    const probe = { TCP: `${instanceAddress}:8080`, Interval: '10s' }
    await this.#register(this.#server(), `${name}-tcp`, { Name: `${name}-far`, Check: probe })
    for (const Kind of ['service-defaults', 'service-intentions'])
      this.#removals.push(() => ask(this.#any(), `DELETE /v1/config/${Kind}/${name}`))
    await ask(this.#any(), 'PUT /v1/config', {
      body: { Kind: 'service-defaults', Name: name, Protocol: 'http' },
    })
    this.#removals.push(() => this.#removeQuery())
    await ask(this.#any(), 'POST /v1/query', { body: { Name: name, Service: { Service: name } } })
  }

  /** Repeats each step until it works, since what is left behind would look like a leak. */
  async remove(): Promise<void> {
    for (const removal of this.#removals.toReversed())
      await eventually(`${this.#name} is removed`, () => removal().catch(() => sleep(1_000, false)))
  }

  readonly operations: Readonly<Record<string, () => Promise<unknown>>> = {
    'put key': () => ask(this.#any(), `PUT /v1/kv/${this.#name}/${below(3)}`, { body: value() }),
    'expiring key': () =>
      ask(this.#any(), `PUT /v1/kv/expiring/${randomUUID()}?expire=10s`, { body: value() }),
    'read key': () => ask(this.#any(), `GET /v1/kv/${this.#name}/${below(3)}`),
    'cached keys': () => ask(this.#home.api, `GET /v1/kv/${this.#name}/?recurse&stale`),
    'cached health': () =>
      ask(this.#any(), `GET /v1/health/service/${this.#name}?cached`, { token: this.#secret }),
    'read over HTTPS': () =>
      ask(
        overHttps(oneOf(this.#running())),
        `GET /v1/health/service/${this.#name}?filter=Service.Port!=${below(1e4)}`,
      ),
    'list services': () => ask(this.#any(), 'GET /v1/catalog/services?stale'),
    'check result': () =>
      ask(this.#home.api, `PUT /v1/agent/check/update/service:${this.#name}-${oneOf(instances)}`, {
        body: { Status: oneOf(['passing', 'warning', 'critical']), Output: randomUUID() },
      }),
    heartbeat: () => ask(this.#server(), `PUT /v1/agent/check/pass/service:${this.#name}-ttl`),
    override: () => this.#override(),
    DNS: () => this.#resolve(`${this.#name}.service`),
    'DNS, absent name': () => this.#resolve(`${randomUUID()}.service`),
    'DNS, prepared query': () => this.#resolve(`${this.#name}.query`),
    lock: () => this.#lock(),
    'blocking query': () => this.#block(),
    'stream of changes': () => this.#follow(),
    history: () => ask(this.#any(), `GET /v1/health/history?service=${this.#name}`),
    consumers: () => ask(this.#any(), `GET /v1/catalog/consumers/${this.#name}`),
    intentions: () =>
      ask(this.#any(), 'PUT /v1/config', {
        body: {
          Kind: 'service-intentions',
          Name: this.#name,
          Sources: [{ Name: randomUUID(), Action: 'allow' }],
        },
      }),
    leaf: () => ask(this.#home.api, `GET /v1/agent/connect/ca/leaf/${this.#name}`, { token: this.#secret }),
    'xDS stream': () => this.#configureProxy(),
    event: () => ask(this.#any(), `PUT /v1/event/fire/${this.#name}`, { body: randomUUID() }),
  }

  #running(): BenchAgent[] {
    return this.#cluster.agents.filter((agent) => !restarting.has(agent))
  }

  #any(): ApiClient {
    return oneOf(this.#running()).api
  }

  #server(): ApiClient {
    return oneOf(this.#running().filter((agent) => this.#cluster.servers.includes(agent))).api
  }

  async #register(api: ApiClient, ID: string, service: object): Promise<void> {
    this.#removals.push(() => ask(api, `PUT /v1/agent/service/deregister/${ID}`))
    const body = { ID, Address: instanceAddress, Port: 8_080, ...service }
    await ask(api, 'PUT /v1/agent/service/register', { body })
  }

  async #removeQuery(): Promise<true> {
    const queries = JSON.parse(String(await ask(this.#any(), 'GET /v1/query'))) as {
      ID: string
      Name: string
    }[]
    const own = queries.find(({ Name }) => Name === this.#name)
    if (own) await ask(this.#any(), `DELETE /v1/query/${own.ID}`)
    return true
  }

  #override(): Promise<unknown> {
    const Node = `proconsul-${this.#cluster.agents.indexOf(this.#home) + 1}`
    const body = { Node, ServiceID: `${this.#name}-${oneOf(instances)}`, Weights: { Passing: 1 + below(99) } }
    return ask(this.#any(), 'PUT /v1/catalog/override', { body })
  }

  async #resolve(name: string): Promise<void> {
    const question = { name: `${name}.consul`, type: oneOf(['A', 'SRV'] as const), tcp: below(4) === 0 }
    await new DnsClient(oneOf(this.#running()).host).ask(question)
  }

  async #lock(): Promise<void> {
    const api = this.#any()
    const session = await ask(api, 'PUT /v1/session/create', { body: { TTL: '10s', Behavior: 'delete' } })
    const { ID } = JSON.parse(String(session)) as { ID: string }
    await ask(api, `PUT /v1/kv/lock/${ID}?acquire=${ID}`, { body: 'held' })
    // The others expire.
    if (below(2)) await ask(api, `PUT /v1/session/destroy/${ID}`)
  }

  async #block(): Promise<void> {
    const [api, path] = [this.#any(), `/v1/health/service/${this.#name}`]
    const { headers } = await api.request('GET', path)
    await ask(api, `GET ${path}?index=${String(headers['x-consul-index'] ?? 1)}&wait=10s`)
  }

  async #follow(): Promise<void> {
    const { status, body } = await this.#any().open('GET', `/v1/watch/service/${this.#name}`)
    await finished(body.resume(), { signal: AbortSignal.timeout(10_000) }).catch(() => body.destroy())
    if (status !== 200) throw new Error(`status ${status}`)
  }

  async #configureProxy(): Promise<void> {
    const envoy = new SimulatedEnvoy(`http://${this.#home.host}:${xdsPort}`, `${this.#name}-proxy`)
    try {
      await sleep(5_000)
      await eventually('the proxy has its configuration', () => envoy.isComplete, patienceMs)
    } finally {
      envoy.close()
    }
  }
}
