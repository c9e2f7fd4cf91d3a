/** Agents find their cluster in less usual ways. */
import { expect } from 'vitest'
import { lastRelease } from '../../host/world.ts'
import { ip, type Procedure } from '../site.ts'
import { joinedByHand, stopAll } from './scenes.ts'

export const foundingThroughClients: Procedure = async (site) => {
  const clients = [8, 9].map((at) => site.client(`c${at}`, at, [8, 9]).start())
  const servers = [1, 2, 3].map((at) => site.server(at, [8, 9]).start({ bootstrap_expect: 3 }))
  await servers[0]?.write('founded')
  await site.world.sleep(60_000)
  for (const client of clients) await client.reads('founded')
}

export const calledByLastRelease: Procedure = async (site) => {
  const server = Object.assign(site.single('s1', 1), { release: lastRelease }).start()
  await server.write('old')
  await server.announcesCluster()
  const app = site.client('app', 9, []).start()
  await app.hasMembers('app')
  await server.ask('PUT', `agent/join/${ip(9)}`)
  await app.reads('old')
}

export const joinAddressesOfTwoDatacenters: Procedure = async (site) => {
  const [here, there] = [site.single('here', 1).start(), site.single('there', 2).start({ datacenter: 'dc2' })]
  await Promise.all([here.write('here'), there.write('there')])
  await Promise.all([here.announcesCluster(), there.announcesCluster()])
  const app = site.client('app', 9, [1, 2]).start()
  await app.reads('here')
  for (const agent of [here, app])
    expect(String((await agent.ask('PUT', `agent/join/${ip(2)}?move`)).body)).toContain('wrong datacenter')
  await (await app.stop('SIGTERM')).start().reads('here')
  await site.world.sleep(5_000)
  for (const agent of [here, there, app])
    expect(await agent.conditions()).toEqual(
      expect.not.arrayContaining([expect.stringMatching(/cluster|waiting/)]),
    )
}

export const joinedByHandMissesRebuild: Procedure = async (site) => {
  const server = site.single('s1', 1).start()
  await server.write('old')
  const manual = await joinedByHand(site, 'old')
  await site.world.sleep(3_000)
  await stopAll([server, manual])
  await server.wipe().start().write('new')
  await server.announcesCluster()
  await manual.start().reads('new')
  await manual.ask('PUT', 'agent/leave')
  ;(await manual.stop('SIGTERM')).start()
  await site.world.sleep(40_000)
  await manual.hasMembers('manual')
}

export const rebuildWithOneAttempt: Procedure = async (site) => {
  const server = site.single('s1', 1).start()
  await server.write('old')
  const app = site.client('app', 9, [1]).start({ retry_max: 1 })
  await app.reads('old')
  await site.world.sleep(3_000)
  await stopAll([server, app])
  await server.wipe().start().write('new')
  await server.announcesCluster()
  await app.start().reads('new')
}

/** The client still lists the server as alive, so the wiped server first finds its own lost cluster. */
export const wipedServerMeetsItself: Procedure = async (site) => {
  const old = site.single('s1', 1).start()
  const app = site.client('app', 9, [1, 2]).start()
  await app.write('old')
  await site.world.sleep(3_000)
  ;(await old.stop()).wipe().start({ bootstrap_expect: 0, retry_join: [ip(9), ip(2)] })
  await site.world.sleep(20_000)
  await site.single('s2', 2).start().write('new')
  await site.world.sleep(40_000)
  await old.hasVoters('s1 s2')
  await app.reads('new')
}
