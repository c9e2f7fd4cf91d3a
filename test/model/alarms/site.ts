/** The processes of a run of alarms: three servers with the watches, a client agent, and the receiver. */
import { join } from 'node:path'
import { eventually } from '../../support/eventually.ts'
import { json, managementToken } from '../run/http.ts'
import type { Agent } from '../run/machines.ts'
import { createNamespace } from '../run/namespace.ts'
import { accessControl, capped, patient, threads } from '../run/settings.ts'
import type { SiteOptions } from '../run/topic.ts'
import { watches } from '../spec/messages.ts'
import { Receiver, receiverPort } from './receiver.ts'

const hostNumbers = { s1: 1, s2: 2, s3: 3, a: 11 }
type Name = keyof typeof hostNumbers

/** `for` of all watches. */
export const forMs = 1_000

export class AlarmsSite {
  readonly agents: Readonly<Record<Name, Agent>>
  readonly receiver = new Receiver()
  readonly options: SiteOptions

  constructor(options: SiteOptions) {
    this.options = options
    this.agents = { s1: this.#agent('s1'), s2: this.#agent('s2'), s3: this.#agent('s3'), a: this.#agent('a') }
  }

  async start(): Promise<void> {
    await this.receiver.start(`${this.options.machines.net}.20`)
    await Promise.all(Object.values(this.agents).map((agent) => agent.start()))
    if (this.options.home) await createNamespace(this.agents.s1.host, this.options.home)
    await this.#ready()
  }

  async killLeader(): Promise<void> {
    const leader = await eventually('a server leads', async () => {
      const address = await json<string>(this.agents.a.host, 'GET /v1/status/leader')
      return Object.values(this.agents).find(({ host }) => address === `${host}:8300`)
    })
    await leader.kill()
    await leader.start()
    await this.#ready()
  }

  async stop(): Promise<void> {
    await Promise.all(Object.values(this.agents).map((agent) => agent.kill()))
    this.receiver.stop()
  }

  output(): string {
    const all = [...Object.entries(this.agents), ['receiver', this.receiver] as const]
    return all.map(([name, { output }]) => `--- ${name}\n${output}`).join('\n')
  }

  /** Resolves when all servers vote, and each agent finds the history of all four. */
  async #ready(): Promise<void> {
    for (const { host, name } of Object.values(this.agents)) {
      await eventually(`${name} is ready`, async () => {
        const voters = await json<string[]>(host, 'GET /v1/status/peers')
        const nodes = await json<unknown[]>(host, 'GET /v1/health/timelines?of=nodes')
        return voters.length === 3 && nodes.length >= 4
      })
    }
  }

  #agent(name: Name): Agent {
    const { machines, hasAccessControl, hasThreads, home } = this.options
    const { net, folder } = machines
    const isServer = name !== 'a'
    const watch = ([watchName, filter]: [string, string]): string => `{
      type = "health_changes", name = "${watchName}", filter = "${filter}", for = "${forMs}ms", token = "${managementToken}"
      http_handler_config { path = "http://${net}.20:${receiverPort}/" }
    }`
    const ofServers = [capped, `watches = [${Object.entries(watches).map(watch).join()}]`]
    const host = `${net}.${hostNumbers[name]}`
    const settings = [
      patient,
      ...(home ? [`default_namespace = "${home}"`] : []),
      ...(isServer ? ofServers : []),
      ...(hasAccessControl ? [accessControl(isServer)] : []),
      ...(hasThreads && isServer ? [threads(host, folder)] : []),
    ]
    return machines.agent(host, name, [
      ...(isServer ? ['-server', '-bootstrap-expect=3'] : []),
      `-data-dir=${join(folder, name)}`,
      ...[1, 2, 3].map((number) => `-retry-join=${net}.${number}`),
      ...settings.map((text) => `-hcl=${text}`),
    ])
  }
}
