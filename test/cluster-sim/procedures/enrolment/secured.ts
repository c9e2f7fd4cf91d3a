/** One datacenter that a cluster key secures, as its operator sees it. */
import { expect } from 'vitest'
import { ClusterKey, newClusterKey } from '../../../../src/features/enrolment/cluster-key.ts'
import { lookUp } from '../../cluster/dns.ts'
import { until } from '../../host/sample-cluster.ts'
import type { Agent, Site } from '../site.ts'

export interface Invitation {
  readonly ID: string
  readonly Secret: string
}

interface Layout {
  /** The addresses of the first servers. */
  readonly at?: readonly number[]
  readonly key?: string
  readonly settings?: object
}

export const dayMs = 86_400_000
export const webAddress = '10.8.0.1'
const [keyFile, inviteFile] = ['/etc/cluster.key', '/etc/invite']

export class Secured {
  readonly site: Site
  /** Those that the operator uses. */
  servers: Agent[]
  /** For new servers, the new key first. */
  keys: readonly string[]
  /** The operator's. Every agent of this datacenter is asked with it. */
  token = ''
  readonly #layout: Required<Omit<Layout, 'key'>>

  /** Starts nothing. */
  constructor(site: Site, { at = [1, 2, 3], key = newClusterKey(), settings = {} }: Layout = {}) {
    this.site = site
    this.keys = [key]
    this.#layout = { at, settings: { bootstrap_expect: at.length, ...settings } }
    this.servers = at.map((each) => this.server(each))
  }

  /** With the service `web`, on a node without an agent. */
  static async found(site: Site, layout?: Layout): Promise<Secured> {
    const cluster = new Secured(site, layout)
    for (const server of cluster.servers) server.start()
    await cluster.isUp()
    await cluster.registerWeb()
    return cluster
  }

  get first(): Agent {
    return this.servers[0] as Agent
  }

  server(at: number): Agent {
    const settings = { ...this.#layout.settings, cluster_key_file: keyFile }
    const server = this.site.server(at, this.#layout.at).configure(settings)
    server.machine.disk.write(keyFile, this.keys.join('\n'))
    return this.#withToken(server)
  }

  host(name: string, at: number, invitation: Invitation): Agent {
    const host = this.site.client(name, at, []).configure({ invite_file: inviteFile })
    return this.#withToken(this.hand(host, invitation))
  }

  hand(host: Agent, { Secret }: Invitation): Agent {
    host.machine.disk.write(inviteFile, Secret)
    return host
  }

  async enrol(name: string, at: number, invitation?: Invitation): Promise<Agent> {
    const host = this.host(name, at, invitation ?? (await this.invite())).start()
    await this.serves(host)
    return host
  }

  async isUp(): Promise<void> {
    const names = this.servers.map(({ name }) => name).toSorted()
    await until(this.site.world, "the operator's token works", async () => {
      this.token = this.first.file('/data/operator.token').trim()
      return (await this.first.ask('GET', 'hosts')).status === 200
    })
    for (const server of this.servers) await server.hasVoters(names.join(' '))
  }

  async registerWeb(): Promise<void> {
    await this.call('PUT catalog/register', {
      Node: 'outside',
      Address: webAddress,
      Service: { Service: 'web' },
    })
  }

  /** `line` is a method and a path. The status must be 200. */
  async call<T>(line: string, body?: object | Buffer, agent = this.first): Promise<T> {
    const [method = '', path = ''] = line.split(' ')
    const reply = await agent.ask(method, path, Buffer.isBuffer(body) ? body : JSON.stringify(body))
    expect(reply.status, `${line}: ${String(reply.body)}`).toBe(200)
    return JSON.parse(String(reply.body) || 'null') as T
  }

  invite(terms: object = {}): Promise<Invitation> {
    return this.call('PUT invitation', terms)
  }

  async usesOf({ ID }: Invitation): Promise<number | undefined> {
    const all = await this.call<{ ID: string; Used: number }[]>('GET invitations')
    return all.find((each) => each.ID === ID)?.Used
  }

  async leader(): Promise<Agent> {
    const address = await this.call<string>('GET status/leader')
    return this.servers.find(({ machine }) => address === `${machine.address}:8300`) as Agent
  }

  /** Exactly these are enrolled, and each has one token that does not expire. */
  hasHosts(names: string): Promise<void> {
    type Token = { NodeIdentities?: { NodeName: string }[]; ExpirationTime?: string }
    return until(this.site.world, `the hosts are: ${names}`, async () => {
      const rows = await this.call<{ Name: string }[]>('GET hosts')
      const tokens = (await this.call<Token[]>('GET acl/tokens')).filter((each) => !each.ExpirationTime)
      const owners = tokens.flatMap(({ NodeIdentities }) => NodeIdentities?.[0]?.NodeName ?? [])
      const found = [rows.map(({ Name }) => Name), owners].map((each) => each.toSorted().join(' '))
      expect(found).toEqual([names, names])
      return true
    })
  }

  /** Each reaches the servers by gossip and at their port, and its own token works. */
  async serves(...hosts: Agent[]): Promise<void> {
    for (const host of hosts) {
      const { name, machine } = host
      await until(this.site.world, `${name} at ${machine.address} is served`, async () => {
        const checks = await this.call<{ Status: string }[]>(
          `GET health/node/${name}?consistent`,
          undefined,
          host,
        )
        expect(checks.map(({ Status }) => Status)).toEqual(['passing'])
        expect(await this.resolve(host, `${name}.node.consul`)).toBe(machine.address)
        expect(await this.resolve(host)).toBe(webAddress)
        expect(await host.conditions()).not.toContain('not-enrolled')
        return true
      })
    }
  }

  /** The addresses, or why there are none. */
  async resolve({ machine }: Agent, name = 'web.service.consul'): Promise<string> {
    const { status, addresses } = await lookUp(this.site.world, { machine, address: machine.address }, name)
    return addresses?.join(' ') || status
  }

  /** Rewrites the key file of one server after the other, and reloads it. */
  async giveKeys(keys: readonly string[]): Promise<void> {
    this.keys = keys
    for (const server of this.servers) {
      server.machine.disk.write(keyFile, keys.join('\n'))
      await until(
        this.site.world,
        `${server.name} reloads`,
        async () => (await server.ask('PUT', 'agent/reload')).status === 200,
      )
      await this.site.world.sleep(2_000)
    }
  }

  /** The replacement of the cluster key has reached this stage, and gossip has one key. */
  reaches(stage: 'added' | 'settled'): Promise<void> {
    const key = new ClusterKey(this.keys.at(-1) as string)
    return until(this.site.world, `the key is ${stage}`, async () => {
      this.token = this.first.file('/data/operator.token').trim()
      expect(this.token).toBe(key.token('operator'))
      const expected = { Stage: stage, Fingerprint: key.fingerprint, ChangingGossipKey: false }
      expect(await this.call('GET operator/cluster-key')).toMatchObject(expected)
      return true
    })
  }

  /** In two passes, in this datacenter and then in the others. */
  async replaceKey(...others: Secured[]): Promise<void> {
    const [all, key] = [[this, ...others], newClusterKey()]
    for (const each of all) await each.giveKeys([key, ...each.keys])
    for (const each of all) await each.reaches('added')
    for (const each of all) await each.giveKeys([key])
    for (const each of all) await each.reaches('settled')
  }

  /** Returns a function that ends the rounds. It rejects if one has failed. */
  repeat(round: () => Promise<void>): () => Promise<void> {
    let isWanted = true
    const rounds = async (): Promise<void> => {
      for (; isWanted; await this.site.world.sleep(500)) await round()
    }
    const done = rounds()
    return () => ((isWanted = false), done)
  }

  #withToken(agent: Agent): Agent {
    return Object.assign(agent, { token: () => this.token })
  }
}
