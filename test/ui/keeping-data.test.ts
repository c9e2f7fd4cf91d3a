/** The web page changes nothing that the reader did not ask it to change. */
import { expect, test } from 'vitest'
import * as yaml from 'yaml'
import { formatOf, tidied } from '../../ui/keys/formats.ts'
import { readEntries } from '../../ui/keys/import-file.ts'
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

test('an import reads flags exactly, and members in any case', () => {
  expect(readEntries('[{"key": "a", "Value": "dg==", "flags": 3304740253564472344}]')).toEqual({
    entries: [{ key: 'a', value: 'dg==', flags: '3304740253564472344' }],
  })
})

test.each([
  ['{"key": "b", "value": "hello"}', 'entryWithBadValue'],
  ['{"key": "b"}', 'entryWithBadValue'],
  ['{"key": "b", "val": ""}', 'entryWithUnknown'],
  ['{"key": "b", "value": "", "flags": 18446744073709551616}', 'entryWithBadFlags'],
  ['{"key": "b", "value": "", "flags": -1}', 'entryWithBadFlags'],
  ['{"key": "a", "value": ""}', 'entryRepeated'],
  ['null', 'entryWithoutKey'],
])('an import refuses the whole file because of %s', (entry, problem) => {
  expect(readEntries(`[{"key": "a", "value": ""}, ${entry}]`)).toMatchObject({ bad: { problem, entry: 2 } })
})
