/** Servers lose their data, and found a new cluster. */
import { expect } from 'vitest'
import { ip, type Procedure } from '../site.ts'
import { growFromFirst, joinedByHand, keepsReading, stopAll, waits } from './scenes.ts'

export const foundingInAnyOrder: Procedure = async (site) => {
  for (const [round, order] of [
    [4, 3, 2, 1],
    [1, 4, 2, 3],
    [2, 3, 4, 1],
  ].entries()) {
    const base = 10 * round
    const agents = []
    for (const at of order) {
      const joins = at === 1 ? [] : [base + 1]
      agents.push(
        at === 4
          ? site.client('app', base + at, joins).start()
          : site.server(base + at, joins).start({ bootstrap_expect: 3 }),
      )
      await site.world.sleep(2_000)
    }
    for (const agent of agents) await agent.write('founded')
    const second = agents[order.indexOf(2)]
    await (await second?.stop())?.wipe().start().reads('founded')
  }
}

export const downAndUp =
  (kept: 'all' | 'client' | 'none'): Procedure =>
  async (site) => {
    const agents = [
      ...(await site.threeServers()),
      site.client('app', 4, [1, 2, 3]).start({ retry_join: ['servers.example', ip(1)] }),
    ] as const
    const [first, , , app] = agents
    await app.write('kept')
    await Promise.all(agents.map((agent) => agent.stop('SIGTERM')))
    site.world.network.addressByName.set('servers.example', ip(11))
    for (const [at, agent] of agents.entries()) {
      const keepsVolume = kept === 'all' || (kept === 'client' && agent === app)
      ;(keepsVolume ? agent : agent.wipe())
        .moveTo(11 + at)
        .start(agent === app ? {} : { retry_join: [11, 12, 13].map(ip) })
    }
    await first.hasNodes('app s1 s2 s3')
    await app.reads(kept === 'all' ? 'kept' : '')
  }

export const rebootWipesAll: Procedure = async (site) => {
  const { first, others, app } = await growFromFirst(site)
  await stopAll([first, ...others])
  for (const server of [first, ...others]) server.wipe().start()
  await first.write('new')
  await app.reads('new')
  await app.hasVoters('s1 s2 s3')
}

export const joinedByHandFollows: Procedure = async (site) => {
  const server = site.single('s1', 1).start()
  await server.write('old')
  const manual = await joinedByHand(site, 'old')
  await (await server.stop()).wipe().start().write('new')
  await manual.reads('new')
}

export const bootWithoutVolume: Procedure = async (site) => {
  const server = site.single('s1', 1).start()
  const app = site.client('app', 9, [1]).start()
  await app.write('kept')
  await server.stop()
  const volume = site.single('volume', 30).copyFrom(server)
  await server.wipe().start().write('empty')
  await app.reads('empty')
  await site.world.sleep(20_000)
  ;(await server.stop()).wipe().copyFrom(volume).start()
  await app.reads('kept')
}

export const rebuildOutOfReach: Procedure = async (site) => {
  const old = site.single('s1', 1).start()
  const clients = [6, 7, 8, 9].map((at) => site.client(`c${at}`, at, [1]).start())
  await old.write('old')
  for (const client of clients) await client.reads('old')
  const id = await old.cluster()
  await old.stop()
  const rebuilt = site.single('s2', 2).start()
  await rebuilt.write('new')
  await site.world.sleep(20_000)
  await rebuilt.adopts(id)
  await rebuilt.ask('PUT', `agent/join/${ip(6)}`)
  for (const client of clients) await client.reads('new')
}

export const severalRebuiltAsOne: Procedure = async (site) => {
  const { first, others, app } = await growFromFirst(site)
  await stopAll([first, ...others])
  await first.wipe().start().write('new')
  await waits(site, app)
  await first.adopts(await app.cluster())
  await app.reads('new')
}

export const wipedInTurn: Procedure = async (site) => {
  const { first, others } = await growFromFirst(site)
  const manual = await joinedByHand(site, 'kept')
  await first.stop()
  await site.world.sleep(20_000)
  await first.wipe().start().raises('two-clusters')
  await site.world.sleep(40_000)
  await manual.reads('kept')
  await stopAll(others)
  for (const server of others) server.wipe().start()
  await first.write('new')
  await waits(site, manual)
  await first.adopts(await manual.cluster())
  await manual.reads('new')
}

export const operatorKeepsReturningCluster: Procedure = async (site) => {
  const acl = { enabled: true, default_policy: 'allow' }
  const old = site.single('old', 1).start({ acl })
  const app = site.client('app', 9, [1, 2]).start({ acl })
  await app.write('newer')
  await old.stop()
  const rebuilt = site.single('rebuilt', 2)
  await rebuilt.start({ acl }).write('rebuilt')
  await app.reads('rebuilt')
  await old.start({ retry_join: [ip(2)] }).raises('two-clusters')
  await keepsReading(site, app, 'rebuilt', 8_000)
  await rebuilt.stop('SIGTERM')
  await waits(site, app)
  await old.adopts(await app.cluster())
  await app.reads('newer')
}

export const wipedFirstServerYields: Procedure = async (site) => {
  const { first, others, app } = await growFromFirst(site)
  await first.stop()
  const rules = [...others, app].map(({ machine }) => site.world.network.cut(machine, first.machine))
  await first.wipe().start().write('empty')
  for (const remove of rules) remove()
  await first.raises('two-clusters')
  site.server(4, [1]).start()
  await keepsReading(site, app, 'kept')
  expect([await first.json('status/leader'), await first.json('status/peers')]).toEqual([
    '',
    [`${ip(1)}:8300`],
  ])
  await (await first.stop()).start().raises('two-clusters')
  await site.world.sleep(5_000)
  expect((await first.ask('GET', 'catalog/nodes')).status).toBe(500)
}

export const wipedAndRenamedFirstServer: Procedure = async (site) => {
  const { first, others, app } = await growFromFirst(site)
  await (await first.stop()).wipe().start({ node_name: 'renamed' }).write('empty')
  await Promise.all([
    first.raises('two-clusters'),
    Promise.any(others.map((each) => each.raises('two-clusters'))),
  ])
  await keepsReading(site, app, 'kept', 10_000)
  ;(await app.stop('SIGTERM')).start()
  await site.world.sleep(20_000)
  expect(await app.read()).not.toBe('empty')
}

export const wipedFirstServerBootsFirst: Procedure = async (site) => {
  const { first, others, app } = await growFromFirst(site)
  await stopAll([first, ...others, app])
  await site.world.sleep(30_000)
  await first.wipe().start().write('empty')
  const installed = site.client('new', 8, [1]).start()
  await installed.reads('empty')
  await waits(site, app.start())
  for (const server of others) server.start()
  await app.reads('kept')
  await others[0].adopts(await installed.cluster())
  await first.raises('two-clusters')
  await site.world.sleep(5_000)
  await others[0].ask('PUT', `agent/join/${ip(8)}`)
  await installed.reads('kept')
}
