/** The small readers and writers of text: JSON, queries, paths. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { acceptsGzip } from '../../src/api/http/compression.ts'
import { encodeRows, wholeOf } from '../../src/consul-json/encode.ts'
import { indented, indentJson } from '../../src/api/http/indent.ts'
import { decodeBody, dictionary, duration, object, text, unsupported } from '../../src/records/decode.ts'
import { QueryString } from '../../src/api/query-string.ts'
import { cleanPath, isUnprintable } from '../../src/api/http/request-path.ts'

test('pretty JSON is that of Go: four spaces, closed empty brackets, a line end', async () => {
  expect(await indentJson('[{"a":1,"b":[],"c":{},"d":["x",{"e":null}]}]')).toBe(
    `[
    {
        "a": 1,
        "b": [],
        "c": {},
        "d": [
            "x",
            {
                "e": null
            }
        ]
    }
]
`,
  )
})

test('indenting changes no value, whatever strings hold', async () => {
  await fc.assert(
    fc.property(fc.json(), async (json) => {
      expect(JSON.parse(await indentJson(json))).toEqual(JSON.parse(json))
    }),
    { seed: 1 },
  )
})

test('numbers above 2^53 and very long strings come through', async () => {
  const long = 'x'.repeat(2_000_000)
  expect(await indentJson(`[18446744073709551615,"${long}"]`)).toBe(
    `[\n    18446744073709551615,\n    "${long}"\n]\n`,
  )
})

test('indenting a long text does not block other requests, and happens once for all callers', async () => {
  // Enough for many time slices, also once the code is optimised.
  const rows = Array.from({ length: 100_000 }, (_, at) => [at])
  const json = Buffer.from(JSON.stringify(rows))
  const asked = [indented(json), indented(json)].map((text) => Promise.resolve(text))
  let isDone = false
  const done = Promise.all(asked).finally(() => (isDone = true))
  await new Promise((resolve) => setImmediate(resolve))
  expect(isDone).toBe(false)
  const [one, other] = await done
  expect(one).toBe(other)
  expect(JSON.parse(String(one))).toEqual(rows)
})

test('a list of any length is one JSON list', async () => {
  for (const length of [0, 1, 2, 100_000]) {
    const rows = Array.from({ length }, (_, at) => `row ${at}`)
    const list = await wholeOf(await encodeRows(rows, JSON.stringify))
    expect(JSON.parse(list.toString())).toEqual(rows)
  }
})

test('fields are found in any case, and those of definitions in snake case too', () => {
  const strict = object({ NodeMeta: text })
  const definition = object({ NodeMeta: text }, { snakeCase: true })
  expect(decodeBody(Buffer.from('{"nodemeta":"a"}'), strict)).toEqual({ NodeMeta: 'a' })
  expect(decodeBody(Buffer.from('{"node_meta":"a"}'), definition)).toEqual({ NodeMeta: 'a' })
  expect(() => decodeBody(Buffer.from('{"node_meta":"a"}'), strict)).toThrow('unknown field "node_meta"')
})

test('durations are text or nanoseconds', () => {
  const read = object({ TTL: duration })
  const ttl = (json: string): number => decodeBody(Buffer.from(`{"TTL":${json}}`), read).TTL
  expect([ttl('"1m30s"'), ttl('10000000000'), ttl('""'), ttl('null')]).toEqual([90_000, 10_000, 0, 0])
  expect(ttl('15552000000000000')).toBe(180 * 86_400_000)
  expect(() => ttl('1e999')).toThrow('TTL: invalid duration')
  expect(() => ttl('"soon"')).toThrow('TTL: invalid duration: expected one such as "10s", got "soon"')
})

test('fields of unsupported features can be sent if they are empty', () => {
  const read = object({ Proxy: unsupported })
  expect(decodeBody(Buffer.from('{"Proxy":{"MeshGateway":{},"Expose":{"Checks":false}}}'), read)).toEqual({})
  expect(() => decodeBody(Buffer.from('{"Proxy":{"Mode":"x"}}'), read)).toThrow('Proxy is not supported')
})

test('metadata keys that the log would change are rejected', () => {
  const read = object({ Meta: dictionary(text) })
  const meta = (json: string) => decodeBody(Buffer.from(`{"Meta":${json}}`), read).Meta
  expect(meta('{"constructor":"a"}')).toEqual({ constructor: 'a' })
  expect(() => meta('{"__proto__":"a"}')).toThrow('Meta: "__proto__" cannot be a key in it')
  expect(() => meta('{"constructor":"a","toJSON":"b"}')).toThrow('cannot both be keys in it')
})

test('a number that is too long for a double is shown as it was sent', () => {
  expect(() => decodeBody(Buffer.from('[9007199254740993]'), object({ Name: text }))).toThrow(
    'the body: expected an object, got [9007199254740993]',
  )
})

test('no body can make the decoder throw anything but a refusal', async () => {
  const read = object({ Name: text, TTL: duration, Inner: object({ Name: text }, { unknown: 'ignored' }) })
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.json(),
        fc.json().map((json) => `${json}]}`),
      ),
      (body) => {
        try {
          decodeBody(Buffer.from(body), read)
        } catch (error) {
          expect(error).toMatchObject({ code: 'api.bad-request' })
        }
      },
    ),
    { seed: 1 },
  )
})

test('a query is read as browsers write it', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.string({ minLength: 1 }), fc.string())), (pairs) => {
      const query = new QueryString(new URLSearchParams(pairs).toString())
      for (const [name] of pairs) {
        expect(query.all(name)).toEqual(pairs.filter(([other]) => other === name).map(([, value]) => value))
      }
    }),
    { seed: 1 },
  )
  const flags = new QueryString('stale&&raw=&a=b=c')
  expect([flags.first('stale'), flags.first('raw'), flags.first('a'), flags.first('b')]).toEqual([
    '',
    '',
    'b=c',
    undefined,
  ])
})

test.each([
  ['/v1/kv/a', '/v1/kv/a'],
  ['/v1/kv/.a/..b/c.', '/v1/kv/.a/..b/c.'],
  ['/v1/kv/a%2Fb', '/v1/kv/a%2Fb'],
  ['/v1/kv//a', '/v1/kv/a'],
  ['/v1/kv/a/../b/', '/v1/kv/b/'],
  ['/v1/kv/a/./b%20%3F', '/v1/kv/a/b%20%3F'],
  ['/v1/kv/a%2F%2Fb', '/v1/kv/a%2F%2Fb'],
  ['/../..', '/'],
])('%s is cleaned to %s', (path, clean) => {
  expect(cleanPath(path)).toBe(clean)
})

test('only paths with characters that cannot be seen are unprintable', () => {
  expect(['/a%01', '/a%7F', '/a%E2%80%8B', '/a%C2%A0'].map((path) => isUnprintable(path, 'GET'))).toEqual([
    true,
    true,
    true,
    true,
  ])
  expect(['/a%20b', '/%C3%A9', '/%F0%9F%90%B3', '/a'].map((path) => isUnprintable(path, 'GET'))).toEqual([
    false,
    false,
    false,
    false,
  ])
})

test('gzip is used only where it is welcome', () => {
  expect(['gzip', 'deflate, gzip;q=0.5', 'br,gzip'].map(acceptsGzip)).toEqual([true, true, true])
  expect([undefined, '', 'br', 'gzip;q=0', 'gzip; q=0.0, br'].map(acceptsGzip)).toEqual([
    false,
    false,
    false,
    false,
    false,
  ])
})

test('half a character in a query can be shown, too', () => {
  expect(String(new QueryString('b=1&a=\ud800'))).toBe('a=%EF%BF%BD&b=1')
})

test('a byte-order mark before a body means nothing, and UTF-16 is named', () => {
  const read = object({ Name: text })
  expect(decodeBody(Buffer.from('\uFEFF{"Name":"a"}'), read)).toEqual({ Name: 'a' })
  expect(() => decodeBody(Buffer.from('\uFEFF{"Name":"a"}', 'utf16le'), read)).toThrow(
    'this is not UTF-8 text; save it as UTF-8',
  )
})
