import { expect, onTestFinished, test } from 'vitest'
import { announceOutdatedHealth, outdatedHealth } from '../../../src/agent/membership/outdated-health.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { PoolMember, PoolStatus } from '../../../src/gossip/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const member = (name: string, tags: Record<string, string>, status: PoolStatus = 'alive') =>
  ({ name, host: '127.0.0.1', status, tags }) as PoolMember

function aClient() {
  const clock = new ManualClock()
  const world = { isRefused: false, isCutOff: false, server: 'alive' as PoolStatus, changes: 0 }
  let self = member('host-1', { role: 'node' })
  const pool = {
    self: () => self,
    members: () => [self, member('server-1', { role: 'consul', id: 'a', port: '8300' }, world.server)],
    setTags(tags: Readonly<Record<string, string>>) {
      self = member('host-1', tags)
      world.changes++
    },
  }
  const sync = {
    conditions: () => (world.isRefused ? [{ code: 'catalog-refuses' as const, message: '' }] : []),
    isCutOff: () => world.isCutOff,
  }
  onTestFinished(announceOutdatedHealth({ pool, sync, clock, log: silentLogger }))
  const after = (seconds: number): string[] => {
    for (let passed = 0; passed < seconds; passed++) clock.advance(1_000)
    return outdatedHealth(pool).map(({ message }) => message)
  }
  return { world, pool, after }
}

test('servers name a node while the catalog keeps refusing its tokens', () => {
  const { world, pool, after } = aClient()
  world.isRefused = true
  expect(after(20)).toEqual([])
  expect(after(600)).toEqual([expect.stringContaining('for host-1 (the catalog refuses a token)')])
  world.isRefused = false
  expect(after(2)).toEqual([])
  expect([pool.self().tags, world.changes]).toEqual([{ role: 'node' }, 2])
})

test('an agent that only gossip reaches says so, unless all servers have failed', () => {
  const { world, after } = aClient()
  Object.assign(world, { isCutOff: true, server: 'failed' })
  expect(after(600)).toEqual([])
  world.server = 'alive'
  expect(after(20)).toEqual([])
  expect(after(20)).toEqual([expect.stringContaining('for host-1 (gossip works, but requests')])
})

test('the condition names ten nodes, and none that has failed', () => {
  const many = Array.from({ length: 12 }, (_, at) => member(`n${at + 10}`, { outdated: 'token' }))
  const members = () => [member('dead', { outdated: 'token' }, 'failed'), ...many]
  expect(outdatedHealth({ members })[0]?.message).toMatch(/ for n10, .*, n19 and 2 more \(/)
})
