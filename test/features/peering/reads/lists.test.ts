/** The lists of services and checks agree with the reads of a shared name. Both sides have a `web` on a node `n1`. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { codeOf } from '../../../../src/base/error-code.ts'
import type { PeeringPatch } from '../../../../src/features/peering/state/peerings.ts'
import type { StateReader } from '../../../../src/state/reader.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { readEvents } from '../../../support/event-reader.ts'
import { newStore } from '../../../support/new-store.ts'
import { imported, peersIn } from './imports.ts'

const shares = {
  local: { sharedNames: [] },
  shared: { sharedNames: ['web'], listedNames: [] },
  listed: { sharedNames: ['web'], listedNames: ['web'] },
} satisfies Record<string, PeeringPatch>

const far = (more: Parameters<typeof imported>[2] = {}) =>
  imported('web', 1, {
    status: 'warning',
    Service: { Tags: ['far'] },
    Node: { Meta: { side: 'far' } },
    ...more,
  })

/** A list of services as `NAME:TAGS`, and one of checks as `ID` or `ID@PEER`. */
function rowsOf(json: unknown): string[] {
  if (!Array.isArray(json)) return Object.entries(json as object).map(([name, tags]) => `${name}:${tags}`)
  return json.map(({ CheckID, PeerName }) => (PeerName ? `${CheckID}@${PeerName}` : CheckID))
}

async function world() {
  const { api, registry } = registryWorld()
  const peers = peersIn((command) => registry.write(command))
  const register = (Service: string, ID = Service) =>
    ask(api, 'PUT /v1/catalog/register', {
      body: {
        Node: 'n1',
        Address: '10.0.0.1',
        NodeMeta: { side: 'near' },
        Service: { ID, Service, Tags: ['near'] },
        Check: { CheckID: ID, Name: ID, ServiceID: ID, Status: 'passing' },
      },
    })
  await register('db')
  await register('Web')
  await peers.create('east')
  await peers.put(far(), imported('unshared', 2))
  const get = (target: string) => ask(api, `GET /v1/${target}`)
  const share = (how: keyof typeof shares) => peers.update('east', shares[how])
  return {
    api,
    registry,
    peers,
    register,
    get,
    share,
    rows: async (target: string) => rowsOf((await get(target)).json),
  }
}

const overall = 'web-1:overall-check@east'

const lists: [target: string, local: string[], shared: string[], listed: string[]][] = [
  ['catalog/services?', ['Web:near', 'db:near'], ['db:near'], ['db:near', 'web:far']],
  ['catalog/services?node-meta=side:near', ['Web:near', 'db:near'], ['db:near'], ['db:near']],
  ['catalog/services?node-meta=side:far', [], [], ['web:far']],
  ['catalog/services?filter=ServiceName!=db', ['Web:near'], [], ['web:far']],
  ['catalog/services?filter=PeerName==east', [], [], ['web:far']],
  ['health/state/any?', ['Web', 'db'], ['db'], ['db', overall]],
  ['health/state/passing?', ['Web', 'db'], ['db'], ['db']],
  ['health/state/warning?', [], [], [overall]],
  ['health/state/any?near=n1', ['Web', 'db'], ['db'], ['db', overall]],
  ['health/state/any?node-meta=side:near', ['Web', 'db'], ['db'], ['db']],
  ['health/state/any?node-meta=side:far', [], [], [overall]],
  ['health/checks/WEB?', ['Web'], [], [overall]],
  ['health/checks/web?node-meta=side:near', ['Web'], [], []],
  ['health/checks/web?node-meta=side:far', [], [], [overall]],
  ['health/checks/db?', ['db'], ['db'], ['db']],
]

describe.each(lists)('%s', (target, local, shared, listed) => {
  const expected = { local, shared, listed }

  test('a blocking query follows every change of the share', async () => {
    const { get, share } = await world()
    let reply = await get(target)
    expect(rowsOf(reply.json)).toEqual(local)
    for (const how of ['shared', 'listed', 'shared', 'local', 'listed', 'local'] as const) {
      const index = Number(reply.headers['X-Consul-Index'])
      const waiting = get(`${target}&index=${index}`)
      await get('catalog/nodes')
      await share(how)
      reply = await waiting
      expect([how, rowsOf(reply.json)]).toEqual([how, expected[how]])
      expect(Number(reply.headers['X-Consul-Index'])).toBeGreaterThan(index)
    }
  })

  test('?local ignores the share', async () => {
    const { rows, share } = await world()
    await share('listed')
    expect(await rows(`${target}&local`)).toEqual(local)
  })
})

test.each(lists.filter(([, , shared, listed]) => listed.length > shared.length))(
  'a blocking query for %s follows the imports',
  async (target, _, shared) => {
    const { get, peers, share } = await world()
    await share('listed')
    const waiting = get(`${target}&index=${(await get(target)).headers['X-Consul-Index']}`)
    await get('catalog/nodes')
    await peers.remove(far())
    expect(rowsOf((await waiting).json)).toEqual(shared)
  },
)

test("the node's own routes still show a hidden instance", async () => {
  const { get, rows, share } = await world()
  await share('listed')
  expect(await rows('health/node/n1')).toEqual(['Web', 'db'])
  expect((await get('catalog/node/n1')).json).toMatchObject({ Services: { Web: { Tags: ['near'] } } })
})

test('without a peering, a list is that of the catalog, with its index', async () => {
  const { state } = registryWorld().registry
  expect(state.discoveredLists.services().run()).toEqual(state.services().run())
  expect(state.discoveredLists.checksInState('any').run().value).toBe(state.checksInState('any').run().value)
})

test('an import that is not listed does not raise the index', async () => {
  const { get, peers, share } = await world()
  await share('listed')
  const indexes = () =>
    Promise.all(
      ['catalog/services', 'health/state/any'].map(
        async (each) => (await get(each)).headers['X-Consul-Index'],
      ),
    )
  const before = await indexes()
  await peers.put(imported('unshared', 3))
  expect(await indexes()).toEqual(before)
})

test('the deletion of the peering raises the index', async () => {
  const { get, peers, share } = await world()
  await share('listed')
  const before = Number((await get('catalog/services')).headers['X-Consul-Index'])
  await peers.delete('east')
  const { json, headers } = await get('catalog/services')
  expect([rowsOf(json), Number(headers['X-Consul-Index']) > before]).toEqual([['Web:near', 'db:near'], true])
})

test.each(['listed', 'ended'])('a snapshot keeps the lists of a %s share, and their indexes', async (how) => {
  const { registry, peers, share } = await world()
  await share('listed')
  if (how === 'ended') await peers.delete('east')
  const restarted = newStore()
  const restore = restarted.restore()
  for (const chunk of registry.state.snapshot()) restore.add(chunk)
  restore.finish(registry.state.applied)
  const answersOf = ({ discoveredLists: lists }: StateReader) =>
    [lists.services(), lists.checksInState('any'), lists.serviceChecks('web')].map((query) => query.run())
  expect(answersOf(restarted)).toEqual(answersOf(registry.state))
})

test('a listed instance without checks has one in the lists, so that the end of the share changes them', async () => {
  const { peers, rows, share } = await world()
  await peers.put(far({ status: 'none' }))
  await share('listed')
  expect(await rows('health/state/passing')).toEqual(['db', overall])
  expect(await rows('health/checks/web')).toEqual([overall])
})

test('an awaited name is in no list, and its checks fail only if it is listed', async () => {
  const { get, rows, peers, share } = await world()
  await peers.update('east', { ...shares.shared, awaited: ['web'] })
  expect(await rows('health/checks/web')).toEqual([])
  await share('listed')
  expect([await rows('catalog/services'), await rows('health/state/any')]).toEqual([['db:near'], ['db']])
  for (const query of ['', '?node-meta=side:far'])
    expect(codeOf(await get(`health/checks/web${query}`))).toBe('peering.awaited')
  await peers.arrive(far())
  expect(await rows('catalog/services')).toEqual(['db:near', 'web:far'])
})

test('a listing ends with its share, and leaves no trace in the record', async () => {
  const { registry, peers, rows, share } = await world()
  await share('listed')
  await peers.update('east', { sharedNames: [] })
  await peers.update('east', { sharedNames: ['web'] })
  expect(await rows('catalog/services')).toEqual(['db:near'])
  expect(registry.state.table({ name: 'peering' }).rows().get('east')).not.toHaveProperty('listedNames')
})

test('the stream of services agrees with the list', async () => {
  const { api, peers, register, share } = await world()
  const cancellation = new Cancellation()
  onTestFinished(() => cancellation.cancel())
  const { stream } = await ask(api, 'GET /v1/watch/services', { cancellation })
  const events = readEvents(stream as AsyncIterable<Buffer>)
  const take = async (count: number) => {
    const taken: string[] = []
    while (taken.length < count) {
      const { name, data } = (await events.next()).value as {
        name: string
        data: { Name?: string; Tags?: string[] }
      }
      taken.push(name === 'put' ? `${data.Name}:${data.Tags}` : name)
    }
    return taken
  }
  expect(await take(4)).toEqual(['reset', 'Web:near', 'db:near', 'ready'])
  await share('shared')
  expect(await take(3)).toEqual(['reset', 'db:near', 'ready'])
  await share('listed')
  expect(await take(4)).toEqual(['reset', 'db:near', 'web:far', 'ready'])
  await register('web', 'hidden')
  await peers.put(far({ status: 'critical' }))
  await register('new')
  expect(await take(1)).toEqual(['new:near'])
  await peers.remove(far())
  expect(await take(4)).toEqual(['reset', 'db:near', 'new:near', 'ready'])
})
