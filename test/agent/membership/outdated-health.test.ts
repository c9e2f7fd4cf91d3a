import { expect, onTestFinished, test } from 'vitest'
import { announceOutdatedHealth, outdatedHealth } from '../../../src/agent/membership/outdated-health.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { PoolMember, PoolStatus } from '../../../src/gossip/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const member = (name: string, tags: Record<string, string>, status: PoolStatus = 'alive') =>
  ({ name, host: '127.0.0.1', status, tags }) as PoolMember

function aClient() {
  const clock = new ManualClock()
  const world = { isCutOff: false, server: 'alive' as PoolStatus, changes: 0 }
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
    isCutOff: () => world.isCutOff,
  }
  onTestFinished(announceOutdatedHealth({ pool, sync, clock, log: silentLogger }))
  const after = (seconds: number): string[] => {
    for (let passed = 0; passed < seconds; passed++) clock.advance(1_000)
    return outdatedHealth(pool, []).map(({ message }) => message)
  }
  return { world, pool, after }
}

test('a refused token needs no gossip, because the leader has the report', () => {
  const { pool } = aClient()
  const nodes = ['host-1', 'server-1'].map((node) => ({ node, isServer: node === 'server-1', message: '' }))
  expect(
    outdatedHealth(pool, [{ code: 'catalog-refuses', severity: 'action', nodes }])[0]?.message,
  ).toContain('for host-1 (the catalog rejects a token)')
})

test('an agent of Consul whose results are refused is named while it is alive', () => {
  const pool = { members: () => [member('old', {}), member('dead', {}, 'failed')] }
  expect(outdatedHealth(pool, [], ['old', 'dead'])[0]?.message).toContain(
    'for old (the catalog rejects a token)',
  )
})

test('an agent that only gossip reaches says so, unless all servers have failed', () => {
  const { world, pool, after } = aClient()
  Object.assign(world, { isCutOff: true, server: 'failed' })
  expect(after(600)).toEqual([])
  world.server = 'alive'
  expect(after(20)).toEqual([])
  expect(after(20)).toEqual([expect.stringContaining('for host-1 (gossip works, but requests')])
  world.isCutOff = false
  expect(after(2)).toEqual([])
  expect([pool.self().tags, world.changes]).toEqual([{ role: 'node' }, 2])
})

test('the condition names ten nodes, and none that has failed', () => {
  const many = Array.from({ length: 12 }, (_, at) => member(`n${at + 10}`, { outdated: 'token' }))
  const members = () => [member('dead', { outdated: 'token' }, 'failed'), ...many]
  expect(outdatedHealth({ members }, [])[0]?.message).toMatch(/ for n10, .*, n19 and 2 more \(/)
})
