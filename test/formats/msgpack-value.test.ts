import { expect, test } from 'vitest'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { Writer } from '../../src/formats/msgpack/writer.ts'
import { exactText } from '../../src/formats/exact-json.ts'
import { plain, readValue, valueOf, writeValue } from '../../src/formats/msgpack/value.ts'

test('names from users stay names, whatever they mean in JavaScript', () => {
  const text = '{"__proto__":{"a":"b"},"constructor":"c","7":[{"toString":null}]}'
  const writer = new Writer()
  writeValue(writer, valueOf(JSON.parse(text)))
  const read = plain(readValue(new Reader(writer.finish())))
  expect(JSON.parse(JSON.stringify(read))).toEqual(JSON.parse(text))
  expect(Object.keys(read as object).toSorted()).toEqual(['7', '__proto__', 'constructor'])
})

test('integers that a double would round are written exactly', () => {
  expect(exactText({ flags: 2n ** 64n - 1n, port: 80 })).toBe('{"flags":18446744073709551615,"port":80}')
  expect(exactText([1n], 1)).toBe('[\n 1\n]')
})
