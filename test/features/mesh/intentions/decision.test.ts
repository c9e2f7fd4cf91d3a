import { expect, test } from 'vitest'
import { precedenceOf } from '../../../../src/features/mesh/entries/kinds/service-intentions.ts'
import {
  decideConnection,
  decideRequest,
  type HttpRequest,
} from '../../../../src/features/mesh/intentions/decision.ts'
import { intention, type Intention } from '../../../../src/features/mesh/intentions/intention.ts'

function between(SourceName: string, DestinationName: string, fields: object): Intention {
  const Precedence = precedenceOf(SourceName, DestinationName)
  return intention.fromJson({ SourceName, DestinationName, Precedence, ...fields }, '')
}

const [allow, deny] = [{ Action: 'allow' }, { Action: 'deny' }]
const request = {
  source: 'web',
  destination: 'db',
  method: 'GET',
  path: '/a/b',
  headers: { 'x-user': 'Ann Lee' },
}

test('only the intention of the highest precedence counts, in any order', () => {
  const ranked = [
    between('web', 'db', allow),
    between('*', 'db', deny),
    between('web', '*', allow),
    between('*', '*', deny),
  ]
  const others = [
    between('api', 'db', deny),
    between('web', 'api', deny),
    between('web', 'db', { ...deny, SourcePeer: 'p' }),
  ]
  const decided = [0, 1, 2, 3, 4].map(
    (from) => decideConnection(request, [...others, ...ranked.slice(from).toReversed()], 'allow').isAllowed,
  )
  expect(decided).toEqual([true, false, true, false, true])
  expect(decideConnection(request, others, 'deny')).toEqual({ isAllowed: false, intention: undefined })
})

test('a source must match exactly, and a destination in any case', () => {
  expect(decideConnection(request, [between('Web', 'db', allow)], 'deny').isAllowed).toBe(false)
  expect(decideConnection(request, [between('web', 'DB', deny)], 'allow').isAllowed).toBe(false)
})

test('the first matching permission decides, else the default, and a connection alone is denied', () => {
  const Permissions = [
    { ...deny, HTTP: { PathExact: '/a/secret' } },
    { ...allow, HTTP: { PathPrefix: '/a' } },
  ]
  const all = [between('web', 'db', { Permissions }), between('*', 'db', deny)]
  const decide = (path: string, policy: 'allow' | 'deny'): boolean =>
    decideRequest({ ...request, path }, all, policy).isAllowed
  expect([
    decide('/a/secret', 'allow'),
    decide('/a/b', 'deny'),
    decide('/c', 'deny'),
    decide('/c', 'allow'),
  ]).toEqual([false, true, false, true])
  expect(decideConnection(request, all, 'allow').isAllowed).toBe(false)
})

const header = (fields: object, Name = 'X-User'): object => ({ Header: [{ Name, ...fields }] })

test.each<[object, boolean]>([
  [{ PathRegex: '/a/.|/c' }, true],
  [{ PathRegex: '/a|b' }, false],
  [{ Methods: ['PUT', 'GET'], PathPrefix: '/a' }, true],
  [{ Methods: ['PUT'], PathPrefix: '/a' }, false],
  [header({ Present: true }), true],
  [header({ Present: true }, 'constructor'), false],
  [header({ Present: true, Invert: true }, 'absent'), true],
  [header({ Exact: 'x', Invert: true }, 'absent'), false],
  [header({ Exact: 'x', Invert: true }), true],
  [header({ Exact: 'ann lee' }), false],
  [header({ Exact: 'ann lee', IgnoreCase: true }), true],
  [header({ Prefix: 'Ann' }), true],
  [header({ Suffix: 'Ann' }), false],
  [header({ Contains: 'n L' }), true],
  [header({ Regex: 'Ann' }), false],
])('%j matches the request: %s', (HTTP, isMatch) => {
  const all = [between('web', 'db', { Permissions: [{ ...allow, HTTP }] })]
  expect(decideRequest(request satisfies HttpRequest, all, 'deny').isAllowed).toBe(isMatch)
})
