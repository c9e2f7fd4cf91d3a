/** Requests are typed by the API description. The type check fails if one of the mistakes here compiles. */
import { expect, expectTypeOf, onTestFinished, test } from 'vitest'
import type { Endpoints } from '../sdk/src/api/endpoints.ts'
import type * as Api from '../sdk/src/gen/api.ts'
import { Client, type Read, type Session } from '../sdk/src/index.ts'
import { urlOf } from '../sdk/src/transport/request.ts'
import type { AgentApi } from '../src/cli/agent-api.ts'
import { jsonIn, type AskRegistry } from '../src/features/kubernetes/registry.ts'
import { apiCall } from '../src/ports/request.ts'
import { RecordedAgent } from './cli/fake-environment.ts'

export async function inTheSdk(group: Endpoints, client: Client): Promise<unknown> {
  const options = {}
  const [node] = await group.read('GET /v1/catalog/nodes', { options })
  expectTypeOf(node).toEqualTypeOf<Api.Node | undefined>()
  return [
    // @ts-expect-error no such path
    group.read('GET /v1/catalog/nods', { options }),
    // @ts-expect-error no such parameter
    group.read('GET /v1/catalog/nodes', { query: { filtr: '' }, options }),
    // @ts-expect-error no such field in the request
    group.write('PUT /v1/session/create', { body: { Ttl: '10s' }, options }),
    // @ts-expect-error no such field in the response
    node?.Adress,
    // @ts-expect-error the route has another response
    group.read('GET /v1/catalog/nodes', { options }) satisfies Read<readonly Session[]>,
    // @ts-expect-error no such field in a program's request
    client.agent.registerService({ Name: 'web', Prot: 80 }),
  ]
}

export async function inACommand(api: AgentApi): Promise<unknown> {
  const path = { key: 'a' }
  expectTypeOf(await api.call('GET /v1/kv/{key}?keys', { path })).toEqualTypeOf<string[]>()
  return [
    // @ts-expect-error no such path
    api.call('GET /v1/agent/slef'),
    // @ts-expect-error the path needs its key
    api.call('GET /v1/kv/{key}'),
    // @ts-expect-error no such parameter
    api.call('GET /v1/kv/{key}', { path, query: { recursive: true } }),
    // @ts-expect-error agents ignore this parameter without a value
    api.call('GET /v1/agent/members', { query: { wan: true } }),
    // @ts-expect-error no such field in the request
    api.call('PUT /v1/acl/policy', { body: { Name: 'a', Rule: '' } }),
    // @ts-expect-error no such field in the response
    (await api.call('GET /v1/agent/self')).Config.Node,
    // @ts-expect-error the response has no JSON
    api.call('PUT /v1/agent/reload'),
  ]
}

export async function inTheAgent(ask: AskRegistry): Promise<unknown> {
  return [
    // @ts-expect-error no such path
    apiCall('GET /v1/status/leaders'),
    // @ts-expect-error no such parameter
    urlOf('GET /v1/catalog/overrides', { query: { serviceId: 'a' } }),
    // @ts-expect-error a required parameter is missing
    urlOf('GET /v1/connect/intentions/match', { query: { by: 'source' } }),
    // @ts-expect-error no such field in the request
    ask('PUT /v1/txn', { body: [{ KV: { Verb: 'get', Key: 'a', Indx: 1 } }] }),
    // @ts-expect-error no such field in the response
    jsonIn(await ask('PUT /v1/session/create')).Id,
  ]
}

test('names are encoded, and keys keep their slashes unless servers would clean the path', () => {
  expect(urlOf('GET /v1/catalog/node/{node}', { path: { node: 'a/b c' } })).toBe('/v1/catalog/node/a%2Fb%20c')
  expect(urlOf('GET /v1/kv/{key}', { path: { key: 'a/b c' } })).toBe('/v1/kv/a/b%20c')
  expect(urlOf('GET /v1/kv/{key}', { path: { key: 'a/../b' } })).toBe('/v1/kv/a%2F%2E%2E%2Fb')
  expect(
    urlOf('GET /v1/acl/templated-policy/name/{name}', { path: { name: { encoded: 'builtin/dns' } } }),
  ).toBe('/v1/acl/templated-policy/name/builtin/dns')
})

test('a flag has no value, a list repeats its parameter, and only enable is sent as false', () => {
  const query = { passing: true, tag: ['a', 'b&c'], stale: false, near: undefined }
  expect(urlOf('GET /v1/health/service/{service}', { path: { service: 'web' }, query })).toBe(
    '/v1/health/service/web?passing&tag=a&tag=b%26c',
  )
  expect(urlOf('GET /v1/kv/{key}?keys', { path: { key: '' }, query: { separator: '/' } })).toBe(
    '/v1/kv/?keys&separator=%2F',
  )
  expect(urlOf('PUT /v1/agent/maintenance', { query: { enable: false } })).toBe(
    '/v1/agent/maintenance?enable=false',
  )
})

test("an agent's request sends records as JSON, and the value of a key as it is", () => {
  const session = apiCall('PUT /v1/session/create', { query: { ns: 'dev' }, body: { TTL: '10s' } })
  expect(session).toMatchObject({ method: 'PUT', path: '/v1/session/create', query: 'ns=dev' })
  expect(String(session.body)).toBe('{"TTL":"10s"}')
  expect(String(apiCall('PUT /v1/kv/{key}', { path: { key: 'a' }, body: 'text' }).body)).toBe('text')
})

test('the SDK gives wan a value, without which agents ignore it', async () => {
  const requests = ['GET /v1/agent/members?wan=1', 'PUT /v1/agent/join/a?wan=1']
  const agent = new RecordedAgent(Object.fromEntries(requests.map((each) => [each, [200, []]])))
  await agent.start()
  onTestFinished(() => agent.stop())
  const client = new Client({ address: agent.address, token: '' })
  await client.agent.members({ wan: true })
  await client.agent.join('a', { wan: true })
  expect(agent.asked).toEqual(requests)
})
