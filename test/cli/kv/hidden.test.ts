/** Keys that ACLs hide must never look absent, and a complete listing must not look filtered. */
import { expect, test } from 'vitest'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import { anonymousAccessorId } from '../../../src/base/failure.ts'
import type { ApiReply } from '../../../src/ports/request.ts'
import { keyWorld, saying, undoIn } from './world.ts'

const token = (Local: boolean, AccessorID = 'a1') => jsonReply({ AccessorID, Local })
const [global, local, anonymous] = [token(false), token(true), token(false, anonymousAccessorId)]
const unknown = textReply(403, 'ACL not found')
const [west, own] = ['-token=t -datacenter=west', '-token=t -datacenter=DC1']

/** No listing is marked as filtered. `changes` is the status of `/v1/kv-changes`, which is 404 with Consul. */
async function silentWorld(self: ApiReply, changes: number) {
  const world = await keyWorld({ a: '1', secret: '1' })
  world.intercept = ({ path, query }, pass) => {
    if (path === '/v1/acl/token/self') return self
    if (path === '/v1/catalog/datacenters')
      return jsonReply(query.includes('west') ? ['west'] : ['dc1', 'west'])
    if (path.startsWith('/v1/kv-changes/')) return jsonReply([], changes)
    if (path === '/v1/kv/q/') return jsonReply([{ Key: 'q/a', Value: 'MQ==', Flags: 0, ModifyIndex: 5 }])
    return pass()
  }
  return world
}

test.each<[string, boolean, string, ApiReply, number]>([
  ['no ACLs', false, '-token=', textReply(401, 'ACL support disabled'), 404],
  ['a token', false, '-token=t', unknown, 403],
  ['no token', true, '-token=', unknown, 403],
  ['the anonymous token', true, '-token=anonymous', anonymous, 404],
  ['no token, where everybody reads the whole prefix', false, '-token=', unknown, 200],
  ["the agent's default token", false, '-token=', global, 404],
  ['a local default token', false, '-token=', local, 404],
  ['a global token in another datacenter', false, west, global, 404],
  ['a local token in its own datacenter', false, own, local, 404],
  ['the same where /v1/acl is blocked', false, own, textReply(403, 'Endpoint is blocked'), 404],
  ['a local token in another datacenter', true, west, unknown, 403],
  ['the same on Consul', true, west, unknown, 404],
  ['the same where the primary resolves all tokens', true, west, local, 403],
  ['the same where everybody reads the whole prefix', false, west, unknown, 200],
  ['a page of some proxy', true, west, textReply(200, '<html>'), 404],
])('with %s, keys may be hidden: %s', async (_, mayHide, flags, self, changes) => {
  const world = await silentWorld(self, changes)
  for (const line of [`search ${flags} 1 q`, `export ${flags} q/`])
    expect(await world.kv(line)).toMatchObject({
      code: 0,
      stderr: mayHide ? expect.stringContaining('Warning: ACLs') : '',
    })
})

test.each([
  [unknown, 'a local token counts as anonymous in another datacenter'],
  [textReply(500, 'No cluster leader'), 'Cannot tell whether ACLs hide keys: status 500'],
  [textReply(429, 'rate limit exceeded'), 'Cannot tell whether ACLs hide keys: status 429'],
])('a source in another datacenter that may be incomplete prunes nothing (%#)', async (self, message) => {
  const world = await silentWorld(self, 403)
  expect(await world.kv('sync -prune -token=t -source-datacenter=west kv:q p')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(message),
  })
  expect(world.keys()).toEqual({ a: '1', secret: '1' })
})

test('a token that names its own datacenter syncs while the primary is down', async () => {
  const world = await silentWorld(textReply(500, 'No path to datacenter'), 404)
  expect(await world.kv('sync -token=t -datacenter=dc1 kv:q p')).toMatchObject({ code: 0, stderr: '' })
})

test('a token that may not read the secrets prunes around them, and can undo that but nothing else', async () => {
  const stored = { a: '1', old: '1', 'secrets/db': '1' }
  const world = await keyWorld(stored, { hasAcls: true })
  const hiddenChange = world.registry.index
  const narrow = await world.token(
    'key_prefix "p/" { policy = "write" } key_prefix "p/secrets/" { policy = "deny" }',
  )
  const { code, stdout } = await world.from(`sync ${narrow} -strict -prune -exclude=secrets`, { a: '2' })
  expect([code, world.keys()]).toEqual([0, { a: '2', 'secrets/db': '1' }])
  expect((await world.kv(undoIn(stdout).replace(' ', ` ${narrow} `))).code).toBe(0)
  expect(world.keys()).toEqual(stored)
  await world.ask('DELETE /v1/kv/p/?recurse')
  for (const change of [hiddenChange, world.registry.index, 9_999])
    expect(await world.kv(`revert ${narrow} -dry-run p ${change}`)).toMatchObject(
      saying(1, 'Permission denied'),
    )
})
