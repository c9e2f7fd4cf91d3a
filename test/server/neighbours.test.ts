import { afterEach, beforeEach, expect, test } from 'vitest'
import { Joiner } from '../../src/agent/membership/joiner.ts'
import { stopAll } from '../../src/base/stop.ts'
import { gatherNeighbours } from '../../src/server/neighbours.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { FakePool, serverMember } from './fake-pool.ts'

const tags = { wan_join_port: '8302' }
const neighbour = serverMember('b', 'dc1', { tags })

let lan: FakePool
let wan: FakePool
let clock: ManualClock
let stop: () => void

beforeEach(() => {
  lan = new FakePool(serverMember('a', 'dc1', { tags }))
  wan = new FakePool(serverMember('a.dc1', 'dc1'))
  clock = new ManualClock()
  const parts = { pool: wan.pool, isComplete: () => true, clock, log: silentLogger, giveUp: () => {} }
  const joiner = new Joiner(parts, { retryJoin: [], retryIntervalMs: 30_000, retryMax: 0 })
  stop = stopAll([
    gatherNeighbours({ lan: lan.pool, wan: wan.pool, datacenter: 'dc1', joiner }),
    joiner.start(),
  ])
})
afterEach(() => {
  stop()
  expect(clock.pending).toBe(0)
})

const settled = () => new Promise((resume) => setImmediate(resume))

test('a server that joins the datacenter is brought into the pool of all, unless it is there', async () => {
  await settled()
  lan.tell('join', neighbour)
  await settled()
  expect(wan.orders).toEqual(['join b-host:8302'])
  wan.tell('join', serverMember('b.dc1', 'dc1'))
  clock.advance(60_000)
  await settled()
  expect(wan.orders).toHaveLength(1)
})

test('servers without such a port, and clients, are left alone', async () => {
  lan.tell('join', serverMember('b', 'dc1'))
  lan.tell('join', serverMember('c', 'dc1', { tags: { ...tags, role: 'node' } }))
  await settled()
  expect(wan.orders).toEqual([])
})

test('one that does not answer is tried again soon', async () => {
  wan.refusal = new Error('refused')
  lan.tell('join', neighbour)
  await settled()
  clock.advance(15_000)
  await settled()
  expect(wan.orders).toEqual(['join b-host:8302', 'join b-host:8302'])
})

test('a dead server that was given up in its datacenter is given up in the pool of all', async () => {
  wan.tell('failed', serverMember('b.dc1', 'dc1', { status: 'failed' }))
  lan.tell('leave', { ...neighbour, status: 'left' })
  await settled()
  expect(wan.orders).toEqual(['force-leave b.dc1'])
})
