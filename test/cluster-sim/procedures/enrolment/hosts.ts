/** Founding a secured cluster, and the life of its hosts and servers. */
import { expect } from 'vitest'
import { until } from '../../host/sample-cluster.ts'
import { ip, type Agent, type Procedure } from '../site.ts'
import { dayMs, Secured, webAddress } from './secured.ts'

const gossipKeysOf = (host: Agent): string[] =>
  (JSON.parse(host.file('/data/host/enrolment.json')) as { gossipKeys: string[] }).gossipKeys

const founding =
  (order: readonly number[], gapMs: number): Procedure =>
  async (site) => {
    const cluster = new Secured(site, { settings: { retry_join: [ip(1)] } })
    for (const at of order) {
      cluster.servers[at - 1]?.start()
      await site.world.sleep(gapMs)
    }
    await cluster.isUp()
    await cluster.registerWeb()
    const host = await cluster.enrol('IP-10-1-0-9.internal', 9)
    cluster.token = ''
    for (const agent of [host, ...cluster.servers]) {
      expect(await cluster.resolve(agent)).toBe(webAddress)
      expect(await agent.json('catalog/service/web')).toHaveLength(1)
      expect((await agent.ask('PUT', 'kv/key', 'value')).status).toBe(403)
      expect((await agent.ask('PUT', 'invitation')).status).toBe(403)
    }
  }

export const lives: Readonly<Record<string, Procedure>> = {
  'servers that start together found a secured cluster': founding([1, 2, 3], 0),
  'servers found it if the one that they join starts first': founding([1, 2, 3], 7_000),
  'servers found it if the one that they join starts last': founding([3, 2, 1], 7_000),

  async 'of twenty hosts that race for five uses, five enrol'(site) {
    const cluster = await Secured.found(site)
    const invitation = await cluster.invite({ Uses: 5 })
    const hosts = Array.from({ length: 20 }, (_, at) => cluster.host(`h${at}`, 10 + at, invitation).start())
    const running = (): Agent[] => hosts.filter(({ exit }) => !exit)
    await until(site.world, 'fifteen have ended', () => running().length <= 5)
    for (const host of hosts) if (host.exit) await host.exits('is used up')
    await cluster.serves(...running())
    expect([running().length, await cluster.usesOf(invitation)]).toEqual([5, 5])
    const names = running().map(({ name }) => name)
    await cluster.hasHosts(names.toSorted().join(' '))
  },

  async 'all return after 400 days without power, the hosts first'(site) {
    const cluster = await Secured.found(site)
    const hosts = [await cluster.enrol('a', 8), await cluster.enrol('b', 9)]
    hosts[0]?.machine.disk.remove('/etc/invite')
    const all = [...hosts, ...cluster.servers]
    for (const { machine } of all) machine.powerOff()
    for (const agent of all) {
      await site.world.sleep(5_000)
      agent.machine.clockOffsetMs = 400 * dayMs
      agent.machine.powerOn()
      agent.start()
    }
    await cluster.serves(...hosts)
    await cluster.enrol('c', 10)
    await cluster.hasHosts('a b c')
  },

  async 'a removed host stops, its name enrols again, and a copy of its disk stays out'(site) {
    const cluster = await Secured.found(site)
    const invitation = await cluster.invite({ Uses: 5 })
    const host = await cluster.enrol('web', 9, invitation)
    const copies = [20, 21, 22].map((at) => cluster.host('web', at, invitation).copyFrom(host))
    const isRefused = async (agent: Agent): Promise<void> => {
      const sinceMs = site.world.nowMs
      await agent.exits('web was removed')
      expect(site.world.nowMs - sinceMs).toBeLessThan(10_000)
    }
    await cluster.call('DELETE host/web')
    await isRefused(host)
    // The servers have not relied on its good will.
    expect(site.log.join('\n')).toContain('server port: it is the removed host web')
    expect(host.machine.disk.exists('/data/host/key.pem')).toBe(false)
    await host.start().exits('cannot return with invitation')
    await cluster.hasHosts('')
    await isRefused((copies[0] as Agent).start())

    await cluster.serves(cluster.hand(host, await cluster.invite()).start())
    await isRefused((copies[1] as Agent).start())
    for (const server of cluster.servers) (await server.stop()).start()
    await cluster.isUp()
    await isRefused((copies[2] as Agent).start())
    await cluster.serves(host)
    await cluster.hasHosts('web')
  },

  async 'a host outlives all the servers that its invitation lists'(site) {
    const cluster = await Secured.found(site)
    const host = await cluster.enrol('app', 9)
    for (const at of [4, 5, 6]) {
      await (cluster.servers.shift() as Agent).stop()
      cluster.servers.push(cluster.server(at).start({ retry_join: [cluster.first.machine.address] }))
      await cluster.isUp()
    }
    const refusals = site.log.filter((line) => line.includes('not encrypted with any of our keys'))
    expect(new Set(refusals.map((line) => line.includes('this is normal until')))).toEqual(new Set([true]))
    await cluster.serves((await host.stop()).start())
    await cluster.enrol('new', 10)
  },

  async 'a server that has missed a theft does not give a host the stolen gossip key again'(site) {
    const cluster = await Secured.found(site)
    const [host] = [await cluster.enrol('app', 8), await cluster.enrol('stolen', 9)]
    const [stolenKey] = gossipKeysOf(host)
    const late = await (cluster.servers.pop() as Agent).stop()
    await until(site.world, 'there is a leader', async () => (await cluster.leader()) !== undefined)
    await cluster.call('DELETE host/stolen?stolen')
    await cluster.reaches('settled')
    await until(site.world, 'the key is dropped', () => !gossipKeysOf(host).includes(stolenKey as string))
    for (const agent of [host, ...cluster.servers]) await agent.stop()
    for (const agent of [late, host]) agent.start()
    await site.world.sleep(30_000)
    expect(gossipKeysOf(host)).not.toContain(stolenKey)
  },

  async 'after a theft, the old gossip key is useless, and an absent host and a new server join'(site) {
    const cluster = await Secured.found(site)
    const invitation = await cluster.invite({ Uses: 9 })
    const [stolen, absent] = [
      await cluster.enrol('stolen', 7, invitation),
      await cluster.enrol('absent', 8, invitation),
    ]
    const present = await cluster.enrol('present', 9, invitation)
    const [oldKey] = gossipKeysOf(stolen)
    const thief = site.client('thief', 20, [1, 2, 3, 9]).start({ encrypt: oldKey })
    await thief.hasMembers('absent present s1 s2 s3 stolen thief')
    await thief.stop()
    for (const { machine } of [stolen, absent]) machine.powerOff()
    const endWrites = cluster.repeat(() => cluster.call('PUT kv/key', {}, present))
    await cluster.call('DELETE host/stolen?stolen')
    await cluster.reaches('settled')
    await until(site.world, 'the old key is dropped', () => !gossipKeysOf(present).includes(oldKey as string))

    await thief.wipe().start().logs('could not join any member')
    await cluster.host('other', 21, invitation).start().exits('is revoked')
    cluster.servers.push(cluster.server(4).start())
    absent.machine.powerOn()
    await cluster.serves(absent.start(), present)
    await (cluster.servers[3] as Agent).hasNodes('absent present s1 s2 s3 s4')
    await thief.hasMembers('thief')
    await endWrites()
  },
}
