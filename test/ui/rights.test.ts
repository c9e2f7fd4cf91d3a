/** What the forms of tokens and roles say about rights. */
import { expect, test } from 'vitest'
import { matching } from '../../ui/access/link-search.ts'
import { grantsEverything, rightChangesOf, type Linked } from '../../ui/access/rights.ts'

const [a, b] = [
  { ID: '1', Name: 'a' },
  { ID: '2', Name: 'b' },
]
const shopIn = (...Datacenters: string[]) => ({ ServiceIdentities: [{ ServiceName: 'shop', Datacenters }] })

test.each<[string, Linked, Linked, string[]]>([
  ['another policy', { Policies: [a] }, { Policies: [b] }, ['+b', '-a']],
  ['a first role', {}, { Roles: [a] }, ['+a']],
  ['another order or name', { Policies: [a, b] }, { Policies: [b, { ...a, Name: 'c' }] }, []],
  ['an identity for all datacenters', shopIn('dc1'), shopIn(''), ['+shop', '-shop (dc1)']],
  ['the same datacenters as typed', shopIn('dc1', 'dc2'), shopIn('dc2', ' dc1', ''), []],
  ['no node identity', { NodeIdentities: [{ NodeName: 'n', Datacenter: 'dc1' }] }, {}, ['-n (dc1)']],
])('the changes of rights for %s', (_, stored, edited, expected) => {
  expect(rightChangesOf(stored, edited).map(({ isAdded, name }) => (isAdded ? '+' : '-') + name)).toEqual(
    expected,
  )
})

test('global-management is dangerous under any name, and through a role', () => {
  const policy = { ID: '00000000-0000-0000-0000-000000000001', Name: 'renamed' }
  const role = { ...a, Policies: [policy] }
  const records = [policy, role, { Roles: [a] }, { Roles: [b] }, { Policies: [b] }]
  expect(records.map((each) => grantsEverything(each, [role, b]))).toEqual([true, true, true, false, false])
})

test.each([
  ['', 'admin admin-shop shop team-2 team-10'],
  [' Shop', 'shop admin-shop admin'],
  ['10 team', 'team-10'],
  ['.*', ''],
])('a search for %j offers %j', (search, expected) => {
  const all = [
    ...['team-10', 'shop', 'team-2', 'admin-shop'].map((Name) => ({ Name })),
    { Name: 'admin', Description: 'Runs the shop' },
  ]
  expect(
    matching(all, search)
      .map(({ Name }) => Name)
      .join(' '),
  ).toBe(expected)
})
