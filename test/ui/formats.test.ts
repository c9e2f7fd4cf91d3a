/** Validation and layout of configuration in the web page. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { difference } from '../../ui/keys/difference.ts'
import { faultIn, formatOf, tidied } from '../../ui/keys/formats.ts'

const hcl = `service {
    name = "web" # {
  tags = ["a",
"b"]
  script = <<EOT
  if [ -f x ]; then {
EOT
}
`

test('layout of JSON keeps numbers, their precision and the order of members', async () => {
  const text = '{"b":1.0,"a":[12345678901234567890,{}, []],"c":"x, {y}"}'
  expect(await tidied('json', text)).toBe(
    '{\n  "b": 1.0,\n  "a": [\n    12345678901234567890,\n    {},\n    []\n  ],\n  "c": "x, {y}"\n}\n',
  )
})

test('HCL is indented by its brackets, except for heredocs', async () => {
  expect(await faultIn('hcl', hcl)).toBeUndefined()
  const lines = ((await tidied('hcl', hcl)) ?? '').split('\n')
  expect(lines.slice(0, 7)).toEqual([
    'service {',
    '  name = "web" # {',
    '  tags = ["a",',
    '    "b"]',
    '  script = <<EOT',
    '  if [ -f x ]; then {',
    'EOT',
  ])
})

test('the first error has its line', async () => {
  expect(await faultIn('hcl', 'a {\n  b = "x\n}')).toEqual({ line: 2, problem: 'unmatched', found: '"' })
  expect(await faultIn('hcl', 'a {\n  b {\n}')).toEqual({ line: 1, problem: 'unmatched', found: '{' })
  expect(await faultIn('hcl', `a = 1\n${'/* '.repeat(100_000)}`)).toEqual({
    line: 2,
    problem: 'unmatched',
    found: '/*',
  })
  expect(await faultIn('json', '{\n"a": 1,\n}')).toMatchObject({ line: 3 })
  expect(await faultIn('json', '{\n"a": [],\n"b": x,\n"c": 1\n}')).toMatchObject({ line: 3, found: 'x' })
  expect(await faultIn('json', '')).toBeUndefined()
})

test.each([
  ['a.json', '{\n"a": 1\n', { line: 2, problem: 'endsEarly' }],
  ['a.json', '{\n// why\n}', { line: 2, problem: 'needsJsonc' }],
  ['appsettings.json', '{\n// why\nx}', { line: 3, found: 'x' }],
  ['a.yml', 'a: 1\na: 2', { line: 2, problem: 'repeatedName', found: 'a' }],
  ['a.yml', 'a:\n\tb: 2', { line: 2, problem: 'tabAsIndentation' }],
  ['a.toml', '[a]\nb = yes', { line: 2, found: 'yes' }],
  ['a.xml', '<a>\n<b></a>', { line: 2, problem: 'errorNear' }],
])('the editor explains what the shared check finds in %s: %j', async (key, text, fault) => {
  expect(await faultIn(formatOf(key, text) ?? 'hcl', text)).toMatchObject(fault)
})

test('a difference shows changed lines with some around them', () => {
  const before = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].join('\n')
  const after = ['a', 'b', 'c', 'd', 'e', 'X', 'g', 'h', 'i'].join('\n')
  const lines = difference(before, after).map(({ kind, text }) => `${kind} ${text}`.trim())
  expect(lines).toEqual(['gap', 'same d', 'same e', 'removed f', 'added X', 'same g', 'same h', 'added i'])
  expect(difference(before, before)).toEqual([])
})

test('a difference marks the changed words of a line, and finds two changes that are far apart', () => {
  const lines = Array.from({ length: 20_000 }, (_, at) => `name${at}: old value`)
  const after = lines.with(5, 'name5: new value').toSpliced(19_000, 1)
  const changed = difference(lines.join('\n'), after.join('\n')).filter(({ kind }) =>
    /removed|added/.test(kind),
  )
  expect(changed.map(({ text }) => text)).toEqual([lines[5], after[5], lines[19_000]])
  expect(changed[1]?.pieces?.map(({ kind, text }) => `${kind}:${text}`)).toEqual([
    'same:name5: ',
    'added:new',
    'same: value',
  ])
})

test('a difference without gaps contains both texts', () => {
  const random = seededRandom(7)
  const some = () => Array.from({ length: 1 + random.below(9) }, () => 'abc'[random.below(3)]).join('\n')
  for (let round = 0; round < 2_000; round++) {
    const [before, after] = [some(), some()]
    const lines = difference(before, after)
    if (before === after || lines.some(({ kind }) => kind === 'gap')) continue
    const without = (other: string) =>
      lines.flatMap(({ kind, text }) => (kind === other ? [] : text)).join('\n')
    expect([without('added'), without('removed')]).toEqual([before, after])
  }
})

test('a difference with too many changes replaces everything between the first and the last', () => {
  const textOf = (word: string) =>
    ['start', ...Array.from({ length: 50_001 }, (_, at) => (at % 2 ? 'shared' : word)), 'end'].join('\n')
  const kinds = difference(textOf('old'), textOf('new')).map(({ kind }) => kind[0])
  expect(kinds.join('')).toBe(`s${'r'.repeat(50_001)}${'a'.repeat(50_001)}s`)
})
