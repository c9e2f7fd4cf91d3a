/** Entries for which Envoy would reject an update. */
import { expect, test } from 'vitest'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { problemIn } from '../../../../src/features/mesh/entries/validation/validate.ts'

const router = (route: object): object => ({ Kind: 'service-router', Routes: [route] })
const setting = (Set: object): object => router({ Destination: { RequestHeaders: { Set } } })
const x = (length: number): string => 'x'.repeat(length)

test.each<[string, number, (size: number) => object]>([
  [
    'Name has 1025 bytes',
    1_024,
    (n) => router({ Match: { HTTP: { QueryParam: [{ Name: x(n), Present: true }] } } }),
  ],
  ['has 16385 bytes', 16_384, (n) => setting({ a: x(n) })],
  ['has 16385 bytes', 16_384, (n) => setting({ [x(n)]: 'a' })],
  ['% counts twice', 8_192, (n) => setting({ a: '%'.repeat(n) })],
  [
    'adds 1001 headers',
    1_000,
    (n) => setting(Object.fromEntries(Array.from({ length: n }, (_, at) => [`h${at}`, 'a']))),
  ],
  ['ExternalSNI has 256 bytes', 255, (n) => ({ Kind: 'service-defaults', ExternalSNI: x(n) })],
  ['null character', 0, (n) => ({ Kind: 'service-defaults', ExternalSNI: `a${'\0'.repeat(n)}` })],
  ['SNI has 256 bytes', 255, (n) => ({ Kind: 'terminating-gateway', Services: [{ Name: 'a', SNI: x(n) }] })],
  [
    'has a line break',
    0,
    (n) => ({
      Kind: 'service-resolver',
      LoadBalancer: {
        Policy: 'maglev',
        HashPolicies: [{ Field: 'header', FieldValue: `a${'\n'.repeat(n)}` }],
      },
    }),
  ],
])('%s, above %i', (problem, limit, entryOf) => {
  const problemAt = (size: number): unknown => problemIn(decodeEntry({ Name: 'db', ...entryOf(size) }))
  expect(problemAt(limit)).toBeUndefined()
  expect(problemAt(limit + 1)).toContain(problem)
})
