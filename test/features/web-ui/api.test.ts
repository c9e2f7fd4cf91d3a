import { expect, test } from 'vitest'
import { electionsMax } from '../../../src/features/web-ui/tables.ts'
import { authorFrom } from '../../../src/state/author.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'

const rules = {
  root: 'key_prefix "" { policy = "write" } acl = "read" node_prefix "" { policy = "read" }',
  shop: 'key_prefix "shop/" { policy = "read" } key "shop/own" { policy = "write" } node "n2" { policy = "read" }',
}

function world(isListingRestricted = false) {
  const { api, registry } = registryWorld({}, tokens(rules, { isListingRestricted }).access)
  registry.apply({ type: 'limit-key-versions', limits: { perKey: 3, bytes: 1_000_000 } })
  const put = (key: string, text: string) =>
    registry.apply(
      { type: 'kv-set', key, value: Buffer.from(text), flags: 0, cas: undefined },
      authorFrom('a1', 'deploy'),
    )
  const as = (token: string, target: string) =>
    ask(api, `GET /v1/internal/ui/${target}`, { headers: { 'x-consul-token': token } })
  const rows = async (token: string, target: string) =>
    (await as(token, target)).json as Record<string, unknown>[]
  return { registry, put, as, rows }
}

test('changes of all keys come newest first, and a busy key does not hide the others', async () => {
  const { registry, put, rows, as } = world()
  put('a', '1')
  registry.apply({ type: 'kv-delete', key: 'a', recurse: false, cas: undefined })
  for (let at = 0; at < 50; at++) put('busy', String(at))
  const all = await rows('root', 'key-changes')
  expect(all.map(({ Key, Kind }) => `${Key} ${Kind}`)).toEqual([
    ...Array.from({ length: 3 }, () => 'busy changed'),
    'a deleted',
    'a created',
  ])
  expect(all[0]).toMatchObject({ Author: { AccessorID: 'a1', Description: 'deploy' } })
  expect(await rows('root', 'key-changes?limit=2')).toEqual(all.slice(0, 2))
  expect((await as('root', 'key-changes?limit=0')).text).toContain('use a whole number from 1 to 10000')
})

test('a token sees the changes of keys that it may read, and the authors of those that it may write', async () => {
  const { put, rows } = world()
  for (const key of ['shop/own', 'shop/other', 'secret']) put(key, 'x')
  expect((await rows('shop', 'key-changes?limit=2')).map(({ Key, Author }) => [Key, !!Author])).toEqual([
    ['shop/other', false],
    ['shop/own', true],
  ])
  expect(await rows('', 'key-changes')).toEqual([])
})

test('a search finds a change behind any number of others, but no hidden name or author', async () => {
  const { put, rows } = world()
  for (const key of ['shop/own', 'shop/old', 'secret/own']) put(key, 'x')
  for (let at = 0; at < 200; at++) put(`shop/${at}`, 'x')
  const found = async (token: string, search: string) =>
    (await rows(token, `key-changes?limit=5&search=${search}`)).map(({ Key }) => Key)
  expect(await found('root', 'OWN+created')).toEqual(['secret/own', 'shop/own'])
  expect(await found('shop', 'own|old')).toEqual(['shop/old', 'shop/own'])
  expect(await found('shop', 'deploy')).toEqual(['shop/own'])
})

test('the changes before an incident are found by time and name, among those that the token may see', async () => {
  const { put, rows, as } = world()
  for (const key of ['shop/billing.yaml', 'secret/billing', 'shop/billings']) put(key, 'x')
  for (let at = 0; at < 100; at++) put(`shop/${at}`, 'x')
  const [{ Time: at } = {}] = await rows('root', 'key-changes')
  for (let later = 0; later < 20; later++) put(`shop/billing/${later}`, 'x')
  const found = async (token: string) =>
    ((await as(token, `changes-before?at=${at}&name=billing`)).json as { Keys: { Key: string }[] }).Keys.map(
      ({ Key }) => Key,
    )
  const last = [99, 98, 97, 96, 95, 94, 93, 92].map((name) => `shop/${name}`)
  expect(await found('root')).toEqual([...last, 'secret/billing', 'shop/billing.yaml'])
  expect(await found('shop')).toEqual([...last, 'shop/billing.yaml'])
  expect((await as('root', 'changes-before?at=soon')).text).toContain('invalid at "soon"')
  expect((await as('root', `changes-before?${'name=a&'.repeat(101)}`)).text).toContain('at most 100')
})

test('where listing needs a permission of its own, reading reveals no names', async () => {
  const { put, rows, as } = world(true)
  put('shop/other', 'x')
  expect(await rows('shop', 'key-changes')).toEqual([])
  expect((await as('shop', 'folder?prefix=shop/')).status).toBe(403)
})

test('a folder sums up only the keys that the token may read', async () => {
  const { put, rows } = world()
  for (const key of ['shop/a/1', 'shop/a/2', 'shop/b', 'top']) put(key, 'four')
  const Time = expect.stringMatching(/^2023-/)
  expect(await rows('root', 'folder?prefix=shop/')).toEqual([
    { Key: 'shop/a/', Keys: 2, Bytes: 8, Locks: 0, Time },
    { Key: 'shop/b', Keys: 1, Bytes: 4, Locks: 0, Time },
  ])
  expect(await rows('shop', 'folder')).toEqual([{ Key: 'shop/', Keys: 3, Bytes: 12, Locks: 0, Time }])
})

test('the latest elections are kept, and shown to tokens that may read the node', async () => {
  const { registry, rows } = world()
  for (let at = 0; at < electionsMax + 5; at++) registry.apply({ type: 'record-leader', node: 'n1' })
  registry.apply({ type: 'record-leader', node: 'n2' })
  const all = await rows('root', 'leaders')
  expect([all.length, all[0]?.['Node'], all[1]?.['Node']]).toEqual([electionsMax, 'n2', 'n1'])
  expect(await rows('shop', 'leaders')).toEqual(all.slice(0, 1))
})
