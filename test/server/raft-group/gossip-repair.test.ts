import { beforeEach, expect, test } from 'vitest'
import type { Missing } from '../../../src/agent/membership/joiner.ts'
import type { GossipPool } from '../../../src/gossip/index.ts'
import type { RaftServer } from '../../../src/raft/index.ts'
import { GossipRepair } from '../../../src/server/raft-group/gossip-repair.ts'
import type { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { ManualClock } from '../../support/manual-clock.ts'

let clock: ManualClock
let repair: GossipRepair
/** What gossip says of each server that it knows. */
let statuses: Record<string, string>
let joined: (readonly string[])[]
let missing: () => readonly Missing[]
let transfers: number
let leader: string | undefined

beforeEach(() => {
  clock = new ManualClock()
  statuses = { a: 'alive', b: 'alive', c: 'alive' }
  joined = []
  transfers = 0
  leader = 'a'
  const servers = ['a', 'b', 'c'].map((id, at) => ({ id, address: `10.0.0.${at + 1}:8300`, voter: true }))
  const raft = {
    status: () => ({
      id: 'a',
      role: leader === 'a' ? 'leader' : 'follower',
      leader,
      configuration: { servers },
    }),
  } as unknown as RaftServer
  const directory = {
    byId: (id: string) => (statuses[id] ? { status: statuses[id] } : undefined),
    nameOf: (id: string) => id,
  } as unknown as ServerDirectory
  const pool = {
    self: () => ({ port: 8301 }),
    members: () => [{ name: 'b', host: '10.0.0.2', port: 8301 }],
    join: async (addresses: readonly string[]) => joined.push(addresses),
  } as unknown as GossipPool
  const add = (source: typeof missing) => {
    missing = source
    return () => {}
  }
  repair = new GossipRepair({
    raft,
    servers: directory,
    pool,
    clock,
    joiner: { add, update: () => missing() },
  })
  return repair.start()
})

async function advance(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    clock.advance(1_000)
    if (repair.takeHandover()) transfers++
    await new Promise(setImmediate)
  }
}

test('a server keeps joining a voter that gossip has forgotten, but not one that it has as failed', async () => {
  statuses['c'] = 'failed'
  await advance(60)
  expect(missing()).toEqual([])
  delete statuses['c']
  await advance(5)
  expect(missing()).toEqual([])
  await advance(10)
  expect(missing().map(({ address }) => address)).toEqual(['10.0.0.3:8301', undefined])
  expect([repair.isGossipReliable(), repair.conditions(), transfers]).toEqual([true, [], 0])
  statuses['c'] = 'alive'
  expect(missing()).toEqual([])
})

test('a leader whose gossip lacks a majority says so, and hands over once', async () => {
  statuses = { a: 'alive', b: 'failed' }
  expect(repair.isGossipReliable()).toBe(false)
  await advance(9)
  expect([repair.conditions(), transfers]).toEqual([[], 0])
  await advance(100)
  expect(repair.conditions()).toEqual([
    { code: 'gossip-lacks-voters', message: expect.stringContaining('b, c') },
  ])
  expect(transfers).toBe(1)
  statuses['b'] = 'alive'
  expect([repair.conditions(), repair.isGossipReliable()]).toEqual([[], false])
  await advance(5)
  expect(repair.isGossipReliable()).toBe(true)
})

test('a leader whose gossip lacks a majority first exchanges its state with the failed voters, once', async () => {
  statuses = { a: 'alive', b: 'failed', c: 'failed' }
  await advance(9)
  expect([joined, transfers]).toEqual([[['10.0.0.2:8301']], 0])
})

test('a server that finds a leader after a long time without one exchanges its gossip state with it, once', async () => {
  const lead = async (name: string | undefined, seconds: number): Promise<void> => {
    leader = name
    await advance(seconds)
  }
  await lead('b', 5)
  await lead(undefined, 2)
  await lead('b', 5)
  expect(joined).toEqual([])
  await lead(undefined, 30)
  await lead('b', 1)
  expect(repair.isGossipReliable()).toBe(false)
  await lead('b', 30)
  expect([joined, repair.isGossipReliable()]).toEqual([[['10.0.0.2:8301']], true])
})

test('a server that is elected right after a few seconds without a leader does not trust its own suspicions', async () => {
  await advance(5)
  leader = undefined
  await advance(7)
  leader = 'a'
  expect(repair.isGossipReliable()).toBe(false)
  await advance(10)
  expect([joined, repair.isGossipReliable()]).toEqual([[['10.0.0.2:8301']], true])
})
