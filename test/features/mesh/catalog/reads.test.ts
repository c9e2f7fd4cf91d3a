import { expect, test } from 'vitest'
import { emptyProxy } from '../../../../src/records/proxy.ts'
import type { Command } from '../../../../src/state/index.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { decodeReply, encodeQuestion } from '../../../support/dns-client.ts'
import { addressesIn, dnsWorld } from '../../../dns/dns-world.ts'
import {
  deleteEntry,
  deregister,
  gateway,
  idsIn,
  linking,
  listening,
  native,
  plain,
  putEntry,
  register,
  sidecarOf,
} from './world.ts'

function meshWorld(commands: readonly Command[], access?: Parameters<typeof registryWorld>[1]) {
  const world = registryWorld({}, access)
  const apply = (...all: readonly Command[]): void => {
    for (const command of all) expect(world.registry.apply(command).result).toEqual({ done: true })
  }
  apply(...commands)
  const get = (target: string, token = '') =>
    ask(world.api, `GET /v1/${target}`, { headers: token ? { 'x-consul-token': token } : {} })
  return { ...world, apply, get, ids: async (target: string) => idsIn(await get(target)) }
}

const virtualIp = { web: '240.148.122.225', db: '240.180.110.5', legacy: '240.252.214.136' }
const web = [register(plain('web')), register(sidecarOf('web'))]

test('a service is reached through its proxies, native instances and terminating gateways', async () => {
  const { ids, get } = meshWorld([
    ...web,
    register(native('web'), 'n2', 'critical'),
    register(sidecarOf('db')),
    register(gateway('out', 'terminating'), 'n3'),
    register(plain('out'), 'n4'),
    linking('out', 'web'),
  ])
  expect(await ids('health/connect/WEB')).toEqual(['n1/web-proxy', 'n2/web', 'n3/out'])
  expect(await ids('health/connect/web?passing')).toEqual(['n1/web-proxy', 'n3/out'])
  expect(await ids('health/connect/web?filter=Service.Port==80')).toEqual(['n2/web'])
  expect(await ids('health/connect/web?tag=v1')).toEqual([])
  expect((await get('catalog/connect/db')).json).toMatchObject([
    { ServiceID: 'db-proxy', ServiceTaggedAddresses: { 'consul-virtual': { Address: virtualIp.db } } },
  ])
  expect((await get('health/connect/')).status).toBe(400)
})

test('a blocking read follows a gateway that was linked while it waited, and ends with the last row', async () => {
  const { get, apply } = meshWorld([])
  const next = async (before: Awaited<ReturnType<typeof get>>, ...commands: readonly Command[]) => {
    const reply = get(`health/connect/db?index=${before.headers['X-Consul-Index']}`)
    await get('catalog/nodes')
    apply(register(sidecarOf('other')), ...commands)
    return reply
  }
  const linked = await next(await get('health/connect/db'), linking('out', 'db'))
  const found = await next(linked, register(gateway('out', 'terminating')))
  const gone = await next(found, deleteEntry('terminating-gateway', 'out'))
  expect([linked, found, gone].map(idsIn)).toEqual([[], ['n1/out'], []])
})

test('an override of an instance applies to its sidecar, whose own override goes first', async () => {
  const { api, get, ids } = meshWorld([...web, register(sidecarOf('web'), 'n2')])
  const override = (body: object) => ask(api, 'PUT /v1/catalog/override', { body: { Node: 'n1', ...body } })
  await override({ ServiceID: 'web', Weights: { Passing: 7 }, Tags: ['canary'], Maintenance: 'disks' })
  await override({ ServiceID: 'web-proxy', Weights: { Passing: 3 } })
  expect(await ids('health/connect/web?passing')).toEqual(['n2/web-proxy'])
  expect((await get('health/connect/web?tag=canary')).json).toMatchObject([
    { Service: { Weights: { Passing: 3 } }, Checks: [{ Status: 'passing' }, { Notes: 'disks' }] },
  ])
  await ask(api, 'DELETE /v1/catalog/override?node=n1&service-id=web')
  expect(await ids('health/connect/web?passing')).toEqual(['n1/web-proxy', 'n2/web-proxy'])
})

test('the wildcard of a gateway stands for the services that it can serve', async () => {
  const { get, ids } = meshWorld([
    ...web,
    register(native('api')),
    register(plain('db')),
    register(plain('consul')),
    register(gateway('in', 'ingress')),
    putEntry('service-defaults', 'web', { Protocol: 'http' }),
    listening('in', 'http', '*'),
    putEntry('terminating-gateway', 'out', { Services: [{ Name: '*', SNI: 'any' }, { Name: 'db' }] }),
  ])
  const link = { GatewayKind: 'terminating-gateway', ServiceKind: 'service', AutoHostRewrite: true }
  const stamps = { Gateway: { Name: 'out' }, CreateIndex: 19, ModifyIndex: 19 }
  expect((await get('catalog/gateway-services/out')).json).toEqual([
    { ...link, ...stamps, Service: { Name: 'db' } },
    { ...link, ...stamps, Service: { Name: 'web' }, SNI: 'any', FromWildcard: true },
  ])
  expect((await get('catalog/gateway-services/in')).json).toMatchObject([
    { Service: { Name: 'web' }, Port: 8_080, Protocol: 'http', FromWildcard: true },
  ])
  expect([await ids('health/ingress/web'), await ids('health/ingress/api')]).toEqual([['n1/in'], []])
  expect((await get('internal/ui/services')).json).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ Name: 'web', ConnectedWithProxy: true, ConnectedWithGateway: true }),
      expect.objectContaining({ Name: 'api', ConnectNative: true, ConnectedWithProxy: false }),
      expect.objectContaining({ Name: 'in', GatewayConfig: { AssociatedServiceCount: 1 } }),
    ]),
  )
})

test('a caller must be allowed to read both the service and its proxy', async () => {
  const reading = (...names: readonly string[]): string =>
    `node_prefix "" { policy = "read" } ${names.map((name) => `service "${name}" { policy = "read" }`).join(' ')}`
  const { access } = tokens({
    both: reading('web', 'web-proxy', 'out'),
    service: reading('web'),
    proxy: reading('web-proxy'),
  })
  const { get } = meshWorld([...web, linking('out', 'web', 'db')], access)
  expect(idsIn(await get('health/connect/web', 'both'))).toEqual(['n1/web-proxy'])
  expect(idsIn(await get('health/connect/web', 'service'))).toEqual([])
  expect((await get('health/connect/web', 'proxy')).status).toBe(403)
  expect((await get('catalog/connect/web', 'proxy')).json).toEqual([])
  expect((await get('catalog/gateway-services/out', 'both')).json).toMatchObject([
    { Service: { Name: 'web' } },
  ])
  expect((await get('catalog/gateway-services/out', 'service')).status).toBe(403)
})

test.each([
  'health/connect/web',
  'health/service/web-proxy',
  'catalog/service/web-proxy',
  'catalog/node-services/n1',
])('%s merges the defaults if asked to', async (path) => {
  const { get } = meshWorld([...web, putEntry('service-defaults', 'web', { Protocol: 'grpc' })])
  expect((await get(`${path}?merge-central-config`)).text).toContain('"protocol":"grpc"')
  expect((await get(path)).text).not.toContain('grpc')
})

test('a prepared query finds proxies with Connect or ?connect', async () => {
  const { api, get } = meshWorld(web)
  const found = async (query: string) =>
    idsIn({ json: ((await get(`query/q/execute${query}`)).json as { Nodes: unknown }).Nodes })
  const created = await ask(api, 'POST /v1/query', { body: { Name: 'q', Service: { Service: 'web' } } })
  expect([await found(''), await found('?connect=true')]).toEqual([['n1/web'], ['n1/web-proxy']])
  const body = { Name: 'q', Service: { Service: 'web', Connect: true } }
  await ask(api, `PUT /v1/query/${(created.json as { ID: string }).ID}`, { body })
  expect(await found('')).toEqual(['n1/web-proxy'])
})

test('a name keeps its virtual IP while anything of it is left, and agents never see it on their node', async () => {
  const { get, apply } = meshWorld([
    ...web,
    putEntry('service-resolver', 'db'),
    linking('out', 'legacy', '*'),
  ])
  const addresses = (...names: readonly string[]) =>
    Promise.all(names.map(async (name) => (await get(`internal/mesh/virtual-ip/${name}`)).json))
  expect(await addresses('web', 'db', 'legacy', '*')).toEqual([
    virtualIp.web,
    virtualIp.db,
    virtualIp.legacy,
    '',
  ])
  expect((await get('catalog/node-services/n1')).text).not.toContain('consul-virtual')
  apply(deregister('web-proxy'), deleteEntry('service-resolver', 'db'))
  expect(await addresses('web', 'db')).toEqual([virtualIp.web, ''])
  apply(deregister('web'))
  expect(await addresses('web')).toEqual([''])
})

test('DNS answers the names connect, ingress and virtual', async () => {
  const world = meshWorld([
    ...web,
    register(sidecarOf('web'), 'n2', 'critical'),
    register({ ...sidecarOf('api'), tags: ['Blue'] }, 'n4'),
    register(sidecarOf('api'), 'n5'),
    register(gateway('in', 'ingress'), 'n3'),
    listening('in', 'tcp', 'web'),
  ])
  const { responder } = dnsWorld({ serviceTtl: { web: 7 } }, { world })
  const dig = async (name: string, type: 'A' | 'SRV' | 'AAAA' = 'A') =>
    decodeReply(await responder.answerLater(encodeQuestion({ name: `${name}.consul`, type }), false))
  expect((await dig('web.connect')).answers).toMatchObject([{ data: '10.0.0.1', ttl: 7 }])
  expect(addressesIn(await dig('web.connect.dc1', 'SRV'))).toEqual(['1 1 21000 n1.node.dc1.consul.'])
  expect(addressesIn(await dig('blue.api.connect'))).toEqual(['10.0.0.4'])
  expect(addressesIn(await dig('web.ingress'))).toEqual(['10.0.0.3'])
  expect(addressesIn(await dig('web.virtual'))).toEqual([virtualIp.web])
  const empty = [await dig('db.connect'), await dig('db.virtual'), await dig('web.virtual', 'AAAA')]
  expect(empty.map(({ code, answers }) => [code, answers])).toEqual([
    [3, []],
    [0, []],
    [0, []],
  ])
})

test('DNS finds the proxies of another datacenter, but not its virtual IPs', async () => {
  const [here, there] = [meshWorld([]), meshWorld([register(sidecarOf('web'), 'n7')])]
  const api: typeof here.api = (request) =>
    request.query.includes('dc=west')
      ? there.api({ ...request, query: request.query.replace('dc=west', '') })
      : here.api(request)
  const { responder } = dnsWorld({}, { world: { ...here, api } })
  const dig = async (name: string, type: 'A' | 'SRV') =>
    addressesIn(decodeReply(await responder.answerLater(encodeQuestion({ name, type }), false)))
  expect(await dig('web.connect.west.consul', 'SRV')).toEqual(['1 1 21000 n7.node.west.consul.'])
  expect([await dig('web.connect.consul', 'A'), await dig('web.virtual.west.consul', 'A')]).toEqual([[], []])
})

test('the summary of a service is transparent if all its sidecars are', async () => {
  const transparent = (name: string, node: string): Command => {
    const proxy = { ...emptyProxy, destinationServiceName: name, mode: 'transparent' }
    return register({ ...sidecarOf(name), proxy }, node)
  }
  const mixed = [register(plain('db')), register(sidecarOf('db')), transparent('db', 'n2')]
  const { get } = meshWorld([
    register(plain('web')),
    transparent('web', 'n1'),
    register(native('api')),
    ...mixed,
  ])
  const rows = (await get('internal/ui/services')).json as { Name: string; TransparentProxy: boolean }[]
  expect(rows.filter((row) => row.TransparentProxy).map((row) => row.Name)).toEqual(['web'])
})
