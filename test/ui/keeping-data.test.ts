/** The web page changes nothing that the reader did not ask it to change. */
import { expect, test } from 'vitest'
import * as yaml from 'yaml'
import { bytesOf, finish, type StoredKey } from '../../src/key-plan/content.ts'
import { comparisonOf } from '../../ui/keys/comparison.ts'
import { formatOf, tidied } from '../../ui/keys/formats.ts'
import { planImport, readImport, type Entry } from '../../ui/keys/import-file.ts'
import { tidyYaml } from '../../ui/keys/yaml-layout.ts'

test.each(
  [
    ['1541815603606036481', '012345', '0755', '+15555550100', '1.10', '1e3', '0xFF', '1_000', '.INF'],
    ['~', 'Null', 'TRUE', 'no', '2001-01-01', '12:30', String.raw`"\u00e9\/"`, `'it''s'`, '$&', 'scalar_0_'],
    ['!!int 012', '!!binary aGk=', '!Ref 007', '&a 007'],
  ].flat(),
)('layout of YAML keeps the scalar %s', (scalar) => {
  expect(tidyYaml(yaml, `a:\n     007:   ${scalar}\n`)).toBe(`a:\n  007: ${scalar}\n`)
})

test('layout of YAML keeps empty values, blocks, aliases, documents and comments', () => {
  const text = '# top\na:\nb: &x |\n  007\n   y\nc: *x\n---\nd: 010\n'
  expect(tidyYaml(yaml, text)).toBe(text)
  expect(tidyYaml(yaml, '# a: 1\n')).toBe('# a: 1\n')
})

test('layout keeps every heredoc, and leaves invalid text alone', async () => {
  const text = 'a = <<END-A\n    x  \nEND-A\nb = <<B\n    y\nB \n'
  expect(await tidied('hcl', text)).toBe(text)
  expect(await tidied('hcl', 'a = <<A\n    x\n')).toBeUndefined()
  expect(await tidied('json', '{"a": 1 2}')).toBeUndefined()
})

test('INI and TOML are not taken for JSON, and YAML of Spring is recognised', () => {
  expect(formatOf('a', '[db]\nhost = x')).toBeUndefined()
  expect(formatOf('a', '[[servers.eu]]\nhost = "x"')).toBeUndefined()
  expect(['[1]', '["a"]\n', '[true]'].map((text) => formatOf('a', text))).toEqual(['json', 'json', 'json'])
  expect(formatOf('config/shop/data', '# c\nserver:\n  port: 1')).toBe('yaml')
  expect(formatOf('config/shop/data', 'server.port=1')).toBeUndefined()
})

test('an import reads flags exactly, and members in any case', async () => {
  expect(await readImport('[{"key": "a", "Value": "dg==", "flags": 3304740253564472344}]')).toEqual({
    entries: [{ key: 'a', value: bytesOf('v'), flags: '3304740253564472344' }],
  })
})

test.each([
  ['{"key": "b", "value": "hello"}', 'entryWithBadValue'],
  ['{"key": "b"}', 'entryWithBadValue'],
  ['{"key": "b", "val": ""}', 'entryWithUnknown'],
  ['{"key": "b", "value": "", "flags": 18446744073709551616}', 'entryWithBadFlags'],
  ['{"key": "b", "value": "", "flags": -1}', 'entryWithBadFlags'],
  ['{"key": "a", "value": ""}', 'entryRepeated'],
  ['{"key": "b", "value": "", "expire": "soon"}', 'entryWithBadExpiry'],
  ['null', 'entryWithoutKey'],
])('an import refuses the whole file because of %s', async (entry, problem) => {
  expect(await readImport(`[{"key": "a", "value": ""}, ${entry}]`)).toMatchObject({
    bad: { problem, entry: 2 },
  })
})

const storedKey = (key: string, more: Partial<StoredKey> = {}): StoredKey => ({
  key,
  value: bytesOf('v'),
  flags: '0',
  index: 5,
  isLocked: false,
  ...more,
})

test.each<[string, object, StoredKey[], object[]]>([
  ['takes any name', { key: 'a//../b\\c', value: '' }, [], [{ key: 'a//../b\\c' }]],
  ['takes a folder without a value', { key: 'a/' }, [], [{ key: 'a/' }]],
  ['takes null as a value', { key: 'a', value: null }, [], [{ after: { value: bytesOf('') } }]],
  ['takes flags in quotes', { key: 'a', value: '', flags: '7' }, [], [{ after: { flags: '7' } }]],
  [
    'keeps omitted flags',
    { key: 'a', value: '' },
    [storedKey('a', { flags: '7' })],
    [{ after: { flags: '7' } }],
  ],
  [
    'clears flags',
    { key: 'a', value: '', flags: 0 },
    [storedKey('a', { flags: '7' })],
    [{ after: { flags: '0' } }],
  ],
  ['overwrites a lock', { key: 'a', value: '' }, [storedKey('a', { isLocked: true })], [{ index: 5 }]],
  ['leaves an equal key its expiry', { key: 'a', value: 'dg==' }, [storedKey('a', { expire: '1s' })], []],
])('an import %s', async (_, row, stored, edits) => {
  const { entries } = (await readImport(JSON.stringify([row]))) as { entries: Entry[] }
  expect(finish(planImport(entries, stored, '', '')).edits).toMatchObject(edits)
})

test.each([
  ['a complete source', ['s/a//b'], false, ['t/a//b', 't/own']],
  ['a partly hidden source', ['s/a'], true, ['t/a']],
  ['an empty source', ['s/'], false, []],
  ['a source for a locked key', ['s/lock', 's/own'], false, []],
])('a comparison with %s offers only what is safe to copy', (_, names, isPartial, offered) => {
  const keys = [storedKey('t/own'), storedKey('t/lock', { isLocked: true, flags: '1' })]
  const source = { folder: 's/', keys: names.map((name) => storedKey(name)), isPartial }
  const { copyable, skipped } = finish(comparisonOf(source, { folder: 't/', keys, isPartial: false }))
  expect([...copyable].map(({ key }) => key)).toEqual(offered)
  expect(skipped).toEqual([{ key: 't/lock', reason: 'locked' }])
})
