/** Likely mistakes, `-strict`, incomplete checkouts and `-spring`. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { directoryOf, keyWorld, saying, type Files } from './world.ts'

const expand = '-strip-extension -expand=*.yml'

test.each<[string, string, Files, Files?]>([
  ["a.yml:2:1: Spring's parser rejects a tab", '', { 'a.yml': 'a: hunter2\r\n\t\r\nb: 1' }],
  ["a.yml:2:4: Spring's parser rejects this tag", '-trim', { 'a.yml': '\na: !hunter2' }],
  [
    'appsettings.json:1:10: this name appears twice',
    '-strip-extension',
    { 'appsettings.json': '{"a": 1, "A": 2}' },
  ],
  ['.NET rejects', '', { 'appsettings.Test.json': '{"a": {"b": 1}, "a:b": 2,}' }],
  ['a.properties:2:1: this looks like the marker', '', { 'a.properties': 'a=1\n<<<<<<< HEAD\nb=hunter2' }],
  ['a.yml: this empty file', '', { 'a.yml': '\uFEFF\n' }, { 'a.yml': 'a: 1' }],
  ['a.yml: this empty file', '-spring -prune', { 'a.yml': '', b: '1' }, { 'a/x': '1', b: '1' }],
  ['-exclude=db.json: this pattern matches nothing', '-exclude=db.json', { db: 'test' }, { db: 'prod' }],
  [
    '-exclude=db.json: this pattern matches nothing',
    '-exclude=db.json -strip-extension',
    { 'db.yml': 'a: test' },
    { db: 'a: prod' },
  ],
  ['-exclude=/p/a: this pattern', '-exclude=/p/a', { a: '1' }],
  ['-syntax=*.cfg=json: this pattern', '-syntax=*.cfg=json', { a: '1' }],
  ['-expand=*.json: this pattern', `${expand} -expand=*.json`, { 'a.yml': 'a: 1' }],
  [
    'b.properties: this file matches -expand',
    `${expand} -expand=*.properties`,
    { 'a.yml': 'a: 1', 'b.properties': 'b=1' },
  ],
  ['a.yml:1:1: Spring would read the slashes', expand, { 'a.yml': '"[/a/**]": {b: 1, c: 2}' }],
  ['a.yml:2:1: Spring takes an empty key for absent', expand, { 'a.yml': 'a: 1\nb: ""' }, { 'a/b': '1' }],
  ['Spring would convert it', expand, { 'a.yml': 'a: 010' }],
  ['a-prod.yml: Spring reads a profile from', expand, { 'a.yml': 'a: 1', 'a-prod.yml': 'a: 2\nb: 2' }],
  ['a-prod.yml: Spring reads a profile from', expand, { 'a-prod.yml': 'a: 2' }],
  ['spring.profiles.active has no effect', '-spring', { 'a.yml': 'spring.profiles.active: [a, b]' }],
  ['p/a/b[1]: Spring would still read', '-spring', { 'a.yml': 'b: [x]' }, { 'a/b[1]': 'y', 'a/c[0]': 'z' }],
])(
  'one warning or refusal, and an error with -strict: %s (%#)',
  async (message, flags, files, stored = {}) => {
    const world = await keyWorld(stored)
    expect(await world.from(`sync -strict ${flags}`.trim(), files)).toMatchObject(saying(1, message))
    expect(world.keys()).toEqual(stored)
    const outcome = await world.from(`sync ${flags}`.trim(), files)
    const allow = /add (-allow=[\w-]+)\.$/m.exec(outcome.stderr)?.[1]
    const isCertain = /appsettings|\.NET|marker|still read/.test(message)
    expect(outcome).toMatchObject(saying(isCertain ? 1 : 0, message))
    if (isCertain) {
      expect(world.keys()).toEqual(stored)
      expect(await world.from(`sync -strict ${allow} ${flags}`.trim(), files)).toMatchObject({
        code: 0,
        stderr: '',
      })
    } else expect(outcome.stderr).toMatch(/^Warning: (?!.*hunter2).+\n$/)
  },
)

test.each<[string, Files, Files?]>([
  [
    '',
    {
      'a.md': 'Heading\n=======\n',
      new: '',
      'a.json': '{"a": 1, "A": 2}',
      'appsettings.json': '[{"a": 1}, {"a": 2}]',
    },
  ],
  ['', { 'a.yml': 'a:\t1', b: '' }, { 'a.yml': 'a:\t1', b: '\n' }],
  ['-syntax=*=none', { 'a.yml': 'a: !own 1', 'appsettings.json': '{"a": 1, "a": 2}' }],
  ['-exclude=.git -exclude=docs/ -exclude=secret', { a: '1', '.git/b': '', 'docs/c': '' }, { secret: '1' }],
  [
    `${expand} -exclude=a/b -exclude=absent.yml`,
    { 'a.yml': 'b: 1\nc: "010"\nd: 1.5\ne: no', 'a-api.yml': 'b: 1' },
    { 'absent/a': '1' },
  ],
  ['-expand=*', { 'a.json': '{"a/b": ""}' }],
])('-strict %s accepts %j', async (flags, files, stored = {}) => {
  expect(await (await keyWorld(stored)).from(`sync -strict ${flags}`.trim(), files)).toMatchObject({
    code: 0,
    stderr: '',
  })
})

test('an LFS pointer is refused unless it is excluded', async () => {
  const world = await keyWorld({ 'a.yml': 'a: 1' })
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 5\n`
  const files = { 'a.yml': pointer, b: `About LFS:\n${pointer}` }
  expect(await world.from('sync', files)).toMatchObject(saying(1, 'a.yml: this is a Git LFS pointer'))
  expect((await world.from('sync -exclude=a.yml', files)).code).toBe(0)
  expect(world.keys()['a.yml']).toBe('a: 1')
})

const modules = (path: string): string => `[submodule "x"]\r\n\tpath = ${path}\r\n\turl = ../x\r\n`

test.each<[string, string, Files, 'refused' | 'kept' | 'pruned']>([
  ['an empty submodule', '-prune', { '.gitmodules': modules('shop/lib') }, 'refused'],
  ['one with only .git', '-prune', { 'shop/.gitmodules': modules('"lib"'), 'shop/lib/.git': '' }, 'refused'],
  ['a nested one without its folder', '-prune', { 'shop/lib/.gitmodules': modules('db/ # note') }, 'refused'],
  ['an excluded one', '-prune -exclude=lib', { '.gitmodules': modules('shop/lib') }, 'kept'],
  ['one without -prune', '-strict', { '.gitmodules': modules('shop/lib') }, 'kept'],
  ['one that is checked out', '-prune', { '.gitmodules': modules('shop/lib'), 'shop/lib/b': '' }, 'pruned'],
  ['an empty folder', '-prune', { '.gitmodules': modules('shop/other') }, 'pruned'],
  [
    'a folder in another repository',
    '-prune',
    { '.gitmodules': modules('shop/lib'), 'shop/.git': '' },
    'pruned',
  ],
])('the keys below %s', async (_, flags, files, expected) => {
  const world = await keyWorld({ a: '1', 'lib/db/url': '1' })
  const source = join(directoryOf({ ...files, 'shop/a': '2' }), 'shop')
  mkdirSync(join(source, 'lib'), { recursive: true })
  expect(await world.kv(`sync ${flags} ${source} p`)).toMatchObject(
    expected === 'refused' ? saying(1, 'git submodule update') : { code: 0 },
  )
  expect('lib/db/url' in world.keys()).toBe(expected !== 'pruned')
})

test('-spring expands YAML and properties by profile, and excluded files protect their profiles', async () => {
  const kept = { 'secret,prod/a': '1', 'shop,test/a': '1' }
  const world = await keyWorld({ ...kept, 'shop/a[0]': 'x', 'shop/a[1]': 'y' })
  const files = {
    'shop.yml': 'a: [x]',
    'shop-prod.properties': 'b.c=1',
    'shop-eu.yml': 'a: 2',
    'shop-api.yml': 'a: 3',
    'a.json': '{}',
  }
  const command = 'sync -spring -strict -prune -profiles=us,eu -exclude=secret.yml -exclude=shop-test.yml'
  expect(await world.from(command, files)).toMatchObject({ code: 0, stderr: '' })
  expect(world.keys()).toEqual({
    ...kept,
    'shop/a[0]': 'x',
    'shop,prod/b/c': '1',
    'shop,eu/a': '2',
    'shop-api/a': '3',
    'a.json': '{}',
  })
  expect((await world.from(command, files)).stdout).toContain('Nothing to write.')
})

test("-expand limits -spring to some files, and an empty -profiles settles a file's name", async () => {
  const world = await keyWorld()
  await world.from('sync -spring -expand=load* -profiles=', { 'load-test.yml': 'a: 1', 'b.yml': 'b: []' })
  expect(world.keys()).toEqual({ 'load-test/a': '1', 'b.yml': 'b: []' })
})

test('an -exclude that only keeps a neighbour of an overwritten key matches nothing', async () => {
  const stored = { 'shop/db/password': 'real', 'shop/db/pool': '5' }
  const world = await keyWorld(stored)
  const outcome = await world.from('sync -strict -spring -exclude=db.password', {
    'shop.yml': 'db.password: test',
  })
  expect([outcome, world.keys()]).toMatchObject([saying(1, 'matches nothing'), stored])
})

test('a warning about a file does not hide that it is certainly wrong, and -allow takes only such mistakes', async () => {
  const world = await keyWorld()
  const files = { 'a.yml': 'a: !b\n---\nspring.config.activate.on-profile: dev' }
  expect(await world.from('sync', files)).toMatchObject(saying(1, '-allow=merged-documents'))
  expect(await world.from('sync -allow=all', files)).toMatchObject(
    saying(1, 'Invalid -allow=all; use one of'),
  )
})
