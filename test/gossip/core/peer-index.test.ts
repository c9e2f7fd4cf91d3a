import { expect, test } from 'vitest'
import { shortJoinRules } from '../../../src/agent/membership/tags.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { newPeer } from '../../../src/gossip/core/admission.ts'
import { PeerIndex } from '../../../src/gossip/core/peer-index.ts'
import { Roster } from '../../../src/gossip/core/roster.ts'

test('servers and the holders of a name or ID are found, also after their tags change, and until they expire', () => {
  const roster = new Roster(seededRandom(1), new PeerIndex(shortJoinRules(true)))
  const add = (name: string, tags: Record<string, string>) =>
    roster.add(
      newPeer(
        { name, tags, address: { host: name, port: 1 }, meta: Buffer.alloc(0), versions: undefined },
        0,
      ),
    )
  const found = (names: string[], ids: string[]) => roster.find(names, ids).map(({ name }) => name)
  const server = add('server', { role: 'consul', id: 's' })
  const a = add('a', { id: '1' })
  add('copy', { id: '1' })
  add('b', { id: '2' })
  expect(found(['b', 'a', 'unknown'], ['1', 's'])).toEqual(['server', 'a', 'copy', 'b'])
  roster.setTags(a, { role: 'consul', id: '1' })
  roster.setTags(server, { id: 's' })
  expect([found([], []), found([], ['s'])]).toEqual([['a'], ['a', 'server']])
  roster.next(
    () => false,
    (peer) => peer === a,
  )
  expect(found(['a'], ['1'])).toEqual(['copy'])
})
