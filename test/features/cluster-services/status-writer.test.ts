/** The results of one check take turns. */
import { expect, test } from 'vitest'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { silentMetrics as metrics } from '../../../src/domain/metrics.ts'
import { StatusWriter } from '../../../src/features/cluster-services/checks/status-writer.ts'
import type { Command } from '../../../src/state/index.ts'
import { usualChecks as settings } from '../../agent/local/builders.ts'
import { aCheck, aNode, Registry } from '../../state/builders.ts'
import { settle } from '../../support/settle.ts'

/** A passing check, and a log that applies a write only when the test commits it. */
function slowLog() {
  const stored = new Registry()
  stored.register({ checks: [aCheck({ id: 'a', status: 'passing' })] })
  const uncommitted: (() => void)[] = []
  const write = async (command: Command) => {
    await new Promise<void>((resolve) => uncommitted.push(resolve))
    return { result: stored.write(command), index: stored.index }
  }
  const registry = { state: stored.store, write, nowMs: () => 0 }
  const writer = new StatusWriter({ registry, board: { noteHealthy() {} }, settings, log, metrics })
  /** The status of the check at each decision. */
  const seen: string[] = []
  return {
    seen,
    report: (status: 'passing' | 'warning' | 'critical') =>
      writer.write({ node: aNode().name, id: 'a' }, (check) => {
        seen.push(check.status)
        return { status, output: '' }
      }),
    async commit() {
      await settle()
      uncommitted.shift()?.()
      await settle()
    },
  }
}

test('a result sees all earlier ones, even if it arrives after the first of them is written', async () => {
  const { seen, report, commit } = slowLog()
  const earlier = [report('warning'), report('critical')]
  await commit()
  const late = report('passing')
  await commit()
  await commit()
  expect(seen).toEqual(['passing', 'warning', 'critical'])
  await Promise.all([...earlier, late])
})

test('only 64 results of a check may wait', async () => {
  const { report, commit } = slowLog()
  const waiting = Array.from({ length: 64 }, () => report('critical'))
  const extra = report('critical').catch((error: unknown) => error)
  await commit()
  expect(await extra).toMatchObject({ code: 'raft.overloaded' })
  await Promise.all(waiting)
  await report('critical')
})
