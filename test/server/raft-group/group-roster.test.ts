import { expect, test } from 'vitest'
import { Listeners } from '../../../src/base/listeners.ts'
import { GroupRoster } from '../../../src/server/raft-group/agreement/group-roster.ts'

type Parts = ConstructorParameters<typeof GroupRoster>[0]

/** Each group lists IDs such as `a1`, whose letter is the server's name. A non-voter ends with `?`. */
function newServersAfter(groups: readonly string[], gossipStatus: string): string {
  const statuses = groups.map((group) => ({
    configuration: {
      servers: group.split(' ').map((id) => ({ id: id.slice(0, 2), address: id, voter: !id.endsWith('?') })),
    },
  }))
  const changes = new Listeners<[unknown]>()
  let [status] = statuses
  const roster = new GroupRoster({
    raft: { status: () => status, replicas: () => new Map(), onStatus: changes.add.bind(changes) },
    servers: { byId: () => ({ status: gossipStatus }), nameOf: (id: string) => id[0], addressOf: String },
  } as unknown as Parts)
  for (status of statuses) changes.notify(status)
  return roster
    .members()
    .flatMap(({ id, isNew }) => (isNew ? id : []))
    .join(' ')
}

test.each([
  ['an added server is new', ['a1 b1', 'a1 b1 c1?'], 'failed', 'c1'],
  ['the successor of a lost voter is not', ['a1 b1 c1', 'a1 b1', 'a1 b1 c2?'], 'failed', ''],
  ['nor if it was added first', ['a1 b1 c1', 'a1 b1 c1 c2?', 'a1 b1 c2?'], 'failed', ''],
  ['nor after a second loss', ['a1 b1 c1', 'a1 b1', 'a1', 'a1 c2?'], 'failed', ''],
  ['one with another name is', ['a1 b1 c1', 'a1 b1 d1?'], 'failed', 'd1'],
  ['so is the successor of a voter that has left', ['a1 b1 c1', 'a1 b1 c2?'], 'left', 'c2'],
  ['and that of a retired voter', ['a1 b1 c1', 'a1 b1 c1?', 'a1 b1 c2?'], 'failed', 'c2'],
])('%s', (_, groups, gossipStatus, expected) => {
  expect(newServersAfter(groups, gossipStatus)).toBe(expected)
})
