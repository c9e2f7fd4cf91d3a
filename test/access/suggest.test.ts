import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Authorizers } from '../../src/access/authorizers.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import { suggestPolicy } from '../../src/access/suggest.ts'
import type { Use } from '../../src/ports/access.ts'

const numbered = (start: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${start}${at}`)

test.each<[what: string, uses: readonly Use[], policy: string]>([
  ['nothing for somebody who did nothing', [], ''],
  [
    'the strongest access to each name',
    [
      { resource: 'key', access: 'read', name: 'a' },
      { resource: 'key', access: 'write', name: 'a' },
      { resource: 'operator', access: 'read', name: '' },
    ],
    'key "a" {\n  policy = "write"\n}\n\noperator = "read"\n',
  ],
  [
    'one prefix for many keys of a folder',
    [
      ...numbered('shop/', 20).map((name) => ({ resource: 'key', access: 'read', name }) as const),
      { resource: 'key', access: 'write', name: 'shop/7' },
      { resource: 'key', access: 'read', name: 'other' },
    ],
    'key "other" {\n  policy = "read"\n}\n\nkey "shop/7" {\n  policy = "write"\n}\n\nkey_prefix "shop/" {\n  policy = "read"\n}\n',
  ],
  [
    'what many services have in common',
    numbered('web-', 9).map((name) => ({ resource: 'service', access: 'write', name }) as const),
    'service_prefix "web-" {\n  policy = "write"\n}\n',
  ],
  [
    'intentions with their service, which keeps what it had',
    [
      { resource: 'service', access: 'write', name: 'web', isBelow: true },
      { resource: 'intention', access: 'write', name: 'web-1' },
    ],
    'service "web-1" {\n  policy = "write"\n  intentions = "write"\n}\n\nservice_prefix "web" {\n  policy = "write"\n}\n',
  ],
])('suggests %s', (_, uses, policy) => {
  expect(suggestPolicy(uses)).toBe(policy)
})

test('a suggested policy allows everything that was done, and is not longer than needed', async () => {
  const anyName = fc
    .array(fc.constantFrom('a', 'b', '/', '${', '"', '\\', 'é'), { maxLength: 5 })
    .map((parts) => parts.join(''))
  const anyUse: fc.Arbitrary<Use> = fc.oneof(
    fc.record({
      resource: fc.constantFrom('key' as const),
      access: fc.constantFrom('read' as const, 'list' as const, 'write' as const),
      name: anyName,
      isBelow: fc.boolean(),
    }),
    fc.record({
      resource: fc.constantFrom(
        'service' as const,
        'node' as const,
        'operator' as const,
        'intention' as const,
      ),
      access: fc.constantFrom('read' as const, 'write' as const),
      name: anyName,
    }),
  )
  const pool = new Authorizers({ defaultPolicy: 'deny', hash: (text) => text })
  await fc.assert(
    fc.property(fc.array(anyUse, { maxLength: 60 }), (uses) => {
      const { rules } = readPolicy(suggestPolicy(uses), 'request')
      const authorizer = pool.of([{ rules, blocks: [] }])
      const denied = uses.filter(({ resource, access, name, isBelow }) =>
        isBelow
          ? !authorizer.allowsAllBelow(resource, access, name)
          : !authorizer.allows(resource, access, name),
      )
      expect(denied).toEqual([])
      expect(rules.filter(({ isImplied }) => !isImplied).length).toBeLessThanOrEqual(2 * uses.length)
    }),
    { seed: 17, numRuns: 500 },
  )
})
