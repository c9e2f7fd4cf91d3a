/** The processes of a run in which tokens end: a server, and a host with an agent, two services and a gRPC program. */
import { join } from 'node:path'
import { Peer, startBackend } from '../../interop/mesh/grpc/peers.ts'
import { run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { json, managementToken } from '../run/http.ts'
import type { Agent, Machines } from '../run/machines.ts'
import { capped, patient } from '../run/settings.ts'
import type { SiteOptions } from '../run/topic.ts'
import { services } from '../spec/tokens.ts'
import type { Ending, Health, Holder, Host, Service, TokenOperation } from '../spec/tokens.ts'
import type { Status } from '../spec/world.ts'

interface Token {
  readonly AccessorID: string
  readonly SecretID: string
}

export class TokenSite {
  readonly agents: Readonly<Record<'s' | 'a', Agent>>
  /** The gRPC program and the services that it calls run only on real machines. */
  readonly hasProgram: boolean
  readonly #machines: Machines
  readonly #bootstrapFile: string
  readonly #tokens = new Map<Holder, Token>()
  readonly #backends = new Map<Service, Awaited<ReturnType<typeof startBackend>>>()
  #program: Peer | undefined

  constructor({ machines }: SiteOptions) {
    this.#machines = machines
    this.hasProgram = machines.program !== undefined
    this.#bootstrapFile = join(machines.folder, 'xds.json')
    this.agents = { s: this.#agent('s'), a: this.#agent('a') }
  }

  async start(): Promise<void> {
    const { s, a } = this.agents
    await Promise.all([s.start(), a.start()])
    await this.#ready()
    await this.#renew('agent')
    for (const service of services) {
      if (this.hasProgram) this.#backends.set(service, await startBackend(service, a.host))
      await this.#renew(service)
    }
    await this.#renew('program')
  }

  /** An operator sends reports and maintenance, because the agent refuses a deleted token. */
  async perform(operation: TokenOperation, before: Host): Promise<unknown> {
    const { s, a } = this.agents
    switch (operation.type) {
      case 'report':
        return json(a.host, `PUT /v1/agent/check/update/${operation.service}`, {
          body: { Status: operation.status },
        })
      case 'maintain':
        return json(a.host, `PUT /v1/agent/service/maintenance/${operation.service}?enable=${operation.isOn}`)
      case 'revoke':
        return json(s.host, `DELETE /v1/acl/token/${this.#tokens.get(operation.holder)?.AccessorID}`)
      case 'renew':
        return this.#renew(operation.holder, before)
      case 'restart-program':
        return this.#restartProgram()
      case 'stop-servers':
        return s.kill()
      case 'start-servers':
        await s.start()
        return this.#ready()
      case 'restart-agent':
        await a.kill()
        await a.start()
        return this.#ready()
    }
  }

  /** As the server has it. */
  async health(service: Service): Promise<Partial<Health> & { getsTraffic: boolean }> {
    const line = `GET /v1/health/checks/${service}`
    const checks = await json<{ CheckID: string; Status: Status }[]>(this.agents.s.host, line)
    const own = checks.find(({ CheckID }) => CheckID === service)
    const isInMaintenance = checks.some(({ CheckID }) => CheckID === `_service_maintenance:${service}`)
    const getsTraffic = checks.every(({ Status }) => Status !== 'critical')
    return { ...(own && { status: own.Status }), isInMaintenance, getsTraffic }
  }

  async call(service: Service): Promise<Ending> {
    return service in (await (this.#program as Peer).call(service, 1)) ? 'answered' : 'failed'
  }

  async stop(): Promise<void> {
    await Promise.all([this.#program?.stop(), ...Object.values(this.agents).map((agent) => agent.kill())])
    for (const { server } of this.#backends.values()) server.forceShutdown()
  }

  output(): string {
    const all = Object.entries({ ...this.agents, program: this.#program })
    return all.map(([name, each]) => `--- ${name}\n${each?.output ?? ''}`).join('\n')
  }

  #ready(): Promise<unknown> {
    return eventually('the agent reaches the server', () =>
      json(this.agents.a.host, 'GET /v1/acl/token/self'),
    )
  }

  async #renew(holder: Holder, before?: Host): Promise<unknown> {
    const { s, a } = this.agents
    const identities =
      holder === 'agent'
        ? { NodeIdentities: [{ NodeName: a.name, Datacenter: 'dc1' }] }
        : { ServiceIdentities: [{ ServiceName: holder }] }
    const created = await json<Token>(s.host, 'PUT /v1/acl/token', { body: identities })
    this.#tokens.set(holder, created)
    const token = created.SecretID
    if (holder === 'agent') return json(a.host, 'PUT /v1/agent/token/agent', { body: { Token: token } })
    if (holder === 'program') return this.#bootstrap(token).then(() => this.#restartProgram())
    const Check = { CheckID: holder, TTL: '24h', Status: before?.atAgent[holder].status ?? 'passing' }
    const body = { Name: holder, Address: a.host, Port: this.#backends.get(holder)?.port, Check }
    return json(a.host, 'PUT /v1/agent/service/register', { body, token })
  }

  async #bootstrap(token: string): Promise<void> {
    if (!this.hasProgram) return
    const { host } = this.agents.a
    const flags = [`-http-addr=${host}:8500`, `-grpc-addr=${host}:8502`, `-token=${token}`]
    const { code, stdout, stderr } = await run(
      ['connect', 'grpc-bootstrap', ...flags],
      {},
      this.#machines.program,
    )
    if (code !== 0) throw new Error(stderr)
    this.#machines.writeFile(this.#bootstrapFile, stdout)
  }

  async #restartProgram(): Promise<void> {
    if (!this.hasProgram) return
    await this.#program?.stop()
    this.#program = new Peer('node', this.#bootstrapFile)
  }

  /** `token_ttl` has its default, so the agent still knows a token that the server already refuses. */
  #agent(name: 's' | 'a'): Agent {
    const { net, folder } = this.#machines
    const isServer = name === 's'
    const tokens = `tokens { initial_management = "${managementToken}", agent = "${managementToken}" }`
    const settings = [
      patient,
      ...(isServer ? [capped] : []),
      ...(!isServer && this.hasProgram ? ['ports { grpc = 8502 }'] : []),
      `acl { enabled = true, default_policy = "deny", enable_token_persistence = true ${isServer ? `, ${tokens}` : ''} }`,
    ]
    return this.#machines.agent(`${net}.${isServer ? 1 : 11}`, name, [
      ...(isServer ? ['-server', '-bootstrap-expect=1'] : [`-retry-join=${net}.1`]),
      `-data-dir=${join(folder, name)}`,
      ...settings.map((text) => `-hcl=${text}`),
    ])
  }
}
