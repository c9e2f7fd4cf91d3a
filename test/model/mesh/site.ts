/** The processes of a run in the mesh: a server, the callers with their agent `a`, and the instances with their agent `b`. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import type { Server } from 'node:net'
import { join } from 'node:path'
import { Peer } from '../../interop/mesh/grpc/peers.ts'
import { VaultProcess } from '../../interop/vault-process.ts'
import { run, type AgentProcess } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { json, managementToken } from '../run/http.ts'
import type { RealMachines } from '../run/real-machines.ts'
import { accessControl, capped, patient, threads } from '../run/settings.ts'
import type { SiteOptions } from '../run/topic.ts'
import type { Call, Ending } from '../spec/calls.ts'
import { instanceIds, instances } from '../spec/mesh.ts'
import type { InstanceId, MeshOperation, Protocol, Provider } from '../spec/mesh.ts'
import { callGrpc, callHttp1, endingOf, startApplication } from './applications.ts'
import {
  applicationPort,
  callerRegistrations,
  detourTo,
  pathOf,
  requestOf,
  tokenOf,
  upstreamPort,
} from './requests.ts'
import type { Request } from './requests.ts'

type Node = 's' | 'a' | 'b'
const hostNumbers = { s: 1, a: 11, b: 12 }
const envoyNodes = { web: 'a', door: 'a', exit: 'b', 'shop-1': 'b', 'stock-1': 'b' } as const
type EnvoyName = keyof typeof envoyNodes

export class MeshSite {
  readonly agents: Readonly<Record<Node, AgentProcess>>
  readonly #options: SiteOptions<RealMachines>
  readonly #folder: string
  readonly #envoys = new Map<EnvoyName, EnvoyProcess>()
  readonly #proxies: ProxyProcess[] = []
  readonly #peers = new Map<'app' | 'cart', Peer>()
  readonly #stopWriters: (() => Promise<unknown>)[] = []
  readonly #applications: Server[] = []
  #vault: VaultProcess | undefined
  /** A peer takes one line at a time. */
  #grpcCalls: Promise<unknown> = Promise.resolve()

  constructor(options: SiteOptions<RealMachines>) {
    this.#options = options
    this.#folder = options.machines.folder
    this.agents = { s: this.#agent('s'), a: this.#agent('a'), b: this.#agent('b') }
  }

  /** Proxies start only if they are registered, so the instances are registered for that time. */
  async start(): Promise<void> {
    const { a, b } = this.agents
    await Promise.all(Object.values(this.agents).map((agent) => agent.start()))
    await this.ready()
    const register = (host: string, body: object) => json(host, 'PUT /v1/agent/service/register', { body })
    for (const body of callerRegistrations(a.host)) await register(a.host, body)
    await register(b.host, { Name: 'exit', Kind: 'terminating-gateway', Address: b.host, Port: 8443 })
    for (const id of instanceIds) {
      const { guard } = instances[id]
      if (guard !== 'grpc') this.#applications.push(await startApplication(id, b.host, applicationPort(id)))
      if (guard === 'envoy' && this.#options.hasAccessControl) await this.#must({ type: 'grant', id })
      await this.#must({ type: 'register', id })
    }
    this.#proxies.push(this.#proxy('a', 'batch'), this.#proxy('b', 'shop-2'))
    await Promise.all([
      ...Object.keys(envoyNodes).map((name) => this.restartEnvoy(name as EnvoyName)),
      this.#startPeer('a', 'app'),
      this.#startPeer('b', 'cart', `${b.host}:${applicationPort('cart-1')}`),
      ...this.#proxies.map((proxy) => proxy.logs('listen')),
    ])
    for (const id of instanceIds) await this.#must({ type: 'deregister', id })
  }

  async ready(): Promise<void> {
    for (const { host, name } of Object.values(this.agents)) {
      await eventually(`${name} is ready`, async () => {
        await json(host, 'GET /v1/agent/connect/ca/leaf/web')
        return (await json<unknown[]>(host, 'GET /v1/catalog/nodes')).length === 3
      })
    }
  }

  async restartEnvoy(name: EnvoyName): Promise<void> {
    await this.#envoys.get(name)?.kill()
    const { host } = this.agents[envoyNodes[name]]
    const token = name in instances ? tokenOf(name as InstanceId).SecretID : managementToken
    const envoy = new EnvoyProcess({
      agent: host,
      admin: `${host}:${19_000 + Object.keys(envoyNodes).indexOf(name)}`,
      flags: [
        `-proxy-id=${name === 'door' || name === 'exit' ? name : `${name}-sidecar-proxy`}`,
        `-grpc-addr=${host}:8502`,
        `-token=${token}`,
      ],
      options: ['--drain-time-s', '1', '--disable-hot-restart'],
      program: this.#options.machines.program,
    })
    this.#envoys.set(name, envoy)
    await envoy.ready()
  }

  /** It starts when it is first needed. */
  async vault(): Promise<VaultProcess> {
    this.#vault ??= new VaultProcess(`${this.#options.machines.net}.21`)
    await this.#vault.ready()
    return this.#vault
  }

  async signingWith(Provider: Provider): Promise<Request> {
    const Config = Provider === 'vault' ? (await this.vault()).config : {}
    return { line: 'PUT /v1/connect/ca/configuration', body: { Provider, Config } }
  }

  /** The endings of so many calls. */
  async call(
    { caller, destination, method, isDetour }: Call,
    protocol: Protocol,
    count: number,
  ): Promise<Ending[]> {
    if (caller === 'app') {
      const calls = this.#grpcCalls.then(() =>
        (this.#peers.get('app') as Peer).call(destination, count, method),
      )
      this.#grpcCalls = calls
      return Object.keys(await calls).map(endingOf)
    }
    const address = {
      host: this.agents.a.host,
      port: upstreamPort(caller, destination, protocol),
      authority: `${destination}.ingress.consul`,
      path: isDetour ? detourTo(method) : pathOf(method),
    }
    const call = protocol === 'grpc' ? callGrpc : callHttp1
    return Promise.all(Array.from({ length: count }, () => call(address, AbortSignal.timeout(20_000))))
  }

  async stop(): Promise<void> {
    const processes = [...Object.values(this.agents), ...this.#envoys.values(), ...this.#proxies]
    await Promise.all([
      ...processes.map((each) => each.kill()),
      ...[...this.#peers.values()].map((peer) => peer.stop()),
      ...this.#stopWriters.map((stop) => stop()),
      this.#vault?.stop(),
    ])
    for (const application of this.#applications) application.close()
  }

  output(): string {
    const all = [...Object.entries(this.agents), ...this.#envoys, ...this.#peers, ...this.#proxies.entries()]
    return all.map(([name, { output }]) => `--- ${name}\n${output}`).join('\n')
  }

  #must(operation: MeshOperation): Promise<unknown> {
    const { host } = this.agents.b
    const { line, body } = requestOf(operation, 'tcp', host) as { line: string; body?: unknown }
    return json(host, line, { body })
  }

  #proxy(node: Node, id: string): ProxyProcess {
    const flags = [`-sidecar-for=${id}`, `-token=${managementToken}`]
    return new ProxyProcess(this.agents[node].host, flags, this.#options.machines.program)
  }

  async #startPeer(node: Node, service: 'app' | 'cart', address?: string): Promise<void> {
    const { host } = this.agents[node]
    const flags = [
      `-http-addr=${host}:8500`,
      `-token=${managementToken}`,
      `-service=${service}`,
      `-cert-dir=${join(this.#folder, service)}`,
    ]
    const { program } = this.#options.machines
    // It keeps running, as the manual says, so a restarted agent knows the leaf again.
    const writer = spawn(program, ['connect', 'grpc-certificates', ...flags], {
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    const ended = once(writer, 'close')
    this.#stopWriters.push(() => (writer.kill('SIGKILL'), ended))
    await eventually(`${service} has its certificate`, () =>
      existsSync(join(this.#folder, service, 'current')),
    )
    const { code, stdout, stderr } = await run(
      ['connect', 'grpc-bootstrap', `-grpc-addr=${host}:8502`, ...flags],
      {},
      program,
    )
    if (code !== 0) throw new Error(stderr)
    const file = join(this.#folder, `${service}.json`)
    writeFileSync(file, stdout)
    this.#peers.set(service, new Peer('node', file, address))
  }

  #agent(name: Node): AgentProcess {
    const { machines, hasAccessControl, hasThreads } = this.#options
    const { net } = machines
    const isServer = name === 's'
    const host = `${net}.${hostNumbers[name]}`
    const settings = [
      patient,
      isServer ? capped : 'ports { grpc = 8502 }',
      ...(hasAccessControl ? [accessControl(isServer)] : []),
      ...(hasThreads && isServer ? [threads(host, this.#folder)] : []),
    ]
    return machines.agent(host, name, [
      ...(isServer ? ['-server', '-bootstrap-expect=1'] : [`-retry-join=${net}.1`]),
      `-data-dir=${join(this.#folder, name)}`,
      ...settings.map((text) => `-hcl=${text}`),
    ])
  }
}
