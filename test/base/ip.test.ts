import { isIP } from 'node:net'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { formatIp, parseIp, plainHost } from '../../src/base/ip.ts'

test('every notation of an address gives the same bytes', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.ipV4(), fc.ipV6()), (address) => {
      expect(parseIp(address)?.length).toBe(isIP(plainHost(address)) === 4 ? 4 : 16)
    }),
    { seed: 1 },
  )
  expect(parseIp('::1')?.toString('hex')).toBe('1'.padStart(32, '0'))
  expect(parseIp('fd00::a:0:1')?.toString('hex')).toBe('fd00000000000000'.padEnd(20, '0') + '000a00000001')
  expect(parseIp('::1.2.3.4')).toEqual(parseIp('::102:304'))
  expect(parseIp('[::1]')).toEqual(parseIp('::1'))
})

test('IPv4 mapped into IPv6 counts as IPv4, or gossip peers would see a conflict', () => {
  expect(parseIp('::ffff:10.1.2.3')).toEqual(Buffer.of(10, 1, 2, 3))
  expect(formatIp(Buffer.from('00000000000000000000ffff0a010203', 'hex'))).toBe('10.1.2.3')
})

test('other numbers of bytes are not an address', () => {
  expect(formatIp(Buffer.alloc(5))).toBeUndefined()
})

test.each([
  '',
  'web',
  '10.0.0',
  '10.0.0.256',
  '1::2::3',
  ':::',
  '1:2:3:4:5:6:7',
  '1:2:3:4:5:6:7:8:9',
  'fd00::g',
  '::1.2.3',
  '::ffff:0x1.1.1.1',
  '0x7f.0.0.1',
  '10.1',
  '[10.0.0.1]',
  '[::1',
])('%j is not an address', (text) => {
  expect(parseIp(text)).toBeUndefined()
})

test('an address is written in its shortest form, as in URLs', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.ipV4(), fc.ipV6()), (address) => {
      const text = formatIp(parseIp(address) as Buffer)
      const host = address.includes(':') ? `[${address}]` : address
      expect(address.includes(':') ? `[${text}]` : text).toBe(new URL(`http://${host}`).hostname)
    }),
    { seed: 1 },
  )
})
