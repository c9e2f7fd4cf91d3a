/** Two datacenters, each with three servers and a client agent. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { Host, type Settings } from './host.ts'
import { Probes } from './probes.ts'

export interface Site {
  readonly name: string
  readonly servers: readonly [Host, Host, Host]
  readonly client: Host
  readonly hosts: readonly Host[]
}

type Changes = Settings | ((host: Host, site: Site) => Settings)

export class Federation {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'proconsul-rehearsal-'))
  readonly net: string
  readonly primary: Site
  readonly secondary: Site
  readonly sites: readonly Site[]
  readonly hosts: readonly Host[]
  readonly probes: Probes = new Probes()
  /** The operator's. */
  token = ''
  /** Of the application that writes keys. */
  writerToken = ''

  constructor(net: string) {
    this.net = net
    this.primary = this.#site('dc1', 10)
    this.secondary = this.#site('dc2', 20)
    this.sites = [this.primary, this.secondary]
    this.hosts = this.sites.flatMap(({ hosts }) => hosts)
  }

  #site(name: string, base: number): Site {
    const host = (at: number, role: string): Host =>
      new Host(`${this.net}.${base + at}`, `${name}-${role}`, this)
    const [servers, client] = [[host(1, 's1'), host(2, 's2'), host(3, 's3')] as const, host(4, 'client')]
    const hosts = [...servers, client]
    const joining = { retry_join: hosts.map((each) => each.host), retry_interval: '1s' }
    for (const each of hosts)
      each.configure({
        datacenter: name,
        primary_datacenter: 'dc1',
        performance: { raft_multiplier: 5 },
        ...joining,
      })
    const wan = { retry_join_wan: [`${this.net}.11`, `${this.net}.21`], retry_interval_wan: '1s' }
    for (const each of servers) each.configure({ server: true, bootstrap_expect: 3, ...wan })
    client.configure({ ports: { grpc: 8502 } })
    return { name, servers, client, hosts }
  }

  configure(changes: Changes, sites = this.sites): void {
    for (const site of sites)
      for (const host of site.hosts)
        host.configure(typeof changes === 'function' ? changes(host, site) : changes)
  }

  async start(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.start()))
    for (const site of this.sites) await this.ready(site)
  }

  async startSite(site: Site): Promise<void> {
    await Promise.all(site.hosts.map((host) => host.start()))
    await this.ready(site)
  }

  /** Waits until every server has a leader and three voters. */
  async ready({ servers }: Site): Promise<void> {
    for (const server of servers)
      await eventually(`${server.name} is ready`, async () => {
        const { Stats } = await server.ask<{ Stats: { raft: Record<string, string> } }>('GET /v1/agent/self')
        await server.ask('GET /v1/catalog/nodes')
        const { commit_index: committed, last_log_index: last, latest_configuration: voters } = Stats.raft
        return (
          Number(committed) > 0 &&
          Number(last) - Number(committed) < 5 &&
          voters?.match(/:Voter/g)?.length === 3
        )
      })
  }

  /** Looks up a service on every agent, and writes through every client agent to both datacenters. */
  async startTraffic(service: string): Promise<void> {
    await this.probes.excusing(/^(lookup|write)/, async () => {
      for (const { host, name } of this.hosts) {
        this.probes.require(`lookup at ${name}`, async () => {
          const { code, answers } = await new DnsClient(host).ask({
            name: `${service}.service.consul`,
            type: 'A',
          })
          if (answers.length === 0) throw new Error(`no address, and the response code ${code}`)
        })
      }
      for (const { client } of this.sites)
        for (const { name } of this.sites)
          this.probes.require(`write to ${name} at ${client.name}`, () =>
            client.ask(`PUT /v1/kv/app/time?dc=${name}`, { at: Date.now() }, this.writerToken),
          )
    })
  }

  async expectReplication(Name: string): Promise<void> {
    await this.primary.client.ask('PUT /v1/config', {
      Kind: 'service-intentions',
      Name,
      Sources: [{ Name: '*', Action: 'deny' }],
    })
    await eventually('the intention is replicated', () =>
      this.secondary.client.ask(`GET /v1/config/service-intentions/${Name}`),
    )
  }

  async leaderLast({ servers }: Site): Promise<Host[]> {
    const leader = await eventually('there is a leader', () =>
      servers[0].ask<string>('GET /v1/status/leader'),
    )
    const leads = ({ host }: Host): number => Number(leader === `${host}:8300`)
    return servers.toSorted((a, b) => leads(a) - leads(b))
  }

  /** "Rolling restart" in docs/operating.md. Only the applications on a host lose their agent meanwhile. */
  async restart(changes: Changes, sites = this.sites): Promise<void> {
    this.configure(changes, sites)
    for (const site of sites)
      for (const host of [...(await this.leaderLast(site)), site.client])
        await this.probes.excusing(new RegExp(`at ${host.name}$`), async () => {
          await host.kill('SIGUSR2')
          await host.start()
          await this.ready(site)
        })
  }

  async reload(changes: Changes = {}, sites = this.sites): Promise<void> {
    this.configure(changes, sites)
    for (const host of sites.flatMap(({ hosts }) => hosts)) await host.ask('PUT /v1/agent/reload')
    await this.probes.nextRound()
  }

  /** The end of every log, for a step that has failed. */
  logs(): string {
    return this.hosts.map(({ name, output }) => `--- ${name}\n${output.slice(-6_000)}`).join('\n')
  }

  async stop(): Promise<void> {
    this.probes.stop()
    await Promise.all(this.hosts.map((host) => host.kill()))
    rmSync(this.folder, { recursive: true, force: true })
  }
}
