import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { encodeName, endOfWholeName, inLowerCase, skipName, splitName } from '../../../src/dns/answer/name.ts'

const label = fc.stringMatching(/^[a-z0-9_-]{1,63}$/)
const labels = fc.array(label, { minLength: 1, maxLength: 3 })

test('an encoded name decodes to the same labels', async () => {
  await fc.assert(
    fc.property(labels, (given) => {
      const wire = encodeName(given.join('.')) as Buffer
      expect(splitName(wire.toString('latin1', 0, wire.length - 1))).toEqual(given)
      expect([endOfWholeName(wire, 0), skipName(wire, 0)]).toEqual([wire.length, wire.length])
    }),
    { seed: 1 },
  )
})

test('an ending shared with the question becomes a pointer, whatever the letter case', () => {
  const question = ['web', 'service', 'consul']
  expect(encodeName('ns.CONSUL', question)).toEqual(Buffer.from([2, 0x6e, 0x73, 0xc0, 12 + 4 + 8]))
  expect(encodeName('web.service.consul', question)).toEqual(Buffer.from([0xc0, 12]))
  expect(encodeName('consul.org', question)).toEqual(encodeName('consul.org'))
})

test('a pointer beyond byte 255 uses both of its bytes', () => {
  const question = [...Array.from({ length: 4 }, () => 'x'.repeat(60)), 'ab', 'consul']
  expect(encodeName('consul', question)).toEqual(Buffer.from([0xc1, 12 + 4 * 61 + 3 - 256]))
})

test('names that are not valid in DNS are not encoded', () => {
  expect(encodeName(`${'x'.repeat(64)}.consul`)).toBeUndefined()
  expect(encodeName('a..consul')).toBeUndefined()
  expect(encodeName(Array.from({ length: 128 }, () => 'xx').join('.'))).toBeUndefined()
})

test('characters beyond ASCII are encoded as UTF-8', () => {
  expect(encodeName('ü')).toEqual(Buffer.from([2, 0xc3, 0xbc, 0]))
})

test('bytes of multi-byte characters are not converted to lower case', () => {
  expect(inLowerCase(Buffer.from('ÜBER-Web').toString('latin1'))).toBe(
    Buffer.from('Über-web').toString('latin1'),
  )
})

test('no bytes make the decoder read outside the message', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(310), (bytes, at) => {
      const packet = Buffer.from(bytes)
      for (const end of [endOfWholeName(packet, at), skipName(packet, at)]) {
        expect(end === -1 || (end > at && end <= packet.length)).toBe(true)
      }
    }),
    { seed: 1 },
  )
})
