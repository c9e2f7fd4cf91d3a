import { expect, test } from 'vitest'
import { awaitsCopies, policiesOf } from '../../src/access/token-policies.ts'
import type { TokenData } from '../../src/state/access.ts'
import { aPolicy, aRole, aToken, Registry } from '../state/builders.ts'

const log = new Registry()
log.setAccess({
  policies: [
    aPolicy({ id: 'all', name: 'all' }),
    aPolicy({ id: 'west', name: 'west', datacenters: ['west'] }),
  ],
  roles: [aRole({ id: 'role', policies: ['west'] })],
})
const { access } = log.store

test('a token has only the grants that exist and are valid in the datacenter', () => {
  const template = (templateName: string, ...datacenters: string[]) => ({
    templateName,
    name: '',
    datacenters,
  })
  const token = aToken({
    policies: ['all', 'deleted'],
    roles: ['deleted', 'role'],
    serviceIdentities: [{ serviceName: 'web', datacenters: ['west'] }],
    nodeIdentities: [{ nodeName: 'n', datacenter: 'west' }],
    templatedPolicies: [template('builtin/dns', 'west'), template('builtin/of-a-later-release')],
  })
  const namesIn = (datacenter: string) => policiesOf(token, { access, datacenter }).map(({ name }) => name)
  expect(namesIn('east')).toEqual(['all'])
  expect(namesIn('west')).toEqual(['all', 'service identity web', 'node identity n', 'builtin/dns', 'west'])
})

test.each<[Partial<TokenData>, number, boolean]>([
  [{ policies: ['all'], roles: ['role'] }, 0, false],
  [{ policies: ['all', 'late'], roles: ['role'] }, 0, true],
  [{ roles: ['late'] }, 30_000, true],
  [{ roles: ['late'] }, 30_001, false],
  [{ roles: ['late'], isLocal: true }, 0, false],
])('only a new global token waits for its links to be replicated: %j after %i ms', (fields, ageMs, waits) => {
  const token = { ...aToken({ ...fields, createdAtMs: 1_000 }), createIndex: 1, modifyIndex: 1 }
  expect(awaitsCopies(token, access, 1_000 + ageMs)).toBe(waits)
})
