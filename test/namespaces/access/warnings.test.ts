import { expect, test } from 'vitest'
import { allRights, Rights } from '../../../src/api/rights.ts'
import { accessWarnings } from '../../../src/namespaces/access/warnings.ts'
import { aPolicy } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { registryWorld } from '../../support/api-world.ts'

const { access } = tokens({ admin: 'acl = "read"', operator: 'operator = "write"' })
const { registry } = registryWorld()
const policies = [
  { name: 'prefix', rules: 'namespace "x" {} namespace_prefix "d" {}' },
  { name: 'exact', rules: 'namespace "dev" {}', datacenters: ['dc1'] },
  { name: 'elsewhere', rules: 'namespace "dev" {}', datacenters: ['dc2'] },
  { name: 'escaped', rules: '{"n\\u0061mespace": {"odd": {}}}' },
  { name: 'capitals', rules: 'NAMESPACE "odd" {}' },
  { name: 'unreadable', rules: 'namespace "dev" {' },
  ...Array.from('abcdefghijk', (name) => ({ name, rules: 'namespace "busy" {}' })),
].map((policy) => aPolicy({ id: policy.name, ...policy }))
registry.apply({ type: 'change-access', set: { policies }, remove: {} })

test.for([
  ['admin', 'deny', 'dev', ['now apply in "dev": exact, prefix.', 'DNS and alerts']],
  ['admin', 'deny', 'odd', ['"odd": capitals, escaped.', 'DNS and alerts']],
  ['admin', 'deny', 'busy', ['i, j and 1 more.', 'DNS and alerts']],
  ['operator', 'deny', 'dev', [': their names need acl:read.', 'DNS and alerts']],
  ['admin', 'allow', 'prod', ['anybody can read and change "prod"']],
  ['admin', 'allow', 'prod', ['including the anonymous one']],
  ['admin', 'deny', 'prod', ['people, metrics']],
  ['admin', 'deny', 'prod', ['operator:write can delete']],
] as const)(
  '%s is warned with default policy %s about %s',
  async ([token, defaultPolicy, name, expected]) => {
    const rights = new Rights(access, undefined, await access.callers.of(token))
    expect(await accessWarnings({ registry, defaultPolicy }, rights, name)).toEqual(
      expected.map((part) => expect.stringContaining(part)),
    )
  },
)

test('without ACLs, there is no warning about them', async () => {
  expect(await accessWarnings({ registry, defaultPolicy: 'allow' }, allRights, 'dev')).toEqual([])
})
