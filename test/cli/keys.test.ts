/** Commands about keys against a real registry: whatever a key is called, nothing is lost or reported that was not done. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { startListener, type Listener } from '../../src/api/http/listener.ts'
import type { ApiConfig } from '../../src/config/config.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { runWith } from './fake-environment.ts'
import { routes } from '../support/routes.ts'

let listener: Listener
let world: ReturnType<typeof registryWorld>

async function serve(settings: Partial<ApiConfig> = {}): Promise<void> {
  world = registryWorld(settings)
  listener = await startListener({ routes, handler: world.api }, { host: '127.0.0.1', port: 0 })
}
beforeEach(() => serve())
afterEach(() => listener.stop())

const kv = (...argv: string[]) => {
  const address = `127.0.0.1:${listener.address.port}`
  return runWith(['kv', ...argv], { environment: { CONSUL_HTTP_ADDR: address } })
}
const keys = async (): Promise<unknown> => (await ask(world.api, 'GET /v1/kv/?keys')).json

test.each(['shop//url', 'a/../b', './a', 'a/..', 'x///', 'a%2F%2Fb', ' a?b#c '])(
  'the key %j can be written, read and deleted',
  async (key) => {
    await kv('put', 'shop/url', 'other')
    expect(await kv('put', key, 'new')).toMatchObject({
      code: 0,
      stdout: `Success! Data written to: ${key}\n`,
    })
    expect(await keys()).toEqual([key, 'shop/url'].toSorted())
    expect(await kv('get', key)).toMatchObject({ code: 0, stdout: 'new\n' })
    expect(await kv('get', '-recurse', key)).toMatchObject({ code: 0, stdout: `${key}:new\n` })
    expect(await kv('delete', key)).toMatchObject({ code: 0, stdout: `Success! Deleted key: ${key}\n` })
    expect(await keys()).toEqual(['shop/url'])
  },
)

test('reading a key with an extra slash works, and deleting it fails with a hint', async () => {
  await kv('put', 'shop/url', 'value')
  expect(await kv('get', 'shop//url')).toMatchObject({ code: 0, stdout: 'value\n' })
  expect(await kv('get', '-keys', 'shop//')).toMatchObject({ code: 0, stdout: 'shop/url\n' })
  for (const argv of [['shop//url'], ['-recurse', 'shop//']]) {
    const { code, stderr } = await kv('delete', ...argv)
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/^Error! No key exists at: shop\/\/.*did you mean shop\//),
    ])
  }
  expect(await keys()).toEqual(['shop/url'])
})

test('exported keys can be imported, whatever their names are', async () => {
  const names = ['%2e%2e/', '..', '/b', 'a', 'a//b', 'ü']
  for (const key of names) await ask(world.api, `PUT /v1/kv/${encodeURIComponent(key)}`, { body: key })
  const { stdout } = await kv('export')
  await listener.stop()
  await serve()
  expect(await kv('import', stdout)).toMatchObject({ code: 0 })
  expect(await keys()).toEqual(names)
})

test.each([
  [
    '/b',
    /^Error! Failed writing data for key \/b: .*must not begin with a '\/'; set disable_kv_key_validation = true/,
  ],
  ['b\n', /for key b\n: .*disable_http_unprintable_char_filter/],
  ['', /Missing key name/],
])('an import with the rejected key %j fails before anything is written', async (key, sentence) => {
  await listener.stop()
  await serve({ checksKeyNames: true })
  const { code, stderr } = await kv('import', JSON.stringify([{ key: 'a' }, { key }]))
  expect([code, stderr]).toEqual([1, expect.stringMatching(sentence)])
  expect(stderr).toMatch(/nothing was written\n$/)
  expect(await keys()).toEqual([])
})

test('an import may begin with a byte-order mark, and garbles no name in another encoding', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-import-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'keys.json')
  writeFileSync(file, '[{"key": "Z\u00fcrich"}]', 'latin1')
  expect(await kv('import', `@${file}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('save it as UTF-8'),
  })
  expect(await keys()).toEqual([])
  writeFileSync(file, '\uFEFF[{"key": "Z\u00fcrich"}]')
  expect(await kv('import', `@${file}`)).toMatchObject({ code: 0 })
  expect(await keys()).toEqual(['Z\u00fcrich'])
})

test('importing a file without @ causes a helpful error', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-import-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'keys.json')
  writeFileSync(file, '[]')
  expect((await kv('import', file)).stderr).toMatch(`; to import the file, use @${file}`)
  expect((await kv('import', `${file}.old`)).stderr).not.toMatch('@')
})

test('an import writes all keys of a long list, and the last value of one that is listed twice', async () => {
  const list = Array.from({ length: 100 }, (_, at) => ({ key: `k${at % 90}`, value: btoa(`v${at}`) }))
  const { code, stdout } = await kv('import', JSON.stringify(list))
  expect([code, stdout]).toEqual([0, list.map(({ key }) => `Imported: ${key}\n`).join('')])
  expect(await keys()).toHaveLength(90)
  const values = ['k9', 'k10'].map(async (key) =>
    (await ask(world.api, `GET /v1/kv/${key}?raw`)).body.toString(),
  )
  expect(await Promise.all(values)).toEqual(['v99', 'v10'])
})

test('an import sends only a few large values at once, because servers reject more than their disks can take', async () => {
  await listener.stop()
  const [value, count] = [Buffer.alloc(1_048_576), 12]
  let [bytes, most, done] = [0, 0, 0]
  const handler: ApiHandler = async ({ method, body }) => {
    bytes += body.length
    most = Math.max(most, bytes)
    // Others arrive meanwhile.
    for (let turn = 0; turn < 200; turn++) await new Promise(setImmediate)
    bytes -= body.length
    if (method === 'PUT') done += 1
    return { status: 200, headers: {}, body: Buffer.from('true') }
  }
  listener = await startListener({ routes, handler }, { host: '127.0.0.1', port: 0 })
  const list = Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value: value.toString('base64') }))
  expect(await kv('import', JSON.stringify(list))).toMatchObject({ code: 0 })
  expect(done).toBe(count)
  expect(most).toBeLessThanOrEqual(4 * value.length)
})

test('an import that fails on its way names the key', async () => {
  const large = { key: 'b', value: 'a'.repeat(4_000) }
  const { code, stdout, stderr } = await kv('import', JSON.stringify([{ key: 'a' }, large]))
  expect([code, stdout]).toEqual([1, 'Imported: a\n'])
  expect(stderr).toMatch(/^Error! Failed writing data for key b: Unexpected response code: 413/)
})

test.each([
  ['[\n{"key": "a"},\n{"key": x}\n]', 'At 3:9: invalid symbol in JSON'],
  ['[{"key": "a"}, {"key": "b", "flags": "0"}]', 'entry 2 (key b): "flags" must be a number without quotes'],
])('kv import names the place of a mistake: %j', async (data, reason) => {
  const { code, stderr } = await runWith(['kv', 'import', data])
  expect(code).toBe(1)
  expect(stderr).toContain(reason)
})

test('a key is not deleted if -modify-index lacks -cas', async () => {
  await kv('put', 'a', 'new')
  expect(await kv('delete', '-modify-index=1', 'a')).toMatchObject({
    code: 1,
    stderr: 'Cannot specify -modify-index without -cas!\n',
  })
  expect(await keys()).toEqual(['a'])
})
