import { expect, test } from 'vitest'
import { Timeline, watchedSnapshots } from '../../../src/server/raft-group/timeline.ts'
import { MemorySnapshotStore, type RaftServer, type RaftStatus } from '../../../src/raft/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const hourMs = 3_600_000
const servers = [{ id: 'a', address: 'a:1', voter: true }]

/** A server that says of itself what the test wants. */
function stage() {
  const clock = new ManualClock()
  const timeline = new Timeline(clock)
  let tell: (status: RaftStatus) => void = () => {}
  let status = {
    term: 1,
    role: 'follower',
    leader: undefined,
    configuration: { servers },
  } as object as RaftStatus
  const onStatus = (listener: typeof tell): (() => void) => {
    tell = listener
    return () => {}
  }
  timeline.follow({ status: () => status, onStatus } as RaftServer)
  const become = (change: Partial<RaftStatus>): void => tell((status = { ...status, ...change }))
  const kinds = (): string[] => timeline.entries().map(({ event }) => event.kind)
  return { clock, timeline, become, kinds }
}

test('events are listed with their age, oldest first', async () => {
  const { clock, timeline, become } = stage()
  clock.advance(1_000)
  timeline.wrote(2, 'a')
  timeline.wrote(2, 'a')
  become({ term: 2, role: 'leader', leader: 'a' })
  become({ ready: true })
  clock.advance(500)
  const meta = { index: 9, term: 2, configuration: { servers }, configurationIndex: 1 }
  async function* content() {
    yield Buffer.from('state')
  }
  await watchedSnapshots(new MemorySnapshotStore(), timeline).write(meta, content())
  expect(timeline.entries()).toEqual([
    { ageMs: 1_500, event: { kind: 'configuration', servers } },
    { ageMs: 1_500, event: { kind: 'leadership', term: 1, role: 'follower', leader: undefined } },
    { ageMs: 500, event: { kind: 'vote', term: 2, candidate: 'a' } },
    { ageMs: 500, event: { kind: 'leadership', term: 2, role: 'leader', leader: 'a' } },
    { ageMs: 0, event: { kind: 'snapshot', index: 9, bytes: 5 } },
  ])
})

test('an hour later only the leader is remembered', () => {
  const { clock, timeline, become, kinds } = stage()
  become({ term: 2, role: 'leader', leader: 'a' })
  timeline.wrote(2, 'a')
  clock.advance(hourMs + 1)
  expect(timeline.entries()).toEqual([
    { ageMs: hourMs + 1, event: { kind: 'leadership', term: 2, role: 'leader', leader: 'a' } },
  ])
  become({ configuration: { servers: [] } })
  expect(kinds()).toEqual(['leadership', 'configuration'])
})

test('a group without peace takes no more memory than 1 000 events', () => {
  const { timeline, become } = stage()
  for (let term = 2; term < 3_000; term++) become({ term })
  expect(timeline.entries().length).toBe(1_001)
})
