/** Peers and shared names on a client agent. It is the node `here`, and runs a local `web`. */
import { expect, test } from 'vitest'
import { pending, type Directory } from '../../../../src/dns/directory/directory.ts'
import { encodeCache, restoreCache } from '../../../../src/features/cache/client/cache-file.ts'
import { cachedDirectory } from '../../../../src/features/cache/client/directory.ts'
import { newNamesMax } from '../../../../src/features/cache/client/flood-guard.ts'
import { ask } from '../../../support/api-world.ts'
import { TestAgent } from '../../cache/own-agent.ts'
import { nodesIn, TestHost } from '../../cache/world.ts'
import { imported, peersIn } from './imports.ts'

const web = '/v1/health/service/web'

async function world() {
  const host = new TestHost()
  const server = host.reached
  const agent = new TestAgent(host)
  agent.register({ id: 'web', name: 'web' })
  await agent.sync()
  const peers = peersIn((command) => server.registry.write(command))
  await peers.create('east', { sharedNames: ['web'] })
  await peers.put(imported('web', 1), imported('web', 2, { node: 'here' }))
  const cutOff = () => (host.connect(undefined), host.pass(4_000))
  return { host, server, peers, cutOff }
}

function dnsOf(host: TestHost) {
  const directory = cachedDirectory({
    cache: host.cache,
    clock: host.clock,
    remote: {} as Directory,
    secret: () => '',
    viewer: undefined,
    settings: () => ({ allowStale: true, maxStaleMs: 60_000, onlyPassing: false }),
    ownNode: host.ownNode,
  })
  const find = async (name: string) => {
    directory.instances(name)
    await host.pass(0)
    const { value } = directory.instances(name).run()
    return value === pending ? value : value.map(({ service }) => service.address)
  }
  return { directory, find }
}

test('the cache answers a shared name as a server does, and follows its state and its end', async () => {
  const { host, server, peers } = await world()
  for (const path of [web, '/v1/catalog/service/web'])
    expect((await host.get(`${path}?stale`)).text).toBe((await ask(server.api, `GET ${path}`)).text)
  await peers.update('east', { state: 'FAILING' })
  await host.pass()
  expect((await host.get(`${web}?stale`)).headers['X-Proconsul-Peer-State']).toBe('FAILING')
  await peers.update('east', { sharedNames: [] })
  await host.pass()
  expect([nodesIn(await host.get(`${web}?stale`)), host.forwarded]).toEqual([['here'], []])
})

test('a name that becomes shared and awaited is no longer answered from the cache', async () => {
  const { host, peers } = await world()
  host.reached.register('db')
  await host.get('/v1/health/service/db?stale')
  await peers.create('late', { awaited: ['db'], sharedNames: ['db'] })
  await host.pass()
  expect((await host.get('/v1/health/service/db?stale')).status).toBe(500)
  await peers.arrive(imported('db', 3, { peer: 'late' }))
  await host.pass()
  expect(nodesIn(await host.get('/v1/health/service/db?stale'))).toEqual(['n3'])
})

test.each(['stale', 'stale&near=here', 'stale&peer=east', 'cached&peer=east'])(
  'without servers, ?%s keeps the imports, and adds no instance of this host',
  async (query) => {
    const { host, cutOff } = await world()
    const { text } = await host.get(`${web}?${query}`)
    await host.pass()
    await cutOff()
    expect(await host.get(`${web}?${query}`)).toMatchObject({ status: 200, text })
  },
)

test('the last answer of a peer does not outlive the last peering', async () => {
  const { host, peers, cutOff } = await world()
  await host.get(`${web}?stale&peer=east`)
  await host.pass()
  await peers.delete('east')
  expect((await host.get(`${web}?stale&peer=east`)).status).toBe(400)
  await cutOff()
  expect((await host.get(`${web}?stale&peer=east`)).status).toBe(500)
})

test('without servers, DNS gives neither the local namesake nor the name of an imported node', async () => {
  const { host, cutOff } = await world()
  const { directory, find } = dnsOf(host)
  await find('web')
  await cutOff()
  expect(await find('web')).toEqual(['10.9.0.2', '10.9.0.1'])
  expect(directory.node('n1').run().value).toBe(pending)
  await host.pass(60_000)
  expect(await find('web')).toBe(pending)
})

test.each([
  ['a shared name fails', 'web', true, pending],
  ['a local name has the own instance', 'db', true, ['10.0.0.7']],
  ['every name fails on a host that has never reached a server', 'db', false, pending],
])('without servers and without its entry, %s', async (_case, name, hasFile, found) => {
  const { host } = await world()
  await host.pass(4_000)
  const file = { scope: '', nowMs: host.clock.nowMs(), wallNowMs: host.wallNowMs() }
  const text = (await encodeCache(host.cache, file)) as string
  const restarted = new TestHost()
  restarted.connect(undefined)
  if (hasFile) restoreCache(restarted.cache, text, { ...file, nowMs: restarted.clock.nowMs() })
  new TestAgent(restarted).register({ id: name, name, address: '10.0.0.7' })
  const { find } = dnsOf(restarted)
  await find(name)
  await restarted.pass(4_000)
  expect(await find(name)).toEqual(found)
})

test('the file has shared names, but no answers for ?peer', async () => {
  const { host, peers } = await world()
  await peers.put(imported('db', 1))
  await host.get(`${web}?stale`)
  await host.get('/v1/health/service/db?stale&peer=east')
  const file = { scope: '', nowMs: host.clock.nowMs(), wallNowMs: host.wallNowMs() }
  const text = (await encodeCache(host.cache, file)) as string
  expect(text).not.toContain('db-1')
  const restarted = new TestHost()
  restarted.connect(undefined)
  restoreCache(restarted.cache, text, { ...file, nowMs: restarted.clock.nowMs() })
  new TestAgent(restarted).register({ id: 'web', name: 'web' })
  const { json } = await restarted.get(`${web}?stale`)
  expect(json).toMatchObject([{ Service: { PeerName: 'east' } }, { Service: { PeerName: 'east' } }])
})

test('a flood of unknown names does not deny a shared name', async () => {
  const { host, peers } = await world()
  const { directory, find } = dnsOf(host)
  for (let count = 0; count < 2 * newNamesMax; count++) directory.instances(`x${count}`)
  await host.pass(200)
  await peers.put(imported('db', 4))
  await peers.update('east', { sharedNames: ['db'] })
  await host.pass()
  expect(directory.instances('unknown').run().value).toEqual([])
  expect(await find('db')).toEqual(['10.9.0.4'])
})

test.each([
  ['shared', []],
  ['listed', ['web']],
])(
  'the lists of a host agree with a server about a %s name, also without servers',
  async (_, listedNames) => {
    const { host, server, peers, cutOff } = await world()
    const targets = [
      'catalog/services?',
      'health/state/any?',
      'health/checks/web?',
      'health/state/any?local&',
    ]
    const atHost = async () => {
      const texts: string[] = []
      for (const target of targets) texts.push((await host.get(`/v1/${target}stale`)).text)
      return texts
    }
    await atHost()
    await peers.update('east', { listedNames })
    await host.pass()
    const expected = await Promise.all(
      targets.map(async (each) => (await ask(server.api, `GET /v1/${each}`)).text),
    )
    const isListed = listedNames.length > 0
    expect(expected.map((text) => text.includes('"web"'))).toEqual([isListed, isListed, isListed, true])
    expect([await atHost(), host.forwarded]).toEqual([expected, []])
    await cutOff()
    expect(await atHost()).toEqual(expected)
  },
)
