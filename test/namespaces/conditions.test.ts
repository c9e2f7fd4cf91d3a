import { expect, test } from 'vitest'
import { Conditions } from '../../src/agent/telemetry/conditions.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/base/metrics.ts'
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
    },
  ])
})
