import { expect, test } from 'vitest'
import { Listeners } from '../../src/base/listeners.ts'
import type { PoolMember } from '../../src/gossip/index.ts'
import { withOwnMembers } from '../../src/server/own-members.ts'
import { FakePool, serverMember } from './fake-pool.ts'

test('only live members of another cluster count as left, and only while that cluster lives', () => {
  const client = (name: string, uses?: string, status: PoolMember['status'] = 'alive'): PoolMember =>
    serverMember(name, 'dc1', { status, tags: { role: 'node', ...(uses && { uses }) } })
  const lan = new FakePool(
    client('own', 'ours'),
    client('old'),
    client('other', 'theirs'),
    client('lost', 'theirs', 'failed'),
  )
  const agreement = { otherClusters: [] as string[], changes: new Listeners() }
  const pool = withOwnMembers(lan.pool, agreement)
  const events: string[] = []
  pool.onEvent(({ member }) => events.push(`${member.name} ${member.status}`))
  agreement.otherClusters = ['theirs']
  agreement.changes.notify()
  expect(pool.members().map(({ status }) => status)).toEqual(['alive', 'alive', 'left', 'failed'])
  agreement.otherClusters = []
  agreement.changes.notify()
  expect(events).toEqual(['other left', 'other alive'])
})
