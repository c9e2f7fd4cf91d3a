import { expect, test } from 'vitest'
import { decodeCommand, encodeCommand, timeOf, type Command } from '../../../src/state/index.ts'
import { aCheck, aCoordinate, aNode, anAutopilot, aService } from '../builders.ts'

const commands: readonly Command[] = [
  { type: 'kv-set', key: 'a/é', value: Buffer.from([0, 255]), flags: 2n ** 64n - 1n, cas: undefined },
  { type: 'kv-set', key: 'a', value: Buffer.alloc(0), flags: 2 ** 53 - 1, cas: 2 ** 40 },
  { type: 'kv-set', key: 'big', value: Buffer.alloc(10_000, 'x'), flags: 0, cas: 0 },
  { type: 'kv-delete', key: 'a/', recurse: true, cas: undefined },
  { type: 'reap-tombstones', upTo: 2 ** 40, atMost: 9 },
  { type: 'set-metadata', key: 'cluster-id', value: 'c' },
  { type: 'set-autopilot', settings: anAutopilot(), cas: 12 },
  { type: 'set-coordinates', coordinates: [{ node: 'host-1', coordinate: aCoordinate(0.1) }] },
  { type: 'deregister', node: 'host-1', serviceId: 'web', checkId: '' },
  {
    type: 'register',
    node: aNode({ meta: { 1: 'one' }, taggedAddresses: { lan: '10.0.0.1' } }),
    skipNodeUpdate: true,
    service: aService({ taggedAddresses: { lan: { address: '::1', port: 80 } } }),
    checks: [aCheck({ definition: { Interval: '10s', Header: { a: ['b'] }, TLSSkipVerify: false } })],
  },
  { type: 'register', node: aNode(), skipNodeUpdate: false, service: undefined, checks: [] },
]

test.each(commands)(
  '$type is decoded to the same command, and always encoded to the same bytes',
  (command) => {
    const bytes = encodeCommand(command)
    expect(decodeCommand(bytes)).toEqual(command)
    expect(encodeCommand(decodeCommand(bytes)).equals(bytes)).toBe(true)
  },
)

test.each(commands.filter(({ type }) => type === 'register'))(
  'a registration as a row means the same',
  (command) => {
    const bytes = encodeCommand(command, 1_700_000_000)
    // Missing and undefined fields are different records.
    expect(decodeCommand(bytes)).toStrictEqual(command)
    expect(timeOf(bytes)).toBe(1_700_000_000)
  },
)

test.each([
  { service: aService({ socketPath: '/run/web' }) },
  { service: aService({ locality: { region: 'eu', zone: 'a' } }) },
  { checks: [aCheck({ isFromConsul: true })] },
])('a registration keeps fields that few have: %j', (fields) => {
  const plain = {
    type: 'register',
    node: aNode(),
    skipNodeUpdate: false,
    service: undefined,
    checks: [],
  } as const
  const command = { ...plain, ...fields }
  expect(decodeCommand(encodeCommand(command))).toStrictEqual(command)
})

test('the encoding of a registration never changes', () => {
  const { node, service, checks } = {
    node: { id: 'i', name: 'n', address: 'a', taggedAddresses: undefined, meta: { m: '1' } },
    service: aService({ id: 's', name: 'w', tags: ['t'], port: 80 }),
    checks: [aCheck({ id: 'c', name: 'd', status: 'passing', serviceId: 's' })],
  }
  const bytes = encodeCommand({ type: 'register', node, skipNodeUpdate: true, service, checks })
  expect(bytes.toString('hex')).toBe(
    '0c9495a169a16ea161d40000de0001a16da131c39ba173a177a091a174a050d40000d400000101c2919aa163a164a770617373696e67a0a0a173a0a0a0de0000',
  )
})

test('the numbers of commands and the encoding of a KV entry never change, because logs outlive releases', () => {
  const bytes = encodeCommand({ type: 'kv-set', key: 'k', value: Buffer.from('v'), flags: 1, cas: 2 })
  expect(bytes.toString('hex')).toBe('0194a16bc401760102')
  expect(commands.map((command) => encodeCommand(command)[0])).toEqual([1, 1, 1, 4, 5, 6, 7, 40, 3, 12, 12])
})

test('a value is a slice of the entry, not a copy', () => {
  const value = Buffer.from('value')
  const bytes = encodeCommand({ type: 'kv-set', key: 'k', value, flags: 0, cas: undefined })
  const decoded = decodeCommand(bytes)
  expect(decoded.type === 'kv-set' && decoded.value.buffer === bytes.buffer).toBe(true)
})

test('a command of a later release stops the server with a clear error', () => {
  expect(() => decodeCommand(Buffer.from([99, 0xc0]))).toThrow('type 99, which this version does not support')
})
