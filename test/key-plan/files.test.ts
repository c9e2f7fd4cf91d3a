/** Syntax checks, expansion and exports. */
import { expect, test } from 'vitest'
import { bytesOf, textOf } from '../../src/key-plan/content.ts'
import { expand } from '../../src/key-plan/expand.ts'
import { readExport } from '../../src/key-plan/export-file.ts'
import { checkSyntax, formatOf } from '../../src/key-plan/syntax.ts'

const asSaved = (text: string): Uint8Array[] => [text, `\uFEFF${text.replaceAll('\n', '\r\n')}`].map(bytesOf)

test.each([
  ['a.json', '{\n"a": [1]\n}\n'],
  ['a.jsonc', '// note\n{"a": [1,],}'],
  ['web/AppSettings.Production.json', '{ /* note */\n"a": 1,\n}'],
  ['a.yml', 'a: ${B:c}\n---\na: &x {b: !own 1}\nc:\n  <<: *x\n'],
  ['a.yaml', '# nothing yet\n'],
  ['a.toml', '[a]\nb = 9223372036854775807\n'],
  ['a.xml', '<?xml version="1.0"?>\n<!DOCTYPE a [<!ENTITY b "c">]>\n<a>&b;</a>\n'],
  ['a.properties', '{'],
])('%s passes, also with a BOM and CRLF', async (name, text) => {
  for (const bytes of asSaved(text)) expect(await checkSyntax(bytes, formatOf(name))).toBeUndefined()
})

test.each([
  ['a.JSON', '{\n"a": hunter2}', 'syntax'],
  ['a.json', '{\n// hunter2\n}', 'needs-jsonc'],
  ['appsettings.json', '{\n"a": "hunter2" "b": 1}', 'syntax'],
  ['a.yml', '---\na: hunter2: b', 'syntax'],
  ['a.yml', 'a: 1\nb: *hunter2', 'syntax'],
  ['a.yml', 'hunter2: 1\nhunter2: 2', 'duplicate-name'],
  ['a.toml', '[a]\nb = hunter2', 'syntax'],
  ['a.xml', '<a>\n</hunter2>', 'syntax'],
])('%s with %j fails in line 2, and is not quoted', async (name, text, code) => {
  for (const bytes of asSaved(text)) {
    const fault = await checkSyntax(bytes, formatOf(name))
    expect(fault).toMatchObject({ code, line: 2 })
    expect(JSON.stringify(fault)).not.toContain('hunter2')
  }
})

test('other encodings and endless nesting are faults', async () => {
  expect(await checkSyntax(Buffer.from('\uFEFF{}', 'utf16le'), 'json')).toEqual({ code: 'not-utf8' })
  expect(await checkSyntax(Buffer.from('a: 1\nb: ü', 'latin1'), 'yaml')).toEqual({
    code: 'not-utf8',
    line: 2,
    column: 4,
  })
  expect(await checkSyntax(Buffer.from('a: 1', 'utf16le'), 'yaml')).toEqual({ code: 'not-utf8' })
  expect(await checkSyntax(bytesOf('['.repeat(100_000)), 'json')).toEqual({ code: 'too-deep' })
})

test.each([
  [
    'yaml',
    'a: 1.10\nb:\n  010: no\n  c: "null"\nd: |\n  x\n',
    { '/a': '1.10', '/b/010': 'no', '/b/c': 'null', '/d': 'x\n' },
  ],
  [
    'jsonc',
    '{"a": 1.10, // x\n"b": {"__proto__": "\\u00fc", "c": true,}}',
    { '/a': '1.10', '/b/__proto__': 'ü', '/b/c': 'true' },
  ],
] as const)('expanded scalars of %s keep their text', async (format, text, expected) => {
  for (const bytes of asSaved(text)) {
    const found = await expand(bytes, format)
    expect(
      Array.isArray(found) && Object.fromEntries(found.map(({ path, value }) => [path, textOf(value)])),
    ).toEqual(expected)
  }
})

test.each([
  ['yaml', 'a: [1]', 'list'],
  ['yaml', 'a:', 'null'],
  ['yaml', 'a: ~', 'null'],
  ['yaml', 'a: !!str 1', 'tag'],
  ['yaml', '<<: {a: 1}', 'merge-key'],
  ['yaml', 'a: &x 1\nb: *x', 'alias'],
  ['yaml', 'a: 1\n---\nb: 1', 'several-documents'],
  ['yaml', '', 'not-a-map'],
  ['yaml', '..: 1', 'bad-name'],
  ['json', '{"": 1}', 'bad-name'],
  ['json', '{"a": {"b": 1}, "a": {"c": 1}}', 'duplicate-name'],
  ['json', '{"a": null}', 'null'],
  ['json', '{"a": []}', 'list'],
  ['json', '1', 'not-a-map'],
] as const)('the %s %j is not expanded', async (format, text, code) => {
  expect(await expand(bytesOf(text), format)).toMatchObject({ code, line: expect.any(Number) })
})

test.each([
  ['null', 'key'],
  ['{"key": "a", "valeu": "aGk="}', 'value'],
  ['{"key": "a", "value": "plain text"}', 'value'],
  ['{"key": "a", "value": "", "flags": -1}', 'flags'],
  ['{"key": "a", "value": "", "flags": 18446744073709551616}', 'flags'],
  ['{"key": "a", "value": "", "expire": "soon"}', 'expire'],
])('the entry %s of an export is refused with its line', async (entry, detail) => {
  expect(await readExport(bytesOf(`[{"Key": "b", "Value": null},\n${entry}]`))).toEqual({
    code: 'bad-entry',
    line: 2,
    column: 1,
    detail,
  })
})
