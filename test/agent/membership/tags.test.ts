import { expect, test } from 'vitest'
import { refuseMember, refuseTwins, refuseWanMember } from '../../../src/agent/membership/tags.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import { serverMember } from '../../server/fake-pool.ts'

const own = { datacenter: 'dc1', clusterId: 'ours' }

test.each([
  { who: 'a server of another datacenter', member: serverMember('b.dc2', 'dc2', { tags: { cluster: 'x' } }) },
  { who: 'a server of this one', member: serverMember('b.dc1', 'dc1', { tags: { cluster: 'ours' } }) },
  { who: 'a new server of this one', member: serverMember('b.dc1', 'dc1') },
])('the WAN pool accepts $who', ({ member }) => {
  expect(refuseWanMember(member, own)).toBeUndefined()
})

test.each([
  {
    who: 'clients',
    member: serverMember('c.dc2', 'dc2', { tags: { role: 'node' } }),
    reason: /^Member 'c\.dc2' is not a server/,
  },
  { who: 'pools of one datacenter', member: serverMember('b', 'dc2'), reason: /join the WAN port/ },
  {
    who: 'another cluster of the same name',
    member: serverMember('b.dc1', 'dc1', { tags: { cluster: 'x' } }),
    reason: /another cluster that is also named 'dc1'; give one of them another -datacenter$/,
  },
])('and rejects $who with the remedy', ({ member, reason }) => {
  expect(refuseWanMember(member, own)).toMatch(reason)
})

test('two agents with one node id do not meet, unless one of them is the other under a new name or address', () => {
  const member = (name: string, host: string, id = 'x'): PoolMember =>
    serverMember(name, 'dc1', { host, tags: { id } })
  const ours = [member('a', 'host-a', 'a'), member('b', 'host-b')]
  const reason = /^Member 'copy' has conflicting node ID 'x' with member 'b'; stop the copy, move its data/
  expect(refuseTwins([member('copy', 'host-c')], ours)).toMatch(reason)
  expect(refuseTwins([member('renamed', 'host-b')], ours)).toBeUndefined()
  expect(refuseTwins([member('b', 'moved')], ours)).toBeUndefined()
  expect(refuseTwins([member('c', 'host-c', '')], [member('d', 'host-d', '')])).toBeUndefined()
})

test('joining the WAN port of a server in this datacenter causes a helpful error', () => {
  const here = { ...own, port: 8301 }
  const server = (port: number, tags = {}) => ({ ...serverMember('b.dc1', 'dc1', { tags }), port })
  expect(refuseMember(server(8302), here)).toMatch(/; join the LAN port of its agent \(8301\)$/)
  // Its host is called like that.
  expect(refuseMember(server(8301), here)).toBeUndefined()
  expect(refuseMember(server(9301, { wan_join_port: '8302' }), here)).toBeUndefined()
})
