/** `ECDHCurves` in the `mesh` entry. */
import { expect, test } from 'vitest'
import { gates } from '../../../../src/base/format-level.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { changeEntries, levelOfEntry } from '../../../../src/features/mesh/writes/apply.ts'
import { whyUnreadable } from '../../../../src/features/mesh/writes/unreadable.ts'
import { entryWorld } from './entry-world.ts'

const mesh = (Incoming: object, Outgoing: object = {}): object => ({
  Kind: 'mesh',
  TLS: { Incoming, Outgoing },
})
const only = (...ECDHCurves: string[]): object => ({ ECDHCurves })
const upTo12 = { TLSMaxVersion: 'TLSv1_2' }

function worldAt(level: number): ReturnType<typeof entryWorld> {
  const world = entryWorld()
  world.registry.apply({ type: 'raise-format-level', level })
  return world
}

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
  expect((await worldAt(gates.meshCurves).send('PUT /v1/config', entry)).text).toContain(answer)
})

test('the curves are read back in their order, also if written as in a file', async () => {
  const { put, send } = worldAt(gates.meshCurves)
  await put(mesh({ ecdh_curves: ['P-256', 'X25519'] }))
  expect((await send('GET /v1/config/mesh/mesh')).json).toMatchObject(mesh(only('P-256', 'X25519')))
})

test.each([
  [only('X25519'), 10],
  [only(), 4],
])('with %j, the command and the stored entry need level %i', (tls, level) => {
  const put = decodeEntry(mesh(tls))
  expect(entryWorld().registry.state.schema.levelFor(changeEntries([{ put }]))).toBe(level)
  expect(levelOfEntry(put)).toBe(level)
  expect(JSON.stringify(put).includes('ecdhCurves')).toBe(level === 10)
})

test('curves wait for the agents that could not read them', () => {
  const older = (): string[] => ['a', 'b', 'c', 'd']
  expect(whyUnreadable(decodeEntry(mesh({}, only('X25519'))), older)).toContain('upgrade a, b, c and 1 more')
  expect(whyUnreadable(decodeEntry(mesh({}, only('X25519'))), () => [])).toBeUndefined()
  expect(whyUnreadable(decodeEntry(mesh(upTo12)), older)).toBeUndefined()
})
