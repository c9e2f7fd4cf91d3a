/** Counts in requests have limits, which are checked before anything is built. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { jsonExcess, jsonLimits } from '../../src/formats/json-limits.ts'
import { decodeTrusted, list, text } from '../../src/records/decode.ts'
import { readValue } from '../../src/formats/msgpack/value.ts'
import { aclWorld } from '../support/acl-world.ts'
import { agentWorld } from '../support/agent-world.ts'
import { ask, registryWorld } from '../support/api-world.ts'

const many = (count: number, item: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => item(at)).join()
const registration = (fields: string): string => `{"Node":"a","Address":"10.0.0.1",${fields}}`
const service = (fields: string): string => registration(`"Service":{"Service":"web",${fields}}`)
const nested = (depth: number): string => `${'{"a":'.repeat(depth)}{}${'}'.repeat(depth)}`

test.each([
  ['Checks has more than 16384 entries', () => registration(`"Checks":[${many(1_300_000, () => '{}')}]`)],
  ['Service.Tags has more than 16384 entries', () => service(`"Tags":[${many(16_385, () => '""')}]`)],
  [
    'Service.Meta has more than 4096 entries',
    () => service(`"Meta":{${many(200_000, (at) => `"${at}":""`)}}`),
  ],
  [
    'Service.Proxy.Config is nested more than 128 levels deep',
    () => service(`"Proxy":{"Config":${nested(5_000)}}`),
  ],
  ['Service.Port has more than 512 digits', () => service(`"Port":${'9'.repeat(3_000_000)}`)],
  [
    'the JSON has more than 262144 values',
    () => registration(`"Locality":[${many(100, () => `[${many(5_000, () => '0')}]`)}]`),
  ],
])('a registration is refused because %s', async (reason, body) => {
  const reply = await ask(registryWorld().api, 'PUT /v1/catalog/register', { body: body() })
  expect([reply.status, reply.text]).toEqual([400, expect.stringContaining(reason)])
})

test.each([
  'PUT /v1/session/create',
  'PUT /v1/catalog/deregister',
  'POST /v1/query',
  'PUT /v1/txn',
  'PUT /v1/coordinate/update',
])('%s has the same limits', async (line) => {
  const reply = await ask(registryWorld().api, line, { body: `[${many(20_000, () => '{}')}]` })
  expect([reply.status, reply.text]).toEqual([400, expect.stringContaining('more than 16384 entries')])
})

test('an agent refuses a service with more checks than it should run', async () => {
  const body = `{"Name":"web","Checks":[${many(1_025, () => '{"TTL":"1h"}')}]}`
  const reply = await ask(await agentWorld(), 'PUT /v1/agent/service/register', { body })
  expect([reply.status, reply.text]).toEqual([400, expect.stringContaining('at most 1024')])
})

test.each([
  ['PUT /v1/acl/policy', 'at most 1048576', () => ({ Name: 'p', Rules: 'a{}'.repeat(400_000) })],
  ['PUT /v1/acl/policy', 'exceeded max depth', () => ({ Name: 'p', Rules: nested(5_000) })],
  ['POST /v1/acl/login', 'at most 131072', () => ({ AuthMethod: 'm', BearerToken: 'e30'.repeat(50_000) })],
])('%s limits the document inside its body: %s', async (line, reason, body) => {
  const reply = await aclWorld().ask(line, body())
  expect([reply.status, reply.text]).toEqual([400, expect.stringContaining(reason)])
})

test.each([
  'POST /v1/acl/login',
  'POST /v1/acl/oidc/auth-url',
  'POST /v1/acl/oidc/callback',
  'PUT /v1/acl/bootstrap',
  'POST /v1/internal/acl/authorize',
  'POST /v1/internal/acl/explain',
])('%s needs no rights, and takes only a body with few values', async (line) => {
  const reply = await aclWorld().ask(line, { Meta: Array.from({ length: 10_000 }, () => 0) })
  expect([reply.status, reply.text]).toEqual([400, expect.stringContaining('more than 8192 values')])
})

test('a registration at the limits is stored', async () => {
  const { api, registry } = registryWorld()
  const checks = many(jsonLimits.listItems, (at) => `{"Name":"${at}"}`)
  const meta = many(jsonLimits.objectMembers, (at) => `"${at}":""`)
  const body = registration(`"NodeMeta":{${meta}},"Checks":[${checks}]`)
  expect((await ask(api, 'PUT /v1/catalog/register', { body })).status).toBe(200)
  expect(registry.state.nodeChecks('a').run().value).toHaveLength(jsonLimits.listItems)
})

test('thousands of tags in a query are matched against thousands of an instance', async () => {
  const { api } = registryWorld()
  const tags = Array.from({ length: jsonLimits.listItems }, (_, at) => `Tag${at}`)
  await ask(api, 'PUT /v1/catalog/register', { body: service(`"Tags":${JSON.stringify(tags)}`) })
  const query = tags.map((tag) => `tag=${tag.toUpperCase()}`).join('&')
  expect((await ask(api, `GET /v1/health/service/web?${query}`)).json).toHaveLength(1)
  expect((await ask(api, `GET /v1/health/service/web?${query}&tag=other`)).json).toEqual([])
})

test('what strings contain, and what follows the first value, does not count', async () => {
  const noise = fc.array(fc.constantFrom('"', '\\', '[', '{', ',', ']', '9'), { minLength: 1, maxLength: 6 })
  const property = fc.property(noise, (characters) => {
    const json = JSON.stringify({ text: characters.join('').repeat(17_000) })
    expect(jsonExcess(Buffer.from(json + '['.repeat(200)))).toBeUndefined()
    expect(jsonExcess(Buffer.from(`[${json},${nested(200)}]`))).toContain('exceeded max depth')
  })
  await fc.assert(property, { numRuns: 30, seed: 1 })
})

test('configuration files and stored data have no such limits', () => {
  expect(decodeTrusted(Buffer.from(`[${many(20_000, () => '""')}]`), list(text), '')).toHaveLength(20_000)
})

test('msgpack with too many entries is refused before they are read', () => {
  const header = Buffer.of(0xdd, 0, 0x70, 0, 0)
  const reader = new Reader(Buffer.concat([header, Buffer.alloc(0x70_0000, 0x80)]))
  expect(() => readValue(reader)).toThrow('more than 262144 entries')
  expect(reader.offset).toBe(header.length)
})

test('msgpack maps within the keys of maps cannot double their size with each level', () => {
  const keysInKeys = (depth: number): Reader =>
    new Reader(Buffer.concat([Buffer.alloc(depth, 0x81), Buffer.of(0xa1, 0x22), Buffer.alloc(depth, 0xc0)]))
  expect(Object.keys(readValue(keysInKeys(2)) as object)).toEqual(['{"\\"":null}'])
  expect(() => readValue(keysInKeys(40))).toThrow('nested too deeply')
})
