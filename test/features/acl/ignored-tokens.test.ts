import { expect, test } from 'vitest'
import { warnOfIgnoredTokens } from '../../../src/features/acl/ignored-tokens.ts'
import { silentLogger, type Logger } from '../../../src/base/logger.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

const old = (name: string) => serverMember(name, 'dc1', { tags: { role: 'node' } })

test('agents of release 0.1.0 are named once, and together', () => {
  const pool = new FakePool(serverMember('a', 'dc1', { tags: { format: '2' } }), old('b'))
  const clock = new ManualClock()
  const named: unknown[] = []
  const log: Logger = { ...silentLogger, warn: (_, fields) => void named.push(fields?.['agents']) }
  const stop = warnOfIgnoredTokens({ pool: pool.pool, clock, log })
  pool.tell('join', old('c'))
  pool.tell('failed', { ...old('d'), status: 'failed' })
  clock.advance(5_000)
  pool.tell('join', old('c'))
  clock.advance(5_000)
  pool.tell('join', old('d'))
  stop()
  expect(clock.pending).toBe(0)
  expect(named).toEqual([['b', 'c']])
})

test('agents of Consul and members of other products are not called release 0.1.0', () => {
  const consul = serverMember('consul', 'dc1', { tags: { role: 'node', build: '1.21.4:59b8b905' } })
  const pool = new FakePool(consul, { ...old('serf'), tags: {} }, old('old'))
  const clock = new ManualClock()
  const named: unknown[] = []
  const log: Logger = { ...silentLogger, warn: (_, fields) => void named.push(fields?.['agents']) }
  warnOfIgnoredTokens({ pool: pool.pool, clock, log })
  clock.advance(5_000)
  expect(named).toEqual([['old']])
})
