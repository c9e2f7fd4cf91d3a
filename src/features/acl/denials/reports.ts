/** A client agent's denials on their way to a server. */
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import { reporterHeaders, reportEveryMs } from '../../../ports/condition-report.ts'
import type { Reporter } from '../../../ports/conditions.ts'
import { apiRequest, replyOf, type ApiHandler } from '../../../ports/request.ts'
import type { Denials } from './recorder.ts'

interface Parts {
  readonly denials: Denials
  readonly self: Reporter
  /** Sends a request to any server of this datacenter. */
  readonly ask: ApiHandler
  readonly clock: Clock
  readonly log: Logger
}

/** A timer runs only while there is something to report, so an idle host does nothing. */
export function reportDenials({ denials, self, ask, clock, log }: Parts): Stop {
  const { table } = denials
  let cancelTimer: Stop | undefined
  denials.onNote = () => void (cancelTimer ??= clock.after(reportEveryMs, () => void report()))

  async function report(): Promise<void> {
    cancelTimer = undefined
    const { rows, dropped } = table.take()
    if (rows.length === 0) return
    const takenMs = clock.nowMs()
    const request = apiRequest('PUT', '/v1/internal/acl/denials', {
      rows: rows.map((row) => ({ ...row, hosts: undefined, ageMs: Math.round(row.ageMs) })),
      dropped,
    })
    const { status, body } = await ask({ ...request, headers: reporterHeaders(self) }).catch(replyOf)
    if (status === 200) return
    log.debug('cannot report denials to a server', { error: body.toString() })
    if (status === 400) return
    for (const row of rows) table.add({ ...row, ageMs: row.ageMs + clock.nowMs() - takenMs })
    table.dropped += dropped
    denials.onNote()
  }

  return () => {
    denials.onNote = () => {}
    cancelTimer?.()
  }
}
