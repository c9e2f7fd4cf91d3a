/** `ECDHCurves` in the `mesh` entry. */
import { expect, test } from 'vitest'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { entryWorld } from './entry-world.ts'

const mesh = (Incoming: object, Outgoing: object = {}): object => ({
  Kind: 'mesh',
  TLS: { Incoming, Outgoing },
})
const only = (...ECDHCurves: string[]): object => ({ ECDHCurves })
const upTo12 = { TLSMaxVersion: 'TLSv1_2' }

test.each([
  ['true', mesh(only('X25519MLKEM768', 'X25519'))],
  ['true', mesh(only('X25519MLKEM768'), only('X25519MLKEM768'))],
  ['true', mesh({ ...only('P-384'), ...upTo12 }, only('P-384', 'P-256'))],
  ['TLS.Outgoing.ECDHCurves "P-224" is invalid', mesh({}, only('P-224'))],
  ['TLS.Incoming.ECDHCurves " " is invalid', mesh(only(''))],
  ['names a curve twice', mesh(only('X25519', 'X25519'))],
  ['share no curve for TLSv1_3', mesh(only('P-384'))],
  ['share no curve for TLSv1_2', mesh({ ...only('X25519MLKEM768'), ...upTo12 }, only('X25519MLKEM768'))],
  ['add P-256 to ECDHCurves of Outgoing', mesh(upTo12, only('X25519'))],
])('curves that Envoys cannot agree on are refused: %s', async (answer, entry) => {
  expect((await entryWorld().send('PUT /v1/config', entry)).text).toContain(answer)
})

test('the curves are read back in their order, also if written as in a file', async () => {
  const { put, send } = entryWorld()
  await put(mesh({ ecdh_curves: ['P-256', 'X25519'] }))
  expect((await send('GET /v1/config/mesh/mesh')).json).toMatchObject(mesh(only('P-256', 'X25519')))
})

test('an entry without curves is stored without the field, as in old logs', () => {
  expect(JSON.stringify(decodeEntry(mesh(only())))).not.toContain('ecdhCurves')
})
