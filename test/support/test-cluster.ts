/** A cluster of real agents on a loopback subnet. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { AgentProcess } from './agent-process.ts'
import { expectAgreement } from './agreement.ts'
import { eventually } from './eventually.ts'

/** So that a busy machine causes few elections, and none takes longer than requests wait for a leader. */
const patience = [
  '-raft-multiplier=5',
  '-hcl=performance { rpc_hold_timeout = "60s" }',
  '-hcl=autopilot { last_contact_threshold = "1s" }',
]

interface ServerOrigin {
  readonly hosts: readonly string[]
  /** Of a server that no longer runs; one of its own unless given. */
  readonly dataDir?: string
  readonly flags?: readonly string[]
}

/** Three servers and, on demand, clients and further servers on a net of their own, with the standard ports. */
export class TestCluster {
  readonly servers: readonly AgentProcess[]
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-e2e-'))
  readonly #further: AgentProcess[] = []
  readonly #net: string
  readonly #datacenter: string
  readonly #timing: readonly string[]

  /** With the timing that ships. An election can then happen whenever the machine is busy. */
  static withDefaultTiming(net: string, flags: readonly string[] = []): TestCluster {
    return new TestCluster(net, flags, 'dc1', [])
  }

  /** `net` comes from `claimNet`. `flags` are for the first three servers, beside those that they need. */
  constructor(
    net: string,
    flags: readonly string[] = [],
    datacenter = 'dc1',
    timing: readonly string[] = patience,
  ) {
    this.#net = net
    this.#datacenter = datacenter
    this.#timing = timing
    this.servers = [1, 2, 3].map((number) => {
      const args = [
        '-server',
        '-ui',
        '-bootstrap-expect=3',
        `-data-dir=${this.dataDir(number)}`,
        `-datacenter=${datacenter}`,
        ...timing,
        ...flags,
      ]
      if (number > 1) args.push(`-join=${this.host(1)}`)
      return new AgentProcess(this.host(number), `consul-${number}`, args)
    })
  }

  dataDir(number: number): string {
    return join(this.#folder, String(number))
  }

  /** A client agent, not yet started. `number` is the last part of its address. */
  client(number: number, name: string, flags: readonly string[] = []): AgentProcess {
    const args = [
      ...this.#timing,
      ...flags,
      `-data-dir=${this.dataDir(number)}`,
      `-datacenter=${this.#datacenter}`,
      ...this.servers.map(({ host }) => `-join=${host}`),
    ]
    const client = new AgentProcess(this.host(number), name, args)
    this.#further.push(client)
    return client
  }

  /**
   * A further server, not yet started, that joins through `hosts`. It has the setting that formed the cluster:
   * who installs servers gives all of them the same.
   */
  server(number: number, name: string, { hosts, dataDir, flags = [] }: ServerOrigin): AgentProcess {
    const args = [
      ...this.#timing,
      ...flags,
      '-server',
      '-bootstrap-expect=3',
      `-data-dir=${dataDir ?? this.dataDir(number)}`,
      `-datacenter=${this.#datacenter}`,
      ...hosts.map((host) => `-join=${host}`),
    ]
    const server = new AgentProcess(this.host(number), name, args)
    this.#further.push(server)
    return server
  }

  host(number: number): string {
    return `${this.#net}.${number}`
  }

  /** Starts the servers and then these clients. Resolves when the cluster is `ready`. */
  async start(...clients: readonly AgentProcess[]): Promise<void> {
    await Promise.all(this.servers.map((server) => server.start()))
    await this.leader()
    await Promise.all(clients.map((client) => client.start()))
    await this.ready([...this.servers, ...clients])
  }

  /**
   * Resolves when members, catalog and voters agree on each of these agents, and the format level has risen as far
   * as it will. After that, a test may look once where it would otherwise have to wait.
   */
  async ready(agents: readonly AgentProcess[] = this.servers): Promise<void> {
    await eventually('members, catalog and voters agree', async () => {
      await Promise.all(agents.map((agent) => expectAgreement(agent, agents)))
      return true
    })
  }

  /** The server that leads, once all that are asked agree. */
  leader(among: readonly AgentProcess[] = this.servers): Promise<AgentProcess> {
    return eventually('the servers agree on a leader', async () => {
      const answers = await Promise.all(among.map((server) => server.get<string>('/v1/status/leader')))
      const leader = among.find(({ host }) => answers.every((address) => address === `${host}:8300`))
      // It answers a linearizable read, so it has taken up its work.
      return leader && (await leader.get<string[]>('/v1/kv/?keys')) ? leader : undefined
    })
  }

  async stop(): Promise<void> {
    await Promise.all([...this.servers, ...this.#further].map((agent) => agent.kill()))
    rmSync(this.#folder, { recursive: true, force: true })
  }

  /** What every agent said, for the message of a failed test. */
  output(): string {
    return [...this.servers, ...this.#further].map(({ name, output }) => `--- ${name}\n${output}`).join('\n')
  }
}
