/** Lists that are too long to be in memory at once. */
import { gunzipSync } from 'node:zlib'
import { afterEach, expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { startListener } from '../../src/api/index.ts'
import type { LocalRegistry } from '../support/local-registry.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { routes } from '../support/routes.ts'

const endings: (() => unknown)[] = []
afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

const keys = 5_000
const value = Buffer.alloc(4_000, 'x')

function set({ registry }: { readonly registry: LocalRegistry }, key: string): void {
  registry.state.apply(++registry.index, { type: 'kv-set', key, value, flags: 0, cas: undefined })
}

/** A server with 27 MB of keys, as base64. */
async function longWorld() {
  const world = registryWorld()
  for (let key = 0; key < keys; key++) set(world, `long/${key}`)
  const listener = await startListener({ routes, handler: world.api }, { host: '127.0.88.2', port: 0 })
  endings.push(() => listener.stop())
  const { host, port } = listener.address
  return { ...world, client: new ApiClient({ address: `http://${host}:${port}` }) }
}

/** Other agents receive it as a whole. */
const wholeAnswer = async ({ api }: Awaited<ReturnType<typeof longWorld>>, line: string, body = '') =>
  ask(api, line, { body })

test('clients and other agents receive the same long list, with the same headers', async () => {
  const world = await longWorld()
  const whole = await wholeAnswer(world, 'GET /v1/kv/long/?recurse')
  expect(whole.json).toHaveLength(keys)
  const { status, headers, body } = await world.client.request('GET', '/v1/kv/long/', { query: 'recurse' })
  expect([status, headers['content-length']]).toEqual([200, String(whole.body.length)])
  expect(headers).toMatchObject({
    'x-consul-index': whole.headers['X-Consul-Index'],
    'content-type': 'application/json',
  })
  expect(body.equals(whole.body)).toBe(true)
})

test('a long list is that of one moment, whatever changes while it is sent', async () => {
  const world = await longWorld()
  const whole = await wholeAnswer(world, 'GET /v1/kv/?recurse')
  const { headers, body } = await world.client.open('GET', '/v1/kv/', { query: 'recurse' })
  const chunks: Buffer[] = []
  for await (const chunk of body as AsyncIterable<Buffer>) {
    set(world, `long/new-${chunks.push(chunk)}`)
    world.registry.state.apply(++world.registry.index, {
      type: 'kv-delete',
      key: `long/${keys - chunks.length}`,
      recurse: false,
      cas: undefined,
    })
  }
  expect(headers['x-consul-index']).toBe(whole.headers['X-Consul-Index'])
  expect(Buffer.concat(chunks).equals(whole.body)).toBe(true)
})

test('a long list is compressed for clients that ask for it', async () => {
  const world = await longWorld()
  const whole = await wholeAnswer(world, 'GET /v1/kv/?recurse')
  const asked = { query: 'recurse', headers: { 'Accept-Encoding': 'gzip' } }
  const { headers, body } = await world.client.request('GET', '/v1/kv/', asked)
  expect(headers).toMatchObject({ 'content-encoding': 'gzip', 'transfer-encoding': 'chunked' })
  expect(gunzipSync(body).equals(whole.body)).toBe(true)
})

test('a transaction returns a long tree in its place between other keys', async () => {
  const world = await longWorld()
  set(world, 'short')
  const get = (Verb: string, Key: string): object => ({ KV: { Verb, Key } })
  const body = JSON.stringify([get('get', 'short'), get('get-tree', 'long/'), get('get', 'long/7')])
  const whole = await wholeAnswer(world, 'PUT /v1/txn', body)
  const { Results } = whole.json as { readonly Results: readonly { KV: { Key: string; Value: string } }[] }
  expect(Results).toHaveLength(keys + 2)
  expect([0, 1, keys + 1].map((at) => Results[at]?.KV.Key)).toEqual(['short', 'long/0', 'long/7'])
  expect(new Set(Results.map(({ KV }) => KV.Value))).toEqual(new Set([value.toString('base64')]))
  const { headers, body: sent } = await world.client.request('PUT', '/v1/txn', { body })
  expect(headers['content-length']).toBe(String(whole.body.length))
  expect(sent.equals(whole.body)).toBe(true)
})
