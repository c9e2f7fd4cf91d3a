/** Two datacenters, each with a server, a mesh gateway and an instance of `shop`. The callers are in `east`. */
import { once } from 'node:events'
import type { Server } from 'node:net'
import { call, httpApplication } from '../../interop/mesh/envoy-mesh.ts'
import type { AgentProcess } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import type { RealMachines } from '../run/real-machines.ts'
import { capped, patient } from '../run/settings.ts'
import type { SiteOptions } from '../run/topic.ts'
import { datacenters, type Datacenter } from '../spec/datacenters.ts'

/** Envoy and the built-in proxy, with the ports of their upstreams. */
export const upstreamPorts = { web: 9100, batch: 9200 } as const
export type Caller = keyof typeof upstreamPorts
export const callers = Object.keys(upstreamPorts) as Caller[]

export class FederationSite {
  readonly agents: Readonly<Record<Datacenter, AgentProcess>>
  readonly #options: SiteOptions<RealMachines>
  readonly #proxies: (EnvoyProcess | ProxyProcess)[] = []
  readonly #applications: Server[] = []

  constructor(options: SiteOptions<RealMachines>) {
    if (options.hasAccessControl) throw new Error('the topic datacenters has no access control; remove --acl')
    this.#options = options
    this.agents = { east: this.#agent('east', 1), west: this.#agent('west', 2) }
  }

  async start(): Promise<void> {
    const { east } = this.agents
    for (const agent of Object.values(this.agents)) {
      await agent.start()
      await eventually(`${agent.name} signs`, () => agent.get('/v1/agent/connect/ca/leaf/shop'))
    }
    const Failover = { '*': { Datacenters: ['west'] } }
    await east.put('/v1/config', { Kind: 'service-resolver', Name: 'shop', Failover })
    for (const [caller, LocalBindPort] of Object.entries(upstreamPorts)) {
      // Envoy would otherwise avoid a proxy for half a minute after it has refused some calls.
      const Config = { passive_health_check: { max_failures: 1_000_000 } }
      const Upstreams = [{ DestinationName: 'shop', LocalBindAddress: east.host, LocalBindPort, Config }]
      const Proxy = { DestinationServiceName: caller, LocalServicePort: 1, Upstreams }
      await register(east, caller, { Kind: 'connect-proxy', Port: LocalBindPort + 12_000, Proxy })
    }
    await Promise.all(datacenters.map((name) => this.#startServices(name)))
    await Promise.all([this.#startEnvoy(east, 'web', 19_001), this.#startProxy(east, 'batch')])
  }

  /** The datacenter that answers, or `failed`. */
  call(caller: Caller): Promise<string> {
    const signal = AbortSignal.timeout(20_000)
    return call({ host: this.agents.east.host, port: upstreamPorts[caller], signal }).then(
      ({ body }) => body,
      () => 'failed',
    )
  }

  async stop(): Promise<void> {
    await Promise.all([...Object.values(this.agents), ...this.#proxies].map((each) => each.kill()))
    for (const application of this.#applications) application.close()
  }

  output(): string {
    return [...Object.values(this.agents), ...this.#proxies].map(({ output }) => output).join('\n---\n')
  }

  async #startServices(name: Datacenter): Promise<void> {
    const agent = this.agents[name]
    const application = httpApplication(name)
    this.#applications.push(application)
    await once(application.listen(8001, agent.host), 'listening')
    const Proxy = { DestinationServiceName: 'shop', LocalServiceAddress: agent.host, LocalServicePort: 8001 }
    await register(agent, 'instance', { Kind: 'connect-proxy', Port: 21_000, Proxy })
    await register(agent, 'gateway', { Kind: 'mesh-gateway', Port: 8443 })
    await Promise.all([this.#startProxy(agent, 'instance'), this.#startEnvoy(agent, 'gateway', 19_000)])
  }

  #startEnvoy({ host }: AgentProcess, id: string, adminPort: number): Promise<unknown> {
    const envoy = new EnvoyProcess({
      agent: host,
      admin: `${host}:${adminPort}`,
      flags: [`-proxy-id=${id}`, `-grpc-addr=${host}:8502`],
      program: this.#options.machines.program,
    })
    this.#proxies.push(envoy)
    return envoy.ready()
  }

  #startProxy({ host }: AgentProcess, id: string): Promise<void> {
    const proxy = new ProxyProcess(host, [`-proxy-id=${id}`], this.#options.machines.program)
    this.#proxies.push(proxy)
    return proxy.logs('listen')
  }

  #agent(name: Datacenter, number: number): AgentProcess {
    const { machines } = this.#options
    const { net } = machines
    const settings = [patient, capped, 'primary_datacenter = "east"', 'ports { grpc = 8502 }']
    return machines.agent(`${net}.${number}`, name, [
      '-dev',
      '-log-level=info',
      `-datacenter=${name}`,
      ...(name === 'west' ? [`-retry-join-wan=${net}.1`] : []),
      ...settings.map((text) => `-hcl=${text}`),
    ])
  }
}

function register(agent: AgentProcess, Name: string, fields: object): Promise<string> {
  const Check = { CheckID: Name, TTL: '24h', Status: 'passing' }
  const name = 'Proxy' in fields ? `${Name}-proxy` : Name
  return agent.put('/v1/agent/service/register', {
    ID: Name,
    Name: name,
    Address: agent.host,
    Check,
    ...fields,
  })
}
