/** Which namespace the page opens, and how the others change its headline. */
import { expect, test } from 'vitest'
import type { NamespaceSummary, RaftConfiguration } from '../../sdk/src/gen/api.ts'
import { readImport } from '../../ui/keys/import-file.ts'
import { namespaceToName } from '../../ui/namespaces/choice.ts'
import { hueOf } from '../../ui/namespaces/colour.ts'
import { worstFirst } from '../../ui/namespaces/health.ts'
import { isNamespaceName } from '../../ui/namespaces/rules.ts'
import { verdictOf, type Facts } from '../../ui/overview/verdict.ts'

test.each([
  // The names that the user sees, the agent's default, and the choices of the start page and of a link.
  [['default'], 'default', undefined, undefined],
  [['default'], 'dev', 'default', 'default'],
  [['default', 'dev'], 'default', 'default', 'default'],
  [['default', 'dev'], 'dev', 'dev', 'default'],
  [['dev'], 'prod', 'dev', 'default'],
  [['beta', 'dev'], 'default', 'default', 'default'],
  [[], 'dev', undefined, undefined],
])('with %j at an agent in %s, the start page is in %s and a link in %s', (names, home, ...expected) => {
  const choose = (isStartPage: boolean) => namespaceToName({ isStartPage, names, home, isFiltered: false })
  expect([true, false].map(choose)).toEqual(expected)
})

const calm: Facts = { cluster: undefined, nodes: [], services: [], failing: [], conditions: [] }
const prod: NamespaceSummary = {
  Name: 'prod',
  Services: 2,
  FailingServices: 0,
  DownServices: 0,
  Failing: [],
  FailingNodes: 0,
}

test.each([
  [{}, 'all-is-well', 'passing'],
  [{ FailingNodes: 1 }, 'trouble-elsewhere', 'warning'],
  [{ FailingServices: 1 }, 'trouble-elsewhere', 'warning'],
  [{ FailingServices: 1, DownServices: 1 }, 'outage-elsewhere', 'critical'],
  [{ Production: true, FailingServices: 1 }, 'trouble-elsewhere', 'warning'],
  [{ Production: true, FailingServices: 1, DownServices: 1 }, 'production-outage', 'critical'],
])('with %j in another namespace, the headline is %s', (counts, kind, state) => {
  expect(verdictOf({ ...calm, otherNamespaces: [{ ...prod, ...counts }] })).toMatchObject({ kind, state })
})

test('a server that is no node of the namespace is not down, but a missing leader counts', () => {
  const kindWith = (Leader: boolean): string => {
    const cluster = {
      Servers: [{ ID: '1', Node: 's1', Voter: true, Leader }],
    } as unknown as RaftConfiguration
    return verdictOf({ ...calm, cluster, isOutsideDefault: true }).kind
  }
  expect([true, false].map(kindWith)).toEqual(['all-is-well', 'no-leader'])
})

test('an import refuses a file that names another namespace', async () => {
  const file = JSON.stringify([
    { key: 'a', value: '', namespace: '' },
    { key: 'b', value: '', Namespace: 'dev' },
  ])
  expect(await readImport(file, 'dev')).toMatchObject({ entries: [{ key: 'a' }, { key: 'b' }] })
  expect(await readImport(file, 'default')).toEqual({
    bad: { problem: 'entryOfOtherNamespace', entry: 2, key: 'b', found: '"dev"' },
  })
})

test('the page accepts only names that the agent does', () => {
  const names = ['', '1', 'a-b', '-a', 'a-', 'Dev', 'a.b', 'a_b', '*', 'a'.repeat(63), 'a'.repeat(64)]
  expect(names.filter(isNamespaceName)).toEqual(['1', 'a-b', 'a'.repeat(63)])
})

test.each(['everything', 'services'] as const)('with %s hidden, the headline is not green', (hidden) => {
  expect(verdictOf({ ...calm, hidden })).toMatchObject({ kind: `${hidden}-hidden`, state: 'warning' })
})

test('outages come before lesser failures, and production before the others', () => {
  const expected = [
    { Production: true, DownServices: 1 },
    { DownServices: 9 },
    { Production: true, FailingNodes: 1 },
    { FailingServices: 9 },
  ].map((counts) => ({ ...prod, ...counts }))
  expect(expected.toReversed().sort(worstFirst)).toEqual(expected)
})

test('the usual environments have different colours', () => {
  const names = ['default', 'dev', 'test', 'qa', 'beta', 'staging', 'prod']
  expect(new Set(names.map(hueOf)).size).toBe(names.length)
})
