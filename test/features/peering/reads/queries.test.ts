import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { codeOf } from '../../../../src/base/error-code.ts'
import { preparedQuery } from '../../../../src/features/queries/record.ts'
import { preparedQueries } from '../../../../src/features/queries/table.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { imported, peersIn } from './imports.ts'

async function world() {
  const { api, registry } = registryWorld()
  registry.newId = () => randomUUID()
  const peers = peersIn((command) => registry.write(command))
  for (const peer of ['east', 'west']) {
    await peers.create(peer)
    await peers.put(imported('web', 1, { peer }))
  }
  const register = (into = api) =>
    ask(into, 'PUT /v1/catalog/register', {
      body: { Node: 'local', Address: '10.0.0.1', Service: { Service: 'web' } },
    })
  const create = (Service: object, more = {}) =>
    ask(api, 'POST /v1/query', { body: { Name: 'q', Service: { Service: 'web', ...Service }, ...more } })
  const execute = (query = '', name = 'q') => ask(api, `GET /v1/query/${name}/execute?${query}`)
  return { api, registry, peers, register, create, execute }
}

const via = (...peers: string[]) => ({ Failover: { Targets: peers.map((Peer) => ({ Peer })) } })

test('Service.Peer passes over the local namesake, even if the peer has nothing', async () => {
  const { peers, register, create, execute } = await world()
  await register()
  await create({ Peer: 'east' })
  const place = { PeerName: 'east', Datacenter: '', Failovers: 0 }
  expect((await execute()).json).toMatchObject({
    ...place,
    Nodes: [{ Node: { Node: 'n1', PeerName: 'east' } }],
  })
  await peers.delete('east')
  expect((await execute()).json).toMatchObject({ ...place, Nodes: [] })
})

test('targets are tried in order, unknown peers count, and failing ones come last', async () => {
  const { peers, register, create, execute } = await world()
  await create(via('none', 'East', 'east', 'west'))
  expect((await execute()).json).toMatchObject({ PeerName: 'east', Datacenter: '', Failovers: 2 })
  await peers.update('east', { state: 'FAILING' })
  expect((await execute()).json).toMatchObject({ PeerName: 'west', Failovers: 2 })
  await peers.put(imported('web', 1, { peer: 'west', status: 'critical' }))
  expect((await execute()).json).toMatchObject({ PeerName: 'east', Failovers: 3 })
  await register()
  expect((await execute()).json).toMatchObject({ PeerName: '', Datacenter: 'dc1', Failovers: 0 })
})

test('another datacenter searches its own instances', async () => {
  const { registry, register, create, execute } = await world()
  const other = registryWorld()
  registry.others.set('dc2', other.api)
  await register(other.api)
  await create({ Peer: 'none', Failover: { Targets: [{ Datacenter: 'dc2' }, { Peer: 'east' }] } })
  expect((await execute()).json).toMatchObject({
    PeerName: '',
    Datacenter: 'dc2',
    Nodes: [{ Node: { Node: 'local' } }],
  })
})

test('an awaited peer fails the query only if nothing else is found', async () => {
  const { peers, create, execute } = await world()
  await peers.create('late', { isListAwaited: true })
  await create(via('late', 'east'))
  expect((await execute()).json).toMatchObject({ PeerName: 'east' })
  await peers.remove(imported('web', 1))
  expect(codeOf(await execute())).toBe('peering.awaited')
})

test('templates fill in peers', async () => {
  const { create, execute } = await world()
  await create(
    { Peer: 'no-${name.suffix}', ...via('${name.suffix}') },
    { Name: 'in-', Template: { Type: 'name_prefix_match' } },
  )
  expect((await execute('', 'in-west')).json).toMatchObject({ PeerName: 'west', Failovers: 1 })
})

test('the mesh reaches no peer through a query', async () => {
  const { create, execute } = await world()
  const both = { Failover: { Targets: [{ Peer: 'east', Datacenter: 'dc2' }] } }
  for (const search of [{ Connect: true, Peer: 'east' }, { Connect: true, ...via('east') }, both])
    expect(await create(search)).toMatchObject({ status: 400, text: expect.stringContaining('a Datacenter') })
  await create(via('east'))
  await create({ Peer: 'east' }, { Name: 'far' })
  expect((await execute('connect=true')).json).toMatchObject({ Nodes: [], Failovers: 0 })
  expect((await execute('connect=true', 'far')).status).toBe(400)
})

test('the refusal of a sameness group names the way round', async () => {
  const { create } = await world()
  expect(await create({ SamenessGroup: 'all' })).toMatchObject({
    status: 400,
    text: expect.stringContaining('name each peer of the group in Failover.Targets'),
  })
})

test('only queries with peers need the level of peering, and others are stored as before', async () => {
  const { registry, create } = await world()
  await create({ Failover: { Targets: [{ Datacenter: 'dc2' }] } }, { Name: 'a' })
  await create({ Peer: 'east' }, { Name: 'b' })
  await create(via('east'), { Name: 'c' })
  const { state } = registry
  const stored = state
    .table(preparedQueries)
    .all()
    .run()
    .value.toSorted((a, b) => a.name.localeCompare(b.name))
  expect(stored[0]?.search).not.toHaveProperty('peer')
  expect(stored[0]?.search.failover.targets).toEqual(['dc2'])
  expect(stored.map((query) => JSON.stringify(preparedQuery.write(query)).includes('"Peer":"east"'))).toEqual(
    [false, true, true],
  )
  expect(stored.every((query) => preparedQuery.accepts(query))).toBe(true)
})
