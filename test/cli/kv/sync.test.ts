/** `kv diff`, `kv sync` and `kv search`. */
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KeyValue, type KeyRecord } from '../../../sdk/src/records/keys.ts'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import { checkSize, sideBytesMax, sideKeysMax } from '../../../src/cli/kv/limits.ts'
import { atWrite, directoryOf, keyWorld, lostLeader, numbered, saying, undoIn, type Files } from './world.ts'

const planIn = ({ stdout }: { stdout: string }): string => /^Plan (\w+)/m.exec(stdout)?.[1] ?? 'no plan'

test('diff prints what sync then does in one transaction, without values', async () => {
  const world = await keyWorld({ data: 'a\nsecret\n', old: '1', same: '1', ends: 'a\nb' })
  const files = { data: 'a\nb\nc\n', 'limits.json': '\uFEFF{}\n', same: '1', ends: 'a\r\nb' }
  const diff = await world.from('diff -prune', files)
  expect(diff).toEqual({
    code: 2,
    stderr: '',
    stdout: `~ p/data (+2 -1 lines)
~ p/ends (+1 -1 lines, only line endings differ)
+ p/limits.json (6 bytes, starts with a BOM, ends with a newline)
- p/old
Plan ${planIn(diff)}: 1 to create, 2 to change, 1 to delete, 1 unchanged.\n`,
  })
  expect((await world.from('diff -show-values', files)).stdout).toContain('    - secret\n    + b\n')
  expect((await world.from('diff -format=json', files)).stdout).not.toContain('secret')
  const index = world.registry.index + 1
  const applied = `Applied change ${index}. To undo: proconsul kv revert -keys=4 p/ ${index}\n`
  expect(await world.from(`sync -prune -expect=${planIn(diff)}`, files)).toEqual({
    code: 0,
    stdout: diff.stdout + applied,
    stderr: '',
  })
  expect(world.keys()).toEqual(files)
  expect((await world.from('diff -prune', files)).code).toBe(0)
  expect(world.requests.filter(({ method }) => method !== 'GET')).toHaveLength(1)
})

test.each<[string, Files, Files, Files]>([
  ['-split', { old: '1' }, { a: '1' }, { old: '1', a: '1' }],
  [
    '-prune',
    { '.lock': '1', 'f/': '' },
    { a: '1', '.env': 'x', '.git/a': 'x' },
    { '.lock': '1', 'f/': '', a: '1' },
  ],
  [
    '-prune -exclude=*.md -exclude=/s',
    { 'x/b.md': '1', 's/t': '1' },
    { 'y/s': '1', 'c.md': '' },
    { 'x/b.md': '1', 's/t': '1', 'y/s': '1' },
  ],
  [
    '-strip-extension -trim',
    {},
    { 'v1.2/data.yaml': '\na: 1\n', 'v1.2/b': ' \0' },
    { 'v1.2/data': 'a: 1', 'v1.2/b': ' \0' },
  ],
  ['-prune -strip-extension -exclude=s.yml', { s: '1' }, { 's.yml': '2', a: '1' }, { s: '1', a: '1' }],
  [
    '-prune -strip-extension -expand=* -exclude=s.yml',
    { 's/a': '1' },
    { 's.yml': '', 'a.yml': 'b: {c: "010"}', d: '1' },
    { 's/a': '1', 'a/b/c': '010', d: '1' },
  ],
  [
    '-prune -strip-extension -exclude=absent.yml -exclude=*.md',
    { absent: '1', old: '1', a: '1' },
    { a: '1', 'b.md': '' },
    { absent: '1', a: '1' },
  ],
  [
    '-prune -strip-extension -exclude=db/s.yml',
    { 'db/s': '1' },
    { 'db/s.yml': '2', a: '1' },
    { 'db/s': '1', a: '1' },
  ],
  [
    '-prune -strip-extension -exclude=db/*.yml',
    { 'db/s': '1' },
    { 'db/s.yml': '2', a: '1' },
    { 'db/s': '1', a: '1' },
  ],
  [
    '-prune -strip-extension -exclude=db-[!t]* -exclude=s{1..12}',
    { 'db-prod': '1', s7: '1' },
    { 'db-prod': '2', 'db-test': '2' },
    { 'db-prod': '1', s7: '1', 'db-test': '2' },
  ],
  ['-prune -exclude=f//s', { 'f/s': '1', 'f//s': '1' }, { a: '1' }, { 'f/s': '1', 'f//s': '1', a: '1' }],
  ['-prune -exclude=././s', { s: '1' }, { a: '1' }, { s: '1', a: '1' }],
  ['-prune -exclude=/p/s', { 'p/s': '1' }, { a: '1' }, { 'p/s': '1', a: '1' }],
  ['-syntax=*=xml -syntax=*.json=none', {}, { 'a.json': '{' }, { 'a.json': '{' }],
  ['-prune', { 'unchecked.json': '{' }, { 'unchecked.json': '{', a: '' }, { 'unchecked.json': '{', a: '' }],
  ['-prune -max-deletes=1', { old: '1' }, { a: '1' }, { a: '1' }],
])('sync %s turns %j and the files %j into %j, once', async (flags, stored, files, expected) => {
  const world = await keyWorld(stored)
  expect(await world.from(`sync ${flags}`, files)).toMatchObject({ code: 0, stderr: '' })
  expect(world.keys()).toEqual(expected)
  expect((await world.from(`sync ${flags}`, files)).stdout).toContain('Nothing to write.')
})

test.each<[string, string, Files]>([
  ['sync', 'the source has no keys', { '.env': '1' }],
  ['sync', 'a.yml:2:1: invalid YAML: TAB_AS_INDENT; correct it', { 'a.yml': 'a:\n\tb: hunter2', good: '1' }],
  ['sync -trim', 'a.json:3:2: invalid JSON', { 'a.json': '\n\n{hunter2}' }],
  ['sync', 'allow them with -syntax=GLOB=jsonc', { 'a.json': '{"hunter2": 1,}' }],
  ['sync -expand=*', 'a.yml:2:1: a list cannot be expanded', { 'a.yml': 'a: 1\nb: [hunter2]' }],
  ['sync -expand=*.yaml', 'matches no JSON or YAML file', { 'a.yml': 'a: 1' }],
  ['sync -strip-extension', 'gives the same key as', { 'a.txt': '', 'a.md': '' }],
  ['sync', 'a\\u001b: the name has a control character', { 'a\u001B': '' }],
  ['sync', 'must not begin or end with a space', { 'a ': '' }],
  ['sync -prune', 'deletes every existing key', { a: '' }],
  ['diff -prune -max-deletes=0', 'allow it with -max-deletes=1', { k0: '' }],
  ['sync', '-split allows several', numbered(129, 'new')],
  ['sync', 'Cannot write p/a: status 413', { a: 'x'.repeat(524_289) }],
  ['sync', 'leave it out with -exclude', { a: Buffer.alloc(9_000_000) }],
  ['sync', 'Cannot write p/a.yml: status 413', { 'a.yml': 'never: parsed: '.repeat(35_000) }],
  ['sync -spring', 'or sync whole files', { 'a.yml': '"[/**]": hunter2' }],
  ['sync -spring', 'add -profiles=eu', { 'a.yml': 'a: 1', 'a-eu.yml': 'a: 2' }],
  ['sync -spring', 'a.yml: it sets a/maxSize, as', { 'a.properties': 'max-size=1', 'a.yml': 'maxSize: 2' }],
  ['sync -spring', '-spring matches no .properties or YAML file', { 'a.json': '{}' }],
  ['sync -profiles=eu', '-profiles needs -spring', { a: '' }],
  ['sync -stale', 'remove -stale', { a: '' }],
  ['sync -format=yaml', 'use pretty or json', { a: '' }],
  ['sync -syntax=json', 'write GLOB=FORMAT', { a: '' }],
  ['sync -prune -exclude=k1,secret', 'repeat the flag', { k0: '' }],
  ['sync -exclude=', 'Invalid pattern', { a: '' }],
  ['sync -source-datacenter=west', 'needs a source such as', { a: '' }],
])('%s refuses: %s', async (command, message, files) => {
  const world = await keyWorld(numbered(2))
  const outcome = await world.from(command, files)
  expect(outcome).toMatchObject(saying(1, message))
  expect(outcome.stdout + outcome.stderr).not.toContain('hunter2')
  expect(world.keys()).toEqual(numbered(2))
})

test.each([
  ['sync no-such-directory p', 'Cannot read "no-such-directory": ENOENT'],
  ['sync kv:q p', 'kv:q: the source has no keys'],
  ['sync kv:p/a p', 'overlap'],
  ['sync -datacenter=dc1 -source-datacenter=DC1 kv:p /', 'overlap'],
  ['sync kv:p ', 'for all keys, write /'],
  ['sync kv:p kv:q', 'Only a source starts with kv:'],
  ['sync -prune -exclude=q/secret kv:p q', 'must be relative to q/; write /secret'],
  ['sync -exclude=p/secret kv:p q', 'must be relative to p/; write /secret'],
  ['sync -exclude=./shop/secret ./shop/ p', 'must be relative to shop/; write /secret'],
  ['sync -exclude=p/secret kv:/p q', 'must be relative to p/; write /secret'],
  ['sync -exclude=p/secret -source-prefix=/p - q', 'must be relative to p/; write /secret'],
  ['sync -exclude=shop/secret $PWD/shop p', 'must be relative to shop/; write /secret'],
  ['sync -exclude=$PWD/shop/secret shop p', '/shop/; write /secret'],
  ['sync -exclude=/shop/secret /shop p', 'write /secret, or shop/secret for a subfolder'],
  ['sync kv:p a/../b', 'Invalid prefix'],
  ['sync kv:p q -prune', 'Flags must come before'],
  ['sync -prune - p', 'pass its plan with -expect'],
  ['sync - p', 'standard input:1:1: invalid JSON: InvalidSymbol; expected the JSON of kv export'],
])('%s is refused', async (line, message) => {
  const world = await keyWorld({ a: '1' })
  expect(await world.kv(line.replace('$PWD', process.cwd()))).toMatchObject(saying(1, message))
})

test('at most ten keys are deleted by default, and each side has a limit', async () => {
  const world = await keyWorld(numbered(12))
  expect(await world.from('sync -prune', numbered(1))).toMatchObject(
    saying(1, 'deletes 11 keys, more than 10'),
  )
  expect((await world.from('sync -prune', numbered(2))).code).toBe(0)
  expect(() => checkSize('a', sideKeysMax + 1, 0)).toThrow('more than 200000 entries')
  expect(() => checkSize('a', 1, sideBytesMax + 1)).toThrow('more than 256 MiB')
  world.intercept = () => textReply(200, ' '.repeat(51_000_000))
  expect(await world.kv('search a')).toMatchObject(saying(1, 'more than 32 MiB; choose a narrower prefix'))
})

test('a review warns of a value that servers refuse by default', async () => {
  const outcome = await (await keyWorld()).from('diff', { a: 'x'.repeat(524_289) })
  expect(outcome).toMatchObject(saying(2, 'p/a has more than 512 KiB'))
})

test('a symbolic link stops the command unless it is excluded', async () => {
  const [world, root] = [await keyWorld(), directoryOf({ a: '1' })]
  symlinkSync('a', join(root, 'link'))
  expect(await world.kv(`sync ${root} p`)).toMatchObject(saying(1, 'link is a symbolic link'))
  expect((await world.kv(`sync -exclude=link ${root} p`)).code).toBe(0)
})

test("files keep the target's flags, and other sources copy theirs", async () => {
  const world = await keyWorld({ 'a?flags=18446744073709551615': '1' })
  await world.from('sync', { a: '2' })
  await world.kv('sync kv:p q')
  const { stdout } = await world.kv('export q/')
  const input = { readInput: async () => Buffer.from(`\uFEFF${stdout.replaceAll('\n', '\r\n')}`) }
  expect(await world.kv('sync - r', input)).toMatchObject(saying(1, 'q/a is not below r/'))
  await world.kv('sync -source-prefix=q - r', input)
  expect((await world.ask('GET /v1/kv/r/a')).text).toContain('"Flags":18446744073709551615,"Value":"Mg=="')
})

test('only the source is read from -source-datacenter, and the undo names the target', async () => {
  const world = await keyWorld()
  const west = jsonReply([{ Key: 'p/a', Value: 'MQ==', Flags: 0, ModifyIndex: 5 }])
  world.intercept = ({ query }, pass) => (query.includes('dc=west') ? west : pass())
  const { stdout } = await world.kv('sync -token=hunter2 -datacenter=dc1 -source-datacenter=west kv:p p')
  expect(world.keys()).toEqual({ a: '1' })
  expect(undoIn(stdout)).toBe(`revert -datacenter=dc1 -keys=1 p/ ${world.registry.index}`)
})

test('locked and expiring keys are never copied, pruned or overwritten', async () => {
  const world = await keyWorld({ a: '1', 'brief?expire=1h': '1' })
  await world.lock('p/lock')
  expect((await world.from('sync -prune', { a: '2' })).stdout).toContain(
    '! p/brief (skipped: expiring)\n! p/lock (skipped: locked)',
  )
  expect(await world.from('sync', { lock: '2' })).toMatchObject(saying(1, 'p/lock: a session holds'))
  expect(await world.from('sync', { brief: '2' })).toMatchObject(saying(1, 'p/brief: this key expires'))
  await world.ask('PUT /v1/kv/q/lock', 'own')
  expect((await world.kv('sync -prune kv:p q')).stdout).toContain('1 to create, 0 to change, 0 to delete')
  expect(world.keys()).toEqual({ a: '2', brief: '1', lock: 'held' })
})

test("a semaphore's list of holders counts as locked", async () => {
  const world = await keyWorld({ a: '1', '.lock?flags=16210313421097356768': 'holders' })
  const { stdout } = await world.kv('export p/')
  const input = { readInput: async () => Buffer.from(stdout) }
  for (const line of ['sync kv:p q', 'sync -source-prefix=p - q', 'sync -prune kv:q p'])
    expect((await world.kv(line, input)).stdout).toContain('/.lock (skipped: locked)')
  expect(world.keys()).toEqual({ a: '1', '.lock': 'holders' })
})

test("a plan's ID follows both sides' keys and the files' contents, but not the index of the prefix", async () => {
  const world = await keyWorld({ a: '1', gone: '1' })
  const id = planIn(await world.from('diff', { a: '2' }))
  await world.ask('DELETE /v1/kv/p/gone')
  expect(planIn(await world.from('diff', { a: '2' }))).toBe(id)
  expect((await world.from(`sync -expect=${id}`, { a: '3' })).code).toBe(3)
  const copy = planIn(await world.kv('diff kv:p q'))
  await world.ask('PUT /v1/kv/p/a', 'theirs')
  for (const expected of [id, ''])
    expect((await world.from(`sync -expect=${expected}`, { a: '2' })).code).toBe(3)
  expect((await world.kv(`sync -expect=${copy} kv:p q`)).code).toBe(3)
  expect(world.keys()).toEqual({ a: 'theirs' })
})

test.each([
  ['PUT /v1/kv/p/changed', 3],
  ['DELETE /v1/kv/p/changed', 3],
  ['PUT /v1/kv/p/new', 3],
  ['PUT /v1/kv/p/old', 3],
  ['DELETE /v1/kv/p/old', 3],
  ['PUT /v1/kv/p/same', 0],
])('%s by a second writer survives, and sync exits with %d', async (line, code) => {
  const world = await keyWorld({ changed: '1', old: '1', same: '1' })
  let theirs = {}
  world.intercept = atWrite(1, async (_, pass) => {
    await world.ask(line, 'theirs')
    theirs = world.keys()
    return pass()
  })
  expect((await world.from('sync -prune', { changed: '2', new: '2', same: '1' })).code).toBe(code)
  expect(world.keys()).toEqual(code === 3 ? theirs : { changed: '2', new: '2', same: 'theirs' })
})

test.each<[string, Files]>([
  ['a transaction', { a: '2', c: '2' }],
  ['only deletions', { a: '1' }],
  ['a large value', { a: '1', b: 'x'.repeat(500_000) }],
])('after a lost reply to %s, the keys decide, and the undo works', async (_, files) => {
  const world = await keyWorld({ a: '1', b: '1' })
  world.intercept = atWrite(1, lostLeader)
  expect(await world.from('sync -prune', files)).toMatchObject(saying(5, 'may still take effect'))
  world.intercept = atWrite(1, (_, pass) =>
    pass()
      .then(() => world.ask('PUT /v1/kv/other'))
      .then(lostLeader),
  )
  const { code, stdout } = await world.from('sync -prune', files)
  expect([code, world.keys()]).toEqual([0, files])
  expect((await world.kv(undoIn(stdout))).code).toBe(0)
  expect(world.keys()).toEqual({ a: '1', b: '1' })
})

test('128 keys are one transaction, and -split tries all batches, deletes last and can be finished', async () => {
  const world = await keyWorld({ a: 'old' })
  expect((await world.from('sync', numbered(128))).code).toBe(0)
  const files = numbered(200, 'new')
  const full = () => textReply(507, 'state quota exceeded')
  world.intercept = atWrite(2, full)
  expect(await world.from('sync -prune -split', files)).toMatchObject(saying(1, 'Nothing was written'))
  expect(world.keys()).toEqual({ a: 'old', ...numbered(128) })
  world.intercept = atWrite(4, full)
  const { stdout } = await world.from('sync -prune -split -format=json', files)
  expect(JSON.parse(stdout)).toMatchObject({
    ExitCode: 5,
    Changes: [world.registry.index],
    Error: expect.stringContaining('1 of 2'),
  })
  expect(world.keys()).toMatchObject({ a: 'old', k0: 'new' })
  expect((await world.from('sync -prune -split', files)).code).toBe(0)
  expect(world.keys()).toEqual(files)
})

test.each([
  ['some keys', 'key_prefix "" { policy = "read" } key "p/b" { policy = "deny" }'],
  ['all keys, with status 404', 'key_prefix "q/" { policy = "read" }'],
  ['keys from a caller without a token', undefined],
])('ACLs that hide %s never go unnoticed', async (_, rules) => {
  const world = await keyWorld({ a: '1', b: '1' }, { hasAcls: true })
  const token = rules ? await world.token(rules) : '-token='
  expect(await world.kv(`diff ${token} kv:p q`)).toMatchObject(saying(1, 'hide keys of the source'))
  expect(await world.from(`diff ${token} -prune`, { a: '2' })).toMatchObject(
    saying(2, 'Hidden keys are not pruned'),
  )
  expect(await world.from(`diff ${token}`, { a: '2' })).toMatchObject(saying(2, 'Warning: ACLs'))
  expect(await world.from(`sync ${token}`, { a: '2' })).toMatchObject(saying(1, 'Permission denied'))
  expect(await world.kv(`search ${token} x p`)).toMatchObject(saying(2, 'Warning: ACLs'))
  expect(await world.kv(`export ${token} p/`)).toMatchObject(saying(0, 'Warning: ACLs'))
  expect(await world.kv(`changes ${token} p`)).toMatchObject(saying(1, 'Permission denied'))
})

test('search finds literal text, and neither sends nor prints it unasked', async () => {
  const world = await keyWorld({ a: 'x\r\nÄ.hunter2(\u001B\r\n', b: 'Äxhunter2(' })
  expect(await world.kv('search Ä.hunter2(')).toEqual({ code: 0, stdout: 'p/a:2\n', stderr: '' })
  expect((await world.kv('search ä.hunter2 p')).code).toBe(2)
  expect((await world.kv('search -ignore-case -show-values ä.hunter2 p')).stdout).toBe(
    'p/a:2: Ä.hunter2(\\u001b\n',
  )
  expect(world.requests.map(({ path, query }) => path + query).join()).not.toContain('hunter2')
})

test('the SDK parses JSON that was synced with a BOM', async () => {
  const world = await keyWorld()
  await world.from('sync', { 'a.json': '\uFEFF{"a": 1}\r\n' })
  const [row] = (await world.ask('GET /v1/kv/p/a.json')).json as [KeyRecord]
  expect(new KeyValue(row).json()).toEqual({ a: 1 })
})

test('a source of nothing but folders prunes nothing', async () => {
  const world = await keyWorld({ 'f/': '', 'f/a': '1' })
  await world.ask('PUT /v1/kv/q/f/')
  expect(await world.kv('sync -prune kv:q p')).toMatchObject(saying(1, 'the source has no keys'))
})

test('the undo omits the password of an address, and escapes an ambiguous prefix', async () => {
  const world = await keyWorld({ a: '1' })
  const { stdout } = await world.kv(`sync -http-addr=http://me:hunter2@${world.address} kv:p /kv:q`)
  expect(undoIn(stdout)).toBe(
    `revert -http-addr=http://${world.address} -keys=1 /kv:q/ ${world.registry.index}`,
  )
})

test("the ID of an export's plan also covers the values and flags that it writes", async () => {
  const world = await keyWorld({ a: 'old' })
  const piping = (value: string, flags = 0) => ({
    readInput: async () => Buffer.from(JSON.stringify([{ key: 'p/a', flags, value: btoa(value) }])),
  })
  const sync = `sync -prune -expect=${planIn(await world.kv('diff -prune - p', piping('new')))} - p`
  for (const other of [piping('off'), piping('new', 1)]) expect((await world.kv(sync, other)).code).toBe(3)
  expect(world.keys()).toEqual({ a: 'old' })
  expect((await world.kv(sync, piping('new'))).code).toBe(0)
})

test.each<[string, number, Files]>([
  ['a transaction', 0, { a: '2', c: '2' }],
  ['a large value', 0, { a: '1', b: 'x'.repeat(500_000) }],
  ['only deletions', 5, { a: '1' }],
])('if a proxy repeats %s, sync exits with %d, and does not deny the write', async (_, code, files) => {
  const world = await keyWorld({ a: '1', b: '1' })
  world.intercept = atWrite(1, (_, pass) => pass().then(pass))
  const outcome = await world.from('sync -prune', files)
  expect([outcome.code, world.keys()]).toEqual([code, files])
  expect(outcome.stdout + outcome.stderr).toContain(code === 0 ? 'To undo' : 'the keys are gone')
})

test.each([
  [true, saying(3, 'Nothing was written')],
  [false, saying(5, 'could not be read back')],
])(
  'others write the same values one by one, and the keys can be read back: %s',
  async (isReadable, expected) => {
    const world = await keyWorld()
    world.intercept = atWrite(1, async (_, pass) => {
      for (const key of ['a', 'b']) await world.ask(`PUT /v1/kv/p/${key}`, '1')
      if (!isReadable) world.intercept = () => textReply(403, 'ACL not found')
      return pass()
    })
    expect(await world.from('sync', { a: '1', b: '1' })).toMatchObject(expected)
  },
)

test('search -history finds overwritten and deleted values, as far back as a revert shows them', async () => {
  const world = await keyWorld({ a: 'hunter2', b: '\nhunter2', c: 'hunter2' }, { perKey: 2 })
  const { index } = world.registry
  for (const value of ['1', '2']) await world.ask('PUT /v1/kv/p/a', value)
  await world.ask('DELETE /v1/kv/p/b')
  expect((await world.kv('search hunter2')).stdout).toBe('p/c:1\n')
  expect(await world.kv('search -history hunter2')).toEqual({
    code: 0,
    stdout: `p/c:1\np/b:2 (before change ${index + 3})\np/a:1 (before change ${index + 1})\n`,
    stderr: '',
  })
})

test.each([
  ['that needs key:read', textReply(403, 'Permission denied')],
  ['choose a narrower prefix', jsonReply(Array.from({ length: 1_000 }, () => ({ Index: 9_999, Keys: [] })))],
])(
  'without all changes, search -history reads the existing keys, and warns: %s',
  async (warning, changes) => {
    const world = await keyWorld({ a: 'hunter2' })
    await world.ask('PUT /v1/kv/p/a', 'new')
    world.intercept = ({ path }, pass) => (path.includes('kv-changes') ? changes : pass())
    expect(await world.kv('search -history hunter2')).toMatchObject({
      ...saying(0, warning),
      stdout: `p/a:1 (before change ${world.registry.index})\n`,
    })
  },
)
