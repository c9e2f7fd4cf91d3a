import { expect, test } from 'vitest'
import { membershipsOf } from '../../../src/agent/membership/pools.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

test.each([
  { name: 'a', lan: ['force-leave a'], wan: ['force-leave a.dc1'], why: 'a server has a name in each pool' },
  { name: 'web', lan: ['force-leave web'], wan: [], why: 'a client is in one pool only' },
  { name: 'b.dc2', lan: [], wan: ['force-leave b.dc2'], why: 'it belongs to another datacenter' },
  { name: 'nobody', lan: ['force-leave nobody'], wan: [], why: 'the pool of this datacenter refuses it' },
])('giving up $name reaches the right pools: $why', async ({ name, ...expected }) => {
  const lan = new FakePool(serverMember('a', 'dc1'), serverMember('web', 'dc1', { tags: { role: 'node' } }))
  const wan = new FakePool(serverMember('a.dc1', 'dc1'), serverMember('b.dc2', 'dc2'))
  const { membership } = membershipsOf({ lan: lan.pool, wan: wan.pool }, 'dc1', {} as never)
  await membership.forceLeave(name, false)
  expect([lan.orders, wan.orders]).toEqual([expected.lan, expected.wan])
})

test('among the servers of all datacenters, one of this one may be named without it', async () => {
  const wan = new FakePool(serverMember('a.dc1', 'dc1'))
  const { wan: membership } = membershipsOf({ lan: new FakePool().pool, wan: wan.pool }, 'dc1', {} as never)
  await membership?.forceLeave('a', false)
  expect(wan.orders).toEqual(['force-leave a.dc1'])
})
