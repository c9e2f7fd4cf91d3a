import { beforeEach, expect, test } from 'vitest'
import { aNode, aService } from '../state/builders.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'

const noMesh = {
  'api-gateway': 0,
  'connect-native': 0,
  'connect-proxy': 0,
  'ingress-gateway': 0,
  'mesh-gateway': 0,
  'terminating-gateway': 0,
}

function register(
  { registry }: RegistryWorld,
  node: string,
  ...services: [name: string, kind?: string][]
): void {
  for (const [name, kind = ''] of services) {
    const service = aService({ id: name, name, kind })
    registry.apply({
      type: 'register',
      node: aNode({ name: node }),
      skipNodeUpdate: false,
      service,
      checks: [],
    })
  }
}

let here: RegistryWorld
let west: RegistryWorld

beforeEach(() => {
  here = registryWorld()
  west = registryWorld()
  Object.assign(west.registry, { datacenter: 'west' })
  register(here, 'a', ['consul'], ['web'], ['web-proxy', 'connect-proxy'])
  register(here, 'b', ['web'])
  register(west, 'c', ['db'])
})

test('native instances count as part of the mesh, and as billable', async () => {
  const service = aService({ id: 'shop', name: 'shop', connect: { native: true } })
  west.registry.apply({
    type: 'register',
    node: aNode({ name: 'c' }),
    skipNodeUpdate: false,
    service,
    checks: [],
  })
  const counts = { ConnectServiceInstances: { ...noMesh, 'connect-native': 1 }, BillableServiceInstances: 2 }
  expect((await ask(west.api, 'GET /v1/operator/usage')).json).toMatchObject({ Usage: { west: counts } })
})

test('a datacenter counts its nodes and services as Consul does', async () => {
  const { json, headers } = await ask(here.api, 'GET /v1/operator/usage')
  const dc1 = {
    Services: 3,
    ServiceInstances: 4,
    ConnectServiceInstances: { ...noMesh, 'connect-proxy': 1 },
    BillableServiceInstances: 2,
    Nodes: 2,
  }
  expect(json).toEqual({
    Usage: { dc1 },
    Index: here.registry.index,
    LastContact: expect.any(Number),
    KnownLeader: true,
    ConsistencyLevel: 'leader',
    NotModified: false,
    Backend: 0,
    ResultsFilteredByACLs: false,
  })
  expect(headers['X-Consul-Index']).toBe(String(here.registry.index))
})

test('with ?global all datacenters are counted, without those that do not answer', async () => {
  here.registry.others.set('west', west.api)
  const { json } = await ask(here.api, 'GET /v1/operator/usage?global')
  expect(json).toMatchObject({
    Usage: { dc1: { Nodes: 2 }, west: { Nodes: 1, ConnectServiceInstances: noMesh } },
  })

  here.registry.others.set('west', async () => ({ status: 500, headers: {}, body: Buffer.from('no') }))
  const { status, json: rest } = await ask(here.api, 'GET /v1/operator/usage?global')
  expect([status, Object.keys((rest as { Usage: object }).Usage)]).toEqual([200, ['dc1']])
})

test('a request from another datacenter cannot query all of them', async () => {
  const headers = { 'x-proconsul-routed': '1' }
  expect(await ask(here.api, 'GET /v1/operator/usage?global', { headers })).toMatchObject({
    status: 400,
    text: '?global covers all datacenters; remove ?dc',
  })
})
