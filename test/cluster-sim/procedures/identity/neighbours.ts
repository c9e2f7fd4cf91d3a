/** Another cluster runs on the same network, with the same key. */
import { expect } from 'vitest'
import { ip, type Procedure } from '../site.ts'
import { blueAndGreen, keepsReading, noServers, pointNameAt, stopAll, waits } from './scenes.ts'

export const replacedServerReturns =
  (name: string): Procedure =>
  async (site) => {
    const old = site.single('s1', 1).start()
    const app = site.client('app', 9, [1]).start()
    await app.write('old')
    await site.world.sleep(3_000)
    await stopAll([old, app])
    const live = site.single(name, 2).start()
    await live.write('new')
    await app.start({ retry_join: [ip(2)] }).reads('new')
    await Promise.all([old.start().raises('two-clusters'), live.raises('two-clusters')])
    await keepsReading(site, app, 'new', 5_000)
    await live.stop('SIGTERM')
    await site.world.sleep(70_000)
    expect(await app.read()).toBe(noServers)
    live.start()
    await app.reads('new')
  }

export const staleJoinAddress: Procedure = async (site) => {
  const { blue, green, app } = await blueAndGreen(site, { greenName: 'blue' })
  await (await app.stop()).start({ retry_join: ['servers.example', ip(2)] }).reads('blue')
  await blue.stop()
  await waits(site, app)
  await green.raises('agents-waiting')
  const command = `run "proconsul operator adopt ${await app.cluster()}"`
  for (const agent of [app, green]) expect(Object.values(await agent.messages()).join()).toContain(command)
  expect(site.log).toContainEqual(expect.stringContaining('does not follow cluster'))
  blue.start()
  await app.reads('blue')
  await site.world.sleep(200_000)
  expect([await app.conditions(), await green.conditions()]).toEqual([
    [],
    expect.not.arrayContaining(['agents-waiting']),
  ])
}

export const neighbourAtSavedAddress: Procedure = async (site) => {
  const { blue, green, app } = await blueAndGreen(site)
  const other = site.client('other', 8, [1]).start()
  await app.hasMembers('app blue other')
  await site.world.sleep(3_000)
  await stopAll([blue, app, other])
  other.moveTo(20)
  await site.client('stranger', 8, [2]).start().reads('green')
  await waits(site, app.start())
  blue.start()
  await app.reads('blue')
  await green.hasNodes('green stranger')
}

export const deadMembersAddressReused: Procedure = async (site) => {
  const test = site.single('test', 1).start()
  const gone = site.client('gone', 3, [1]).start()
  await gone.write('test')
  const live = site.single('live', 2).start()
  await live.write('live')
  gone.machine.powerOff()
  await test.hasNodes('test')
  const app = site.client('app', 3, [2]).start()
  await app.reads('live')
  await site.world.sleep(90_000)
  await Promise.all([app.hasMembers('app live'), test.hasMembers('gone test')])
  await site.server(5, [3]).start().reads('live')
  await live.hasVoters('live s5')
}

export const joinAddressesLeadToTwo: Procedure = async (site) => {
  const [one, two] = [site.single('one', 1).start(), site.single('two', 2).start()]
  await Promise.all([one.write('one'), two.write('two')])
  await site.client('member', 3, [2]).start().reads('two')
  const [most, tied] = [site.client('most', 4, [1, 2, 3]), site.client('tied', 5, [1, 2])]
  site.world.network.limitBandwidth([two.machine], 200_000)
  await most.start().reads('two')
  await waits(site, tied.start())
  await tied.ask('PUT', `agent/join/${ip(1)}`)
  await tied.reads('one')
}

export const newJoinAddress: Procedure = async (site) => {
  const { blue, app } = await blueAndGreen(site)
  await stopAll([blue, app])
  await app.start({ retry_join: [ip(2)] }).reads('green')
}

export const repointedName: Procedure = async (site) => {
  const { blue, green, app } = await blueAndGreen(site)
  const [blueId, greenId] = [await blue.cluster(), await green.cluster()]
  pointNameAt(site, 2)
  await blue.stop('SIGTERM')
  await waits(site, app)
  await green.adopts(blueId)
  await app.reads('green')
  await app.raises('cluster-changed')
  expect(await green.conditions()).not.toContain('agents-waiting')
  blue.start()
  await keepsReading(site, app, 'green')
  await blue.adopts(greenId)
  await keepsReading(site, app, 'green', 5_000)
  pointNameAt(site, 1)
  await green.stop('SIGTERM')
  await app.reads('blue')
}

export const newJoinAddressWhileOldRuns: Procedure = async (site) => {
  const { blue, green, app } = await blueAndGreen(site)
  await app.stop()
  // Its former pool must answer first.
  const mend = site.world.network.cut(app.machine, green.machine)
  await app.start({ retry_join: [ip(2)] }).reads('blue')
  mend()
  await app.raises('two-clusters')
  await blue.hasMembers('app blue')
  await app.stop('SIGTERM')
  await site.world.sleep(40_000)
  await app.start().reads('green')
  await app.hasMembers('app green')
  expect(await app.conditions()).not.toContain('two-clusters')
}

export const leaveThenOlderCluster: Procedure = async (site) => {
  const { app } = await blueAndGreen(site)
  await app.stop('SIGTERM')
  pointNameAt(site, 2)
  await site.world.sleep(40_000)
  app.start()
  await site.world.sleep(40_000)
  expect(await app.read()).not.toBe('green')
  await app.ask('PUT', `agent/join/${ip(2)}?move`)
  await app.reads('green')
}

export const joinCommand: Procedure = async (site) => {
  const { blue, green, app } = await blueAndGreen(site)
  await blue.ask('PUT', 'event/fire/deploy')
  await site.world.sleep(2_000)
  expect(await app.json('event/list')).toHaveLength(1)
  expect(String((await app.ask('GET', 'kv/key?raw&stale')).body)).toBe('blue')
  expect(String((await app.ask('PUT', `agent/join/${ip(2)}`)).body)).toContain('proconsul join -move')
  expect(String((await blue.ask('PUT', `agent/join/${ip(2)}?move`)).body)).toContain('a server never changes')
  await keepsReading(site, app, 'blue', 3_000)
  expect((await app.ask('PUT', `agent/join/${ip(2)}?move`)).status).toBe(200)
  expect(String((await app.ask('GET', 'kv/key?raw&stale')).body)).toBe('green')
  await Promise.all([green.hasNodes('app green'), blue.hasNodes('blue'), app.hasMembers('app green')])
  await site.world.sleep(40_000)
  for (const agent of [app, green]) expect(await agent.json('event/list')).toEqual([])
  await green.stop()
  await waits(site, app)
  await app.ask('PUT', `agent/join/${ip(1)}`)
  await app.reads('blue')
}

export const deadJoinAddresses: Procedure = async (site) => {
  const { app } = await blueAndGreen(site)
  await app.stop()
  app.wipe().start({ retry_join: [ip(30)] })
  await site.world.sleep(70_000)
  expect(await app.read()).toBe(noServers)
  await app.ask('PUT', `agent/join/${ip(1)}`)
  await app.reads('blue')
}

export const machineImage: Procedure = async (site) => {
  const { app } = await blueAndGreen(site)
  await app.stop('SIGTERM')
  pointNameAt(site, 2)
  const clone = site.client('clone', 7, []).copyFrom(app)
  clone.machine.disk.remove('/data/node-id')
  await clone.start({ retry_join: ['servers.example'] }).reads('green')
}

export const copyOfSingleServer: Procedure = async (site) => {
  const original = site.single('s1', 1).start()
  const app = site.client('app', 3, [1]).start()
  await app.write('old')
  await original.hasNodes('app s1')
  const copy = site.single('s1', 2).copyFrom(original).start()
  await original.write('new')
  await Promise.all([original.raises('cloned'), copy.raises('cloned'), copy.reads('old')])
  // Gossip tells the client.
  await site.world.sleep(1_000)
  await original.stop('SIGTERM')
  await app.raises('cluster-unreachable')
  expect(await app.read()).toBe(noServers)
  original.start()
  await app.reads('new')
  await original.stop()
  await app.raises('cluster-unreachable')
  await app.ask('PUT', `agent/join/${ip(2)}`)
  await app.reads('old')
}

export const clocksADayApart: Procedure = async (site) => {
  for (const [at, offsetMs] of [
    [1, 86_400_000],
    [11, -86_400_000],
  ] as const) {
    const [live, test] = [site.single('s1', at).start(), site.single('s1', at + 1)]
    const app = site.client('app', at + 2, [at, at + 1]).start()
    await app.write('live')
    test.machine.clockOffsetMs = offsetMs
    await test.start().write('test')
    // An idle agent still hears from its server, through its cache.
    await app.ask('GET', 'health/service/web?stale')
    await site.world.sleep(10_000)
    await live.stop()
    await waits(site, app)
    await (await test.stop()).wipe().start().write('rebuilt')
    await app.reads('rebuilt')
  }
}
