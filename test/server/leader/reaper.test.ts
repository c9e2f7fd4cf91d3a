import { afterEach, beforeEach, expect, test } from 'vitest'
import { reapTombstones } from '../../../src/server/leader/reaper.ts'
import type { ServerRegistry } from '../../../src/server/registry.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { RaftServer, RaftStatus } from '../../../src/raft/index.ts'
import type { Command } from '../../../src/state/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { Registry } from '../../state/builders.ts'
import { repeatOn } from '../../support/task-loop.ts'

let log: Registry
let clock: ManualClock
let stop: () => void

beforeEach(() => {
  log = new Registry()
  clock = new ManualClock()
  const registry: Partial<ServerRegistry> = {
    state: log.store,
    write: async (command: Command) => ({ result: log.write(command), index: log.index }),
  }
  const raft: Partial<RaftServer> = { status: () => ({ applied: log.index }) as RaftStatus }
  const parts = { raft: raft as RaftServer, registry: registry as ServerRegistry, clock, log: silentLogger }
  stop = repeatOn(log.store, clock)(reapTombstones(parts))
})
afterEach(() => stop())

/** Lets that much time pass, and what is due be written. */
async function pass(minutes: number): Promise<void> {
  for (let half = 0; half < 2 * minutes; half++) {
    clock.advance(30_000)
    await new Promise((resume) => setImmediate(resume))
  }
}

test('tombstones are removed after a quarter of an hour', async () => {
  log.set('a')
  log.delete('a')
  const { index } = log
  await pass(15)
  expect(log.store.hasTombstones(index)).toBe(true)
  await pass(1)
  expect(log.store.hasTombstones(index)).toBe(false)
  stop()
  expect(clock.pending).toBe(0)
})

test('of very many traces the oldest go before their time', async () => {
  for (let at = 0; at < 70_000; at++) {
    log.set('a', String(at))
    log.delete('a')
  }
  const { index } = log
  await pass(1)
  expect(log.store.hasTombstones(1_000)).toBe(false)
  expect(log.store.hasTombstones(index - 100_000)).toBe(true)
})
