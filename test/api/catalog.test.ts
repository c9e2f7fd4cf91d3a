import { beforeEach, describe, expect, test, vi } from 'vitest'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'

const weights = { Passing: 1, Warning: 1 }
const noMesh = { Proxy: { Mode: '', MeshGateway: {}, Expose: {} }, Connect: {}, PeerName: '' }

const n1 = {
  ID: '',
  Node: 'n1',
  Address: '10.0.0.1',
  Datacenter: 'dc1',
  TaggedAddresses: null,
  Meta: null,
  CreateIndex: 11,
  ModifyIndex: 11,
}
const web = {
  ID: 'web',
  Service: 'web',
  Tags: ['Blue'],
  Address: '',
  Meta: null,
  Port: 80,
  Weights: weights,
  EnableTagOverride: false,
  ...noMesh,
  CreateIndex: 11,
  ModifyIndex: 11,
}
const nodeCheck = {
  Node: 'n1',
  CheckID: 'alive',
  Name: 'alive',
  Status: 'passing',
  Notes: '',
  Output: '',
  ServiceID: '',
  ServiceName: '',
  ServiceTags: [],
  Type: '',
  Interval: '',
  Timeout: '',
  ExposedPort: 0,
  Definition: {},
  CreateIndex: 11,
  ModifyIndex: 11,
}
const webCheck = {
  Node: 'n1',
  CheckID: 'c1',
  Name: 'c1',
  Status: 'passing',
  Notes: '',
  Output: '',
  ServiceID: 'web',
  ServiceName: 'web',
  ServiceTags: ['Blue'],
  Type: 'http',
  Interval: '',
  Timeout: '',
  ExposedPort: 0,
  Definition: {
    Interval: '10s',
    Timeout: '1s',
    HTTP: 'http://x',
  },
  CreateIndex: 11,
  ModifyIndex: 11,
}

let world: RegistryWorld
beforeEach(async () => {
  world = registryWorld()
  const definition = { HTTP: 'http://x', Interval: '10s', Timeout: 1_000_000_000, Unknown: 1 }
  await register({
    Node: 'n1',
    Address: '10.0.0.1',
    Service: {
      Service: 'web',
      Port: 80,
      Tags: ['Blue'],
    },
    Checks: [
      {
        Name: 'c1',
        Status: 'passing',
        ServiceID: 'web',
        Definition: definition,
      },
      {
        Name: 'alive',
        Status: 'passing',
      },
    ],
  })
  await register({
    node: 'n2',
    address: '10.0.0.2',
    NodeMeta: { rack: 'r:1' },
    TaggedAddresses: { lan: '10.0.0.2' },
    Service: {
      ID: 'web2',
      Service: 'Web',
      Port: 81,
      Meta: { x: 'y' },
      Address: '10.9.9.9',
      TaggedAddresses: {
        lan: {
          Address: '10.9.9.9',
          Port: 82,
        },
      },
    },
    Check: {
      CheckID: 'c1',
      Status: 'warning',
    },
  })
})

async function register(body: object): Promise<void> {
  expect(await ask(world.api, 'PUT /v1/catalog/register', { body })).toMatchObject({
    status: 200,
    text: 'true',
  })
}

const get = async (target: string): Promise<unknown> => (await ask(world.api, `GET /v1/${target}`)).json

describe('answers have exactly the fields of Consul', () => {
  test('nodes, with null for missing fields', async () => {
    const [first, second] = (await get('catalog/nodes')) as object[]
    expect(first).toEqual(n1)
    expect(Object.keys(first ?? {})).toEqual(Object.keys(n1))
    expect(second).toMatchObject({ Meta: { rack: 'r:1' }, TaggedAddresses: { lan: '10.0.0.2' } })
  })

  test('a node with its services by id, or as a list', async () => {
    expect(await get('catalog/node/N1')).toEqual({ Node: n1, Services: { web } })
    expect(await get('catalog/node-services/n1')).toEqual({ Node: n1, Services: [web] })
  })

  test('the instances of a service, found in any case', async () => {
    const [first, second] = (await get('catalog/service/WEB')) as object[]
    expect(first).toEqual({
      ID: '',
      Node: 'n1',
      Address: '10.0.0.1',
      Datacenter: 'dc1',
      TaggedAddresses: null,
      NodeMeta: null,
      ServiceKind: '',
      ServiceID: 'web',
      ServiceName: 'web',
      ServiceTags: ['Blue'],
      ServiceAddress: '',
      ServiceWeights: weights,
      ServiceMeta: {},
      ServicePort: 80,
      ServiceEnableTagOverride: false,
      ServiceProxy: noMesh.Proxy,
      ServiceConnect: {},
      ServiceLocality: null,
      ServiceSocketPath: '',
      CreateIndex: 11,
      ModifyIndex: 11,
    })
    expect(second).toMatchObject({ ServiceTaggedAddresses: { lan: { Address: '10.9.9.9', Port: 82 } } })
  })

  test('health: the node, the service, the checks of both', async () => {
    const [first] = (await get('health/service/web')) as object[]
    expect(first).toEqual({ Node: n1, Service: web, Checks: [nodeCheck, webCheck] })
    expect(await get('health/node/n1')).toEqual([nodeCheck, webCheck])
    expect(await get('health/checks/web')).toEqual([webCheck])
  })
})

test.each([
  ['catalog/services', { Web: [], web: ['Blue'] }],
  ['catalog/services?node-meta=rack:r:1', { Web: [] }],
  ['catalog/node/none', null],
  ['catalog/node-services/none', { Node: null, Services: null }],
  ['catalog/service/none', []],
  ['catalog/datacenters', ['dc1']],
  ['health/service/none', []],
  ['health/node/none', []],
  ['health/checks/none', []],
  ['health/state/critical', []],
  ['health/state/bogus', []],
  ['status/leader', '127.0.0.1:8300'],
  ['status/peers', ['127.0.0.1:8300']],
])('%s has its own kind of nothing or little', async (target, expected) => {
  expect(await get(target)).toEqual(expected)
})

test('a node without services has null in the place of their list, and an empty list if it is filtered', async () => {
  await ask(world.api, 'PUT /v1/catalog/register', { body: { Node: 'bare', Address: '10.0.0.8' } })
  expect(await get('catalog/node-services/bare')).toMatchObject({ Node: { Node: 'bare' }, Services: null })
  expect(await get('catalog/node-services/bare?filter=Service==x')).toMatchObject({ Services: [] })
})

test.each([
  ['health/service/web', ['n1', 'n2']],
  ['health/service/web?passing', ['n1']],
  ['health/service/web?passing=1', ['n1']],
  ['health/service/web?passing=false', ['n1', 'n2']],
  ['health/service/web?tag=BLUE', ['n1']],
  ['health/service/web?tag=blue&tag=green', []],
  ['health/service/web?node-meta=rack:r:1', ['n2']],
  ['health/service/web?node-meta=rack', []],
])('%s omits rows that do not match', async (target, nodes) => {
  const found = (await get(target)) as { Node: { Node: string } }[]
  expect(found.map(({ Node }) => Node.Node)).toEqual(nodes)
})

test('checks are found by their state and by labels of their nodes', async () => {
  const ids = async (target: string): Promise<string[]> =>
    ((await get(target)) as { Node: string; CheckID: string }[]).map(
      ({ Node, CheckID }) => `${Node}/${CheckID}`,
    )
  expect(await ids('health/state/any')).toEqual(['n1/alive', 'n1/c1', 'n2/c1'])
  expect(await ids('health/state/warning')).toEqual(['n2/c1'])
  expect(await ids('health/state/any?node-meta=rack:r:1')).toEqual(['n2/c1'])
})

test('a narrowed answer follows the labels of the nodes', async () => {
  await register({ Node: 'n2', Address: '10.0.0.2', NodeMeta: { rack: '2' } })
  expect(await get('catalog/services?node-meta=rack:r:1')).toEqual({})
  expect(await get('catalog/services?node-meta=rack:2')).toEqual({ Web: [] })
})

test('deregistering removes a service, else a check, else the node, and returns true if it does not exist', async () => {
  const steps = [
    [{ Node: 'n1', ServiceID: 'nope', CheckID: 'alive' }, ['n1/alive', 'n1/c1', 'n2/c1']],
    [{ Node: 'N1', CheckID: 'alive' }, ['n1/c1', 'n2/c1']],
    [{ Node: 'n1', ServiceID: 'web' }, ['n2/c1']],
    [{ Node: 'n2' }, []],
    [{ Node: 'n2' }, []],
  ] as const
  for (const [body, left] of steps) {
    expect((await ask(world.api, 'PUT /v1/catalog/deregister', { body })).text).toBe('true')
    const checks = (await get('health/state/any')) as { Node: string; CheckID: string }[]
    expect(checks.map(({ Node, CheckID }) => `${Node}/${CheckID}`)).toEqual(left)
  }
})

const x = { Node: 'x', Address: '1.1.1.1' }
test.each([
  ['', 400, 'Request decode failed: EOF'],
  ['{', 400, 'Request decode failed: unexpected EOF'],
  [{}, 500, 'Must provide node'],
  [{ Node: 'x' }, 500, 'Must provide address if SkipNodeUpdate is not set'],
  [{ ...x, Bogus: 1 }, 400, 'Request decode failed: json: unknown field "Bogus"'],
  [
    { ...x, Service: { ID: 'a' } },
    500,
    'Must provide service name (Service.Service) when service ID is provided',
  ],
  [{ ...x, Service: { Service: 'a', Address: '0.0.0.0' } }, 500, 'Invalid service address'],
  [
    { ...x, Service: { Service: 'a', Port: '80' } },
    400,
    'Request decode failed: Service.Port: expected a whole number from 0 to 65535, got "80"',
  ],
  [
    { ...x, Check: { Node: 'z', Name: 'a' } },
    500,
    `Node 'z' for check 'a' doesn't match register request node 'x'`,
  ],
  [{ ...x, ID: 'zz' }, 500, 'Bad node ID: uuid string is wrong length'],
  [{ ...x, Datacenter: 'dc9' }, 500, 'No path to datacenter'],
])('registering %j fails with %i', async (body, status, text) => {
  const reply = await ask(world.api, 'PUT /v1/catalog/register', { body })
  expect([reply.status, reply.text]).toEqual([status, text])
})

test.each([
  ['Namespace', { Namespace: 'a' }],
  ['Service.Partition', { Service: { Service: 'a', Partition: 'a' } }],
  ['Check.Namespace', { Check: { Name: 'a', Namespace: 'a' } }],
])('%s can only be the default one', async (field, more) => {
  const { status, text } = await ask(world.api, 'PUT /v1/catalog/register', { body: { ...x, ...more } })
  const reason = `${field} is not supported by this version: there is only "default"; got "a"`
  expect([status, text]).toEqual([400, `Request decode failed: ${reason}`])
})

test('the registry itself rejects a check without its service', async () => {
  const body = { ...x, Check: { Name: 'a', ServiceID: 'none' } }
  const { status, text } = await ask(world.api, 'PUT /v1/catalog/register', { body })
  expect(status).toBe(500)
  expect(text).toMatch(/^failed inserting check: Missing service registration on node "x"/)
})

test('data after the first value of a body is ignored', async () => {
  const body = '{"Node":"x","Address":"1.1.1.1","NodeMeta":{"a":"}]"}} and more }'
  expect((await ask(world.api, 'PUT /v1/catalog/register', { body })).text).toBe('true')
})

test('the Raft configuration names every server', async () => {
  expect(await get('operator/raft/configuration')).toEqual({
    Servers: [
      {
        ID: 'id-1',
        Node: 'n1',
        Address: '127.0.0.1:8300',
        Leader: true,
        ProtocolVersion: '3',
        Voter: true,
        LastIndex: 12,
      },
    ],
    Index: 3,
  })
})

test.each([
  ['11', { ServiceID: 'web' }, 200, false],
  ['10', { ServiceID: 'web' }, 200, true],
  ['soon', { ServiceID: 'web' }, 400, true],
  ['10', {}, 400, true],
])('a deregistration with max-create-index=%s and %j', async (index, fields, status, stays) => {
  const { api, registry } = registryWorld()
  const body = { Node: 'n1', Address: '10.0.0.1' }
  await ask(api, 'PUT /v1/catalog/register', { body: { ...body, Service: { Service: 'web' } } })
  const target = `PUT /v1/catalog/deregister?max-create-index=${index}`
  expect((await ask(api, target, { body: { ...body, ...fields } })).status).toBe(status)
  expect(registry.state.catalog.service('n1', 'web')?.createIndex).toBe(stays ? 11 : undefined)
})

test('the complete list of datacenters has the missing ones too, and needs the state', async () => {
  const { api, registry } = registryWorld()
  vi.spyOn(registry, 'missingDatacenters').mockReturnValue(['west'])
  expect((await ask(api, 'GET /v1/catalog/datacenters?complete')).json).toEqual(['dc1', 'west'])
  vi.spyOn(registry, 'isCaughtUp').mockReturnValue(false)
  expect(await ask(api, 'GET /v1/catalog/datacenters?complete')).toMatchObject({ status: 500 })
  expect((await ask(api, 'GET /v1/catalog/datacenters')).json).toEqual(['dc1'])
})
