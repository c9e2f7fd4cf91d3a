/** What callers with different tokens see and may change. */
import { beforeEach, describe, expect, test } from 'vitest'
import { denied } from '../../../src/access/authorizers.ts'
import type { ApiHandler } from '../../../src/ports/request.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import type { LogFeed } from '../../../src/base/logger.ts'
import { tokens } from '../../support/access-control.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { guardedWorld } from '../../support/agent-world.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { readEvents } from '../../support/event-reader.ts'

const everything = ['event', 'key', 'node', 'query', 'service', 'session', 'agent']
  .map((resource) => `${resource}_prefix "" { policy = "write" }`)
  .join('\n')
const identity = (name: string): string =>
  `service "${name}" { policy = "write" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }`
const policies = {
  root: `acl = "write" operator = "write" ${everything}`,
  db: 'service "db" { policy = "read" } node "n1" { policy = "read" }',
  web: identity('web'),
  shop: identity('shop'),
  keys: 'key_prefix "a/" { policy = "write" } key "a/b/hidden" { policy = "deny" } key_prefix "b/" { policy = "read" }',
  clerk:
    'node "n1" { policy = "write" } session "n1" { policy = "write" } query_prefix "my" { policy = "write" }',
}

let control = tokens(policies)
let world = registryWorld({}, control.access)

const as = (token: string, line: string, body: object | string = '') =>
  ask(world.api, line, { headers: token === '' ? {} : { 'x-consul-token': token }, body })

async function register(
  api: ApiHandler,
  node: string,
  service: string,
  tags: readonly string[],
): Promise<void> {
  const Service = { Service: service, Tags: tags, Meta: { note: 'x'.repeat(600) } }
  const Checks = [{ CheckID: `${service}-up`, Name: 'up', ServiceID: service, Status: 'passing' }]
  const body = { Node: node, Address: '10.0.0.1', Service, Checks }
  const reply = await ask(api, 'PUT /v1/catalog/register', { headers: { 'x-consul-token': 'root' }, body })
  expect(reply.text).toBe('true')
}

beforeEach(async () => {
  control = tokens(policies)
  world = registryWorld({}, control.access)
  await register(world.api, 'n1', 'db', ['old'])
  await register(world.api, 'n2', 'db', ['new'])
  await register(world.api, 'n1', 'web', [])
})

const omission = 'X-Consul-Results-Filtered-By-Acls'

describe('answers', () => {
  test.each([
    ['/v1/catalog/nodes', ['n1'], ['n1', 'n2']],
    ['/v1/catalog/service/db', ['n1'], ['n1', 'n2']],
    ['/v1/health/service/db', ['n1'], ['n1', 'n2']],
    ['/v1/health/service/web', [], ['n1']],
    ['/v1/health/state/any', ['n1'], ['n1', 'n1', 'n2']],
    ['/v1/health/checks/db', ['n1'], ['n1', 'n2']],
    ['/v1/health/node/n1', ['n1'], ['n1', 'n1']],
    ['/v1/internal/ui/nodes', ['n1'], ['n1', 'n2']],
  ])('%s omits what the caller may not see', async (path, some, all) => {
    const nodesIn = (json: unknown): string[] =>
      (json as { readonly Node: string | { readonly Node: string } }[]).map(({ Node }) =>
        typeof Node === 'string' ? Node : Node.Node,
      )
    const [partly, whole, nothing] = [
      await as('db', `GET ${path}`),
      await as('web', `GET ${path}`),
      await as('', `GET ${path}`),
    ]
    expect([nodesIn(partly.json), partly.headers[omission]]).toEqual([some, 'true'])
    expect([nodesIn(whole.json), whole.headers[omission]]).toEqual([all, undefined])
    // Callers without a token do not learn that there is something.
    expect([nothing.json, nothing.headers[omission]]).toEqual([[], undefined])
  })

  test('a service and its tags are listed for callers that may see one of its nodes', async () => {
    expect((await as('db', 'GET /v1/catalog/services')).json).toEqual({ db: ['old'] })
    expect((await as('web', 'GET /v1/catalog/services')).json).toEqual({ db: ['new', 'old'], web: [] })
    expect((await as('db', 'GET /v1/catalog/services?filter=ServiceName!=x')).json).toEqual({ db: ['old'] })
    const { json } = await as('db', 'GET /v1/internal/ui/services')
    expect(json).toMatchObject([{ Name: 'db', Nodes: ['n1'], Tags: ['old'], InstanceCount: 1 }])
  })

  test('a node is shown with the services that the caller may see', async () => {
    expect((await as('db', 'GET /v1/catalog/node/n1')).json).toMatchObject({ Services: { db: {} } })
    expect((await as('db', 'GET /v1/catalog/node/n1')).text).not.toContain('web')
    expect((await as('db', 'GET /v1/catalog/node/n2')).json).toBeNull()
  })

  test('callers that may see all of an answer share its bytes, whatever else they may do', async () => {
    const bodies = await Promise.all(
      ['root', 'web', 'shop'].map(async (token) => (await as(token, 'GET /v1/health/service/db')).body),
    )
    expect(new Set(bodies).size).toBe(1)
    // These see nothing but one service, and all of that.
    control.set('one', 'service "db" { policy = "read" } node_prefix "n" { policy = "read" }')
    const first = await as('one', 'GET /v1/health/service/db')
    expect((await as('one', 'GET /v1/health/service/db')).body).toBe(first.body)
    expect(first.text).toBe(String(bodies[0]))
    expect((await as('db', 'GET /v1/health/service/db')).body).not.toBe(bodies[0])
  })

  test('an answer that a thousand identities wait for is encoded once', async () => {
    const names = Array.from({ length: 1_000 }, (_, at) => `service-${at}`)
    for (const name of names) control.set(name, identity(name))
    const path = '/v1/health/service/db'
    const { headers } = await as('root', `GET ${path}`)
    const replies = names.map((name) => as(name, `GET ${path}?index=${headers['X-Consul-Index']}&wait=60s`))
    await register(world.api, 'n3', 'db', [])
    const bodies = new Set((await Promise.all(replies)).map(({ body }) => body))
    expect(bodies.size).toBe(1)
    expect([...bodies].join()).toContain('"n3"')
  })

  test('the order of an answer does not reveal the position of a hidden node', async () => {
    const place = (first: number) => ({
      Vec: [first, 0, 0, 0, 0, 0, 0, 0],
      Error: 1,
      Adjustment: 0,
      Height: 0,
    })
    const updates = [
      ['n1', 1],
      ['n2', 5],
      ['n3', 9],
    ] as const
    await register(world.api, 'n3', 'cache', [])
    await world.registry.write({
      type: 'set-coordinates',
      coordinates: updates.map(([node, at]) => {
        const { Vec: vec, Error: error, Adjustment: adjustment, Height: height } = place(at)
        return { node, coordinate: { vec, error, adjustment, height } }
      }),
    })
    control.set('two', 'node "n1" { policy = "read" } node "n2" { policy = "read" }')
    const order = async (token: string) =>
      ((await as(token, 'GET /v1/catalog/nodes?near=n3')).json as { Node: string }[]).map(({ Node }) => Node)
    expect(await order('web')).toEqual(['n3', 'n2', 'n1'])
    expect(await order('two')).toEqual(['n1', 'n2'])
  })
})

describe('a token that changes while its request waits', () => {
  const waiting = (token: string, target: string) => as(token, `GET ${target}&wait=60s`)
  const index = async (path: string) => (await as('root', `GET ${path}`)).headers['X-Consul-Index']

  test('that lost its rights gets a refusal', async () => {
    await as('root', 'PUT /v1/kv/a/x', '1')
    const reply = waiting('keys', `/v1/kv/a/x?index=${await index('/v1/kv/a/x')}`)
    control.set('keys', 'key "other" { policy = "read" }')
    await as('root', 'PUT /v1/kv/a/x', '2')
    expect(await reply).toMatchObject({ status: 403 })
  })

  test('that was deleted is unknown', async () => {
    const path = '/v1/health/service/db'
    const reply = waiting('web', `${path}?index=${await index(path)}`)
    control.set('web', undefined)
    await register(world.api, 'n3', 'db', [])
    expect(await reply).toMatchObject({ status: 403, text: 'ACL not found' })
  })

  test('that may see less gets less', async () => {
    const path = '/v1/health/service/db'
    const reply = waiting('web', `${path}?index=${await index(path)}`)
    control.set('web', policies.db)
    await register(world.api, 'n3', 'db', [])
    expect((await reply).json).toMatchObject([{ Node: { Node: 'n1' } }])
  })

  test('that may no longer list keys gets a refusal', async () => {
    control = tokens(
      { ...policies, lister: 'key_prefix "a/" { policy = "list" }' },
      { isListingRestricted: true },
    )
    world = registryWorld({}, control.access)
    await as('root', 'PUT /v1/kv/a/x', '1')
    const known = await index('/v1/kv/a/?keys')
    const replies = ['keys', 'recurse'].map((kind) => waiting('lister', `/v1/kv/a/?${kind}&index=${known}`))
    control.set('lister', 'key_prefix "a/" { policy = "read" }')
    await as('root', 'PUT /v1/kv/a/x', '2')
    expect(await Promise.all(replies)).toMatchObject([{ status: 403 }, { status: 403 }])
  })

  test('a prepared query uses the rights that apply when this server is up to date', async () => {
    await as('root', 'POST /v1/query', { Name: 'my-db', Service: { Service: 'db' } })
    const { registry } = world
    for (const verb of ['execute', 'explain']) {
      control.set('web', policies.web)
      const late = Promise.withResolvers<void>()
      registry.barrier = late.promise
      const reply = as('web', `GET /v1/query/my-db/${verb}`)
      control.set('web', undefined)
      registry.apply({ type: 'kv-set', key: 'a', value: Buffer.of(), flags: 0, cas: undefined })
      late.resolve()
      expect(await reply).toMatchObject({ status: 403, text: 'ACL not found' })
      registry.barrier = undefined
    }
  })
})

describe('refusals', () => {
  test.each([
    ['keys', 'GET /v1/kv/c', `token with AccessorID 'keys' lacks permission 'key:read' on "c"`],
    ['keys', 'PUT /v1/kv/b/x', `token with AccessorID 'keys' lacks permission 'key:write' on "b/x"`],
    ['db', 'GET /v1/operator/usage', `token with AccessorID 'db' lacks permission 'operator:read'`],
    ['db', 'GET /v1/snapshot', `token with AccessorID 'db' lacks permission 'acl:write'`],
    [
      '',
      'PUT /v1/event/fire/deploy',
      `anonymous token lacks permission 'event:write' on "deploy". ` +
        'The anonymous token is used implicitly when a request does not specify a token.',
    ],
  ])('of %s for %s are in the words of Consul', async (token, line, text) => {
    const reply = await as(token, line)
    expect([reply.status, reply.text]).toEqual([403, `Permission denied: ${text}`])
    expect(reply.headers['X-Proconsul-Error']).toBe('access.denied')
  })

  test('unknown tokens are rejected, except by open endpoints', async () => {
    expect(await as('nobody', 'GET /v1/catalog/nodes')).toMatchObject({ status: 403, text: 'ACL not found' })
    expect(await as('nobody', 'GET /v1/status/leader')).toMatchObject({ status: 200 })
    expect(await as('nobody', 'GET /v1/catalog/datacenters')).toMatchObject({ status: 200 })
  })
})

describe('keys', () => {
  beforeEach(async () => {
    for (const key of ['a/b/hidden', 'a/b/x', 'a/c', 'b/d', 'c/e']) await as('root', `PUT /v1/kv/${key}`, 'v')
  })

  test('lists have those that may be read', async () => {
    expect((await as('keys', 'GET /v1/kv/?keys')).json).toEqual(['a/b/x', 'a/c', 'b/d'])
    expect((await as('keys', 'GET /v1/kv/?keys&separator=/')).json).toEqual(['a/', 'b/'])
    expect((await as('keys', 'GET /v1/kv/a/?recurse')).json).toMatchObject([{ Key: 'a/b/x' }, { Key: 'a/c' }])
    expect(await as('keys', 'GET /v1/kv/c/?recurse')).toMatchObject({ status: 404 })
  })

  test('deleting a folder requires write access to all of it', async () => {
    expect(await as('keys', 'DELETE /v1/kv/a/?recurse')).toMatchObject({ status: 403 })
    expect((await as('root', 'GET /v1/kv/a/?keys')).json).toHaveLength(3)
    control.set('keys', 'key_prefix "a/" { policy = "write" }')
    world.clock.advance(100)
    expect(await as('keys', 'DELETE /v1/kv/a/?recurse')).toMatchObject({ status: 200 })
  })

  test('with enable_key_list_policy, lists need a permission of their own', async () => {
    control = tokens(
      { ...policies, lister: 'key_prefix "a/" { policy = "list" }' },
      { isListingRestricted: true },
    )
    world = registryWorld({}, control.access)
    await as('root', 'PUT /v1/kv/a/b', 'v')
    expect((await as('lister', 'GET /v1/kv/a/?keys')).json).toEqual(['a/b'])
    control.set('lister', 'key_prefix "a/" { policy = "read" }')
    world.clock.advance(100)
    expect(await as('lister', 'GET /v1/kv/a/?keys')).toMatchObject({ status: 403 })
    expect(await as('lister', 'GET /v1/kv-changes/a/')).toMatchObject({ status: 403 })
    expect(await as('lister', 'GET /v1/kv/a/b')).toMatchObject({ status: 200 })
  })

  test('a transaction omits values that the caller may not read, and fails as a whole for a forbidden write', async () => {
    const verb = (Verb: string, Key: string) => ({ KV: { Verb, Key, Value: 'eA==' } })
    const read = await as('keys', 'PUT /v1/txn', [verb('get', 'a/c'), verb('get', 'c/e')])
    expect(read.json).toMatchObject({ Results: [{ KV: { Key: 'a/c' } }] })
    const written = await as('keys', 'PUT /v1/txn', [verb('set', 'a/c'), verb('set', 'c/e')])
    expect(written).toMatchObject({ status: 409, json: { Results: null, Errors: [{ OpIndex: 1 }] } })
    expect((await as('root', 'GET /v1/kv/a/c?raw')).text).toBe('v')
  })

  test('a stream contains what the caller may see, and starts again when that changes', async () => {
    const cancellation = new Cancellation()
    const headers = { 'x-consul-token': 'keys' }
    const { stream = [] } = await ask(world.api, 'GET /v1/watch/kv/?recurse', { headers, cancellation })
    const events = readEvents(stream as AsyncIterable<Buffer>)
    const next = async (count: number): Promise<unknown[]> => {
      const heard: unknown[] = []
      while (heard.length < count) {
        const { value } = await events.next()
        heard.push(value?.data['Key'] ?? value?.name)
      }
      return heard
    }
    expect(await next(5)).toEqual(['reset', 'a/b/x', 'a/c', 'b/d', 'ready'])
    await as('root', 'PUT /v1/kv/c/e', 'hidden')
    await as('root', 'PUT /v1/kv/a/c', 'new')
    expect(await next(1)).toEqual(['a/c'])
    control.set('keys', 'key_prefix "c/" { policy = "read" }')
    await as('root', 'PUT /v1/kv/c/f', 'new')
    expect(await next(4)).toEqual(['reset', 'c/e', 'c/f', 'ready'])
    control.set('keys', undefined)
    await as('root', 'PUT /v1/kv/c/f', 'newer')
    await expect(events.next()).rejects.toThrow('ACL not found')
    cancellation.cancel()
  })
})

describe('the catalog', () => {
  const service = (Node: string, ID: string, Service: string) => ({
    Node,
    Address: '10.0.0.1',
    Service: { ID, Service },
  })

  test.each([
    ['a service of its own on a node that stays as it is', 200, service('n1', 'web-2', 'web')],
    ['a service on a new node', 403, service('n9', 'web', 'web')],
    ['a service in the place of another', 403, service('n1', 'db', 'web')],
    [
      'a check of another service',
      403,
      { Node: 'n1', SkipNodeUpdate: true, Check: { CheckID: 'c', ServiceID: 'db' } },
    ],
    [
      'a check in the place of that of another service',
      403,
      { Node: 'n1', SkipNodeUpdate: true, Check: { CheckID: 'db-up', ServiceID: 'web' } },
    ],
    ['another address for the node', 403, { ...service('n1', 'web', 'web'), Address: '10.0.0.9' }],
  ])('a token for a service registers %s: %i', async (_, status, body) => {
    expect(await as('web', 'PUT /v1/catalog/register', body)).toMatchObject({ status })
  })

  test('services go with the permission for them, or for the node', async () => {
    const db = { Node: 'n1', ServiceID: 'db' }
    expect(await as('web', 'PUT /v1/catalog/deregister', db)).toMatchObject({ status: 403 })
    expect(await as('web', 'PUT /v1/catalog/deregister', { Node: 'n1' })).toMatchObject({ status: 403 })
    expect(await as('web', 'PUT /v1/catalog/deregister', { Node: 'n1', ServiceID: 'web' })).toMatchObject({
      status: 200,
    })
    expect(await as('clerk', 'PUT /v1/catalog/deregister', db)).toMatchObject({ status: 200 })
  })

  test('a node cannot take the id of one that the caller may not write', async () => {
    const ID = '11111111-2222-3333-4444-555555555555'
    await as('root', 'PUT /v1/catalog/register', { ID, Node: 'n7', Address: '10.0.0.7' })
    const taken = { ID, Node: 'n1', Address: '10.0.0.1' }
    expect(await as('clerk', 'PUT /v1/catalog/register', taken)).toMatchObject({ status: 403 })
  })
})

test('a rule for a node applies to every spelling of its name', async () => {
  control.set(
    'most',
    'node_prefix "" { policy = "write" } session_prefix "" { policy = "write" } service_prefix "" { policy = "write" } node "n1" { policy = "deny" } session "n1" { policy = "deny" }',
  )
  const node = { Node: 'N1', Address: '10.0.0.1' }
  expect(await as('most', 'PUT /v1/catalog/deregister', { Node: 'N1' })).toMatchObject({ status: 403 })
  expect(await as('most', 'PUT /v1/catalog/register', node)).toMatchObject({ status: 403 })
  const Check = { CheckID: 'up', Name: 'up' }
  expect(
    await as('most', 'PUT /v1/catalog/register', { ...node, SkipNodeUpdate: true, Check }),
  ).toMatchObject({
    status: 403,
  })
  expect(await as('most', 'PUT /v1/session/create', { Node: 'N1', NodeChecks: [] })).toMatchObject({
    status: 403,
  })
  const Coord = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0 }
  expect(await as('most', 'PUT /v1/coordinate/update', { Node: 'N1', Coord })).toMatchObject({ status: 403 })
  const txn = [{ Node: { Verb: 'delete', Node: { Node: 'N1' } } }]
  expect(await as('most', 'PUT /v1/txn', txn)).toMatchObject({ status: 409 })
  expect(await as('web', 'PUT /v1/catalog/register', { ...node, Service: { Service: 'web' } })).toMatchObject(
    {
      status: 403,
    },
  )
})

test('sessions require session write access for their node', async () => {
  const create = (token: string, Node: string) =>
    as(token, 'PUT /v1/session/create', { Node, NodeChecks: [] })
  expect(await create('clerk', 'n2')).toMatchObject({ status: 403 })
  const { ID } = (await create('clerk', 'n1')).json as { readonly ID: string }
  expect(await as('web', `PUT /v1/session/destroy/${ID}`)).toMatchObject({ status: 403 })
  expect(await as('web', `PUT /v1/session/renew/${ID}`)).toMatchObject({ status: 403 })
  expect((await as('web', `GET /v1/session/info/${ID}`)).json).toEqual([])
  expect((await as('clerk', 'GET /v1/session/list')).json).toMatchObject([{ ID }])
  expect(await as('clerk', `PUT /v1/session/destroy/${ID}`)).toMatchObject({ status: 200 })
})

describe('prepared queries', () => {
  test('run with the token that was saved with them, which is never shown', async () => {
    const query = { Name: 'my-db', Token: 'web', Service: { Service: 'db' } }
    expect(await as('web', 'POST /v1/query', query)).toMatchObject({ status: 403 })
    const { ID } = (await as('clerk', 'POST /v1/query', query)).json as { readonly ID: string }
    expect((await as('', 'GET /v1/query/my-db/execute')).json).toMatchObject({ Nodes: [{}, {}] })
    expect((await as('clerk', `GET /v1/query/${ID}`)).json).toMatchObject([{ Token: '<hidden>' }])
    expect((await as('clerk', 'GET /v1/query')).json).toMatchObject([{ Token: '<hidden>' }])
    expect((await as('root', 'GET /v1/query')).json).toMatchObject([{ Token: 'web' }])
    expect((await as('clerk', 'GET /v1/query/my-db/explain')).json).toMatchObject({
      Query: { Token: '<hidden>' },
    })
    expect(await as('web', `GET /v1/query/${ID}`)).toMatchObject({ status: 403 })
    expect(await as('web', `DELETE /v1/query/${ID}`)).toMatchObject({ status: 403 })
  })

  test('return only what their callers may see otherwise', async () => {
    await as('clerk', 'POST /v1/query', { Name: 'my-db', Service: { Service: 'db' } })
    expect((await as('', 'GET /v1/query/my-db/execute')).json).toMatchObject({ Nodes: [] })
    const { json, headers } = await as('db', 'GET /v1/query/my-db/execute')
    expect(json).toMatchObject({ Nodes: [{ Node: { Node: 'n1' } }] })
    expect(headers[omission]).toBe('true')
  })
})

test('streams about the agent end when their token loses its rights', async () => {
  const told = Promise.withResolvers<(line: string) => void>()
  const logFeed: LogFeed = {
    follow(_, tell) {
      told.resolve(tell)
      return () => {}
    },
  }
  control = tokens({ operator: 'agent "n1" { policy = "read" }' })
  const { api } = await guardedWorld({ access: control.access, logFeed })
  const headers = { 'x-consul-token': 'operator' }
  const { stream } = await ask(api, 'GET /v1/agent/monitor', { headers })
  const lines = (stream as AsyncIterable<Buffer>)[Symbol.asyncIterator]()
  const first = lines.next()
  const tell = await told.promise
  tell('one')
  expect(String((await first).value)).toBe('one')
  control.set('operator', undefined)
  const second = lines.next()
  tell('two')
  await expect(second).rejects.toThrow('ACL not found')
})

test('a token that no server can check is denied only where programs ask whether the agent runs', async () => {
  const caller = { accessorId: 'unresolved', authorizer: denied, isUnresolved: true }
  const { api } = await guardedWorld({ access: { ...control.access, callers: { of: () => caller } } })
  const lines = ['GET /v1/agent/monitor', 'GET /v1/agent/metrics/stream', 'PUT /v1/agent/reload']
  for (const line of lines) expect((await ask(api, line)).status, line).toBe(503)
  expect(await ask(api, 'GET /v1/agent/self')).toMatchObject({
    status: 403,
    headers: { 'X-Proconsul-Error': 'access.unresolved' },
  })
})

test('a stream starts again for a client whose rights changed while it was away', async () => {
  const { ask: send, registry } = aclWorld()
  await send('PUT /v1/kv/a', 'x')
  await send('PUT /v1/kv/b', 'x')
  const read = 'key "a" { policy = "read" }'
  const policy = (await send('PUT /v1/acl/policy', { Name: 'reader', Rules: read })).json as {
    readonly ID: string
  }
  const token = (await send('PUT /v1/acl/token', { Policies: [{ Name: 'reader' }] })).json as {
    readonly SecretID: string
  }
  const cancellation = new Cancellation()
  const firstSince = async (index: number): Promise<unknown> => {
    const headers = { 'x-consul-token': token.SecretID, 'last-event-id': String(index) }
    const { stream } = await send('GET /v1/watch/kv/?recurse', '', token.SecretID, { headers, cancellation })
    const events = readEvents(stream as AsyncIterable<Buffer>)
    await send('PUT /v1/kv/a', 'y')
    return (await events.next()).value?.name
  }
  expect(await firstSince(registry.state.applied)).toBe('put')
  const { applied } = registry.state
  await send(`PUT /v1/acl/policy/${policy.ID}`, {
    Name: 'reader',
    Rules: `${read} key "b" { policy = "read" }`,
  })
  expect(await firstSince(applied)).toBe('reset')
  cancellation.cancel()
})
