/** What Spring would make of a whole repository, and the warnings for it. */
import { expect, test } from 'vitest'
import { directoryOf, keyWorld, saying, type Files } from './world.ts'

const on = (profile: string, text: string): string =>
  `\n---\nspring:\n  config:\n    activate:\n      on-profile: "${profile}"\n${text}`
const passwords = { 'shop.yml': `a: 1\ndb.password: x${on('prod', 'db.password: y')}` }
const sharedProd = { 'application.yml': on('prod', 'url: shared') }
const migrations = { 'shop.yml': 'a: 1\ndb.url: x', 'db/1.sql': '', 'data.sql': '' }
const redis = { 'shop/a': '1', 'shop/spring/data/redis/host': 'x' }

// prettier-ignore
test.each<[string, string, Files, Files?]>([
  ['shop.yml:6:7: Spring merges', '', { 'shop.yml': `a: []${on('!prod', 'b: 1')}` }],
  ['data:3:1: Spring merges', '-syntax=data=yaml', { data: 'a: 1\r\n---\r\nspring.config.activate.onProfile: [dev]' }],
  ['Spring merges', '-strip-extension', { 'data.yml': 'a: 1\n---\nspring: {profiles: dev}' }],
  ['a.properties:3:1: Spring merges', '', { 'a.properties': 'a=1\n#---\nspring.config.activate.on-profile=dev' }],
  ['shop.yml: among files this one wins, but among keys application,prod/url', '-spring', { ...sharedProd, 'shop.yml': 'url: own' }],
  ['application.properties: among files', '-spring', { ...sharedProd, 'application.properties': 'URL=own' }],
  ['application-prod.yml: among files', '-spring', { 'application-prod.yml': 'a: [1, 2]', 'shop.yml': on('prod', 'a: [1]') }],
  ['shop.yml: among files', '-spring', { 'shop.yml': 'a: 1', 'shop.yaml': on('prod', 'a: 2') }],
  ['shop.yml: among files', '-spring', { ...sharedProd, 'shop.yml': 'url: own' }, { 'shop/url': 'own' }],
  ['the application shop would get', '-spring', { 'shop/application.yml': 'a: 1\nb: 2' }],
  ['the application shop would get', '-spring', { 'shop/application.properties': 'a=1' }],
  ['both db/ and the property shop/db/url', '-spring -exclude=db/', migrations],
  ['both data.sql and the property shop/spring/data', '-spring -prune -exclude=data.sql', migrations, redis],
  ['and not shop,prod/db/password', '-spring -exclude=shop/db/password', passwords],
  ['and not shop/db/password', '-spring -exclude=shop[,]prod/db/password', passwords],
  ['and not shop,prod/apiKey', '-spring -exclude=api-key', { 'shop.yml': on('prod', 'apiKey: x') }, { 'shop/api-key': 'y' }],
])('one warning or refusal, and an error with -strict: %s (%#)', async (message, flags, files, stored = {}) => {
  const world = await keyWorld(stored)
  expect(await world.from(`sync -strict ${flags}`.trim(), files)).toMatchObject(saying(1, message))
  expect(world.keys()).toEqual(stored)
  const outcome = await world.from(`sync ${flags}`.trim(), files)
  const allow = /add (-allow=[\w-]+)\.$/m.exec(outcome.stderr)?.[1]
  const isCertain = /Spring merges|among files/.test(message)
  expect(outcome).toMatchObject(saying(isCertain ? 1 : 0, message))
  if (isCertain) {
    expect(world.keys()).toEqual(stored)
    expect(await world.from(`sync -strict ${allow} ${flags}`.trim(), files)).toMatchObject({ code: 0, stderr: '' })
  } else expect(outcome.stderr).toMatch(/^Warning: .+\n$/)
})

// prettier-ignore
test.each<[string, string, Files, Files?]>([
  ['documents without conditions', '', { 'a.yml': 'kind: A\n---\n# on-profile: a\non-profile: b\nspring.profiles: {active: c}' }],
  ['a single document', '', { 'a.yml': `# Licence${on('prod', 'a: 1')}\n---\n`, 'a.properties': 'spring.config.activate.on-profile=a' }],
  ['documents for another reader', '-syntax=*=none', passwords],
  ['expanded documents', '-spring', passwords],
  ['a file for a shared profile', '-spring', { 'application-prod.yml': 'url: shared', 'shop.yml': 'url: own' }],
  ['a setting that its profile repeats', '-spring', { ...sharedProd, 'shop.yml': 'url: own', 'shop-prod.yml': 'url: own' }],
  ['equal values', '-spring', { ...sharedProd, 'shop.yml': 'url: shared' }],
  ['another prefix', '-spring', { ...sharedProd, 'team/shop.yml': 'url: own' }],
  ['two applications', '-spring', { 'cart.yml': on('prod', 'a: 1'), 'shop.properties': 'a=2' }],
  ['a hyphen', '-spring', { 'shop-prd.yml': 'a: 1', 'my-application.yml': 'a: 1' }],
  ['anchored files', '-spring -prune -exclude=/db/ -exclude=/data.sql', migrations, redis],
  ['a pattern that keeps nothing', '-spring -exclude=data.sql', migrations, redis],
  ['a pattern for all profiles', '-spring -exclude=shop*/db/password', passwords],
  ['a pattern for each profile', '-spring -exclude=shop/db -exclude=shop[,]prod/db', passwords],
  ['an excluded profile', '-spring -exclude=*[,]prod', passwords],
  ["a profile's excluded file", '-spring -prune -exclude=shop-prod.yml', { ...passwords, 'shop-prod.yml': 'a: 2' }, { 'shop,prod/a': '3' }],
])('-strict accepts %s', async (_, flags, files, stored = {}) => {
  const world = await keyWorld(stored)
  expect(await world.from(`sync -strict ${flags}`.trim(), files)).toMatchObject({ code: 0, stderr: '' })
})

test("a folder that becomes Spring's prefix may have the shared file", async () => {
  const source = directoryOf({ 'config/application.yml': 'a: 1' })
  expect(await (await keyWorld()).kv(`sync -strict -spring ${source} /`)).toMatchObject({ code: 0 })
})

test.each([
  ['-spring', on('!prod', 'a: 1'), 'give each its own file\n'],
  ['-spring', 'a: [1, 2]\n---\na: [3]', 'remove one of the two\n'],
  ['-expand=*', 'a: 1\n---\na: 2', "use -spring for Spring's YAML\n"],
])('%s does not advise a whole file for the documents of %j', async (flag, text, remedy) => {
  expect(await (await keyWorld()).from(`sync ${flag}`, { 'a.yml': text })).toMatchObject(saying(1, remedy))
})

test('-spring expands a YAML file above 1 MiB', async () => {
  const files = { 'a.yml': `# ${'x'.repeat(2 ** 20)}\na: 1` }
  expect(await (await keyWorld()).from('sync -spring', files)).toMatchObject({ code: 0 })
})

test('an empty list hides a shared list of scalars, and gets a warning only when it is written', async () => {
  const world = await keyWorld()
  const files = { 'application.yml': 'hosts: [a, b]', 'shop.yml': 'hosts: []' }
  expect(await world.from('sync -strict -spring', files)).toMatchObject(saying(0, 'suits a list of scalars'))
  expect(world.keys()).toMatchObject({ 'shop/hosts': '${proconsul.empty:}' })
  expect(await world.from('sync -strict -spring', files)).toMatchObject({ code: 0, stderr: '' })
})

test('an empty list is refused if another file has objects in that list', async () => {
  const world = await keyWorld()
  const files = { 'application.yml': 'my-routes: [{id: a}]', 'shop.yml': 'myRoutes: []' }
  expect(await world.from('sync -spring', files)).toMatchObject(
    saying(1, 'list of application/my-routes[0]/id'),
  )
  expect(world.keys()).toEqual({})
})

test('an empty list of objects is also recognised within another list', async () => {
  const files = { 'shop.yml': 'routes: [{filters: [{name: a}]}, {filters: []}]' }
  expect(await (await keyWorld()).from('sync -spring', files)).toMatchObject(
    saying(1, 'empty list of objects'),
  )
})
