import { expect, test } from 'vitest'
import { leaveFailedServers } from '../../../src/agent/membership/failed-servers.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

test('requests under way at a server end when gossip calls it failed', () => {
  const lan = new FakePool(serverMember('a', 'dc1'), serverMember('b', 'dc1'))
  const left: string[] = []
  const link = { hangUp: (address: string, datacenter: string) => void left.push(`${address} ${datacenter}`) }
  leaveFailedServers({ pool: lan.pool, link, datacenter: 'dc1' })
  lan.tell('update', serverMember('a', 'dc1'))
  lan.tell('failed', serverMember('web', 'dc1', { status: 'failed', tags: { role: 'node' } }))
  lan.tell('failed', serverMember('b', 'dc1', { status: 'failed' }))
  expect(left).toEqual(['b-host:8300 dc1'])
})
