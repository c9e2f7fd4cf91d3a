import { expect, test } from 'vitest'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

const nodes = (directory: ServerDirectory) => [...directory.all()].map(({ node }) => node)

test('clients that come and go cost the directory of servers nothing, however many there are', () => {
  const lan = new FakePool(serverMember('a', 'dc1'))
  const directory = new ServerDirectory()
  let looked = 0
  const pool = { ...lan.pool, members: () => (looked++, lan.members) }
  directory.follow(pool)
  for (let number = 0; number < 100; number++) {
    lan.tell('join', serverMember(`client-${number}`, 'dc1', { tags: { role: 'node' } }))
  }
  expect(looked).toBe(1)
  lan.tell('join', serverMember('b', 'dc1'))
  expect(nodes(directory)).toEqual(['a', 'b'])
})

test('a server that comes back as a client is none any more', () => {
  const lan = new FakePool(serverMember('a', 'dc1'), serverMember('b', 'dc1'))
  const directory = new ServerDirectory()
  directory.follow(lan.pool)
  lan.tell('update', serverMember('b', 'dc1', { tags: { role: 'node' } }))
  expect(nodes(directory)).toEqual(['a'])
})

test('a server that has left and was pruned is remembered until it returns, unlike one that was reaped as failed', () => {
  const lan = new FakePool(serverMember('a', 'dc1'), serverMember('b', 'dc1'), serverMember('c', 'dc1'))
  const directory = new ServerDirectory()
  const pruned = () => directory.pruned().map(({ node }) => node)
  directory.follow(lan.pool)
  lan.tell('reap', serverMember('b', 'dc1', { status: 'left' }))
  lan.tell('reap', serverMember('c', 'dc1', { status: 'failed' }))
  expect([nodes(directory), pruned()]).toEqual([['a'], ['b']])
  lan.tell('join', serverMember('b', 'dc1'))
  expect(pruned()).toEqual([])
})
