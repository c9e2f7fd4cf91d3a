import { expect, test } from 'vitest'
import { valueOfUnixMs } from '../../src/formats/msgpack/value.ts'
import { checkResult } from '../../src/consul-rpc/methods/records.ts'
import { toMsgpack } from '../../src/records/convert.ts'
import { field, record } from '../../src/records/record.ts'
import { base64, dictionary, list, milliseconds, text, time } from '../../src/records/types.ts'

test('durations, times and bytes get their form in msgpack at any depth, and all else stays', () => {
  const step = record({ name: field('Name', text), waitMs: field('Wait', milliseconds) })
  const { shape } = record({
    steps: field('Steps', dictionary(list(step))),
    at: field('At', time),
    hash: field('Hash', base64),
  })
  const Steps = { a: [{ Name: '1s', Wait: '1s' }, { Wait: 5 }, {}], b: null }
  expect(toMsgpack(shape)({ Steps, At: '1970-01-01T00:00:01Z', Hash: 'AAE=', Other: '1s' })).toStrictEqual({
    Steps: { a: [{ Name: '1s', Wait: 1e9 }, { Wait: 5 }, {}], b: null },
    At: valueOfUnixMs(1_000),
    Hash: Buffer.of(0, 1),
    Other: '1s',
  })
})

test("Consul's agents get whole nanoseconds for every duration of a definition", () => {
  const Definition = { Interval: '1s', TTL: '30s', DeregisterCriticalServiceAfter: '8760h0m0s', HTTP: '1s' }
  expect(checkResult({ Interval: '1s', Definition })).toMatchObject({
    Interval: '1s',
    Definition: {
      Interval: 1e9,
      TTL: 30e9,
      DeregisterCriticalServiceAfter: 31_536n * 10n ** 12n,
      HTTP: '1s',
    },
  })
})
