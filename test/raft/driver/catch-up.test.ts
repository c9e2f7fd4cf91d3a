import { expect, test } from 'vitest'
import type { MessageOf } from '../../../src/raft/core/types.ts'
import { append, configurationEntry, entry } from '../core/a-core.ts'
import { AServer } from './a-server.ts'

const heartbeat = (commit: number) => ({ kind: 'heartbeat', term: 1, commit, round: 1 }) as const

/** Answers the server's question for the commit index as leader b. */
async function confirm(server: AServer, index: number): Promise<void> {
  const question = () => server.sent.findLast(({ message }) => message.kind === 'read-index')?.message
  await server.until(() => question() !== undefined)
  const { id } = question() as MessageOf<'read-index'>
  server.receive('b', { kind: 'read-index-reply', term: 1, id, index })
  await server.pass(10)
}

test('an empty server has caught up once it has applied the commit index that a leader confirmed', async () => {
  const server = await AServer.start()
  const seen: boolean[] = []
  server.raft.onStatus(() => seen.push(server.raft.isCaughtUp()))
  const entries = [configurationEntry(1, 1, 'a b c'), entry(2, 1)]
  server.receive('b', append(1, { entries, commit: 2 }), heartbeat(2))
  await confirm(server, 3)
  expect([server.raft.status().applied, server.raft.isCaughtUp()]).toEqual([2, false])
  server.receive('b', append(1, { prevIndex: 2, prevTerm: 1, entries: [entry(3, 1)], commit: 9 }))
  await server.pass(10)
  expect(seen.at(-1)).toBe(true)
})

test('a cluster that has just formed has caught up', async () => {
  const server = await AServer.alone()
  await server.pass(50)
  expect(server.raft.isCaughtUp()).toBe(true)
})

test('a restarted server has caught up without a leader, once it has replayed its log', async () => {
  const first = await AServer.start()
  first.receive('b', append(1, { entries: [configurationEntry(1, 1, 'a b c'), entry(2, 1)], commit: 2 }))
  await confirm(first, 2)
  await first.pass(2_000)
  const second = await AServer.start({ store: first.store })
  await second.until(() => second.raft.isCaughtUp())
  expect(second.applied).toEqual(['2/1'])
})

test.each([
  ['a new server', 'b c'],
  ['one that was emptied but kept its ID', 'a b c'],
])('a restart does not end the first catch-up of %s', async (_, members) => {
  const first = await AServer.start()
  first.receive('b', append(1, { entries: [configurationEntry(1, 1, members), entry(2, 1)], commit: 9 }))
  await confirm(first, 9)
  const second = await AServer.start({ store: first.store })
  await second.pass(2_000)
  expect([second.applied, second.raft.isCaughtUp()]).toEqual([['2/1'], false])
})

test('the last commit index is stored although no entry follows it', async () => {
  const server = await AServer.alone()
  const written = server.raft.propose(Buffer.from('x'))
  await server.pass(1_000)
  expect(await server.store.open()).toMatchObject({ commit: (await written).index })
})

test('the state ages while the server hears a leader whose entries it lacks', async () => {
  const server = await AServer.start()
  server.receive('b', append(1, { entries: [configurationEntry(1, 1, 'a b c')], commit: 1 }))
  await server.pass(50)
  server.receive('b', append(1, { prevIndex: 1, prevTerm: 1, commit: 2 }))
  for (let beat = 0; beat < 20; beat++) {
    await server.pass(50)
    server.receive('b', heartbeat(1))
  }
  expect(server.raft.status().sinceLeaderMs).toBeGreaterThanOrEqual(1_000)
  server.receive('b', append(1, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 1)], commit: 2 }))
  await server.pass(50)
  expect(server.raft.status().sinceLeaderMs).toBeLessThan(200)
})
