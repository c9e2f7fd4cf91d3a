import { beforeEach, describe, expect, test } from 'vitest'
import { fromNode } from '../../src/api/index.ts'
import type { ClassifiedHandler } from '../../src/ports/route.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { aCheck, aNode, aSession } from '../state/builders.ts'

let world: RegistryWorld
let api: ClassifiedHandler
const id = '00000000-0000-4000-8000-000000000000'
const unknown = '11111111-1111-4111-8111-111111111111'

beforeEach(() => {
  world = registryWorld()
  const checks = [
    aCheck({ id: 'serfHealth' }),
    aCheck({ id: 'disk' }),
    aCheck({ id: 'bad', status: 'critical' }),
  ]
  world.registry.apply({
    type: 'register',
    node: aNode({ name: 'näme' }),
    skipNodeUpdate: false,
    service: undefined,
    checks,
  })
  api = fromNode('näme', world.api)
})

const create = (body: object | string = '') => ask(api, 'PUT /v1/session/create', { body })

/** A session that was asked for like this, as it is shown. */
async function made(body: object | string = ''): Promise<unknown> {
  expect(await create(body)).toMatchObject({ status: 200, json: { ID: id } })
  const { json } = await ask(api, `GET /v1/session/info/${id}`)
  return (json as unknown[])[0]
}

test('without a body it belongs to the agent that received the request, and to its health', async () => {
  await create()
  expect((await ask(api, `GET /v1/session/info/${id}`)).text).toBe(
    `[{"ID":"${id}","Name":"","Node":"näme","LockDelay":15000000000,"Behavior":"release","TTL":"",` +
      '"NodeChecks":["serfHealth"],"ServiceChecks":null,"CreateIndex":12,"ModifyIndex":12}]',
  )
})

test.each([
  [{ LockDelay: 5 }, 5_000_000_000],
  [{ lockdelay: '5s' }, 5_000_000_000],
  [{ LockDelay: '0.001s' }, 1_000_000],
  [{ LockDelay: 0.001 }, 0],
  [{ LockDelay: 2_000_000 }, 2_000_000],
  [{ LockDelay: '2m' }, 120_000_000_000],
])('%j is a lock delay of %i ns', async (body, LockDelay) => {
  expect(await made(body)).toMatchObject({ LockDelay })
})

test.each([
  [{ Checks: [] }, { NodeChecks: [] }],
  [{ Checks: null }, { NodeChecks: [] }],
  [{ Checks: [], NodeChecks: ['disk'] }, { NodeChecks: [] }],
  [{ NodeChecks: [] }, { NodeChecks: [] }],
  [{ NodeChecks: null }, { NodeChecks: null }],
  [{ NodeChecks: ['disk'] }, { NodeChecks: ['disk'] }],
  [{ Checks: ['disk'] }, { NodeChecks: ['serfHealth'], Checks: ['disk'] }],
  [{ Checks: ['serfHealth'], NodeChecks: ['disk'] }, { NodeChecks: ['disk'] }],
  [{ Checks: ['disk'], NodeChecks: [] }, { NodeChecks: [] }],
  [{ ServiceChecks: [{ ID: 'disk' }] }, { ServiceChecks: [{ ID: 'disk', Namespace: '' }] }],
  [{ ServiceChecks: [] }, { NodeChecks: ['serfHealth'], ServiceChecks: [] }],
])('%j depends on the checks %j', async (body, shown) => {
  const { NodeChecks, ServiceChecks, Checks } = (await made(body)) as Record<string, unknown>
  const usual = { NodeChecks: ['serfHealth'], ServiceChecks: null }
  expect({ NodeChecks, ServiceChecks, Checks }).toEqual({ ...usual, ...shown })
})

describe('an invalid session is rejected with the message that clients expect:', () => {
  test.each<[object | string, number, string]>([
    [{ TTL: 'abc' }, 500, `Session TTL 'abc' invalid: time: invalid duration "abc"`],
    [{ TTL: '10' }, 500, `Session TTL '10' invalid: time: missing unit in duration "10"`],
    [{ TTL: '10x' }, 500, `Session TTL '10x' invalid: time: unknown unit "x" in duration "10x"`],
    [{ ttl: '5s' }, 500, `Invalid Session TTL '5000000000', must be between [10s=24h0m0s]`],
    [{ TTL: '25h' }, 500, `Invalid Session TTL '90000000000000', must be between [10s=24h0m0s]`],
    [{ Behavior: 'x' }, 500, `Invalid Behavior setting 'x'`],
    [{ Node: 'zz' }, 500, 'apply failed: Missing node registration'],
    [{ Node: '' }, 500, 'Must provide Node'],
    [{ NodeChecks: ['zz'] }, 500, `apply failed: Missing check 'zz' registration`],
    [{ Checks: ['bad'] }, 500, `apply failed: Check 'bad' is in critical state`],
    [{ LockDelay: 'x' }, 400, 'Request decode failed: time: invalid duration "x"'],
    [{ LockDelay: true }, 400, 'Request decode failed: time: invalid duration "true"'],
    ['{"LockDelay":1e999}', 400, 'Request decode failed: time: invalid duration "Infinity"'],
    [
      `{"LockDelay":${'9'.repeat(30)}}`,
      400,
      `Request decode failed: time: missing unit in duration "${'9'.repeat(30)}"`,
    ],
    [
      '{"Name":{"a":12345678901234567890}}',
      400,
      expect.stringContaining('Name: expected a string') as string,
    ],
    ['{', 400, 'Request decode failed: unexpected EOF'],
  ])('%j', async (body, status, text) => {
    expect(await create(body)).toMatchObject({ status, text })
  })
})

test('unknown fields are accepted, and null is ignored', async () => {
  expect(await made({ Bogus: 1, ID: 'x' })).toMatchObject({ ID: id })
  await ask(api, `PUT /v1/session/destroy/${id}`)
  expect(await made('null')).toMatchObject({ Behavior: 'release' })
})

test('it is renewed as long as it is there', async () => {
  await create({ TTL: '10s' })
  expect(await ask(api, `PUT /v1/session/renew/${id}`)).toMatchObject({ status: 200, json: [{ TTL: '10s' }] })
  expect(world.registry.asked).toEqual([`renew ${id}`])
  expect(await ask(api, `PUT /v1/session/renew/${unknown}`)).toMatchObject({
    status: 404,
    text: `Session id '${unknown}' not found`,
  })
})

test('destroying a session always succeeds, even if it never existed', async () => {
  await create()
  for (const each of [id, unknown]) {
    expect(await ask(api, `PUT /v1/session/destroy/${each}`)).toMatchObject({ status: 200, text: 'true' })
  }
  for (const path of [`info/${id}`, 'list', 'node/näme', 'node/never']) {
    expect(await ask(api, `GET /v1/session/${encodeURI(path)}`)).toMatchObject({ status: 200, text: '[]' })
  }
})

test.each([
  ['GET /v1/session/info/zz', 200, '[]'],
  ['PUT /v1/session/destroy/none', 200, 'true'],
  ['PUT /v1/session/renew/short', 404, `Session id 'short' not found`],
  [`PUT /v1/session/renew/${'z'.repeat(36)}`, 404, `Session id '${'z'.repeat(36)}' not found`],
  ['PUT /v1/session/destroy/', 400, 'Missing session'],
  ['GET /v1/session/node/', 400, 'Missing node name'],
  [`PUT /v1/session/destroy/${id}?dc=other`, 500, 'No path to datacenter'],
])('%s is a %i: %s', async (line, status, text) => {
  expect(await ask(api, line)).toMatchObject({ status, text })
})

test('a blocking query for a node returns after changes to its sessions', async () => {
  const index = 11
  const waiting = ask(api, `GET /v1/session/node/${encodeURIComponent('näme')}?index=${index}`)
  await create({ Name: 'new' })
  expect(await waiting).toMatchObject({ json: [{ Name: 'new' }] })
})

describe('locks', () => {
  test('?acquire and ?release write the key with its holder', async () => {
    await create()
    expect((await ask(api, `PUT /v1/kv/a?acquire=${id}&flags=7`, { body: 'mine' })).text).toBe('true')
    expect((await ask(api, 'GET /v1/kv/a')).text).toBe(
      `[{"LockIndex":1,"Key":"a","Flags":7,"Value":"bWluZQ==","Session":"${id}","CreateIndex":13,"ModifyIndex":13}]`,
    )
    expect((await ask(api, `PUT /v1/kv/a?release=${unknown}`)).text).toBe('false')
    expect((await ask(api, `PUT /v1/kv/a?release=${id}`, { body: 'left' })).text).toBe('true')
    expect((await ask(api, 'GET /v1/kv/a')).json).toMatchObject([{ LockIndex: 1, Value: 'bGVmdA==' }])
  })

  test('the session is found by its id in any case', async () => {
    const session = aSession({ id: 'abcdefab-0000-4000-8000-000000000000', node: 'näme' })
    world.registry.apply({ type: 'create-session', session })
    const given = session.id.toUpperCase()
    expect((await ask(api, `PUT /v1/kv/a?acquire=${given}`)).text).toBe('true')
    expect((await ask(api, 'GET /v1/kv/a')).json).toMatchObject([{ Session: session.id }])
    expect((await ask(api, `PUT /v1/kv/a?release=${given}`)).text).toBe('true')
    const lock = [{ KV: { Verb: 'lock', Key: 'a', Session: given } }]
    expect((await ask(api, 'PUT /v1/txn', { body: lock })).status).toBe(200)
    const end = [{ Session: { Verb: 'delete', Session: { ID: given } } }]
    await ask(api, 'PUT /v1/txn', { body: end })
    expect((await ask(api, `GET /v1/session/info/${given}`)).json).toEqual([])
  })

  test.each([
    ['acquire=', 500, 'raft apply failed: missing session'],
    ['release=', 500, 'raft apply failed: missing session'],
    ['acquire=zz', 500, 'raft apply failed: invalid session "zz"'],
    [`acquire=${unknown}`, 500, `raft apply failed: invalid session "${unknown}"`],
    ['cas=0&acquire=x', 400, 'Conflicting flags: acquire=x&cas=0'],
  ])('PUT ?%s is a %i: %s', async (query, status, text) => {
    expect(await ask(api, `PUT /v1/kv/a?${query}`)).toMatchObject({ status, text })
  })
})

test('a check of the type "session" is refused, and a stored one is named as the reason for a refusal', async () => {
  const Check = { Node: 'näme', CheckID: 'sess', Type: 'session', Definition: { SessionName: 'job' } }
  const refusal = {
    status: 400,
    text: expect.stringMatching(/'sess' has the type "session".*Use a TTL check/),
  }
  const body = { Node: 'näme', SkipNodeUpdate: true, Check }
  expect(await ask(api, 'PUT /v1/catalog/register', { body })).toMatchObject(refusal)
  expect(await ask(api, 'PUT /v1/txn', { body: [{ Check: { Verb: 'set', Check } }] })).toMatchObject(refusal)
  const checks = [aCheck({ id: 'sess', type: 'session', status: 'critical' })]
  world.registry.apply({
    type: 'register',
    node: aNode({ name: 'näme' }),
    skipNodeUpdate: true,
    service: undefined,
    checks,
  })
  expect(await create({ Name: 'job', NodeChecks: ['sess'] })).toMatchObject({
    status: 500,
    text: expect.stringMatching(
      /^apply failed: Check 'sess' is in critical state.*type "session".*Use a TTL check/,
    ),
  })
  const removal = [{ Check: { Verb: 'delete', Check } }]
  expect(await ask(api, 'PUT /v1/txn', { body: removal })).toMatchObject({ status: 200 })
})

test.each([{ Behavior: 'release' }, { Behavior: 'delete' }, { TTL: '0s' }, { TTL: '24h' }])(
  'a session may have %j',
  async (body) => {
    expect(await made(body)).toMatchObject(body)
  },
)

test.each(['create', `renew/${id}`])('%s is not executed in the wrong datacenter', async (verb) => {
  expect((await ask(api, `PUT /v1/session/${verb}?dc=elsewhere`)).status).toBe(500)
})

test.each([
  [{ done: true }, { status: 200, json: { ID: unknown } }],
  [{ refused: 'no node' }, { status: 500, text: 'apply failed: no node' }],
])('the retry of a creation that ended with %j gets the same reply', async (result, reply) => {
  const receipt = { position: 1, result, recordId: unknown }
  expect(await ask((request) => api({ ...request, receipt }), 'PUT /v1/session/create')).toMatchObject(reply)
})
