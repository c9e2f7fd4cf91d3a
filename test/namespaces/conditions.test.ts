import { expect, test } from 'vitest'
import { ConditionReporter } from '../../src/agent/telemetry/condition-reporter.ts'
import { Conditions } from '../../src/agent/telemetry/conditions.ts'
import { emptyReply } from '../../src/api/replies.ts'
import type { ConditionCode } from '../../src/domain/condition.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { decodeReport, reportRequest } from '../../src/ports/condition-report.ts'
import { ManualClock } from '../support/manual-clock.ts'

test('a condition in two namespaces is logged for each, and reported once with both names', () => {
  const [conditions, clock, logged] = [new Conditions(), new ManualClock(), [] as string[]]
  for (const namespace of ['dev', 'prod'])
    conditions.add(() => [{ code: 'namespace-full', message: `${namespace} is full`, namespace }])
  const log = { ...silentLogger, warn: (message: string) => void logged.push(message) }
  conditions.start({ clock, log, metrics: silentMetrics })
  clock.advance(10_000)
  expect(logged).toEqual(['dev is full', 'prod is full'])
  expect(decodeReport(reportRequest({ id: '', node: 'n1' }, conditions.current()).body)).toEqual([
    {
      code: 'namespace-full',
      namespaceCount: 2,
      message: 'in the namespaces dev, prod; for example, dev is full',
      parts: ['dev', 'prod'].map((namespace) => ({ namespace, message: `${namespace} is full` })),
    },
  ])
})

function reporting(code: ConditionCode) {
  const leader = { status: 200 }
  const clock = new ManualClock()
  let reported: readonly string[] = []
  const reporter = new ConditionReporter({
    self: { id: '', node: 'n1' },
    clock,
    async ask({ body }) {
      reported = decodeReport(body).flatMap(({ parts = [] }) => parts.map(({ namespace }) => namespace))
      return { ...emptyReply, status: leader.status }
    },
  })
  const after = async (seconds: number, ...names: string[]): Promise<readonly string[]> => {
    for (let passed = 0; passed < seconds; passed += 2) {
      reporter.update(names.map((namespace) => ({ code, message: '', namespace })))
      await new Promise(setImmediate)
      clock.advance(2_000)
    }
    return reported
  }
  return { leader, after }
}

test('what an outage causes in prod must outlast it, even if dev has reported the same before', async () => {
  const { leader, after } = reporting('cache-outdated')
  await after(40, 'dev')
  leader.status = 500
  await after(60, 'dev', 'prod')
  leader.status = 200
  expect(await after(20, 'dev', 'prod')).toEqual(['dev'])
  expect(await after(30, 'dev', 'prod')).toEqual(['dev', 'prod'])
})

test('each namespace has a grace period of its own', async () => {
  const { after } = reporting('namespace-full')
  expect(await after(40, 'dev')).toEqual(['dev'])
  expect(await after(20, 'dev', 'prod')).toEqual(['dev'])
  expect(await after(20, 'dev', 'prod')).toEqual(['dev', 'prod'])
})

test.for([
  { parts: 7 },
  { parts: [null, { namespace: 'dev' }, { peer: 'east', message: '' }] },
  { parts: ['default', 'Not a name'].map((namespace) => ({ namespace, message: '' })) },
])('a row with unreadable parts is kept without them: %j', (fields) => {
  const row = { code: 'namespace-full', message: 'full' }
  expect(decodeReport(Buffer.from(JSON.stringify([{ ...row, ...fields }])))).toEqual([row])
})
