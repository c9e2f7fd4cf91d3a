/** Files as Spring reads them. */
import { expect, test } from 'vitest'
import { bytesOf, textOf } from '../../src/key-plan/content.ts'
import { findMistake } from '../../src/key-plan/mistakes.ts'
import { expandForSpring } from '../../src/key-plan/spring/expand.ts'
import { contextOfFile, endsWithProfile, type FileContext } from '../../src/key-plan/spring/file-names.ts'
import { checkSyntax } from '../../src/key-plan/syntax.ts'
import { dialectSamples, springSamples } from './spring-samples.ts'

async function keysOf(file: string, value: Uint8Array) {
  const [stem = '', extension] = file.split('.')
  const format = extension === 'properties' ? extension : 'yaml'
  const found = await expandForSpring(
    { ...(contextOfFile(stem, new Set()) as FileContext), value, format },
    'config/',
  )
  return Array.isArray(found) ? Object.fromEntries(found.map((key) => [key.name, textOf(key.value)])) : found
}

test.each(springSamples)('%s with %j is expanded, also with a BOM and CRLF', async (file, text, keys) => {
  for (const saved of [text, `\uFEFF${text.replaceAll('\n', '\r\n')}`])
    expect(await keysOf(file, bytesOf(saved))).toEqual(keys)
})

// Spring Boot 4 reads it as empty text, so it cannot be among the samples that are compared with Spring.
test('an empty map gives no key, as in Spring Boot 3', async () => {
  expect(await keysOf('a.yml', bytesOf('b: 1\nc: {}\n'))).toEqual({ 'a/b': '1' })
})

test('only properties may be in Latin-1, and nothing in UTF-16', async () => {
  expect(await keysOf('a.properties', Buffer.from('b: ü\r\n', 'latin1'))).toEqual({ 'a/b': 'ü' })
  expect(await keysOf('a.yml', Buffer.from('b: ü', 'latin1'))).toMatchObject({ code: 'not-utf8' })
  expect(await keysOf('a.properties', Buffer.from('\uFEFFb=1', 'utf16le'))).toMatchObject({
    code: 'not-utf8',
  })
})

const on = 'spring.config.activate.on'

test.each([
  ['a.yml', 'b:\n  "[/admin/**]": 1', 'slash-in-name', 2],
  ['a.yml', 'b: !!int 1', 'tag', 1],
  ['a.yml', 'b: [?c]', 'not-for-spring', 1],
  ['a.properties', '\\#b=1', 'bad-escape', 1],
  ['a.yml', 'b: c: d', 'syntax', 1],
  ['a.yml', '<<: {b: 1}', 'merge-key', 1],
  ['a.yml', 'b: &b 1\n<<: *b', 'merge-key', 2],
  ['a.yml', 'b: 1\n---\ntext', 'not-a-map', 3],
  ['a.yml', '[b]: 1', 'bad-name', 1],
  ['a.yml', '"": {b: 1}', 'bad-name', 1],
  ['a.yml', '.b: 1', 'bad-name', 1],
  ['a.yml', `${on}-profile: "!prod"`, 'condition', 1],
  ['a.yml', `${on}-profile: eu & prod`, 'condition', 1],
  ['a.yml', `${on}-profile: ${'p,'.repeat(20)}p`, 'condition', 1],
  ['a.yml', `${on}-cloud-platform: kubernetes`, 'condition', 1],
  ['application-eu.yml', `${on}Profile: prod`, 'condition', 1],
  ['a.yml', 'spring:\n  profiles: [prod]', 'legacy-profile', 2],
  ['a.yml', `${on}-profile: prod\nb: 1\n---\nb: 2`, 'document-order', 4],
  ['a.yml', 'b: [1, 2]\n---\nb: [3]', 'document-order', 3],
  ['a.yml', 'maxSize: 1\n---\nmax-size: 2', 'document-order', 3],
  ['a.properties', 'b=1\n# c\n#---\nb=2', 'unclear-separator', 3],
  ['a.properties', 'b=1\n#---\n# c\nb=2', 'unclear-separator', 2],
  ['a.properties', 'b=1\nc=ü', 'not-latin1', 2],
  ['a.properties', 'b[]=1,2', 'list-shorthand', 1],
  ['a.properties', 'b=C:\\users', 'bad-escape', 1],
  ['a.properties', '=1', 'bad-name', 1],
  ['a.properties', '<<<<<<< HEAD\nb=1', 'conflict-marker', 1],
])('%s with %j is refused as %s', async (file, text, code, line) => {
  expect(await keysOf(file, bytesOf(text))).toMatchObject({ code, line })
})

test('aliases cannot expand without end', async () => {
  const doubling = (wrap: (aliases: string) => string, first: string): Uint8Array =>
    bytesOf(
      `k0: &k0 ${first}\n${Array.from({ length: 40 }, (_, at) => `k${at + 1}: &k${at + 1} ${wrap(`[*k${at}, *k${at}]`)}\n`).join('')}`,
    )
  for (const file of [
    doubling((list) => list, `"${'x'.repeat(50_000)}"`),
    doubling((list) => `{<<: ${list}}`, '{}'),
  ])
    expect(await keysOf('a.yml', file)).toMatchObject({ code: 'too-many-properties' })
  expect(await keysOf('a.yml', bytesOf('b: &b [*b]'))).toEqual({ code: 'too-deep' })
})

test.each<[string, string[] | undefined, object]>([
  ['order-service', undefined, { application: 'order-service' }],
  ['x-prod/order', undefined, { application: 'x-prod/order' }],
  ['shop-prod', undefined, { application: 'shop', profile: 'prod' }],
  ['cart,eu', undefined, { application: 'cart', profile: 'eu' }],
  ['x/application-eu-1', undefined, { application: 'x/application', profile: 'eu-1' }],
  ['shop-eu', undefined, { unclear: 'eu' }],
  ['load-test', undefined, { unclear: 'test' }],
  ['shop-eu', ['prod'], { application: 'shop-eu' }],
  ['my-cart-eu-1', ['eu-1'], { application: 'my-cart', profile: 'eu-1' }],
])('beside shop, the file %s with the profiles %j is %j', (stem, profiles, expected) => {
  expect(contextOfFile(stem, new Set(['shop']), profiles)).toEqual(expected)
})

test.for(dialectSamples)(
  'the valid YAML %j gets a warning if Spring rejects it',
  async ([text, rejected]) => {
    expect(await checkSyntax(bytesOf(text), 'yaml')).toBeUndefined()
    expect((await findMistake(bytesOf(text), 'yaml', 'a.yml'))?.detail).toBe(rejected)
  },
)

test('a name alone shows only usual profiles, and those of all applications', () => {
  expect(['application-eu', 'shop-prod', 'shop-eu', 'prod'].filter(endsWithProfile)).toEqual([
    'application-eu',
    'shop-prod',
  ])
})

test('only a property that chooses what to load is a mistake in a key', async () => {
  const value = bytesOf('spring.config.import=a\nspring.config.imported=b')
  const keys = await expandForSpring({ application: 'a', value, format: 'properties' }, '')
  expect(Array.isArray(keys) && keys.map(({ mistake }) => mistake?.code)).toEqual([
    'ignored-in-keys',
    undefined,
  ])
})

test('a rejected token is found at its line and column', async () => {
  expect(await findMistake(bytesOf('a: b\nc: !d'), 'yaml')).toMatchObject({ line: 2, column: 4 })
})

test('a later document replaces a list of the same length, and a name with a dash', async () => {
  const text = 'b: [1]\nc-d: 2\n---\nb: [3]\nc-d: 4'
  expect(await keysOf('a.yml', bytesOf(text))).toEqual({ 'a/b[0]': '3', 'a/c-d': '4' })
})
