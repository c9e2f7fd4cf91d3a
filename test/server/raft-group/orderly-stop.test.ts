import { expect, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { prepareStop, type StopParts } from '../../../src/server/raft-group/orderly-stop.ts'
import { ManualClock } from '../../support/manual-clock.ts'

interface Scenario {
  readonly self: string
  readonly voters: string
  /** Running servers without a vote. */
  readonly learners?: string
  /** The leader at first, and after one second. Only `b` runs release 0.5.0. */
  readonly leaders: string
  readonly hasRoomForTag?: boolean
}

/** A server with `leave_on_terminate` gets a signal, and no leader changes the group. */
async function stop({ self, voters, learners = '', leaders, hasRoomForTag = true }: Scenario) {
  const clock = new ManualClock()
  const configuration = { servers: voters.split('').map((id) => ({ id, address: id, voter: true })) }
  const members = (voters + learners)
    .split('')
    .map((id) => ({ id, address: id, status: 'alive', release: id === 'b' ? '0.5.0' : '0.6.0' }))
  const parts = {
    raft: {
      status: () => ({ id: self, leader: leaders[clock.nowMs() < 1_000 ? 0 : 1], configuration }),
      onStatus: () => () => {},
    },
    servers: { alive: () => members, byId: (id: string) => members.find((each) => each.id === id) },
    autopilot: { settings: { cleanupDeadServers: true } },
    link: { request: async () => ({ status: 200 }) },
    clock,
    log: silentLogger,
  } as unknown as StopParts
  const setTags = (): void => {
    if (!hasRoomForTag) throw failure('gossip.tags-too-long', { bytes: 520, bytesMax: 512 })
  }
  let isOver = false
  const stopped = prepareStop(parts, { self: () => ({ tags: {} }), setTags }, true)
  const end = (): boolean => (isOver = true)
  stopped.then(end, end)
  await clock.advanceUntil(() => isOver)
  return [await stopped, Math.floor(clock.nowMs() / 1_000)]
}

test.each<[string, Scenario, boolean, number]>([
  ['a leader that never consents', { self: 'f', voters: 'abcdef', leaders: 'aa' }, false, 15],
  ['a leader of 0.5.0', { self: 'f', voters: 'abcdef', leaders: 'bb' }, true, 0],
  ['a leader of 0.5.0 that takes over', { self: 'f', voters: 'abcdef', leaders: 'ab' }, true, 1],
  ['a leader of 0.5.0, with a low ID', { self: 'c', voters: 'abcdef', leaders: 'bb' }, false, 0],
  [
    'a leader of 0.5.0 and a successor',
    { self: 'c', voters: 'abc', learners: 'd', leaders: 'bb' },
    false,
    15,
  ],
  ['no room for its tag', { self: 'f', voters: 'abcdef', leaders: 'aa', hasRoomForTag: false }, false, 15],
])('whether and when a server leaves that has %s', async (_, scenario, mayLeave, seconds) => {
  expect(await stop(scenario)).toEqual([mayLeave, seconds])
})
