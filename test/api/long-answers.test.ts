/** Lists that are too long to be in memory at once. */
import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { afterEach, expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { startListener } from '../../src/api/index.ts'
import { encodedReply } from '../../src/api/replies.ts'
import { encodePages, encodeRows, wholeOf } from '../../src/consul-json/encode.ts'
import { apiRequest, type ApiHandler } from '../../src/ports/request.ts'
import { tokens } from '../support/access-control.ts'
import type { LocalRegistry } from '../support/local-registry.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { classify, routes } from '../support/routes.ts'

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
  expect([status, headers['transfer-encoding']]).toEqual([200, 'chunked'])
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
  expect(headers['transfer-encoding']).toBe('chunked')
  expect(sent.equals(whole.body)).toBe(true)
})

test.each([{}, { 'Accept-Encoding': 'gzip' }])(
  'a client notices an error within a long list: %o',
  async (headers) => {
    const rows = Array.from({ length: 30 }, (_, at) => at)
    const rowText = (row: number): string => {
      if (row === 25) throw new Error('broken')
      return JSON.stringify('x'.repeat(1_000_000))
    }
    const handler: ApiHandler = async (request) => encodedReply(request, await encodeRows(rows, rowText), {})
    const listener = await startListener({ handler, routes }, { host: '127.0.88.2', port: 0 })
    endings.push(() => listener.stop())
    const client = new ApiClient({ address: `http://127.0.88.2:${listener.address.port}` })
    const { status, body } = await client.open('GET', '/v1/kv/', { query: 'recurse', headers })
    expect(status).toBe(200)
    await expect(buffer(body)).rejects.toThrow('aborted')
  },
)

test('the header about hidden rows also covers the end of a long list', async () => {
  const rules = 'key_prefix "" { policy = "read" } key "z" { policy = "deny" }'
  const world = registryWorld({}, tokens({ reader: rules }).access)
  for (let key = 0; key < keys; key++) set(world, `long/${key}`)
  const request = {
    ...apiRequest('GET', '/v1/kv/?recurse'),
    headers: { 'x-consul-token': 'reader' },
    caller: {},
  }
  const isFiltered = async (): Promise<boolean> => {
    const { headers, stream } = await world.api(classify(request))
    expect(stream).toBeDefined()
    return 'X-Consul-Results-Filtered-By-Acls' in headers
  }
  expect(await isFiltered()).toBe(false)
  set(world, 'z')
  expect(await isFiltered()).toBe(true)
})

/** Encodes 20 pages of 1,000 texts, and counts the visits. */
async function encodeCounting(lengthOf: (row: number) => number) {
  const counts = { rows: 0, pages: 0 }
  const pages = {
    rowsMax: 20_000,
    *[Symbol.iterator]() {
      for (let page = 0; page < 20; page++) {
        counts.pages++
        yield Array.from({ length: 1_000 }, (_, at) => page * 1_000 + at)
      }
    },
  }
  const encoded = await encodePages(pages, (row) => {
    counts.rows++
    return `"${'x'.repeat(lengthOf(row))}"`
  })
  expect(JSON.parse((await wholeOf(encoded)).toString())).toHaveLength(20_000)
  return { ...counts, isWhole: Buffer.isBuffer(encoded) }
}

test('only the beginning and a sample of a long list are encoded twice', async () => {
  const { isWhole, rows } = await encodeCounting(() => 1_000)
  expect(isWhole).toBe(false)
  expect(rows).toBeLessThan(22_000)
})

test('a list that clearly fits is visited once', async () => {
  expect(await encodeCounting(() => 100)).toMatchObject({ isWhole: true, pages: 20, rows: 20_000 })
})

test.each([
  ['a few large rows', (row: number) => (row < 4 ? 500_000 : 10)],
  ['long rows at the beginning', (row: number) => (row < 5_000 ? 1_500 : 10)],
])('%s do not keep a short list from being shared', async (_, lengthOf) => {
  expect(await encodeCounting(lengthOf)).toMatchObject({ isWhole: true })
})

test('a long list that the sample misses is not kept in memory either', async () => {
  expect(await encodeCounting((row) => (row % 100 === 1 ? 100_000 : 10))).toMatchObject({ isWhole: false })
})
