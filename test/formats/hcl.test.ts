import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parseHcl } from '../../src/formats/hcl.ts'

describe('HCL is parsed like in Consul:', () => {
  test.each<[what: string, text: string, outcome: object]>([
    [
      'all types of values',
      'a = "x"\nb = 7\nc = -1.5e3\nd = true\ne = [1, "2", false,]',
      { a: 'x', b: 7, c: -1500, d: true, e: [1, '2', false] },
    ],
    ['several on one line, with or without commas', 'a = 1 b = 2, c = 3', { a: 1, b: 2, c: 3 }],
    ['hexadecimal and octal numbers', 'a = 0x1F b = 0640 c = 0', { a: 31, b: 0o640, c: 0 }],
    [
      'blocks, with = or without',
      'ports { http = 1 }\naddresses = { dns = "x" }',
      { ports: { http: 1 }, addresses: { dns: 'x' } },
    ],
    ['repeated blocks', 's { n = 1 } s { n = 2 } s { n = 3 }', { s: [{ n: 1 }, { n: 2 }, { n: 3 }] }],
    ['repeated lists', 'a = [1] a = [2]', { a: [1, 2] }],
    ['other repeated values', 'a = 1 a = 2', { a: 2 }],
    ['blocks with labels', 'service "web" "x" { port = 1 }', { service: { web: { x: { port: 1 } } } }],
    ['names in quotes', '"a b" = 1\nm { "*" = "10s" }', { 'a b': 1, m: { '*': '10s' } }],
    ['names with dots and dashes', 'a.b-c = 1', { 'a.b-c': 1 }],
    ['all comments', '# one\na = 1 // two\n/* three\n = */ b = 2 # end', { a: 1, b: 2 }],
    ['escapes', String.raw`a = "\"\\\n\t\x41é\U0001F600\101"`, { a: '"\\\n\tAé😀A' }],
    ['the bytes of UTF-8', String.raw`a = "caf\xc3\xa9 caf\303\251 \xf0\x9f\230\x80"`, { a: 'café café 😀' }],
    ['other bytes, which a string cannot hold', String.raw`a = "caf\xe9"`, { a: 'café' }],
    ['templates', String.raw`a = "x ${'$'}{node == "a\b"} $5"`, { a: 'x ${node == "a\\b"} $5' }],
    ['multi-line strings', 'a = <<EOF\n one\n  two\nEOF\nb = 1', { a: ' one\n  two\n', b: 1 }],
    [
      'multi-line strings without their indentation',
      'a = <<-END\n    one\n      two\n    END',
      { a: 'one\n  two\n' },
    ],
    [
      'multi-line strings that are indented less than their end',
      'a = <<-END\n one\n  END\n',
      { a: ' one\n' },
    ],
    ['Windows line endings', 'a = <<E\r\nx\r\nE\r\nb = 2\r\n', { a: 'x\n', b: 2 }],
    ['nothing at all', ' \n# only a comment', {}],
    ['a name with a meaning in JavaScript', '__proto__ { a = 1 }', JSON.parse('{"__proto__": {"a": 1}}')],
  ])('%s', (_, text, outcome) => {
    expect(JSON.stringify(parseHcl(text))).toEqual(JSON.stringify(outcome))
  })
})

describe('errors contain the line and column:', () => {
  test.each([
    ['a = 1\nb = ', 'At 2:5: expected a value, got the end of the text'],
    ['a = 1\nb 2', 'At 2:3: expected = or {'],
    ['a = web', 'At 1:5: expected a value; put strings in quotes'],
    ['ttl = 10s', 'At 1:7: put quotes around a number with a unit, such as "10s"'],
    ['a = "x\n"', 'At 1:5: the closing quote is missing'],
    ['a = "${x"', 'At 1:6: the } after ${ is missing'],
    [String.raw`a = "C:\data"`, 'At 1:8: unknown escape; a backslash itself is written \\\\'],
    [String.raw`a = "\Uffffffff"`, 'At 1:16: this is not a Unicode character'],
    ['a {\n b = 1', 'At 2:7: expected a name, got the end of the text'],
    ['a = [1 2]', 'At 1:8: expected , or ]'],
    ['}', 'At 1:1: expected a name, got "}"'],
    ['a b = 1', 'At 1:5: expected {, got "="'],
    ['a = <<EOF\nx', 'At 1:5: the line EOF that ends this string is missing'],
    ['a = <x', 'At 1:5: a multi-line string starts with <<NAME at the end of a line'],
    ['/* a', 'At 1:1: the end of this comment is missing'],
    [`a = ${'['.repeat(101)}`, 'At 1:105: this is nested more than 100 levels deep'],
  ])('%s', (text, message) => {
    expect(() => parseHcl(text)).toThrow(new SyntaxError(message))
  })
})

test.each([
  'encrypt = 8s3cret',
  'encrypt = s3cret',
  'encrypt "s3cret"',
  'encrypt = "x" s3cret',
  'a = [1 s3cret]',
])('the error for a secret without quotes does not contain it: %s', (text) => {
  expect(() => parseHcl(text)).toThrow(/^(?!.*s3cret)/)
})

test('any text is parsed or rejected with a syntax error', async () => {
  const pieces = fc.constantFrom(
    'a',
    '"',
    '{',
    '}',
    '[',
    ']',
    '=',
    ',',
    '\n',
    ' ',
    '\\',
    '${',
    '<<E\n',
    'E\n',
    '<<-',
    '1',
    '.',
    '-',
    'true',
    '#',
    '/*',
    '*/',
    '//',
    'é',
    '\0',
  )
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string({ unit: 'binary' }),
        fc.array(pieces, { maxLength: 40 }).map((parts) => parts.join('')),
      ),
      (text) => {
        try {
          expect(parseHcl(text)).toBeTypeOf('object')
        } catch (error) {
          expect(error).toBeInstanceOf(SyntaxError)
        }
      },
    ),
    { seed: 1, numRuns: 3_000 },
  )
})

test('formatted HCL is parsed to the same value', async () => {
  const value = fc.letrec((tie) => ({
    value: fc.oneof(
      fc.boolean(),
      fc.integer(),
      fc.string(),
      fc.array(tie('value'), { maxLength: 3 }),
      tie('object'),
    ),
    object: fc.dictionary(fc.string(), tie('value'), { maxKeys: 3, noNullPrototype: true }),
  })).object
  const write = (json: unknown): string => {
    if (typeof json === 'string') return quote(json)
    if (Array.isArray(json)) return `[${json.map(write).join(', ')}]`
    return typeof json === 'object' && json !== null ? `{ ${entries(json)} }` : String(json)
  }
  // A dollar sign could start a template.
  const quote = (text: string): string => JSON.stringify(text).replaceAll('$', String.raw`\u0024`)
  const entries = (json: object): string =>
    Object.entries(json)
      .map(([key, each]) => `${quote(key)} = ${write(each)}`)
      .join('\n')
  await fc.assert(
    fc.property(value, (json) => {
      expect(parseHcl(entries(json as object))).toEqual(json)
    }),
    { seed: 1 },
  )
})
