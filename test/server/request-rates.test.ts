import { expect, test } from 'vitest'
import type { Limits } from '../../src/config/limits.ts'
import { type ApiHandler, apiRequest } from '../../src/ports/request.ts'
import { withinRates } from '../../src/server/request-rates.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classify } from '../support/routes.ts'

function server(first: Limits['requests']) {
  const world = { requests: first, leads: false, warnings: 0, clock: new ManualClock() }
  const served: ApiHandler = async () => ({ status: 200, headers: {}, body: Buffer.from('served') })
  const handler = withinRates(served, {
    clock: world.clock,
    log: { ...silentLogger, warn: () => (world.warnings += 1) },
    metrics: silentMetrics,
    requests: () => world.requests,
    leads: () => world.leads,
  })
  const ask = async (method: string, path = '/v1/kv/a'): Promise<string> => {
    const { status, body } = await handler(classify(apiRequest(method, path)))
    return status === 200 ? body.toString() : `${status} ${body.toString()}`
  }
  return Object.assign(world, { ask })
}

const slow = { mode: 'enforcing', readRate: 0.1, writeRate: 0.2 } as const

test('requests beyond a rate are rejected with the name of the setting; reads and writes count separately', async () => {
  const { ask, clock } = server(slow)
  expect([await ask('GET'), await ask('GET')]).toEqual([
    'served',
    '429 rate limit exceeded, try again later or against a different server: this one accepts 0.1 reads per second (limits.request_limits.read_rate)',
  ])
  expect([await ask('PUT'), await ask('PUT'), await ask('PUT')]).toEqual([
    'served',
    'served',
    expect.stringMatching(/^429 .* 0\.2 writes per second \(limits\.request_limits\.write_rate\)$/),
  ])
  clock.advance(10_000)
  expect([await ask('GET'), await ask('GET')]).toEqual(['served', expect.stringMatching(/^429 /)])
})

test('a leader does not send writers to another server, which could not help them', async () => {
  const world = server({ ...slow, writeRate: 0 })
  world.leads = true
  await world.ask('PUT')
  expect(await world.ask('PUT')).toMatch(
    /^503 rate limit exceeded for operation that can only be performed by/,
  )
})

test('permissive only logs, once for many requests; disabled does nothing; both can change at run time', async () => {
  const world = server({ ...slow, mode: 'permissive' })
  for (let count = 0; count < 20; count++) expect(await world.ask('GET')).toBe('served')
  expect(world.warnings).toBe(1)
  world.requests = slow
  expect(await world.ask('GET')).toMatch(/^429 /)
  world.requests = { ...slow, mode: 'disabled' }
  expect(await world.ask('GET')).toBe('served')
})

test('the status of the cluster has no rate limit', async () => {
  const { ask } = server({ mode: 'enforcing', readRate: 0, writeRate: 0 })
  for (let count = 0; count < 5; count++) expect(await ask('GET', '/v1/status/leader')).toBe('served')
})
