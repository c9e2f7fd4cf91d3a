/** The processes of a run: three servers, two client agents that also follow Kubernetes, and the built-in proxy of a caller. */
import { join } from 'node:path'
import { eventually } from '../../support/eventually.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import type { AgentName, Node } from '../spec/world.ts'
import { json, managementToken } from '../run/http.ts'
import type { Agent } from '../run/machines.ts'
import { createNamespace } from '../run/namespace.ts'
import { accessControl, capped, patient, threads } from '../run/settings.ts'
import type { SiteOptions } from '../run/topic.ts'
import { Kubernetes } from './kubernetes.ts'

const hostNumbers = { s1: 1, s2: 2, s3: 3, a: 11, b: 12, catalog: 21, txn: 22, k8s: 23, h1: 31, h2: 32 }

export const dnsOptions: Readonly<Record<AgentName, { only_passing?: boolean }>> = {
  s1: {},
  s2: { only_passing: true },
  s3: { only_passing: true },
  a: {},
  b: {},
}

export class Site {
  readonly options: SiteOptions
  readonly agents: Readonly<Record<AgentName, Agent>>
  readonly servers: readonly Agent[]
  kubernetes: Kubernetes | undefined
  readonly #kubeconfig: string
  readonly #hasPods: boolean
  #proxy: ProxyProcess | undefined

  constructor(options: SiteOptions, { hasPods = true } = {}) {
    this.#hasPods = hasPods
    this.options = options
    this.#kubeconfig = join(options.machines.folder, 'kubeconfig')
    const [s1, s2, s3] = [this.#agent('s1'), this.#agent('s2'), this.#agent('s3')]
    this.servers = [s1, s2, s3]
    this.agents = { s1, s2, s3, a: this.#agent('a'), b: this.#agent('b') }
  }

  address(name: AgentName | Node): string {
    return `${this.options.machines.net}.${hostNumbers[name]}`
  }

  async start(): Promise<void> {
    this.kubernetes = await Kubernetes.start(this.address('k8s'))
    this.options.machines.writeFile(this.#kubeconfig, this.kubernetes.kubeconfig)
    await Promise.all(Object.values(this.agents).map((agent) => agent.start()))
    const { home } = this.options
    if (home) await createNamespace(this.address('s1'), home)
    await this.ready()
    if (home) return
    await eventually('the mesh has an authority', () =>
      json(this.address('a'), 'GET /v1/agent/connect/ca/leaf/caller'),
    )
    const body = { Kind: 'service-intentions', Name: '*', Sources: [{ Name: 'caller', Action: 'allow' }] }
    await json(this.address('a'), 'PUT /v1/config', { body })
  }

  /** Resolves when all servers vote, and each agent reaches the leader and sees five healthy nodes. */
  async ready(): Promise<void> {
    const filter = encodeURIComponent('CheckID == serfHealth')
    for (const { host, name } of Object.values(this.agents)) {
      await eventually(`${name} is ready`, async () => {
        const voters = await json<string[]>(host, 'GET /v1/status/peers')
        const nodes = await json<unknown[]>(host, `GET /v1/health/state/passing?filter=${filter}`)
        return voters.length === 3 && nodes.length === 5
      })
    }
  }

  leader(): Promise<Agent> {
    return eventually('a server leads', async () => {
      const address = await json<string>(this.address('a'), 'GET /v1/status/leader')
      return this.servers.find(({ host }) => address === `${host}:8300`)
    })
  }

  writer(): Promise<Agent> {
    return eventually('an agent writes for Kubernetes', async () => {
      const line = 'GET /v1/kv/proconsul/kubernetes/k8s/register?raw'
      return this.agents[(await json<{ Agent: AgentName }>(this.address('s1'), line)).Agent]
    })
  }

  /** Starts the proxy of the service `caller` on the agent `a`, unless it runs. */
  startProxy(): void {
    const flags = ['-sidecar-for=caller', `-token=${managementToken}`]
    this.#proxy ??= new ProxyProcess(this.address('a'), flags, this.options.machines.program)
  }

  async stop(): Promise<void> {
    await Promise.all([this.#proxy?.kill(), ...Object.values(this.agents).map((agent) => agent.kill())])
    await this.kubernetes?.stop()
  }

  output(): string {
    const logs = Object.values(this.agents).map(({ name, output }) => `--- ${name}\n${output}`)
    return [...logs, `--- proxy\n${this.#proxy?.output ?? ''}`].join('\n')
  }

  #agent(name: AgentName): Agent {
    const { machines, hasAccessControl, hasThreads, home } = this.options
    const { net, program = '', folder } = machines
    const isServer = name.startsWith('s')
    const settings = [
      patient,
      home && `default_namespace = "${home}"`,
      ...Object.keys(dnsOptions[name]).map((option) => `dns_config { ${option} = true }`),
      isServer && capped,
      isServer && `cluster_services { enabled = true, allowed_cidrs = ["${net}.0/24"] }`,
      !isServer &&
        this.#hasPods &&
        !/proconsul-0\.[1-4]\./.test(program) &&
        `kubernetes { register = true, node = "k8s", kubeconfig = "${this.#kubeconfig}", token = "${managementToken}" }`,
      hasAccessControl && accessControl(isServer),
      hasThreads && isServer && threads(this.address(name), folder),
    ]
    return machines.agent(this.address(name), name, [
      ...(isServer ? ['-server', '-bootstrap-expect=3'] : []),
      `-data-dir=${join(folder, name)}`,
      ...[1, 2, 3].map((number) => `-retry-join=${net}.${number}`),
      ...settings.flatMap((text) => (text ? [`-hcl=${text}`] : [])),
    ])
  }
}
