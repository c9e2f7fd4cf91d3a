import { describe, expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'

const KV = (Verb: string, Key: string, fields: object = {}): object => ({ KV: { Verb, Key, ...fields } })
const run = (body: object | string, query = '', { api } = registryWorld()) =>
  ask(api, `PUT /v1/txn${query}`, { body })
const readTail =
  ',"Index":0,"LastContact":0,"KnownLeader":true,"ConsistencyLevel":"","NotModified":false,"Backend":0,"ResultsFilteredByACLs":false}'

test('writes come back without their value, reads with it', async () => {
  const { status, text, appliedIndex } = await run([KV('set', 'a', { Value: 'eA==' }), KV('get', 'a')])
  const entry = (value: string): string =>
    `{"KV":{"LockIndex":0,"Key":"a","Flags":0,"Value":${value},"CreateIndex":11,"ModifyIndex":11}}`
  expect({ status, text, appliedIndex }).toEqual({
    status: 200,
    text: `{"Results":[${entry('null')},${entry('"eA=="')}],"Errors":null}`,
    appliedIndex: 11,
  })
})

test('flags of 64 bits are kept exactly, as the locks of other clients need it', async () => {
  const body = '[{"KV":{"Verb":"set","Key":"a","Flags":3304740253564472344}}]'
  expect((await run(body)).text).toContain('"Flags":3304740253564472344,')
})

test('a base64 value can have extra bits in its last character, as some programs write it', async () => {
  expect((await run([KV('set', 'a', { Value: 'eB==' }), KV('get', 'a')])).text).toContain('"Value":"eA=="')
})

test('if one fails nothing happens, and every failure is named', async () => {
  const world = registryWorld()
  const body = [KV('set', 'a'), KV('get', 'no'), KV('cas', 'a', { Index: 3 })]
  expect(await run(body, '', world)).toMatchObject({
    status: 409,
    text:
      `{"Results":null,"Errors":[{"OpIndex":1,"What":"key \\"no\\" doesn't exist"},` +
      '{"OpIndex":2,"What":"failed to set key \\"a\\", index is stale"}]}',
  })
  expect(world.registry.state.kv('a').run().value).toBeUndefined()
})

describe('one that only reads', () => {
  test('needs no log entry, returns its age, and supports the consistency modes', async () => {
    const world = registryWorld()
    const { index } = world.registry
    const reply = await run([KV('check-not-exists', 'a'), KV('get-tree', 'a')], '?stale', world)
    expect(reply).toMatchObject({ status: 200, text: `{"Results":[],"Errors":null${readTail}` })
    expect(reply.headers).toEqual({
      'Content-Type': 'application/json',
      'X-Consul-Knownleader': 'true',
      'X-Consul-Lastcontact': '0',
    })
    expect(world.registry.index).toBe(index)
    expect(world.registry.barriers).toEqual(['stale'])
  })

  test.each([
    [[KV('get', 'a')], false],
    [[], false],
    ['no transaction', false],
    [[KV('get', 'a'), KV('set', 'a')], true],
    [[{ Node: { Verb: 'get', Node: { Node: 'a' } } }], false],
    [[{ Service: { Verb: 'delete', Node: 'a', Service: { ID: 'b', Service: 'b' } } }], true],
  ])('is answered by any server: %j: %s', (body, needsLeader) => {
    const bytes = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body))
    const cancellation = new Cancellation()
    const request = {
      method: 'PUT',
      namespace: 'default',
      path: '/v1/txn',
      query: '',
      headers: {},
      body: bytes,
      cancellation,
    }
    expect(isForLeader(request)).toBe(needsLeader)
  })
})

test('nodes, services and checks are shown as elsewhere', async () => {
  const body = [
    { Node: { Verb: 'set', Node: { Node: 'x1', Address: '10.0.0.1', Meta: { a: 'b' } } } },
    { Service: { Verb: 'set', Node: 'x1', Service: { Service: 'web', Port: 80 } } },
    { Check: { Verb: 'set', Check: { Node: 'x1', Name: 'c', Status: 'passing', ServiceID: 'web' } } },
    { Check: { Verb: 'set', Check: { Node: 'x1', Name: 'd' } } },
  ]
  expect((await run(body)).json).toMatchObject({
    Results: [
      { Node: { Node: 'x1', Address: '10.0.0.1', Datacenter: 'dc1', Meta: { a: 'b' }, CreateIndex: 11 } },
      { Service: { ID: 'web', Service: 'web', Port: 80, Weights: { Passing: 1, Warning: 1 } } },
      { Check: { Node: 'x1', CheckID: 'c', Status: 'passing', ServiceName: 'web', ServiceTags: [] } },
      { Check: { CheckID: 'd', Status: 'critical', ServiceTags: null } },
    ],
  })
})

test.each<[string, object | string, number, string]>([
  ['no list', '{"a":1}', 400, 'Failed to parse body'],
  ['nothing', '', 400, 'Failed to parse body: EOF'],
  ['an unknown field', [{ KV: { Bogus: 1 } }], 400, 'Failed to parse body: json: unknown field "Bogus"'],
  [
    'no base 64',
    [KV('set', 'a', { Value: '%%%' })],
    400,
    'Failed to parse body: illegal base64 data at input byte 0',
  ],
  [
    'too many operations',
    Array.from({ length: 129 }, () => KV('get', 'a')),
    413,
    'Transaction contains too many operations (129 > 128)',
  ],
  [
    'a large value',
    [KV('set', 'a', { Value: Buffer.alloc(1_001).toString('base64') })],
    413,
    'Value for key "a" is too large (1001 > 1000 bytes)',
  ],
  ['a large body', 'x'.repeat(524_289), 413, 'Request body too large, max size: 524288 bytes'],
  ['no key', [KV('set', '')], 409, '{"Results":null,"Errors":[{"OpIndex":0,"What":"Must provide key"}]}'],
  ['no key to read', [KV('get', '')], 409, `"What":"Must provide key"}]${readTail}`],
  ['no node', [{ Node: { Verb: 'set', Node: {} } }], 409, 'Must provide node'],
  ['a bad id', [{ Node: { Verb: 'set', Node: { Node: 'a', ID: 'b' } } }], 409, 'Bad node ID: uuid string'],
  [
    'no service name',
    [{ Service: { Verb: 'set', Node: 'a', Service: { ID: 'b' } } }],
    409,
    'Must provide service name with ID',
  ],
])('%s is rejected with the message that clients expect', async (_, body, status, text) => {
  const reply = await run(body)
  expect({ status: reply.status, text: reply.text }).toEqual({ status, text: expect.stringContaining(text) })
})
