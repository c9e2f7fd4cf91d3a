import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { fixedPort } from '../../../src/domain/namespace.ts'
import { Refusals } from '../../../src/namespaces/agent/refusals.ts'
import { observerHeader } from '../../../src/ports/route.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { requestOf } from '../request.ts'

function agent() {
  const [clock, logged, counted] = [new ManualClock(), [] as unknown[], [] as number[]]
  const refusals = new Refusals({
    clock,
    log: { ...silentLogger, warn: (_, fields) => void logged.push(fields) },
    metrics: { meter: () => ({ add: (count: number) => counted.push(count) }) } as never,
  })
  const refuse = (line: string, headers = {}) =>
    refusals.noteRequest(
      { ...requestOf(line), headers, caller: { remoteAddress: '10.0.0.7' } as never },
      fixedPort('dev'),
    )
  return { clock, logged, counted, refusals, refuse }
}

test('a refusal is logged once in ten minutes, and its condition lasts ten minutes from the last', () => {
  const { clock, logged, counted, refusals, refuse } = agent()
  for (const waitMs of [599_999, 1, 1, 599_999]) {
    refuse('GET /v1/kv/a')
    clock.advance(waitMs)
  }
  expect([logged.length, counted.length]).toEqual([2, 4])
  expect(refusals.conditions()).toEqual([
    { code: 'namespace-refused', message: 'the port for dev refused "GET /v1/kv/a" from 10.0.0.7' },
  ])
  clock.advance(1)
  expect(refusals.conditions()).toEqual([])
})

test('beyond 64 lines, refusals are still counted and shown', () => {
  const { logged, counted, refusals, refuse } = agent()
  for (let n = 0; n < 100; n++) refuse(`GET /v1/kv/${n}`)
  expect([logged.length, counted.length]).toEqual([64, 100])
  expect(refusals.conditions()[0]?.message.match(/kv\/\d+/g)).toEqual(['kv/97', 'kv/98', 'kv/99'])
})

test("secrets and observers' reads are left out", () => {
  const { logged, refuse } = agent()
  for (const line of [
    'GET /v1/kv/a',
    'PUT /v1/session/renew/0a1b2c3d-1111-2222-3333-444455556666?token=secret',
  ])
    refuse(line, { [observerHeader]: '1' })
  expect(logged).toEqual([{ request: 'PUT /v1/session/renew/0a1b2c3d-…', from: '10.0.0.7' }])
})
