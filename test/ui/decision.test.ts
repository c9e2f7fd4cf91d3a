/** The page decides about calls as the proxies do. */
import { expect, test } from 'vitest'
import { precedenceOf } from '../../src/features/mesh/entries/kinds/service-intentions.ts'
import { decideConnection } from '../../src/features/mesh/intentions/decision.ts'
import { intention, queryName } from '../../src/features/mesh/intentions/intention.ts'
import type { Intention } from '../../sdk/src/gen/api.ts'
import * as page from '../../ui/mesh/decision.ts'

test('for every combination of matching and other intentions', () => {
  const ends = [
    ['web', 'DB'],
    ['*', 'DB'],
    ['web', '*'],
    ['*', '*'],
    ['Web', 'DB'],
    ['web', 'DB', 'peer'],
  ] as const
  for (let combination = 0; combination < 3 ** ends.length; combination++) {
    const all = ends.flatMap(([SourceName, DestinationName, SourcePeer], at) => {
      const Action = ['allow', 'deny'][Math.floor(combination / 3 ** at) % 3]
      const Precedence = precedenceOf(SourceName, DestinationName)
      return Action ? [{ SourceName, DestinationName, SourcePeer, Action, Precedence }] : []
    })
    const records = all.map((json) => intention.fromJson(json))
    for (const policy of ['allow', 'deny'] as const) {
      const { isAllowed } = decideConnection({ source: 'web', destination: 'db' }, records, policy)
      expect(page.decider(all as Intention[], policy)('web', 'db').verdict).toBe(isAllowed ? 'allow' : 'deny')
    }
  }
})

test('it names services in queries as the commands do', () => {
  const names = ['web', 'a/b', 'peer:x', '*']
  expect(names.map(page.queryName)).toEqual(names.map(queryName))
})
