import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { codeOf } from '../../../../src/base/error-code.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { readEvents } from '../../../support/event-reader.ts'
import { imported, peersIn } from './imports.ts'

interface Row {
  readonly Service: { readonly ID: string }
}

async function world() {
  const { api, registry } = registryWorld()
  const peers = peersIn((command) => registry.write(command))
  const register = (ID: string, Service = 'web') =>
    ask(api, 'PUT /v1/catalog/register', {
      body: { Node: 'n1', Address: '10.0.0.1', Service: { ID, Service } },
    })
  await register('local')
  await peers.create('east')
  await peers.put(imported('web', 1), imported('web', 2, { Service: { Address: '10.8.0.2' } }))
  const get = (target: string) => ask(api, `GET /v1/${target}`)
  const ids = async (target = 'health/service/web') =>
    ((await get(target)).json as Row[]).map(({ Service }) => Service.ID)
  const share = (...sharedNames: string[]) => peers.update('east', { sharedNames })
  /** Each call of the result takes that many events, as text. */
  const watch = async (lastId = '') => {
    const cancellation = new Cancellation()
    onTestFinished(() => cancellation.cancel())
    const { stream } = await ask(api, 'GET /v1/watch/service/web', {
      cancellation,
      headers: { 'last-event-id': lastId },
    })
    const events = readEvents(stream as AsyncIterable<Buffer>)
    return async (count: number) => {
      const taken: string[] = []
      while (taken.length < count) {
        const { name, data } = (await events.next()).value as {
          name: string
          data: Partial<Row> & { ServiceID?: string }
        }
        taken.push(`${name} ${data.Service?.ID ?? data.ServiceID ?? ''}`.trim())
      }
      return taken
    }
  }
  return { api, registry, peers, register, get, ids, share, watch }
}

test('a shared name has the instances of its peer, each with an address', async () => {
  const { get, share } = await world()
  await share('web')
  for (const suffix of ['', '?merge-central-config']) {
    expect(await get(`health/service/WEB${suffix}`)).toMatchObject({
      json: [{ Service: { Address: '10.9.0.1', PeerName: 'east' } }, { Service: { Address: '10.8.0.2' } }],
      headers: { 'X-Proconsul-Peer-State': 'ACTIVE' },
    })
  }
  expect((await get('catalog/service/web')).json).toMatchObject([
    { ServiceAddress: '10.9.0.1', PeerName: 'east' },
    {},
  ])
})

test('health never chooses the environment, nor does the state of the link', async () => {
  const { peers, ids, share } = await world()
  await peers.put(imported('web', 1, { status: 'critical' }), imported('web', 2, { status: 'critical' }))
  await share('web')
  expect([await ids(), await ids('health/service/web?passing')]).toEqual([['web-1', 'web-2'], []])
  await peers.update('east', { state: 'TERMINATED', isListAwaited: true })
  expect(await ids()).toEqual([])
  await peers.delete('east')
  expect(await ids()).toEqual(['local'])
})

test('the mesh and prepared queries stay local', async () => {
  const { api, peers, get, share } = await world()
  await peers.put(imported('db', 1))
  await share('web', 'db')
  await ask(api, 'POST /v1/query', { body: { Name: 'q', Service: { Service: 'web' } } })
  expect((await get('health/connect/web')).json).toEqual([])
  expect((await get('query/q/execute')).json).toMatchObject({ Nodes: [{ Service: { ID: 'local' } }] })
})

test.each(['web', 'unregistered'])(
  'a blocking query for %s follows the name wherever it goes',
  async (name) => {
    const { peers, get, share } = await world()
    await peers.create('west')
    await peers.put(imported(name, 7, { peer: 'west' }))
    let index = Number((await get(`health/service/${name}`)).headers['X-Consul-Index'])
    const after = async (change: () => unknown) => {
      const waiting = get(`health/service/${name}?index=${index}`)
      await get('catalog/nodes')
      await change()
      const { json, headers } = await waiting
      expect(Number(headers['X-Consul-Index'])).toBeGreaterThan(index)
      index = Number(headers['X-Consul-Index'])
      return (json as Row[]).map(({ Service }) => Service.ID).at(-1)
    }
    const local = name === 'web' ? 'local' : undefined
    expect(await after(() => share(name))).toBe(local && 'web-2')
    expect(await after(() => peers.put(imported(name, 3)))).toBe(`${name}-3`)
    expect(await after(() => share())).toBe(local)
    expect(await after(() => peers.update('west', { sharedNames: [name] }))).toBe(`${name}-7`)
    expect(await after(() => peers.delete('west'))).toBe(local)
  },
)

test('other names keep the index and the topics of the catalog', async () => {
  const { registry, register, share } = await world()
  await register('db', 'db')
  const before = registry.state.instances('db').run()
  await share('web')
  const query = registry.state.discovered('db')
  expect(query.run()).toBe(before)
  expect(query.topics).toEqual(registry.state.instances('db').topics)
})

test('a shared name fails until the peer has sent it', async () => {
  const { peers, get, watch } = await world()
  const take = await watch()
  await take(3)
  await peers.create('late', { isListAwaited: true, sharedNames: ['web'] })
  for (const path of ['health/service/web', 'catalog/service/web', 'watch/service/web'])
    expect(codeOf(await get(path))).toBe('peering.awaited')
  await expect(take(1)).rejects.toThrow(/has not sent its services/)
})

test('a stream starts again when sharing starts or ends, and sends single changes in between', async () => {
  const { peers, register, share, watch } = await world()
  const take = await watch()
  expect(await take(3)).toEqual(['reset', 'put local', 'ready'])
  await share('web')
  expect(await take(4)).toEqual(['reset', 'put web-1', 'put web-2', 'ready'])
  await register('hidden')
  await peers.update('east', { state: 'FAILING' })
  await peers.put(imported('web', 1, { status: 'warning' }))
  expect(await take(1)).toEqual(['put web-1'])
  await peers.remove(imported('web', 2))
  expect(await take(1)).toEqual(['delete web-2'])
  await share()
  expect(await take(4)).toEqual(['reset', 'put hidden', 'put local', 'ready'])
})

test('a stream that resumes starts again if it has missed an import or the end of sharing', async () => {
  const { registry, peers, register, share, watch } = await world()
  await share('web')
  const current = await watch(String(registry.state.applied))
  const first = current(1)
  const missed = String(registry.state.applied)
  await register('other', 'other')
  await new Promise((resolve) => setImmediate(resolve))
  await peers.put(imported('web', 3))
  expect([await first, await (await watch(missed))(1)]).toEqual([['put web-3'], ['reset']])
  const whileShared = String(registry.state.applied)
  await share()
  await register('later')
  expect(await (await watch(whileShared))(1)).toEqual(['reset'])
})
