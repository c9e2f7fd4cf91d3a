import { expect, test } from 'vitest'
import { dispatcher } from '../../../../src/api/dispatch.ts'
import { jsonReply } from '../../../../src/api/replies.ts'
import type { AccessControl } from '../../../../src/api/rights.ts'
import { codeOf } from '../../../../src/base/error-code.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { importedInstances } from '../../../../src/features/peering/reads/queries.ts'
import type { Lease } from '../../../../src/ports/lease.ts'
import { apiRequest } from '../../../../src/ports/request.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { routes } from '../../../support/routes.ts'
import { imported, peersIn } from './imports.ts'

const stateHeader = 'X-Proconsul-Peer-State'
const reads = ['health/service/web', 'catalog/service/web', 'catalog/services', 'catalog/node/n1']

/** The local `web` runs on a node with the same name as the imported one. */
async function world(access?: AccessControl) {
  const { api, registry } = registryWorld({}, access)
  const peers = peersIn((command) => registry.write(command))
  await ask(api, 'PUT /v1/catalog/register', {
    body: { Node: 'n1', Address: '10.0.0.1', Service: { ID: 'local', Service: 'web', Tags: ['local'] } },
    headers: { 'x-consul-token': 'root' },
  })
  await peers.create('east')
  await peers.put(
    imported('web', 1, { Service: { Tags: ['a'], Meta: { v: '1' } } }),
    imported('web', 2, { status: 'critical', Service: { Tags: ['b'] }, Node: { Meta: { rack: 'r2' } } }),
    imported('db', 1, { status: 'none' }),
  )
  const get = (target: string, token = '') =>
    ask(api, `GET /v1/${target}`, { headers: { 'x-consul-token': token } })
  const ids = async (target: string, token?: string) =>
    ((await get(target, token)).json as { Service: { ID: string } }[]).map(({ Service }) => Service.ID)
  return { api, registry, peers, get, ids }
}

test('health rows name the peer, and keep the datacenter of the exporter', async () => {
  const { get, ids } = await world()
  const { json, headers } = await get('health/service/WEB?peer=East&passing')
  expect(json).toMatchObject([
    {
      Node: { Node: 'n1', Address: '10.9.0.1', Datacenter: 'far', PeerName: 'east' },
      Service: { ID: 'web-1', Address: '', Port: 80, Tags: ['a'], Meta: { v: '1' }, PeerName: 'east' },
      Checks: [{ CheckID: 'web-1:overall-check', Status: 'passing', ServiceName: 'web', PeerName: 'east' }],
    },
  ])
  expect(headers[stateHeader]).toBe('ACTIVE')
  expect((await get('health/service/db?peer=east')).json).toMatchObject([{ Checks: [] }])
  expect(await ids('health/service/web')).toEqual(['local'])
  expect((await get('health/service/web')).headers[stateHeader]).toBeUndefined()
})

test('the catalog lists the services, instances and nodes of a peer', async () => {
  const { get } = await world()
  expect((await get('catalog/services?peer=east')).json).toEqual({ db: [], web: ['a', 'b'] })
  expect((await get('catalog/services?peer=east&node-meta=rack:r2')).json).toEqual({ web: ['b'] })
  expect((await get('catalog/services?peer=east&filter=ServiceMeta.v==1')).json).toEqual({ web: ['a'] })
  expect((await get('catalog/service/web?peer=east&tag=b')).json).toMatchObject([
    { Node: 'n2', Datacenter: 'far', PeerName: 'east', ServiceID: 'web-2' },
  ])
  const node = (await get('catalog/node/N1?peer=east')).json as { Services: object }
  expect(node).toMatchObject({
    Node: { Address: '10.9.0.1', Datacenter: 'far', PeerName: 'east' },
    Services: { 'web-1': { PeerName: 'east' } },
  })
  expect(Object.keys(node.Services)).toEqual(['db-1', 'web-1'])
  expect((await get('catalog/services')).json).toEqual({ web: ['local'] })
})

test('an unknown peer has nothing, and neither has one whose rows wait to be swept', async () => {
  const { get, peers } = await world()
  await peers.create('west')
  await peers.delete('east')
  for (const peer of ['east', 'none']) {
    const replies = await Promise.all(reads.map((path) => get(`${path}?peer=${peer}`)))
    expect(replies.map(({ json }) => json)).toEqual([[], [], {}, null])
  }
  await peers.create('east', { state: 'TERMINATED', isListAwaited: true })
  expect(await get('health/service/web?peer=east')).toMatchObject({
    json: [],
    headers: { [stateHeader]: 'TERMINATED' },
  })
})

test('a datacenter without peerings refuses, also a query that was waiting', async () => {
  const { get, peers } = await world()
  const index = (await get('health/service/web?peer=east')).headers['X-Consul-Index']
  const waiting = get(`health/service/web?peer=east&index=${index}`)
  await peers.delete('east')
  const replies = await Promise.all([waiting, ...reads.map((path) => get(`${path}?peer=east&index=999`))])
  for (const reply of replies) expect([reply.status, codeOf(reply)]).toEqual([400, 'peering.none'])
})

test('without peerings, an agent of Consul finds no instances, and follows the first peering', async () => {
  const { api, peers } = await world()
  await peers.delete('east')
  const peer = { address: '10.0.0.9', isLegacy: true }
  const get = async (query = '') =>
    api(routes.classify({ ...apiRequest('GET', `/v1/health/service/web?peer=west${query}`), peer }))
  const { status, body, headers } = await get()
  expect([status, body.toString()]).toEqual([200, '[]'])
  const waiting = get(`&index=${headers['X-Consul-Index']}`)
  await peers.create('west')
  expect((await waiting).headers[stateHeader]).toBe('ACTIVE')
})

test('reads fail until the peer has sent what they ask for', async () => {
  const { get, peers } = await world()
  const statuses = (...paths: string[]) =>
    Promise.all(paths.map(async (path) => (await get(`${path}?peer=late`)).status))
  const index = (await get('health/service/web?peer=late')).headers['X-Consul-Index']
  const waiting = get(`health/service/web?peer=late&index=${index}`)
  await peers.create('late', { state: 'PENDING', isListAwaited: true })
  expect(codeOf(await waiting)).toBe('peering.awaited')
  expect(await statuses(...reads)).toEqual([500, 500, 500, 500])
  await peers.update('late', { isListAwaited: false, awaited: ['web'] })
  expect(await statuses(...reads, 'health/service/other')).toEqual([500, 500, 500, 500, 200])
  await peers.arrive(imported('web', 1, { peer: 'late' }))
  expect(await statuses(...reads)).toEqual([200, 200, 200, 200])
})

test('blocking queries wake for their imports and for the state of the link, but not for a namesake', async () => {
  const { api, get, peers } = await world()
  const next = async (change: () => unknown) => {
    const index = (await get('health/service/web?peer=east')).headers['X-Consul-Index']
    const waiting = get(`health/service/web?peer=east&index=${index}`)
    await ask(api, 'PUT /v1/catalog/register', {
      body: { Node: `n${index}`, Address: '10.0.0.2', Service: { Service: 'web' } },
    })
    await peers.put(imported('db', 3))
    expect((await get('health/service/web?peer=east')).headers['X-Consul-Index']).toBe(index)
    await change()
    return waiting
  }
  expect((await next(() => peers.remove(imported('web', 2)))).json).toHaveLength(1)
  expect((await next(() => peers.update('east', { state: 'FAILING' }))).headers[stateHeader]).toBe('FAILING')
})

test('imports need read access to their service and node', async () => {
  const rules = 'service "web" { policy = "read" } node "n1" { policy = "read" }'
  const root = 'service_prefix "" { policy = "write" } node_prefix "" { policy = "write" }'
  const { get, ids } = await world(tokens({ root, some: rules, none: '' }).access)
  expect(await ids('health/service/web?peer=east', 'some')).toEqual(['web-1'])
  expect(await ids('health/service/db?peer=east', 'some')).toEqual([])
  expect((await get('catalog/services?peer=east', 'some')).json).toEqual({ web: ['a'] })
  expect((await get('catalog/node/n1?peer=east', 'some')).text).not.toContain('db-1')
  const replies = await Promise.all(reads.map((path) => get(`${path}?peer=east`, 'none')))
  expect(replies.map(({ json }) => json)).toEqual([[], [], {}, null])
})

test('an imported node does not borrow the coordinate of a local node with its name', async () => {
  const { api, registry, ids } = await world()
  await ask(api, 'PUT /v1/catalog/register', { body: { Node: 'n2', Address: '10.0.0.2' } })
  const coordinate = { vec: [0, 0, 0, 0, 0, 0, 0, 0], error: 1, adjustment: 0, height: 0.001 }
  await registry.write({ type: 'set-coordinates', coordinates: [{ node: 'n2', coordinate }] })
  expect(registry.state.coordinateOf('n2')).toBeDefined()
  expect(await ids('health/service/web?peer=east&near=n2')).toEqual(['web-1', 'web-2'])
})

test('threads may keep the answers of a known peer only, in any letter case', async () => {
  const { api } = await world()
  const leased = async (peer: string) => {
    const calls: string[] = []
    const lease: Lease = { cover: () => calls.push('cover'), end: () => calls.push('end'), onRepeat() {} }
    await api({ ...apiRequest('GET', `/v1/health/service/web?peer=${peer}`), lease })
    return calls
  }
  for (const known of ['east', 'East']) expect(await leased(known)).toEqual(['cover'])
  expect(await leased('none')).toEqual(['cover', 'end'])
})

test('every other route refuses ?peer before its handler runs, unless it concerns this agent or the whole cluster', async () => {
  const { api: server, registry } = await world()
  const applied = registry.state.applied
  // This world has no handlers for the routes of an agent, nor for some features.
  const bound = routes.all.map((route) => [route, () => jsonReply('reached')] as const)
  const anyAgent = dispatcher(bound, { routes, log: silentLogger })
  const answered: string[] = []
  for (const { method, pattern, needsAccessControl, namespaces, answeredBy } of routes.all) {
    const line = `${method} ${pattern}${pattern.endsWith('/') ? 'x' : ''}?peer=east`
    const isIgnored = namespaces === 'shared' || answeredBy === 'this-agent'
    const status = isIgnored ? 200 : 400
    expect([line, (await ask(anyAgent, line)).status]).toEqual([line, needsAccessControl ? 401 : status])
    if (!isIgnored && (await ask(server, line, { body: '{}' })).status < 400) answered.push(pattern)
  }
  expect(answered).toEqual([
    '/v1/health/service/',
    '/v1/catalog/services',
    '/v1/catalog/service/',
    '/v1/catalog/node/',
  ])
  expect(registry.state.applied).toBe(applied)
})

test('a large service is converted in steps, and a change keeps the other instances', async () => {
  const { registry, peers } = await world()
  await peers.put(...Array.from({ length: 5_000 }, (_, at) => imported('big', at)))
  const query = importedInstances(registry.state, 'east', 'big')
  expect([...(query.prepare?.() ?? [])].length).toBeGreaterThan(10)
  expect(query.prepare?.()).toBeUndefined()
  const before = query.run().value
  await peers.put(imported('big', 7, { status: 'critical' }))
  expect(query.prepare?.()).toBeUndefined()
  expect(query.run().value.filter((each, at) => each !== before[at])).toHaveLength(1)
})
