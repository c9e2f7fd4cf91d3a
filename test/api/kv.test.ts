import { performance } from 'node:perf_hooks'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { ask, registryWorld } from '../support/api-world.ts'

test('a key is shown with the fields, the order and the exact flags of Consul', async () => {
  const { api } = registryWorld()
  expect(await ask(api, 'PUT /v1/kv/a?flags=18446744073709551615', { body: 'v' })).toMatchObject({
    status: 200,
    text: 'true',
    headers: { 'Content-Type': 'application/json' },
    appliedIndex: 11,
  })
  const { status, text, headers } = await ask(api, 'GET /v1/kv/a')
  expect(status).toBe(200)
  expect(text).toBe(
    '[{"LockIndex":0,"Key":"a","Flags":18446744073709551615,"Value":"dg==","CreateIndex":11,"ModifyIndex":11}]',
  )
  expect(headers).toEqual({
    'Content-Type': 'application/json',
    'X-Consul-Index': '11',
    'X-Consul-Knownleader': 'true',
    'X-Consul-Lastcontact': '0',
    'X-Consul-Effective-Consistency': 'leader',
    'X-Consul-Query-Backend': 'blocking-query',
  })
})

test('an empty value is null, and an empty body with ?raw', async () => {
  const { api } = registryWorld()
  await ask(api, 'PUT /v1/kv/empty')
  expect((await ask(api, 'GET /v1/kv/empty')).text).toContain('"Value":null')
  expect(await ask(api, 'GET /v1/kv/empty?raw')).toMatchObject({ status: 200, text: '' })
})

test('raw gives the bytes as they were stored, in a sandbox for browsers', async () => {
  const { api } = registryWorld()
  const body = Buffer.from([0, 255, 128, 10])
  await ask(api, 'PUT /v1/kv/a', { body })
  const reply = await ask(api, 'GET /v1/kv/a?raw')
  expect(reply.body.equals(body)).toBe(true)
  expect(reply.headers).toMatchObject({
    'Content-Type': 'text/plain',
    'X-Content-Type-Options': 'nosniff',
    'Content-Security-Policy': 'sandbox',
  })
})

test('keys with slashes, spaces and letters of any script come back as they were written', async () => {
  const { api } = registryWorld()
  const key = 'a/b c/é"\\ü/'
  await ask(api, `PUT /v1/kv/${encodeURIComponent(key)}`, { body: 'x' })
  expect((await ask(api, 'GET /v1/kv/a/?recurse')).json).toMatchObject([{ Key: key }])
})

test('a missing key returns 404 with an index to wait for, except for the list of all keys', async () => {
  const { api } = registryWorld()
  for (const target of ['nope', 'nope?raw', 'nope?keys', 'nope?recurse', '?recurse']) {
    const { status, text, headers } = await ask(api, `GET /v1/kv/${target}`)
    expect([target, status, text, headers['X-Consul-Index']]).toEqual([target, 404, '', '1'])
  }
  expect(await ask(api, 'GET /v1/kv/?keys')).toMatchObject({ status: 200, json: [] })
})

test('keys are cut after the separator beyond the prefix, whichever way it is spelled', async () => {
  const { api } = registryWorld()
  for (const key of ['f/1', 'f/2/x', 'f/2/y', 'g']) await ask(api, `PUT /v1/kv/${key}`, { body: 'x' })
  expect((await ask(api, 'GET /v1/kv/?keys')).json).toEqual(['f/1', 'f/2/x', 'f/2/y', 'g'])
  expect((await ask(api, 'GET /v1/kv/f/?keys&separator=/')).json).toEqual(['f/1', 'f/2/'])
  expect((await ask(api, 'GET /v1/kv/?keys&seperator=/')).json).toEqual(['f/', 'g'])
  expect((await ask(api, 'GET /v1/kv/f/2?recurse')).json).toMatchObject([{ Key: 'f/2/x' }, { Key: 'f/2/y' }])
})

test('compare-and-set only replaces the version that the caller has read', async () => {
  const { api } = registryWorld()
  const steps = [
    ['PUT /v1/kv/a?cas=0', 'true'],
    ['PUT /v1/kv/a?cas=0', 'false'],
    ['PUT /v1/kv/a?cas=11', 'true'],
    ['PUT /v1/kv/a?cas=11', 'false'],
    ['DELETE /v1/kv/a?cas=0', 'false'],
    ['DELETE /v1/kv/a?cas=13', 'true'],
    ['DELETE /v1/kv/a', 'true'],
    ['DELETE /v1/kv/a?cas=0', 'true'],
  ] as const
  for (const [number, [line, expected]] of steps.entries()) {
    expect([line, (await ask(api, line, { body: String(number) })).text]).toEqual([line, expected])
  }
})

test('a value at the limit is taken, a larger one is 413', async () => {
  const { api } = registryWorld()
  expect((await ask(api, 'PUT /v1/kv/a', { body: Buffer.alloc(1_000) })).status).toBe(200)
  const { status, text } = await ask(api, 'PUT /v1/kv/a', { body: Buffer.alloc(1_001) })
  expect([status, text]).toEqual([
    413,
    'Request body(1001 bytes) too large, max size: 1000 bytes. See limits.kv_max_value_size.',
  ])
})

const numberText = 'strconv.ParseUint: parsing'
test.each([
  ['GET /v1/kv/', 400, 'Missing key name'],
  ['PUT /v1/kv/', 400, 'Missing key name'],
  ['DELETE /v1/kv/', 400, 'Missing key name'],
  ['PUT /v1/kv/a?cas=x', 500, `${numberText} "x": invalid syntax`],
  ['PUT /v1/kv/a?cas=', 500, `${numberText} "": invalid syntax`],
  [
    'PUT /v1/kv/a?flags=18446744073709551616',
    500,
    `${numberText} "18446744073709551616": value out of range`,
  ],
  ['PUT /v1/kv/a?cas=1&acquire=b&z=3&a=%20x', 400, 'Conflicting flags: a=+x&acquire=b&cas=1&z=3'],
  ['DELETE /v1/kv/a?cas=0&recurse', 400, 'Conflicting flags: cas=0&recurse='],
  ['PUT /v1/kv/a?acquire=b', 500, 'raft apply failed: invalid session "b"'],
  ['PUT /v1/kv/a?dc=x', 500, 'No path to datacenter'],
  ['GET /v1/kv/%ff', 404, ''],
  ['GET /v1/kv/%ff%zz', 400, 'Bad Request: invalid percent-encoding in the path %ff%zz'],
  ['PUT /v1/kv/%ff', 400, 'Bad Request: invalid percent-encoding in the path %ff'],
  ['DELETE /v1/kv/%ff', 400, 'Bad Request: invalid percent-encoding in the path %ff'],
  ['PUT /v1/kv/a%zz', 400, 'Bad Request: invalid percent-encoding in the path a%zz'],
])('%s fails with %i', async (line, status, text) => {
  const reply = await ask(registryWorld().api, line, { body: 'x' })
  expect([reply.status, reply.text]).toEqual([status, text])
})

const strange = [
  '/a',
  'a//b',
  '//',
  ' a',
  'a ',
  'a/../b',
  '..',
  'a%2e%2e%2fb',
  '%',
  'a?b',
  'a#b',
  'x'.repeat(9_000),
]

test.each(strange)('the key %j is kept under its own name', async (key) => {
  const { api } = registryWorld()
  await ask(api, 'PUT /v1/kv/a/b', { body: 'other' })
  const path = `/v1/kv/${encodeURIComponent(key)}`
  expect(await ask(api, `PUT ${path}`, { body: 'x' })).toMatchObject({ status: 200, text: 'true' })
  expect((await ask(api, `GET ${path}`)).json).toMatchObject([{ Key: key, Value: 'eA==' }])
  expect(await ask(api, `DELETE ${path}`)).toMatchObject({ status: 200, text: 'true' })
  expect((await ask(api, 'GET /v1/kv/?keys')).json).toEqual(['a/b'])
})

describe('where names are checked', () => {
  test.each([
    ['%2Fa', `key "/a" must not begin with a '/'`],
    ['%20a', 'key " a" must not begin or end with a space'],
    ['a%20', 'key "a " must not begin or end with a space'],
    ['a%2F..%2Fb', `key "a/../b" must not have '..' between slashes`],
    ['a%252e%252e%252fb', 'key "a%2e%2e%2fb" must not have encoded dots or slashes in it'],
  ])('%s is rejected', async (key, reason) => {
    const reply = await ask(registryWorld({ checksKeyNames: true }).api, `PUT /v1/kv/${key}`, { body: 'x' })
    expect(reply).toMatchObject({
      status: 400,
      text: `${reason}; set disable_kv_key_validation = true to allow it`,
    })
  })

  test('names that only look like a way out are fine', async () => {
    const { api } = registryWorld({ checksKeyNames: true })
    for (const key of ['a..b', '..a', 'a%25', 'v1.2', 'a:b', 'x/...']) {
      expect([key, (await ask(api, `PUT /v1/kv/${key}`, { body: 'x' })).status]).toEqual([key, 200])
    }
  })
})

test('a long list leaves room for others while it is put together', async () => {
  const { api, registry } = registryWorld()
  const count = 60_000
  for (let at = 0; at < count; at++) {
    const key = `a/${at % 5}/${at}`
    registry.state.apply(++registry.index, {
      type: 'kv-set',
      key,
      value: Buffer.alloc(0),
      flags: 0,
      cas: undefined,
    })
  }
  // Each step takes a microsecond, so that the number of pauses does not depend on the machine's speed.
  let nowMs = performance.now()
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 0.001))
  onTestFinished(() => clock.mockRestore())
  for (const [question, rows] of [
    ['?keys', count],
    ['?recurse', count],
    ['a/?keys&separator=/', 5],
  ] as const) {
    let turns = 0
    let isDone = false
    const others = (): void => {
      turns += 1
      if (!isDone) setImmediate(others)
    }
    others()
    const { json, headers } = await ask(api, `GET /v1/kv/${question}`)
    isDone = true
    expect(json).toHaveLength(rows)
    expect(Number(headers['X-Consul-Index'])).toBe(registry.index)
    if (rows === count) expect(turns, question).toBeGreaterThan(count / 5_000)
  }
})

test('?ttl= is ignored, as in Consul, because programs may send it', async () => {
  const { api } = registryWorld()
  expect(await ask(api, 'PUT /v1/kv/a?ttl=2s', { body: 'v' })).toMatchObject({ status: 200, text: 'true' })
  expect(await ask(api, 'GET /v1/kv/a?raw')).toMatchObject({ status: 200, text: 'v' })
})
