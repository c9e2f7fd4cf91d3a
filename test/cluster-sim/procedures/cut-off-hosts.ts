/** Hosts that gossip, but cannot write to the catalog. */
import { createServer } from 'node:http'
import { expect } from 'vitest'
import { decodeReply, encodeQuestion } from '../../support/dns-client.ts'
import { until } from '../host/sample-cluster.ts'
import type { Undo } from '../host/world.ts'
import { ip, type Agent, type Procedure, type Site } from './site.ts'

const root = '11111111-0000-4000-8000-000000000000'
const secretOf = (number: number): string => `22222222-0000-4000-8000-${String(number).padStart(12, '0')}`
const accessorOf = (secret: string): string => secret.replace(/^2/, '3')

/** From a program's failure until DNS has followed: a probe, the wait for a write, and gossip. */
const followMs = 8_000

/** Three servers with access control, and hosts that each run `web` and `db`. */
class Fleet {
  readonly site: Site
  readonly hosts: Agent[] = []
  readonly servers: readonly [Agent, Agent, Agent]
  /** The addresses at which `web` fails. */
  readonly failing = new Set<string>()

  private constructor(site: Site, servers: Fleet['servers']) {
    this.site = site
    this.servers = servers
  }

  static async open(site: Site, size: number, prepare?: (host: Agent) => void): Promise<Fleet> {
    const tokens = { initial_management: root, agent: root, default: root }
    const fleet = new Fleet(
      site,
      await site.threeServers({ acl: { enabled: true, default_policy: 'deny', tokens } }),
    )
    for (let at = 10; at < 10 + size; at++) await fleet.#addHost(at, prepare)
    await fleet.lists('web', fleet.hosts, 60_000)
    await fleet.lists('db', fleet.hosts, 60_000)
    return fleet
  }

  async #addHost(at: number, prepare?: (host: Agent) => void): Promise<void> {
    const host = this.site.client(`c${at}`, at, [1, 2, 3])
    const { address } = host.machine
    await this.createToken(secretOf(at))
    createServer(({ url }, response) => {
      response.statusCode = url === '/web' && this.failing.has(address) ? 500 : 200
      response.end()
    }).listen(80, address)
    prepare?.(host)
    const acl = { enabled: true, default_policy: 'deny', tokens: { default: secretOf(at) } }
    this.hosts.push(
      host.start({ acl, services: [serviceOn(host, 'web', '2s'), serviceOn(host, 'db', '30s')] }),
    )
  }

  async createToken(SecretID: string): Promise<void> {
    const token = { SecretID, AccessorID: accessorOf(SecretID), Policies: [{ Name: 'global-management' }] }
    expect((await this.servers[0].ask('PUT', 'acl/token', JSON.stringify(token))).status).toBe(200)
  }

  async revokeTokens(): Promise<void> {
    for (const at of this.hosts.keys())
      expect((await this.servers[0].ask('DELETE', `acl/token/${accessorOf(secretOf(10 + at))}`)).status).toBe(
        200,
      )
  }

  async changeLeader(): Promise<void> {
    expect((await this.servers[0].ask('POST', 'operator/raft/transfer-leader')).status).toBe(200)
  }

  blockServerPort(): Undo {
    const undos = this.hosts.map(({ machine }) => this.site.world.network.blockPort(machine, 8300))
    return () => undos.forEach((undo) => undo())
  }

  /** By the instances' own names, because an answer for a whole service has room for only some. */
  async isInDns(service: string, host: Agent): Promise<boolean> {
    const { machine } = this.servers[0]
    const query = encodeQuestion({ name: `${tagOf(host)}.${service}.service.consul`, type: 'A' })
    const reply = await this.site.world.exchange(machine, { host: machine.address, port: 8600 }, query, 5_000)
    expect(reply, 'DNS answers').toBeDefined()
    return decodeReply(reply as Buffer).answers.length > 0
  }

  async passing(service: string): Promise<string[]> {
    const found = await this.servers[0].json<{ Node: { Address: string } }[]>(
      `health/service/${service}?passing`,
    )
    return found.map(({ Node }) => Node.Address).toSorted()
  }

  async lists(service: string, hosts: readonly Agent[], withinMs = followMs): Promise<void> {
    const { world } = this.site
    const [endMs, wanted] = [world.nowMs + withinMs, addressesOf(hosts)]
    while (world.nowMs < endMs && String(await this.passing(service)) !== String(wanted))
      await world.sleep(250)
    expect(await this.passing(service), `the instances of ${service}`).toEqual(wanted)
  }

  async nodeIs(host: Agent, status: string): Promise<void> {
    type Check = { CheckID: string; Status: string }
    const name = `c${host.machine.address.split('.')[3]}`
    await until(this.site.world, `${name} is ${status}`, async () => {
      const checks = await this.servers[0].json<Check[]>(`health/node/${name}`)
      return checks.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === status)
    })
  }
}

const tagOf = ({ machine }: Agent): string => machine.address.replaceAll('.', '-')
const addressesOf = (hosts: readonly Agent[]): string[] =>
  hosts.map(({ machine }) => machine.address).toSorted()

function serviceOn(host: Agent, name: string, interval: string): object {
  return { name, tags: [tagOf(host)], check: { http: `http://${host.machine.address}/${name}`, interval } }
}

/** Restarts `web` host by host. Several are down at once only in a large fleet, to keep the run short. */
async function restartInPlace(fleet: Fleet): Promise<void> {
  const { hosts, failing, site } = fleet
  const [stepMs, downMs] = [hosts.length > 10 ? 200 : 2 * followMs, followMs]
  /** The hosts on which `web` has not been healthy for long enough. */
  const excused = new Set<string>()
  const restart = async (host: Agent, at: number): Promise<void> => {
    const { address } = host.machine
    await site.world.sleep(at * stepMs)
    for (const each of [excused, failing]) each.add(address)
    await site.world.sleep(downMs)
    expect(await fleet.isInDns('web', host), `the dead instance at ${address} is in DNS`).toBe(false)
    expect(await fleet.isInDns('db', host), `its healthy neighbour is in DNS`).toBe(true)
    failing.delete(address)
    await site.world.sleep(followMs)
    expect(await fleet.isInDns('web', host), `the instance at ${address} is back in DNS`).toBe(true)
    excused.delete(address)
  }
  const restarted = Promise.all(hosts.map(restart)).then(() => true)
  while (!(await Promise.race([restarted, site.world.sleep(1_000)]))) {
    const listed = new Set([...excused, ...(await fleet.passing('web'))])
    expect([...listed].toSorted(), 'healthy instances stay').toEqual(addressesOf(hosts))
    await fleet.lists('db', hosts, 0)
  }
  await fleet.lists('web', hosts, 0)
}

async function staysListed(fleet: Fleet, forMs: number): Promise<void> {
  for (let passedMs = 0; passedMs < forMs; passedMs += 5_000) {
    await fleet.site.world.sleep(5_000)
    for (const service of ['web', 'db']) await fleet.lists(service, fleet.hosts, 0)
  }
}

export const allHostsCutOff = (size: number): Record<string, Procedure> => ({
  [`with the server port blocked for all ${size} hosts, DNS follows a rolling restart`]: async (site) => {
    const fleet = await Fleet.open(site, size)
    fleet.blockServerPort()
    await staysListed(fleet, 20_000)
    await restartInPlace(fleet)
  },
  [`with the tokens of all ${size} hosts revoked, DNS follows a rolling restart`]: async (site) => {
    const fleet = await Fleet.open(site, size)
    await fleet.revokeTokens()
    await staysListed(fleet, 20_000)
    await restartInPlace(fleet)
  },
})

/** The agent is away until its node has failed. */
async function crash(fleet: Fleet, host: Agent): Promise<void> {
  await host.stop()
  await fleet.nodeIs(host, 'critical')
}

export const returns: Readonly<Record<string, Procedure>> = {
  'a new process behind a blocked port gets no traffic until it has synced': async (site) => {
    const fleet = await Fleet.open(site, 1)
    const host = fleet.hosts[0] as Agent
    await crash(fleet, host)
    const unblock = fleet.blockServerPort()
    await fleet.nodeIs(host.start(), 'passing')
    await fleet.changeLeader()
    await site.world.sleep(70_000)
    for (const service of ['web', 'db']) await fleet.lists(service, [], 0)
    fleet.failing.add(host.machine.address)
    unblock()
    await fleet.lists('db', [host], 45_000)
    await fleet.lists('web', [], 0)
  },

  'a rejected token holds back only its own service, until it is replaced': async (site) => {
    const fleet = await Fleet.open(site, 1)
    const host = fleet.hosts[0] as Agent
    await crash(fleet, host)
    await fleet.revokeTokens()
    host.start({ services: [serviceOn(host, 'web', '2s'), { ...serviceOn(host, 'db', '30s'), token: root }] })
    await fleet.lists('db', [host])
    await site.world.sleep(20_000)
    await fleet.lists('web', [], 0)
    await fleet.createToken(secretOf(10))
    await fleet.lists('web', [host], 45_000)
  },

  'the same process returns by its announcement, also under another leader': async (site) => {
    const fleet = await Fleet.open(site, 1)
    const host = fleet.hosts[0] as Agent
    fleet.blockServerPort()
    const resume = host.pause()
    await fleet.nodeIs(host, 'critical')
    await fleet.changeLeader()
    fleet.failing.add(host.machine.address)
    resume()
    await fleet.nodeIs(host, 'passing')
    await fleet.lists('db', [host], 0)
    await fleet.lists('web', [], 0)
  },
}

/** Everything that must follow the marks on an instance of `web`. */
const views = {
  'the catalog': 'health/service/web?passing',
  'the mesh': 'health/connect/web?passing',
  'a namespace': 'health/service/web?passing&ns=dev',
  'a peer': 'health/service/web?passing&peer=home',
}

export const marks: Readonly<Record<string, Procedure>> = {
  'the mesh, a namespace and a peer follow a cut-off host, also after peers.json': async (site) => {
    const [server, ...lost] = await site.threeServers()
    const peer = site.single('peer', 20).start({ datacenter: 'partner' })
    const must = async (agent: Agent, method: string, path: string, body: object): Promise<string> => {
      const reply = await agent.ask(method, path, JSON.stringify(body))
      expect(reply.status, String(reply.body)).toBe(200)
      return String(reply.body)
    }
    await peer.write('up')
    const { PeeringToken } = JSON.parse(await must(peer, 'POST', 'peering/token', { PeerName: 'home' }))
    await must(server, 'POST', 'peering/establish', { PeerName: 'partner', PeeringToken })
    await must(server, 'PUT', 'peering/partner', { Exports: ['web'] })
    await must(server, 'PUT', 'namespace', { Name: 'dev' })
    const web = { name: 'web', port: 80, check: { ttl: '24h', status: 'passing' } }
    const sidecar = { checks: [{ name: 'alias', alias_service: 'web' }] }
    const services = [
      { ...web, connect: { sidecar_service: sidecar } },
      { ...web, namespace: 'dev' },
    ]
    const host = site.client('host', 10, [1, 2, 3]).start({ services })
    const allList = async (count: number): Promise<void> => {
      for (const [name, path] of Object.entries(views))
        await until(site.world, `${name} lists ${count}`, async () => {
          return (await (name === 'a peer' ? peer : server).json<unknown[]>(path)).length === count
        })
    }
    const report = async (status: 'pass' | 'fail'): Promise<void> => {
      for (const ns of ['default', 'dev'])
        await must(host, 'PUT', `agent/check/${status}/service:web?ns=${ns}`, {})
      await allList(status === 'pass' ? 1 : 0)
    }
    const recover = async (): Promise<void> => {
      await server.stop()
      const peers = [{ id: server.file('/data/node-id').trim(), address: `${ip(1)}:8300` }]
      server.machine.disk.write('/data/raft/peers.json', JSON.stringify(peers))
      await server.start().write('recovered')
    }
    await allList(1)
    const unblock = site.world.network.blockPort(host.machine, 8300)
    await report('fail')
    for (const each of lost) await each.stop()
    await recover()
    await site.world.sleep(70_000)
    await allList(0)
    await report('pass')

    await host.stop()
    await allList(0)
    await until(site.world, 'the node returns', async () => {
      if (host.exit) host.start()
      return (await server.json<{ CheckID: string }[]>('health/node/host')).some(({ CheckID }) =>
        CheckID.startsWith('_unconfirmed'),
      )
    })
    await site.world.sleep(70_000)
    await allList(0)
    unblock()
    await allList(1)
  },
}
