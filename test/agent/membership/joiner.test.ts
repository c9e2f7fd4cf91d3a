import { expect, test } from 'vitest'
import { isEachDatacenterAlive } from '../../../src/agent/membership/join-cluster.ts'
import { keepJoining, rejoinWhenLost, rejoinWhileCutOff } from '../../../src/agent/membership/joiner.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { silentLogger as log, type Logger } from '../../../src/base/logger.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

test('a client agent that has lost all servers tries the configured addresses until one is back', async () => {
  const lan = new FakePool(serverMember('a', 'dc1'), serverMember('b', 'dc1'))
  const servers = new ServerDirectory()
  servers.follow(lan.pool)
  const clock = new ManualClock()
  const joining = { retryJoin: ['servers.example'], retryIntervalMs: 30_000, retryMax: 1 }
  const stop = rejoinWhenLost(
    { pool: lan.pool, isJoined: () => servers.alive().length > 0, clock, log },
    joining,
  )

  lan.tell('failed', serverMember('a', 'dc1', { status: 'failed' }))
  expect(lan.orders).toEqual([])
  lan.refusal = new Error('nobody is there yet')
  lan.tell('failed', serverMember('b', 'dc1', { status: 'failed' }))
  await clock.advanceUntil(() => lan.orders.length === 3)
  expect(new Set(lan.orders)).toEqual(new Set(['join servers.example']))

  lan.tell('join', serverMember('b', 'dc1'))
  clock.advance(600_000)
  expect(lan.orders).toHaveLength(3)
  stop()
  expect(clock.pending).toBe(0)
})

test('a server that counts as joined tries the configured addresses only while its probes fail', async () => {
  const wan = new FakePool()
  const clock = new ManualClock()
  let isJoined = true
  const joining = { retryJoin: ['east.example'], retryIntervalMs: 30_000, retryMax: 1 }
  const stop = rejoinWhileCutOff({ pool: wan.pool, isJoined: () => isJoined, clock }, joining)
  const joinsInNextInterval = async (): Promise<string[]> => {
    clock.advance(joining.retryIntervalMs)
    await clock.advanceUntil(() => clock.pending === 1, 0)
    return wan.orders.splice(0)
  }

  expect(await joinsInNextInterval()).toEqual([])
  wan.healthScore = 1
  wan.refusal = new Error('the link is cut')
  expect(await joinsInNextInterval()).toEqual(['join east.example'])
  expect(await joinsInNextInterval()).toEqual(['join east.example'])
  wan.healthScore = 0
  expect(await joinsInNextInterval()).toEqual([])
  // Without a live member the score cannot fall, and `rejoinWhenLost` takes over.
  wan.healthScore = 7
  isJoined = false
  expect(await joinsInNextInterval()).toEqual([])
  stop()
  expect(clock.pending).toBe(0)
})

test('an agent that has met a part of the others looks for the rest, and does not end when that takes long', async () => {
  const lan = new FakePool(serverMember('a', 'dc1'), serverMember('b', 'dc1'))
  const clock = new ManualClock()
  let isJoined = false
  const giveUp = (error: Error): never => {
    throw error
  }
  const joining = { retryJoin: ['servers.example'], retryIntervalMs: 30_000, retryMax: 2 }
  const stop = keepJoining({ pool: lan.pool, isJoined: () => isJoined, clock, log, giveUp }, joining)
  await clock.advanceUntil(() => lan.orders.length === 1)
  lan.refusal = new Error('its host is restarted')
  await clock.advanceUntil(() => lan.orders.length === 4)
  lan.refusal = undefined
  isJoined = true
  await clock.advanceUntil(() => clock.pending === 0)
  expect(lan.orders).toHaveLength(5)
  stop()
})

test('an agent that cannot join logs the reason once, and again when it changes', async () => {
  const lan = new FakePool()
  const clock = new ManualClock()
  const reasons: unknown[] = []
  const noting: Logger = { ...log, warn: (_, fields) => void reasons.push(fields?.['reason']) }
  const joining = { retryJoin: ['servers.example'], retryIntervalMs: 30_000, retryMax: 0 }
  lan.refusal = new Error('it has no address')
  const stop = keepJoining(
    { pool: lan.pool, isJoined: () => true, clock, log: noting, giveUp: () => {} },
    joining,
  )
  await clock.advanceUntil(() => lan.orders.length === 5)
  lan.refusal = new Error('it does not answer')
  await clock.advanceUntil(() => lan.orders.length === 10)
  expect(reasons).toEqual(['it has no address', 'it does not answer'])
  stop()
})

test('agents found in a cloud are joined, and a search that fails is logged once', async () => {
  const lan = new FakePool()
  const clock = new ManualClock()
  const reasons: unknown[] = []
  const noting: Logger = { ...log, error: (_, fields) => void reasons.push(fields?.['reason']) }
  const retryJoin = ['provider=aws tag_key=a tag_value=b', 'provider=k8s']
  const stop = keepJoining(
    {
      pool: lan.pool,
      isJoined: () => clock.pending === 0 && lan.orders.length > 2,
      clock,
      log: noting,
      giveUp: () => {},
      findAll: async (given, failed) => {
        expect(given).toEqual(retryJoin)
        failed('aws: throttled')
        return ['10.0.0.1:9301']
      },
    },
    { retryJoin, retryIntervalMs: 30_000, retryMax: 0 },
  )
  await clock.advanceUntil(() => lan.orders.length === 3)
  expect(new Set(lan.orders)).toEqual(new Set(['join 10.0.0.1:9301']))
  expect(reasons).toEqual(['aws: throttled'])
  stop()
})

test('a datacenter is lost from when its last server has failed or left, until it is pruned', () => {
  const others = [serverMember('w', 'west'), serverMember('n', 'north')]
  const [failed, left] = (['failed', 'left'] as const).map((status) =>
    serverMember(status, 'east', { status }),
  )
  expect(isEachDatacenterAlive([...others, failed!, serverMember('e', 'east')])).toBe(true)
  expect(isEachDatacenterAlive([...others, failed!, left!])).toBe(false)
  expect(isEachDatacenterAlive(others)).toBe(true)
})
