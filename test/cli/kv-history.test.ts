/** Earlier versions of a key, from the command line and the API. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startListener, type Listener } from '../../src/api/http/listener.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { runWith } from './fake-environment.ts'
import { routes } from '../support/routes.ts'

let listener: Listener
let world: ReturnType<typeof registryWorld>
/** Runs before each request. */
let interrupt: (request: { readonly query: string }) => void
beforeEach(async () => {
  world = registryWorld()
  world.registry.apply({ type: 'limit-key-versions', limits: { perKey: 20, bytes: 1_000_000 } })
  interrupt = () => {}
  const handler = (request: Parameters<typeof world.api>[0]): ReturnType<typeof world.api> => {
    interrupt(request)
    return world.api(request)
  }
  listener = await startListener({ routes, handler }, { host: '127.0.0.1', port: 0 })
})
afterEach(() => listener.stop())

const kv = (...argv: string[]) => {
  const address = `127.0.0.1:${listener.address.port}`
  return runWith(['kv', ...argv], { environment: { CONSUL_HTTP_ADDR: address } })
}

interface Version {
  readonly ModifyIndex: number
}
const versions = async (key: string): Promise<Version[]> =>
  (await ask(world.api, `GET /v1/kv/${key}?history`)).json as Version[]

test('versions are listed, shown and restored', async () => {
  await kv('put', '-flags=7', 'shop/prices', 'apple: 3\npear: 4')
  await kv('put', 'shop/prices', 'apple: 300')
  const [newest, oldest] = await versions('shop/prices')
  expect([newest, oldest]).toEqual([
    {
      ModifyIndex: expect.any(Number),
      Time: expect.stringMatching(/^2023-11-14T22:13:\d\dZ$/),
      Deleted: false,
      Flags: 0,
      Value: Buffer.from('apple: 300').toString('base64'),
    },
    expect.objectContaining({ Flags: 7, Value: Buffer.from('apple: 3\npear: 4').toString('base64') }),
  ])
  const { stdout } = await kv('history', 'shop/prices')
  expect(stdout.split('\n')).toEqual([
    expect.stringMatching(/^Version +Written +Bytes +Value$/),
    expect.stringMatching(/^\d+ +2023-11-14T22:13:\d\dZ +10 +"apple: 300"$/),
    expect.stringMatching(/^\d+ +2023-11-14T22:13:\d\dZ +16 +"apple: 3\\npear: 4"$/),
    '',
  ])
  const version = String(oldest?.ModifyIndex)
  expect((await kv('history', `-show=${version}`, 'shop/prices')).stdout).toBe('apple: 3\npear: 4')
  expect(await kv('history', `-restore=${version}`, 'shop/prices')).toMatchObject({
    code: 0,
    stdout: `Success! Restored version ${version} of: shop/prices\n`,
  })
  expect((await ask(world.api, 'GET /v1/kv/shop/prices')).json).toMatchObject([
    { Flags: 7, Value: oldest && expect.any(String) },
  ])
  expect(await versions('shop/prices')).toHaveLength(3)
})

test('a deleted key can be brought back', async () => {
  await kv('put', 'a', 'x')
  await kv('delete', 'a')
  const [deletion, last] = await versions('a')
  expect((await kv('history', 'a')).stdout).toMatch('(deleted)')
  const refused = await kv('history', `-restore=${deletion?.ModifyIndex}`, 'a')
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringMatching('choose the one below it')])
  expect(await kv('history', `-restore=${last?.ModifyIndex}`, 'a')).toMatchObject({ code: 0 })
  expect((await kv('get', 'a')).stdout).toBe('x\n')
})

test('unknown keys and versions get a clear error', async () => {
  expect(await kv('history', 'never')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching('Nothing is known about the key: never'),
  })
  await kv('put', 'a', 'x')
  const [{ ModifyIndex }] = (await versions('a')) as [Version]
  expect((await kv('history', '-show=1', 'a')).stderr).toMatch(`a has no version 1; known are ${ModifyIndex}`)
})

test('an extra slash in the key finds and restores the same key as elsewhere', async () => {
  await kv('put', 'config/port', '1')
  await kv('put', 'config/port', '2')
  const [, old] = await versions('config/port')
  expect(await kv('history', `-restore=${old?.ModifyIndex}`, '/config//port')).toMatchObject({
    code: 0,
    stdout: `Success! Restored version ${old?.ModifyIndex} of: config/port\n`,
  })
  expect((await kv('get', '-keys', '')).stdout).toBe('config/\n')
  expect((await kv('get', 'config/port')).stdout).toBe('1\n')
})

test('a version is not restored over a value that was written in the meantime', async () => {
  await kv('put', 'a', '1')
  await kv('put', 'a', '2')
  const [, old] = await versions('a')
  interrupt = ({ query }) => {
    if (query !== 'history')
      world.registry.apply({ type: 'kv-set', key: 'a', value: Buffer.from('3'), flags: 0, cas: undefined })
  }
  const refused = await kv('history', `-restore=${old?.ModifyIndex}`, 'a')
  expect([refused.code, refused.stderr]).toEqual([
    1,
    expect.stringMatching('someone else has just changed it'),
  ])
  expect((await kv('get', 'a')).stdout).toBe('3\n')
})

test('-purge erases the versions of a key that is gone, and says when a name had none', async () => {
  await kv('put', 'db/password', 'hunter2')
  await kv('delete', 'db/password')
  expect((await kv('delete', '-purge', 'db/pasword')).stdout).toContain(
    'no versions were kept under that name',
  )
  expect(await versions('db/password')).toHaveLength(2)
  expect(await kv('delete', '-purge', 'db/password')).toMatchObject({
    code: 0,
    stdout: 'Success! Purged key: db/password\n',
  })
  expect((await kv('history', 'db/password')).stderr).toContain('Nothing is known about the key')
})

test('-purge fails, and deletes nothing, where the route is unknown', async () => {
  await kv('put', 'db/password', 'hunter2')
  interrupt = (request) => void Object.assign(request, { path: '/v1/unknown' })
  expect(await kv('delete', '-purge', '-recurse', 'db/')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Nothing was purged'),
  })
  expect(await versions('db/password')).toHaveLength(1)
})
