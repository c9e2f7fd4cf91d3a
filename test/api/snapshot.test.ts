import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { connect } from 'node:net'
import { Readable } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { openArchive } from '../../src/archive/read-archive.ts'
import { tarOf } from '../../src/archive/tar.ts'
import { ApiClient, type ApiResponse } from '../../src/api/client/client.ts'
import { startListener, type Listener } from '../../src/api/index.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { routes } from '../support/routes.ts'

let world = registryWorld()
let listener: Listener
let client: ApiClient

beforeEach(async () => {
  world = registryWorld()
  listener = await startListener(
    { routes, handler: world.api },
    { host: '127.0.13.2', port: 0, bodyBytesMax: 1_000 },
  )
  client = new ApiClient({ address: `127.0.13.2:${listener.address.port}` })
})
afterEach(() => listener.stop())

const write = (key: string, value: Buffer | string) => client.request('PUT', `/v1/kv/${key}`, { body: value })
const read = async (key: string): Promise<string> =>
  (await client.request('GET', `/v1/kv/${key}`, { query: 'raw' })).body.toString()
const save = async (): Promise<Buffer> => (await client.request('GET', '/v1/snapshot')).body
const restore = (body: Buffer): Promise<ApiResponse> => client.request('PUT', '/v1/snapshot', { body })

type Files = Map<string, Buffer>

function unpack(archive: Buffer): Files {
  const tar = (...args: string[]): Buffer => execFileSync('tar', args, { input: archive })
  const names = tar('-tzf', '-').toString().trim().split('\n')
  return new Map(names.map((name) => [name, tar('-xzOf', '-', name)]))
}

async function pack(files: Files, padding = Buffer.alloc(0)): Promise<Buffer> {
  const mtime = new Date(0)
  const entries = [...files].map(([name, bytes]) => ({ name, size: bytes.length, mtime, content: [bytes] }))
  return gzipSync(Buffer.concat([await buffer(tarOf(Readable.from(entries))), padding]))
}

test('a restore that announces no body is refused like an empty one', async () => {
  const socket = connect(listener.address.port, listener.address.host)
  socket.write('PUT /v1/snapshot HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n')
  const { status, body } = await restore(Buffer.alloc(0))
  const answer = await text(socket)
  expect(status).toBeGreaterThanOrEqual(400)
  expect(answer).toContain(`HTTP/1.1 ${status} `)
  expect(answer).toContain(body.toString())
})

test('an archive holds the state, its place in the log, and checksums as sha256sum writes them', async () => {
  await write('a', 'b')
  const reply = await client.request('GET', '/v1/snapshot')
  expect(reply).toMatchObject({
    status: 200,
    headers: {
      'content-type': 'application/x-gzip',
      'x-consul-index': '11',
      'x-consul-knownleader': 'true',
      'x-consul-lastcontact': '0',
    },
  })
  const files = unpack(reply.body)
  expect([...files.keys()]).toEqual(['meta.json', 'state.bin', 'SHA256SUMS'])
  expect(JSON.parse(String(files.get('meta.json')))).toEqual({
    Version: 1,
    ID: '1-11-0',
    Index: 11,
    Term: 1,
    Configuration: { Servers: [{ Suffrage: 0, ID: 'id-1', Address: '127.0.0.1:8300' }] },
    Size: files.get('state.bin')?.length,
  })
  const sum = createHash('sha256')
    .update(files.get('state.bin') as Buffer)
    .digest('hex')
  expect(String(files.get('SHA256SUMS'))).toContain(`${sum}  state.bin\n`)
})

test('a restored archive takes everything back to when it was saved', async () => {
  const random = Buffer.from(Array.from({ length: 999 }, (_, at) => (at * at) % 251))
  await write('a', 'before')
  for (let at = 0; at < 500; at += 1) await write(`many/${at}`, random)
  const archive = await save()
  expect(archive.length).toBeGreaterThan(1_000)
  await write('a', 'after')
  await write('new', 'x')
  expect(await restore(archive)).toMatchObject({ status: 200, body: Buffer.alloc(0) })
  expect(await read('a')).toBe('before')
  expect((await client.request('GET', '/v1/kv/new')).status).toBe(404)
})

test('a query that waits is answered when a snapshot is restored, also if its index went back', async () => {
  await write('a', 'before')
  const { content } = world.registry.snapshot()
  await write('a', 'after')
  const { index } = world.registry
  const waiting = ask(world.api, `GET /v1/kv/a?raw&index=${index}`)
  await world.registry.restore(Readable.from(content))
  const { headers, text } = await waiting
  expect(text).toBe('before')
  expect(Number(headers['X-Consul-Index'])).toBeLessThan(index)
})

test.each(['format=consul&consul-version=1.7', 'format=consul&consul-version=new', 'consul-version=1.12'])(
  'a snapshot with %s is refused with the remedy',
  async (query) => {
    const { status, body } = await client.request('GET', '/v1/snapshot', { query })
    expect([status, body.toString()]).toEqual([400, expect.stringContaining('such as 1.12')])
  },
)

test('an invalid archive is rejected with the reason, and nothing changes', async () => {
  await write('a', 'b')
  const good = await save()
  const files = unpack(good)
  const altered = Buffer.from(files.get('state.bin') as Buffer)
  altered[altered.length - 1] = 1
  const sums = files.get('SHA256SUMS') as Buffer
  const foreign = Buffer.from('81a94c617374496e646578', 'hex')
  const cases: [Buffer, string][] = [
    [Buffer.from('garbage'), 'failed to decompress snapshot: '],
    [Buffer.alloc(0), 'failed to decompress snapshot: unexpected EOF'],
    [good.subarray(0, 200), 'unexpected EOF'],
    [good.subarray(0, good.length - 60), 'failed to read snapshot file: '],
    [good.subarray(0, good.length - 4), 'unexpected EOF'],
    [await pack(new Map([...files, ['state.bin', altered]])), 'snapshot'],
    [
      await pack(new Map([...files, ['SHA256SUMS', Buffer.alloc(sums.length, '0')]])),
      'file missing for "meta.json"',
    ],
    [await pack(new Map([...files].slice(0, 2))), 'file missing for "meta.json"'],
    [await pack(new Map([...files, ['foo', foreign]])), 'unexpected file "foo" in snapshot'],
    [await pack(files, Buffer.alloc(2 ** 23)), 'unexpected data after the last file'],
    [await pack(new Map([['meta.json', Buffer.alloc(2 ** 20 + 1)]])), 'file "meta.json" is too long'],
    [gzipSync(Buffer.alloc(1_024, 'text')), 'archive/tar: invalid tar header'],
    [await pack(new Map([['foo', foreign], ...files])), 'unexpected file "foo" in snapshot'],
    [await pack(new Map([...files, ['state.bin', foreign]])), 'hash check failed'],
    [
      await pack(new Map([...files, ['state.bin', Buffer.from('text')]])),
      'it is not a snapshot of Proconsul or Consul',
    ],
  ]
  for (const [body, sentence] of cases) {
    const reply = await restore(body)
    expect(reply.body.toString()).toContain(sentence)
    expect(reply.status).toBeGreaterThanOrEqual(400)
  }
  expect(world.registry.state.restores).toBe(0)
  expect(await read('a')).toBe('b')
})

test('an archive is read from chunks of any length', async () => {
  await write('a', 'b')
  const archive = await save()
  const bytes = Array.from(archive, (_, at) => archive.subarray(at, at + 1))
  const { meta, state } = await openArchive(bytes)
  let size = 0
  for await (const chunk of state) size += chunk.length
  expect(size).toBe(meta.Size)
})

test.each([
  ['a size beyond 8 GiB', 'state.bin', 2 ** 40 + 1],
  ['a name beyond 100 bytes', `debug/${'n'.repeat(150)}.json`, 4_096],
])('%s is kept', async (_, name, size) => {
  const content = [Buffer.alloc(2_048), Buffer.alloc(2_048)]
  const start: Buffer[] = []
  for await (const chunk of tarOf(Readable.from([{ name, size, mtime: new Date(0), content }]))) {
    start.push(chunk)
    if (chunk === content[0]) break
  }
  const listing = spawnSync('tar', ['-tvf', '-'], { input: Buffer.concat(start), encoding: 'utf8' }).stdout
  expect(listing).toMatch(new RegExp(` ${size} .* ${name}\n`))
})
