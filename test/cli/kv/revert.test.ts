/** `kv changes`, `kv revert` and their route. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { textReply } from '../../../src/api/replies.ts'
import { isFull } from '../../support/full.ts'
import { atWrite, keyWorld, lostLeader, numbered, undoIn } from './world.ts'

test('a second sync writes nothing, and the printed undo restores every byte and flag', async () => {
  const world = await keyWorld()
  const value = fc.oneof(
    fc.uint8Array(),
    fc.constantFrom('', '\uFEFFa\r\n').map((text) => Buffer.from(text)),
  )
  const names = fc.constantFrom('a', 'b c', 'd/e', 'd/ü', '名?#%')
  const files = fc.dictionary(names, value, { minKeys: 1 })
  const snapshot = async (): Promise<string> => (await world.kv('export')).stdout
  const property = fc.property(files, files, fc.bigInt(0n, 2n ** 64n - 1n), async (stored, wanted, flags) => {
    await world.ask('DELETE /v1/kv/p/?recurse')
    for (const [name, bytes] of Object.entries(stored))
      await world.ask(`PUT /v1/kv/p/${encodeURIComponent(name)}?flags=${flags}`, Buffer.from(bytes))
    const [before, start] = [await snapshot(), world.registry.index]
    const { stdout } = await world.from('sync -prune -max-deletes=5', wanted)
    const written = world.registry.state
      .kvList('p/')
      .run()
      .value.map((each) => [each.key.slice(2), [...(each.value ?? [])]])
    expect(Object.fromEntries(written)).toEqual(
      Object.fromEntries(Object.entries(wanted).map(([name, bytes]) => [name, [...bytes]])),
    )
    const { index } = world.registry
    expect([(await world.from('sync -prune', wanted)).code, world.registry.index]).toEqual([0, index])
    if (index > start) expect((await world.kv(undoIn(stdout))).code).toBe(0)
    expect(await snapshot()).toBe(before)
  })
  await fc.assert(property, { seed: 1, numRuns: isFull ? 400 : 20 })
})

test('changes are listed, several unwind as one, and the next sync applies them again', async () => {
  const world = await keyWorld({ a: '1', b: '1' })
  await world.ask('DELETE /v1/kv/p/b')
  await world.from('sync', { a: '2', c: '2' })
  await world.from('sync', { a: '3' })
  const last = world.registry.index
  expect((await world.kv('changes -limit=3 p')).stdout.replaceAll(/ at \S+Z/g, '')).toBe(
    `Change ${last}\n  ~ p/a\nChange ${last - 1}\n  ~ p/a\n  + p/c\nChange ${last - 2}\n  - p/b\n`,
  )
  const all = `p ${last - 2} ${last} ${last - 1}`
  expect((await world.kv(`revert -dry-run ${all}`)).stdout).toContain('1 to create, 1 to change, 1 to delete')
  expect(world.registry.index).toBe(last)
  expect((await world.kv(`revert ${all}`)).stdout).toMatch(
    /Restored keys are permanent[^]+the next sync applies it again/,
  )
  expect([world.keys(), world.registry.index]).toEqual([{ a: '1', b: '1' }, last + 1])
  expect((await world.from('diff', { a: '3' })).code).toBe(2)
})

test('a later edit or lock is a conflict, which -partial leaves alone', async () => {
  const world = await keyWorld({ a: '1', 'b.json': '{', c: '1' })
  await world.from('sync', { a: '2', 'b.json': '{}', c: 'held' })
  const { index } = world.registry
  await world.ask('PUT /v1/kv/p/a', 'theirs')
  await world.lock('p/c')
  expect(await world.kv(`revert p ${index}`)).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('p/a, p/c'),
  })
  expect(world.keys()['b.json']).toBe('{}')
  expect((await world.kv(`revert -partial p ${index}`)).code).toBe(5)
  expect(world.keys()).toEqual({ a: 'theirs', 'b.json': '{', c: 'held' })
})

test('a deleted key that was locked or had an expiry does not come back as a permanent one', async () => {
  const world = await keyWorld({ first: '1', 'x/lease?expire=1h': '1', 'x/plain': '1' })
  await world.lock('p/x/leader')
  await world.ask('DELETE /v1/kv/p/x/?recurse')
  const { index } = world.registry
  expect(await world.kv(`revert p ${index}`)).toMatchObject({
    code: 3,
    stdout: expect.stringContaining('! p/x/lease (was locked or had an expiry'),
    stderr: expect.stringContaining('Cannot revert p/x/leader, p/x/lease.'),
  })
  expect(world.keys()).toEqual({ first: '1' })
  expect((await world.kv(`revert -partial p ${index}`)).code).toBe(5)
  expect(world.keys()).toEqual({ first: '1', 'x/plain': '1' })
})

test('a revert still deletes a key that once had an expiry', async () => {
  const world = await keyWorld({ first: '1' })
  await world.ask('PUT /v1/kv/p/lease?expire=1h')
  const created = world.registry.index
  await world.ask('DELETE /v1/kv/p/lease')
  const deleted = world.registry.index
  await world.ask('PUT /v1/kv/p/lease')
  expect((await world.kv(`revert p ${created} ${deleted} ${world.registry.index}`)).code).toBe(0)
  expect(world.keys()).toEqual({ first: '1' })
})

test.each([
  ['p', 1, 'only -keys=COUNT can prove'],
  ['-keys=3 p', 1, 'versions of 2 keys, not 3'],
  ['-keys=1 p/b', 1, 'outside this prefix'],
  ['q', 1, 'keep no change'],
  ['p x', 1, 'Invalid change "x"'],
  ['-partial p', 5, 'may be incomplete'],
  ['-keys=2 p', 0, ''],
])("revert %s of a cluster's first change exits with %d", async (args, code, message) => {
  const world = await keyWorld()
  await world.from('sync', { a: '1', 'b/c': '1' })
  expect(await world.kv(`revert ${args} ${world.registry.index}`)).toMatchObject({
    code,
    stderr: expect.stringContaining(message),
  })
  expect(world.keys()).toEqual(code === 1 ? { a: '1', 'b/c': '1' } : {})
})

test('the undo of a split sync can be interrupted and finished', async () => {
  const world = await keyWorld()
  const undo = undoIn((await world.from('sync -split', numbered(130))).stdout)
  world.intercept = atWrite(4, lostLeader)
  expect((await world.kv(undo)).code).toBe(5)
  expect([(await world.kv(undo)).code, world.keys()]).toEqual([0, {}])
})

test('churn elsewhere evicts a change, and no cache hides that', async () => {
  const world = await keyWorld({}, { bytes: 10_000 })
  const undo = undoIn((await world.from('sync', { a: '1' })).stdout)
  for (const name of Object.keys(numbered(40))) await world.ask(`PUT /v1/kv/q/${name}`)
  expect(await world.kv(undo)).toMatchObject({ code: 1, stderr: expect.stringContaining('keep no change') })
})

test.each([{ perKey: 0 }, { bytes: 3_000 }, { status: 404 }, { status: 403 }])(
  'with %j, sync succeeds and offers no undo',
  async ({ status, ...limits }) => {
    const world = await keyWorld({}, limits)
    world.intercept = ({ path }, pass) =>
      status && path.includes('kv-changes') ? textReply(status, '') : pass()
    const { code, stdout } = await world.from('sync', numbered(10))
    expect([code, undoIn(stdout)]).toEqual([0, 'no undo'])
    expect(stdout).toContain('No undo is offered')
  },
)

test('a reader sees neither authors nor values, and nobody that a change wrote hidden keys', async () => {
  const world = await keyWorld({ first: '1' }, { hasAcls: true })
  const writer = await world.token('key_prefix "p/" { policy = "write" }')
  const reader = await world.token('key_prefix "p/a/" { policy = "read" }')
  await world.from(`sync ${writer}`, { 'a/b': '1', c: '1' })
  expect((await world.kv(`changes ${writer} p/a`)).stdout).toContain('by pipeline')
  expect((await world.kv(`changes ${reader} p/a`)).stdout).toMatch(/Z\n {2}\+ p\/a\/b\n$/)
  const change = world.registry.index
  const narrow = await world.token('key_prefix "p/a/" { policy = "write" }')
  expect((await world.kv(`revert -dry-run ${reader} p/a ${change}`)).stderr).toContain('key:write')
  expect((await world.kv(`revert -dry-run ${narrow} p/a ${change}`)).code).toBe(0)
  expect((await world.kv(`revert -dry-run ${writer} p/a ${change}`)).code).toBe(1)
})

test.each(['limit=0', 'limit=1001', 'change=x', 'change='])('the route refuses ?%s', async (query) => {
  expect((await (await keyWorld()).ask(`GET /v1/kv-changes/?${query}`)).status).toBe(400)
})
