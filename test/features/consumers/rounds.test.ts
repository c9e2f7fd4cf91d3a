import { expect, test } from 'vitest'
import {
  decodeQuestion,
  decodeReport,
  encodeQuestion,
  mayConcern,
} from '../../../src/features/consumers/protocol.ts'
import { Rounds } from '../../../src/features/consumers/rounds.ts'
import type { PoolMember, QueryListener } from '../../../src/gossip/index.ts'

const id = '11111111-2222-4333-8444-555555555555'
const web = { topic: 'service', name: 'web' } as const
const member = (name: string, status = 'alive', tags: object = { proconsul: '0.6.0' }) =>
  ({ name, status, tags }) as PoolMember

function poolOf(members: readonly PoolMember[]) {
  const queries: { readonly listener: QueryListener; readonly timeOut: () => void }[] = []
  const query = (_: unknown, listener: QueryListener) =>
    new Promise<void>((timeOut) => queries.push({ listener, timeOut }))
  const answer = (from: string, text = 'complete') =>
    queries[0]?.listener.onAnswer({ from, payload: Buffer.from(text) })
  return { rounds: new Rounds({ members: () => members, query }, () => id), queries, answer }
}

test('a round of 2,000 agents waits neither for failed ones nor for those that cannot report', async () => {
  const alive = Array.from({ length: 2_000 }, (_, at) => member(`host-${at}`))
  const consul = member('consul', 'alive', {})
  const { rounds, answer } = poolOf([...alive, consul, member('dead', 'failed'), member('gone', 'left')])
  const round = rounds.ask(web)
  for (const { name } of alive) answer(name)
  expect(await round).toEqual({ id, unreached: ['dead'], partial: [] })
})

test('a round names the agents that stayed silent, and notices partial answers', async () => {
  const { rounds, queries, answer } = poolOf([member('a'), member('b')])
  const round = rounds.ask(web)
  answer('a', 'partial')
  queries[0]?.timeOut()
  expect(await round).toEqual({ id, unreached: ['b'], partial: ['a'] })
})

test('equal requests share a round, and the number of rounds has a limit', () => {
  const { rounds } = poolOf([member('a')])
  expect(rounds.ask(web)).toBe(rounds.ask(web))
  for (let at = 1; at < 8; at++) void rounds.ask({ topic: 'key', name: `${at}` })
  expect(() => rounds.ask({ topic: 'missing', name: '' })).toThrow('8 requests for consumers')
})

test('a question about a long key fits into gossip, and still finds its readers', () => {
  const name = '😀'.repeat(400)
  const payload = encodeQuestion(id, { topic: 'key', name })
  expect(payload.length).toBeLessThan(700)
  const { subject } = decodeQuestion(payload) as NonNullable<ReturnType<typeof decodeQuestion>>
  expect(mayConcern(subject, { kind: 'key', name, isEmpty: false })).toBe(true)
  expect(mayConcern(subject, { kind: 'prefix', name: name.slice(0, 600), isEmpty: false })).toBe(true)
  expect(mayConcern(subject, { kind: 'key', name: 'other', isEmpty: false })).toBe(false)
})

test.each(['', 'null', '{"node":"a"}', '{"node":"a","rows":[null]}'])('the report %j is refused', (body) => {
  expect(() => decodeReport(Buffer.from(body))).toThrow('not an agent report')
})
