import { beforeEach, describe, expect, test } from 'vitest'
import { type ApiHandler, replyOf } from '../../../src/ports/request.ts'
import type { ClassifiedHandler } from '../../../src/ports/route.ts'
import { fromNode } from '../../../src/api/index.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { failure } from '../../../src/base/failure.ts'
import { aPreparedQuery, aCheck, aNode, aPolicy, aRole, aService, aToken } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld, type RegistryWorld } from '../../support/api-world.ts'

let world: RegistryWorld
let api: ClassifiedHandler
const id = '00000000-0000-4000-8000-000000000000'

beforeEach(() => {
  world = registryWorld()
  api = fromNode('b', world.api)
  register(world, 'a', { tags: ['Blue'], meta: { v: '1' } })
  register(world, 'b', { tags: ['blue', 'old'] }, 'warning')
  register(world, 'c', { tags: ['green'] }, 'critical')
})

type Service = Parameters<typeof aService>[0]

function register({ registry }: RegistryWorld, name: string, service: Service, status = 'passing'): void {
  registry.apply({
    type: 'register',
    node: aNode({ name, meta: { host: name } }),
    skipNodeUpdate: false,
    service: aService({ id: 'shop', name: 'shop', ...service }),
    checks: [aCheck({ id: 'lives', serviceId: 'shop', status: status as 'passing' })],
  })
}

async function create(body: object): Promise<void> {
  expect(await ask(api, 'POST /v1/query', { body })).toMatchObject({ status: 200, json: { ID: id } })
}

interface Result {
  readonly Nodes: readonly { readonly Node: { readonly Node: string } }[]
  readonly Datacenter: string
  readonly Failovers: number
}

async function found(name: string, query = ''): Promise<string[]> {
  const { json } = await ask(api, `GET /v1/query/${name}/execute${query}`)
  return (json as Result).Nodes.map(({ Node }) => Node.Node)
}

test.each<[search: object, nodes: string[]]>([
  [{}, ['a', 'b']],
  [{ OnlyPassing: true }, ['a']],
  [{ IgnoreCheckIDs: ['lives'] }, ['a', 'b', 'c']],
  [{ IgnoreCheckIDs: ['lives'], OnlyPassing: true }, ['a', 'b', 'c']],
  [{ Tags: ['BLUE'] }, ['a', 'b']],
  [{ Tags: ['blue', '!OLD'] }, ['a']],
  [{ Tags: ['!blue'] }, []],
  [{ NodeMeta: { host: 'b' } }, ['b']],
  [{ ServiceMeta: { v: '1' } }, ['a']],
  [{ ServiceMeta: { v: '' } }, []],
])('%j finds %j', async (search, nodes) => {
  await create({ Name: 'q', Service: { Service: 'shop', ...search } })
  expect((await found('q')).toSorted()).toEqual(nodes)
})

test('a query is found by its name in any case, and by its id', async () => {
  await create({ Name: 'Near/By', Service: { Service: 'shop' } })
  for (const name of ['near/by', id, id.toUpperCase()]) expect(await found(name)).toHaveLength(2)
})

test('near instances come first, ?near overrides the query, and the limit applies last', async () => {
  await create({ Name: 'q', Service: { Service: 'shop', Near: '_agent' } })
  for (let time = 0; time < 8; time++) {
    expect(await found('q', '?limit=1')).toEqual(['b'])
    expect(await found('q', '?near=A&limit=1')).toEqual(['a'])
  }
})

test('callers are spread over all that is found', async () => {
  await create({ Name: 'q', Service: { Service: 'shop' } })
  const first = new Set<string>()
  for (let time = 0; time < 64; time++) for (const node of await found('q', '?limit=1')) first.add(node)
  expect([...first].toSorted()).toEqual(['a', 'b'])
})

describe('a template', () => {
  const template = { Type: 'name_prefix_match', Regexp: '^in-(.*?)-([^-]+?)$' }

  test('answers for every name that begins like its own, the longest such name first', async () => {
    world.registry.apply({
      type: 'set-prepared-query',
      id: 'other',
      isNew: true,
      query: aPreparedQuery({
        name: '',
        template: { type: 'name_prefix_match', regexp: '', removeEmptyTags: false },
        search: { ...aPreparedQuery().search, service: '${name.full}' },
      }),
    })
    await create({
      Name: 'in-',
      Template: template,
      Service: { Service: '${match(2)}', Tags: ['${match(1)}'] },
    })
    expect((await found('in-blue-shop')).toSorted()).toEqual(['a', 'b'])
    expect(await found('in-old-shop')).toEqual(['b'])
    expect(await found('shop')).toHaveLength(2)
    expect(await found('nothing')).toEqual([])
  })

  test('has its words filled in wherever there is text', async () => {
    const Service = {
      Service: '${name.prefix}${ name.suffix }',
      Near: '$${name.full}',
      Tags: ['${match(9)}', 'x${match(1)}', '${agent.segment}'],
      NodeMeta: { key: '${match(0)}' },
      Failover: { Datacenters: ['${match( 2 )}'] },
    }
    await create({ Name: 'in-', Template: { ...template, RemoveEmptyTags: true }, Service })
    const { json } = await ask(api, 'GET /v1/query/in-eu-west-db/explain')
    expect((json as { Query: object }).Query).toMatchObject({
      Name: 'in-',
      Service: {
        Service: 'in-eu-west-db',
        Near: '${name.full}',
        Tags: ['xeu-west'],
        NodeMeta: { key: 'in-eu-west-db' },
        Failover: { Datacenters: ['db'] },
      },
    })
  })

  test.each([
    ['${nope}', "Bad evaluation for '${nope}' in Service.Near: 1:3: unknown variable accessed: nope"],
    [
      '${upper(name.full)}',
      "Bad format '${upper(name.full)}' in Service.Near: there is no ${upper(name.full)}, only ",
    ],
    ['${', "Bad format '${' in Service.Near: there is no ${, only "],
  ])('fails with %s in it', async (Near, reason) => {
    const body = { Name: 'in-', Template: template, Service: { Service: 'x', Near } }
    const { status, text } = await ask(api, 'POST /v1/query', { body })
    expect({ status, text }).toEqual({
      status: 500,
      text: expect.stringContaining(`failed compiling template: ${reason}`),
    })
  })
})

describe('where nothing is found here', () => {
  const asked: string[] = []
  let near: RegistryWorld
  let far: RegistryWorld

  beforeEach(() => {
    asked.length = 0
    near = registryWorld()
    far = registryWorld()
    register(far, 'far', { name: 'db', tags: ['main'] })
    register(far, 'further', { name: 'db' })
    const follow = (name: string, handler: ApiHandler): ApiHandler => {
      return (request) => {
        asked.push(`${name} ${request.query}`)
        return handler(request)
      }
    }
    world.registry.others.set('dc2', follow('dc2', near.api))
    world.registry.others.set(
      'dc3',
      follow('dc3', async () => replyOf(failure('raft.no-leader'))),
    )
    world.registry.others.set('dc4', follow('dc4', far.api))
  })

  const execute = async (Failover: object): Promise<Result> => {
    await create({ Name: 'q', Service: { Service: 'db', Tags: ['main'], Failover } })
    return (await ask(api, 'GET /v1/query/q/execute?stale&limit=5')).json as Result
  }

  test('the nearest datacenters are searched, then the listed ones, until one has instances', async () => {
    const { Nodes, Datacenter, Failovers } = await execute({
      NearestN: 1,
      Datacenters: ['dc1', 'unknown', 'dc3', 'dc2', 'dc4'],
    })
    expect(asked).toEqual(['dc2 limit=5&stale', 'dc3 limit=5&stale', 'dc4 limit=5&stale'])
    expect(Nodes.map(({ Node }) => Node.Node)).toEqual(['far'])
    expect({ Datacenter, Failovers }).toEqual({ Datacenter: 'dc4', Failovers: 3 })
  })

  /** Takes the request and never answers. */
  const silence: ApiHandler = ({ cancellation }) =>
    new Promise((resolve) => {
      asked.push('silence')
      cancellation.onCancel(() => resolve(replyOf(failure('api.cancelled'))))
    })
  const Datacenters = ['dc3', 'dc4']

  test('a slow datacenter does not delay the search in the next one', async () => {
    world.registry.others.set('dc3', silence)
    let result: Result | undefined
    const executed = execute({ Datacenters }).then((found) => (result = found))
    await world.clock.advanceUntil(() => result !== undefined)
    expect(await executed).toMatchObject({ Datacenter: 'dc4', Failovers: 2 })
    expect(asked).toEqual(['silence', 'dc4 limit=5&stale'])
    expect(world.clock.pending).toBe(0)
  })

  test('the response of a slow datacenter counts if no other has instances', async () => {
    world.registry.others.set('dc3', async (request) => {
      await new Promise<void>((resolve) => world.clock.after(3_000, resolve))
      return far.api(request)
    })
    let result: Result | undefined
    void execute({ Datacenters: ['dc3', 'dc2'] }).then((found) => (result = found))
    await world.clock.advanceUntil(() => result !== undefined)
    expect(result).toMatchObject({ Datacenter: 'dc3', Failovers: 2 })
  })

  test('a datacenter that was unresponsive recently comes last', async () => {
    world.registry.others.set('dc3', silence)
    world.registry.silent.add('dc3')
    expect(await execute({ Datacenters })).toMatchObject({ Datacenter: 'dc4', Failovers: 1 })
    expect(asked).toEqual(['dc4 limit=5&stale'])
  })

  test('targets are datacenters too', async () => {
    expect(await execute({ Targets: [{ Datacenter: 'dc4' }] })).toMatchObject({
      Datacenter: 'dc4',
      Failovers: 1,
    })
  })

  test('without failover settings, no datacenter is searched', async () => {
    expect(await execute({})).toMatchObject({ Nodes: [], Datacenter: 'dc1', Failovers: 0 })
    expect(asked).toEqual([])
  })
})

test('a query ends with its session, and is not there before it', async () => {
  const session = '11111111-1111-1111-1111-111111111111'
  const body = { Session: session, Service: { Service: 'shop' } }
  expect(await ask(api, 'POST /v1/query', { body })).toMatchObject({
    status: 500,
    text: `raft apply failed: invalid session "${session}"`,
  })
  const data = {
    id: session,
    name: '',
    node: 'a',
    lockDelayMs: 0,
    behavior: 'release',
    ttl: '',
    checks: [],
  } as const
  world.registry.apply({
    type: 'create-session',
    session: { ...data, nodeChecks: undefined, serviceChecks: undefined },
  })
  await create(body)
  expect(await found(id)).toHaveLength(2)
  world.registry.apply({ type: 'end-sessions', ids: [session] })
  expect(await ask(api, `GET /v1/query/${id}`)).toMatchObject({ status: 404, text: 'Query not found' })
})

test('a follower of a query is only notified of changes to its definition or its instances', async () => {
  await create({ Name: 'q', Service: { Service: 'shop' } })
  const follow = async (index: string) => ask(api, `GET /v1/internal/query/q?index=${index}`)
  let { headers } = await follow('0')
  let told = follow(headers['X-Consul-Index'] as string)
  register(world, 'x', { name: 'else' })
  register(world, 'd', {})
  let reply = await told
  expect((reply.json as Result).Nodes).toHaveLength(3)
  expect(reply.headers['X-Consul-Index']).toBe(String(world.registry.index))
  ;({ headers } = reply)
  told = follow(headers['X-Consul-Index'] as string)
  await ask(api, `PUT /v1/query/${id}`, { body: { Name: 'q', Service: { Service: 'else' } } })
  reply = await told
  expect((reply.json as Result).Nodes).toHaveLength(1)
  told = follow(reply.headers['X-Consul-Index'] as string)
  await ask(api, `DELETE /v1/query/${id}`)
  expect(await told).toMatchObject({ status: 404 })
})

describe('a follower of a query gets a change that raises no index', () => {
  const Failover = { NearestN: 1 }
  const turn = () => new Promise((resume) => setImmediate(resume))

  /** Makes the change while a query waits. Returns the reply that has arrived `withinMs` later. */
  async function replyAfter(
    change: () => void,
    { index = world.registry.index, token = '', withinMs = 1_100 },
  ) {
    let reply
    const headers = { 'x-consul-token': token }
    void ask(world.api, `GET /v1/internal/query/q?stale&index=${index}`, { headers }).then(
      (it) => (reply = it),
    )
    await turn()
    change()
    for (let leftMs = withinMs; leftMs > 0; leftMs -= 1_000) {
      world.clock.advance(Math.min(leftMs, 1_000))
      await turn()
    }
    await turn()
    return reply
  }

  async function createWithAcls(query: object) {
    const acls = tokens()
    acls.set('root', 'query_prefix "" { policy = "write" }')
    acls.set('all', 'service "shop" { policy = "read" } node_prefix "" { policy = "read" }')
    acls.set('far', 'service "shop" { policy = "read" } node "far" { policy = "read" }')
    world = registryWorld({}, acls.access)
    register(world, 'a', {})
    const body = { Name: 'q', ...query }
    await ask(world.api, 'POST /v1/query', { body, headers: { 'x-consul-token': 'root' } })
    return acls
  }

  test('if the server was behind it, and the query now fails over', async () => {
    await create({ Name: 'q', Service: { Service: 'shop', Tags: ['old'], Failover } })
    const fail = () => register(world, 'b', { tags: ['old'] }, 'critical')
    expect(await replyAfter(fail, { index: world.registry.index + 1 })).toMatchObject({ json: { Nodes: [] } })
  })

  const fromFar = { json: { Datacenter: 'dc2', Nodes: [{ Node: { Node: 'far' } }] } }

  test.each([
    ['far', '', fromFar],
    ['all', '', undefined],
    ['all', 'far', fromFar],
    ['far', 'all', undefined],
  ])(
    'in another datacenter, only if the local instances cannot be read: caller %j, query %j',
    async (token, Token, expected) => {
      await createWithAcls({ Service: { Service: 'shop', Failover }, Token })
      const far = registryWorld()
      world.registry.others.set('dc2', far.api)
      expect({ reply: await replyAfter(() => register(far, 'far', {}), { token }) }).toMatchObject({
        reply: expected,
      })
    },
  )

  const withToken = { Service: { Service: 'shop' }, Token: 'all' }

  test.each([
    ['loses its permissions', '', { json: { Nodes: [] } }],
    ['is deleted', undefined, { status: 403 }],
  ])("if the query's own token %s", async (_, rules, expected) => {
    const acls = await createWithAcls(withToken)
    const change = () => world.clock.after(25_000, () => acls.set('all', rules))
    expect(await replyAfter(change, { withinMs: 36_000 })).toMatchObject(expected)
  })

  test("but no reply before its time is up while the query's own token stays the same", async () => {
    await createWithAcls(withToken)
    expect(await replyAfter(() => {}, { withinMs: 290_000 })).toBeUndefined()
    expect(await replyAfter(() => {}, { withinMs: 320_000 })).toMatchObject({ json: { Nodes: [{}] } })
  })

  test('and, with such a token, also a change that raises the index', async () => {
    await createWithAcls(withToken)
    const reply = await replyAfter(() => register(world, 'b', {}), { withinMs: 1 })
    expect(reply).toMatchObject({ json: { Nodes: [{}, {}] } })
  })

  test.each(['cancellation', 'change'])('and its token is no longer polled after a %s', async (end) => {
    await createWithAcls(withToken)
    const cancellation = new Cancellation()
    const reply = ask(world.api, `GET /v1/internal/query/q?stale&index=${world.registry.index}`, {
      cancellation,
    })
    await turn()
    if (end === 'change') register(world, 'b', {})
    else cancellation.cancel()
    await reply
    expect(world.clock.pending).toBe(0)
  })

  test("if the query's own token was deleted between two requests", async () => {
    const acls = await createWithAcls(withToken)
    acls.set('all', undefined)
    expect(await replyAfter(() => {}, { withinMs: 1 })).toMatchObject({ status: 403 })
  })

  test.each(['tokens', 'policies', 'roles'] as const)(
    "if the query's own token changed between two requests, once: %s",
    async (kind) => {
      const acls = await createWithAcls(withToken)
      const { index } = world.registry
      const token = aToken({ secretHash: world.registry.hashOf('all') })
      const records = { tokens: token, policies: aPolicy(), roles: aRole() }
      world.registry.apply({ type: 'change-access', set: { [kind]: [records[kind]] }, remove: {} })
      acls.set('all', '')
      expect(await replyAfter(() => {}, { index, withinMs: 1 })).toMatchObject({
        headers: { 'X-Consul-Index': String(index + 1) },
        json: { Nodes: [] },
      })
      expect(await replyAfter(() => {}, { withinMs: 30_000 })).toBeUndefined()
    },
  )
})
