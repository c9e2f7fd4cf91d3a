/** Which cluster a server belongs to when names, addresses or disks are reused. */
import { expect } from 'vitest'
import { until } from '../../host/sample-cluster.ts'
import type { Undo } from '../../host/world.ts'
import { ip, type Agent, type Procedure, type Site } from '../site.ts'
import { keepsReading } from './scenes.ts'

const logs = (site: Site, text: string): Promise<void> =>
  until(site.world, `an agent logs "${text}"`, () => site.log.some((line) => line.includes(text)))

/** Green has a leader, but gets its cluster ID only with the restore. Until then, gossip cannot tell it from an empty server. */
const meetDuringRestore: Procedure = async (site) => {
  const [blue, green] = [site.single('blue', 1).start(), site.single('green', 2)]
  await blue.write('saved')
  green.machine.disk.write('/backup', (await blue.ask('GET', 'snapshot')).body)
  await blue.write('later')
  const from = site.log.length
  green.start({ bootstrap_snapshot: '/backup' })
  while (!site.log.slice(from).some((line) => line.includes('cluster formed'))) await site.world.sleep(5)
  await blue.ask('PUT', `agent/join/${ip(2)}`)
  await site.world.sleep(10_000)
  expect([await blue.read(), await green.read()]).toEqual(['later', 'saved'])
  for (const server of [blue, green]) await server.raises('two-clusters')
}

/** The new server leads, but its slow disk delays its cluster's ID. So the leader of `old` takes it for empty, and adds it. */
async function foundBeside(site: Site, old: readonly Agent[], host: Agent): Promise<void> {
  const from = site.log.length
  const hasLogged = (text: string): boolean => site.log.slice(from).some((line) => line.includes(text))
  const separate = (): Undo[] => old.map(({ machine }) => site.world.network.cut(machine, host.machine))
  const faults = [host.machine.disk.slowDown(50), ...separate()]
  host.wipe().start({ server: true, bootstrap_expect: 1, retry_join: [] })
  while (!hasLogged('leader found')) await site.world.sleep(1)
  for (const end of faults) end()
  await Promise.all(old.map((server) => server.ask('PUT', `agent/join/${host.machine.address}`)))
  // It must not see their group before the change.
  const cuts = separate()
  await until(site.world, 'it is added', () => hasLogged(`${host.name} joins as a non-voter`))
  for (const end of cuts) end()
  await host.raises('two-clusters')
}

export const hostBecomesSingleServer =
  (role: 'client' | 'server'): Procedure =>
  async (site) => {
    const servers = await site.threeServers()
    const host = site.client('app', 9, [1, 2, 3]).start({ server: role === 'server' })
    await host.write('old')
    if (role === 'server') await host.hasVoters('app s1 s2 s3')
    await host.ask('PUT', 'agent/leave')
    await foundBeside(site, servers, await host.stop())
    await host.write('new')
    await Promise.all([keepsReading(site, host, 'new'), keepsReading(site, servers[0], 'old')])
  }

export const voterIsReplacedByItsWipedSelf: Procedure = async (site) => {
  const [first, ...others] = await site.threeServers()
  await first.stop()
  await site.world.sleep(30_000)
  await foundBeside(site, others, first)
  await site.world.sleep(5_000)
  expect((await first.ask('GET', 'catalog/nodes')).status).toBe(500)
}

export const intactAtNamesakesAddress: Procedure = async (site) => {
  const single = site.single('s1', 10).start()
  await single.write('mine')
  const [namesake, second] = await site.threeServers()
  await Promise.all([single.stop('SIGTERM'), namesake.stop('SIGTERM')])
  namesake.moveTo(11)
  await single.moveTo(1).start().reads('mine')
  await second.ask('PUT', `agent/join/${ip(1)}`)
  await single.raises('two-clusters')
  await keepsReading(site, single, 'mine')
}

export const bootstrappedElsewhere: Procedure = async (site) => {
  const [first, second] = await site.threeServers()
  await second.write('kept')
  const app = site.client('app', 9, [1, 2, 3]).start()
  await app.reads('kept')
  await (await first.stop()).wipe().moveTo(10).start({ bootstrap_expect: 1, retry_join: [] }).write('empty')
  await (await first.stop()).moveTo(1).start().reads('empty')
  await second.ask('PUT', `agent/join/${ip(1)}`)
  await first.raises('two-clusters')
  await Promise.all([keepsReading(site, first, 'empty'), keepsReading(site, app, 'kept')])
}

export const clones: Readonly<Record<string, Procedure>> = {
  'two clusters survive if they meet while one restores its snapshot': meetDuringRestore,

  async 'a server without node-id stops if both its name and its address are new'(site) {
    const original = site.single('s1', 1).start()
    await original.write('kept')
    const { NodeID } = (await original.json<{ Config: { NodeID: string } }>('agent/self')).Config
    const clone = site.server(2, []).copyFrom(original)
    await original.stop()
    clone.machine.disk.remove('/data/node-id')
    clone.start()
    await logs(site, `write ${NodeID} to`)
    await expect(clone.read()).rejects.toThrow('ECONNREFUSED')
    clone.machine.disk.write('/data/node-id', NodeID)
    await clone.start().reads('kept')
  },

  async 'a server recovers its node-id under a new name, or at a new address'(site) {
    const server = site.single('s1', 1).start()
    await server.write('kept')
    for (const [node_name, at] of [
      ['renamed', 1],
      ['s1', 2],
    ] as const) {
      await server.stop()
      server.moveTo(at).machine.disk.remove('/data/node-id')
      await server.start({ node_name }).reads('kept')
    }
  },

  async 'an empty server with peers.json stops'(site) {
    const [server, id] = [site.server(1, []), '55a061af-9a6d-9747-2c0a-19e778904ade']
    server.machine.disk.write('/data/raft/peers.json', JSON.stringify([{ id, address: `${ip(1)}:8300` }]))
    server.start({ node_id: id })
    await logs(site, 'no Raft data')
    await expect(server.read()).rejects.toThrow('ECONNREFUSED')
  },

  async 'a voter rejoins its cluster without saved members, also if its join address leads to another'(site) {
    const [first, , third] = await site.threeServers()
    await site.single('other', 4).start().write('other')
    await third.stop()
    await first.write('kept')
    third.machine.disk.remove('/data/serf')
    await third.start({ retry_join: [ip(4)] }).reads('kept')
  },
}
