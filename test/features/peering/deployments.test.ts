/** A peer that stops an instance before it starts the successor, while the quota is full. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { importTable } from '../../../src/features/peering/state/imports.ts'
import { instances, list, service } from './far-side.ts'
import { Leader } from './world.ts'

let leader: Leader
beforeEach(() => void (leader = new Leader().accept().lead()))
afterEach(() => leader.stop())

async function atFullRegistry() {
  const far = leader.connect()
  await far.send(list('a', 'b'), service('a', instances('a', 1, 3)), service('b', []))
  leader.usedBytes = leader.quotaBytes = 1_000_000
  const write = leader.registry.write.bind(leader.registry)
  leader.registry.write = (command) =>
    command.type === 'change-imports' && !command.isReplacement
      ? Promise.reject(failure('limits.state-quota', { reason: 'full' }))
      : write(command)
  return far
}

test('a service keeps all its instances at a full registry, but gets no further one', async () => {
  const far = await atFullRegistry()
  for (const first of [2, 3, 4])
    for (const count of [2, 3]) await far.send(service('a', instances('a', first, count)))
  expect([leader.rows(), leader.conditions()]).toEqual([['a-4', 'a-5', 'a-6'], {}])
  await far.send(service('a', instances('a', 4, 4)))
  expect(leader.rows()).toHaveLength(3)
  expect(leader.conditions()['peering-incomplete']).toContain(
    'import of a: no room for 1 instance; the quota of the registry or the namespace is used up',
  )
})

test('the peer may also stop all of them, which withdraws the service under *', async () => {
  const far = await atFullRegistry()
  await far.send(service('a', instances('a', 1, 1)))
  await far.send(list('b'), service('b', instances('b', 1, 1)))
  await far.send(list('a', 'b'), service('a', instances('a', 4, 4)))
  expect(leader.rows()).toEqual(['a-4', 'a-5', 'a-6'])
})

test.each([
  [14, 3],
  [15, 2],
])('a successor that comes %i minutes later leaves %i instances', async (minutes, count) => {
  const far = await atFullRegistry()
  await far.send(service('a', instances('a', 2, 2)))
  await far.stayFor(minutes * 60_000)
  await far.send(service('a', instances('a', 2, 3)))
  expect(leader.rows()).toHaveLength(count)
})

test('a successor arrives although a waiting service has taken the room of the imports', async () => {
  const far = leader.connect()
  await far.send(list('a', 'b'), service('a', instances('a', 10, 20)))
  leader.quotaBytes = 4 * leader.registry.state.table(importTable).rows().bytes
  await far.send(service('b', instances('b', 10, 1)))
  await far.send(service('a', instances('a', 11, 19)))
  await leader.pass(6_000)
  await far.send(service('a', instances('a', 11, 20)))
  expect([leader.rows().slice(19), leader.conditions()]).toEqual([['a-30', 'b-10'], {}])
})
