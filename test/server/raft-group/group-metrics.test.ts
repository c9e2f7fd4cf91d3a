import { expect, test } from 'vitest'
import { Telemetry } from '../../../src/agent/telemetry/telemetry.ts'
import { metricTable } from '../../../src/features/features.ts'
import type { MetricReport } from '../../../src/ports/metrics.ts'
import { measureGroup } from '../../../src/server/raft-group/raft-metrics.ts'
import { ManualClock } from '../../support/manual-clock.ts'

/** The failure tolerance and the health. */
const valuesOf = ({ gauges }: MetricReport): string => gauges.map(({ value }) => value).join('/') || '-'

// Of five voters, one has failed.
test.each([
  { roles: 'alone alone', pushed: '0/0 0/0', scraped: '0/0 0/0' },
  { roles: 'alone follower follower', pushed: '0/0 2/1 -', scraped: '0/0 - -' },
  { roles: 'leader leader follower follower', pushed: '1/0 1/0 2/1 -', scraped: '1/0 1/0 - -' },
  { roles: 'follower alone follower', pushed: '2/1 0/0 2/1', scraped: '- 0/0 -' },
])('a server that is $roles pushes $pushed, and Prometheus gets $scraped', ({ roles, ...expected }) => {
  const clock = new ManualClock()
  const metrics = new Telemetry(
    { clock, wallNowMs: () => clock.nowMs(), table: metricTable },
    { prefix: 'consul' },
  )
  const servers = Array.from({ length: 7 }, (_, at) => ({ voter: at < 5 }))
  let role = ''
  const raft = {
    status: () => ({ role, leader: role === 'alone' ? undefined : 's1', configuration: { servers } }),
  }
  measureGroup({ health: () => ({ healthy: false, failureTolerance: 1 }) } as never, {
    raft: raft as never,
    metrics,
  })
  const [pushed, scraped] = [[] as string[], [] as string[]]
  metrics.start((report) => pushed.push(valuesOf(report)))
  for (role of roles.split(' ')) {
    scraped.push(valuesOf(metrics.report()))
    clock.advance(10_000)
  }
  expect({ pushed: pushed.join(' '), scraped: scraped.join(' ') }).toEqual(expected)
})
