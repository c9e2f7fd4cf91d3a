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
  readonly hasRoomForTag?: boolean
  /** Its `leave_on_terminate`. */
  readonly leaves?: boolean
  /** A server that never replies. */
  readonly silent?: string
  /** Instead of a reply from the other servers. Then there is no leader either. */
  readonly outage?: (nowMs: number) => Promise<object>
  /** The outage is that their hosts refuse connections. */
  readonly isRefused?: boolean
}

/** A server gets a signal, and no leader changes the group. */
async function stop({
  self,
  voters,
  learners = '',
  hasRoomForTag = true,
  leaves = true,
  silent,
  outage,
  isRefused = false,
}: Scenario) {
  const clock = new ManualClock()
  const configuration = { servers: voters.split('').map((id) => ({ id, address: id, voter: true })) }
  const members = (voters + learners).split('').map((id) => ({ id, address: id, status: 'alive' }))
  const request = (address: string): Promise<object> =>
    address === silent ? new Promise(() => {}) : (outage?.(clock.nowMs()) ?? Promise.resolve({ status: 200 }))
  const parts = {
    raft: {
      status: () => ({ id: self, leader: outage ? undefined : 'a', configuration }),
      onStatus: () => () => {},
    },
    servers: { alive: () => members, byId: (id: string) => members.find((each) => each.id === id) },
    autopilot: { settings: { cleanupDeadServers: true } },
    link: { request, wasRefused: () => isRefused },
    clock,
    log: silentLogger,
  } as unknown as StopParts
  const setTags = (): void => {
    if (!hasRoomForTag) throw failure('gossip.tags-too-long', { bytes: 520, bytesMax: 512 })
  }
  let isOver = false
  const stopped = prepareStop(
    parts,
    { members: () => [], join: async () => 0, self: () => ({ status: 'alive', tags: {} }), setTags },
    leaves,
  )
  const end = (): boolean => (isOver = true)
  stopped.then(end, end)
  await clock.advanceUntil(() => isOver)
  return [await stopped, Math.floor(clock.nowMs() / 1_000)]
}

const failsFrom = (startMs: number) => (nowMs: number) =>
  nowMs < startMs ? Promise.resolve({ status: 200 }) : Promise.reject(new Error('unreachable'))
const replaced = { self: 'c', voters: 'abc', learners: 'd' }
const restarted = { voters: 'abcdef', leaves: false, silent: 'e' }

test.each<[string, Scenario, boolean, number]>([
  ['a leader that never consents', { self: 'f', voters: 'abcdef' }, false, 15],
  ['a successor that gets no vote', replaced, false, 15],
  ['been cut off from its successor', { ...replaced, outage: () => new Promise(() => {}) }, false, 5],
  ['outlived all others', { ...replaced, outage: failsFrom(0), isRefused: true }, false, 0],
  ['no route to its successor', { ...replaced, outage: failsFrom(0) }, false, 5],
  ['lost its route while it waits', { ...replaced, outage: failsFrom(1_000) }, false, 5],
  ['a successor that restarts', { ...replaced, outage: failsFrom(1_000), isRefused: true }, false, 5],
  ['a silent neighbour, but reaches the leader', { ...restarted, self: 'f' }, false, 1],
  ['a silent neighbour, but leads the others', { ...restarted, self: 'a' }, false, 1],
  ['no room for its tag', { self: 'f', voters: 'abcdef', hasRoomForTag: false }, false, 15],
])('whether and when a server leaves that has %s', async (_, scenario, mayLeave, seconds) => {
  expect(await stop(scenario)).toEqual([mayLeave, seconds])
})
