/** Input that is too large, and replies that take too long. */
import { expect, test } from 'vitest'
import { jsonReply } from '../../../src/api/replies.ts'
import { AgentApi } from '../../../src/cli/agent-api.ts'
import { readUpTo } from '../../../src/cli/bounded-input.ts'
import { request } from '../../../src/cli/kv/requests.ts'
import { countEntries } from '../../../src/key-plan/export-file.ts'
import { keyWorld, saying } from './world.ts'

test('an endless pipe is read only to just beyond the limit', async () => {
  async function* endless() {
    for (;;) yield Buffer.alloc(10)
  }
  expect(await readUpTo(endless(), 100)).toHaveLength(110)
})

test.each([
  ['diff - p', '256 MiB'],
  ['import -', '512 MiB'],
  ['put a -', '512 MiB'],
])('kv %s reads at most %s', async (line, limit) => {
  const readInput = async (bytesMax = 0) => Buffer.allocUnsafe(bytesMax + 1)
  expect(await (await keyWorld()).kv(line, { readInput })).toMatchObject(saying(1, `has more than ${limit}`))
})

test('an export with too many entries is refused without being parsed', async () => {
  const list = Buffer.from('[{"a": "\\"},{", "b": [1, 2]}, {}, {}]')
  expect([countEntries(list, 9), countEntries(list, 1)]).toEqual([3, 2])
  const readInput = async () => Buffer.from(`[${'{},'.repeat(200_000)} broken`)
  expect(await (await keyWorld()).kv('diff - p', { readInput })).toMatchObject(
    saying(1, 'more than 200000 entries'),
  )
})

test.each([
  [{ KVMaxValueSize: 524_288 }, saying(2, 'more than 512 KiB')],
  [{ KVMaxValueSize: 1_000_000 }, saying(1, 'invalid JSON')],
  [undefined, saying(1, 'invalid JSON')],
])('a review parses a large value unless it exceeds the limit in %j', async (DebugConfig, expected) => {
  const world = await keyWorld()
  world.intercept = ({ path }, pass) => (path === '/v1/agent/self' ? jsonReply({ DebugConfig }) : pass())
  expect(await world.from('diff', { 'a.json': 'x'.repeat(600_000) })).toMatchObject(expected)
})

test("a timeout names the agent's address without its password", async () => {
  const world = await keyWorld()
  world.intercept = ({ cancellation }) =>
    new Promise((resolve) => cancellation.onCancel(() => resolve(jsonReply([]))))
  const api = new AgentApi({
    flags: { 'http-addr': `me:hunter2@${world.address}` },
    environment: {},
    errorPrefix: '',
  })
  await expect(
    request(api, { method: 'GET', path: '/v1/kv/a', query: {} }, { timeoutMs: 1 }),
  ).rejects.toThrow(`No reply from http://${world.address} within`)
})

test('with -split, a value that fits no transaction passes its trial run', async () => {
  const [world, files] = [await keyWorld(), { a: 'x'.repeat(500_000), b: '1' }]
  expect([(await world.from('sync -split', files)).code, world.keys()]).toEqual([0, files])
})
