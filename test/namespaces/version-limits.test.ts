import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { inPasses } from '../../src/server/leader/passes.ts'
import { limitVersions } from '../../src/server/leader/version-limits.ts'
import type { Command, CommandResult } from '../../src/state/index.ts'
import { FakePool, serverMember } from '../server/fake-pool.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { repeatOn } from '../support/task-loop.ts'
import { creation, Log, setKey } from './log.ts'

const MiB = 2 ** 20
const level = floorLevel
const limit = (maxBytes: number): Command => ({ ...creation('dev'), maxBytes }) as Command
const raise = (to: number): Command => ({ type: 'raise-format-level', level: to })

/** A leader that has just been elected, so it does not lower the configured limits yet. */
function lead() {
  const [log, clock] = [new Log('dev', 'prod'), new ManualClock()]
  const { pool } = new FakePool(serverMember('server', 'dc1'))
  for (const name of ['default', 'dev', 'prod']) {
    const state = log.store(name)
    const write = async (command: Command) => ({
      result: log.write(name, command) as CommandResult,
      index: log.position,
    })
    const job = limitVersions({ registry: { state, write }, pool }, { perKey: 20, bytes: 8 * MiB })
    const raft = { onStatus: () => () => {} }
    onTestFinished(repeatOn(state, clock)(inPasses({ raft, state, pool, clock }, job)))
  }
  const change = async (...commands: Command[]): Promise<void> => {
    for (const command of commands) {
      log.write('default', command)
      clock.advance(0)
      await nextTurn()
    }
  }
  return { log, change }
}

function overwrite(log: Log, name: string): void {
  for (let round = 10; round < 30; round++) log.write(name, setKey('k', String(round).repeat(50_000)))
}

test.each([
  ['without a limit', [raise(level)], 8],
  ['with a limit in older data', [limit(MiB), raise(level)], 0.5],
  ['with a new limit', [raise(level), limit(MiB)], 0.5],
  ['with a raised limit', [raise(level), limit(MiB), limit(4 * MiB)], 2],
  ['with a removed limit', [raise(level), limit(MiB), limit(0)], 8],
  ['with a large limit', [raise(level), limit(64 * MiB)], 8],
])('the room for key versions of a namespace %s', async (_, commands, expectedMiB) => {
  const { log, change } = lead()
  await change(...commands)
  const room = ['dev', 'prod', 'default'].map((name) => log.store(name).versionLimits.bytes / MiB)
  expect(room).toEqual([expectedMiB, 8, 8])
})

test('a limit drops existing versions and bounds later ones, but keeps the key', async () => {
  const { log, change } = lead()
  await change(raise(level))
  overwrite(log, 'dev')
  expect(log.stores.usage().historyBytes).toBeGreaterThan(MiB)
  await change(limit(MiB))
  expect(log.stores.usage().historyBytes).toBeLessThanOrEqual(MiB / 2)
  expect(log.value('dev', 'k')?.slice(0, 2)).toBe('29')
  overwrite(log, 'dev')
  expect(log.stores.usage().historyBytes).toBeLessThanOrEqual(MiB / 2)
  expect(log.stores.usage().historyBytes).toBeGreaterThan(MiB / 4)
})

test('the bound returns after a restore', async () => {
  const { log, change } = lead()
  await change(raise(level), limit(MiB))
  const backup = log.snapshot()
  await change(limit(0))
  log.restore(log.adopt(backup))
  await change(setKey('other', ''))
  expect(log.store('dev').versionLimits.bytes).toBe(MiB / 2)
})
