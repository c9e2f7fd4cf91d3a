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

/** Leader b sends a heartbeat every 50 ms. Its commit index is `commitAt(round)`, and no append tells that. */
async function beLed(server: AServer, rounds: number, commitAt: (round: number) => number): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    await server.pass(50)
    const report = { commit: commitAt(round), ageMs: 0, answered: round - 1, sinceAnswerMs: 50 }
    server.receive('b', { ...heartbeat(1), round, report })
  }
  await server.pass(1)
}

async function follower(): Promise<AServer> {
  const server = await AServer.start()
  server.receive('b', append(1, { entries: [configurationEntry(1, 1, 'a b c')], commit: 1 }))
  return server
}

test('an idle follower is fresh', async () => {
  const server = await follower()
  await beLed(server, 40, () => 1)
  expect(server.raft.status().sinceLeaderMs).toBeLessThan(100)
})

test('the state is as old as the last heartbeat whose commit index it has applied', async () => {
  const server = await follower()
  await beLed(server, 40, (round) => 1 + Math.floor(round / 10))
  expect(server.raft.status().sinceLeaderMs).toBeGreaterThan(1_500)
  server.receive(
    'b',
    append(1, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 1), entry(3, 1)], commit: 5 }),
  )
  await server.pass(1)
  expect(server.raft.status().sinceLeaderMs).toBeGreaterThan(500)
  expect(server.raft.status().sinceLeaderMs).toBeLessThan(800)
})

test('a linearizable read makes the state as fresh as its start', async () => {
  const server = await follower()
  await confirm(server, 1)
  expect(server.raft.status().sinceLeaderMs).toBeLessThan(200)
})

test('the only voter has no age, also after a pause', async () => {
  const server = await AServer.alone()
  server.stall(60_000)
  expect(server.raft.status().sinceLeaderMs).toBe(0)
})
