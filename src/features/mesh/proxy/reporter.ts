/** Keeps the agent informed of whether this proxy is in sync with it. */
import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { Cancellation } from '../../../base/cancellation.ts'
import { pause } from '../../../base/pause.ts'
import { version } from '../../../base/version.ts'
import { systemTimers } from '../../../follow/follow.ts'
import { apiRequest, type ApiHandler } from '../../../ports/request.ts'
import type { SidecarState } from '../watch/proxy-state.ts'
import { proxyReport, reportLimits, reportPath } from './report.ts'

const pauseMs = 1_000
/** Consul's agents lack the endpoint. */
const unsupportedBackoffMs = 30_000

export class Reporter {
  readonly #handler: ApiHandler
  readonly #cancellation: Cancellation
  readonly #instance = randomUUID()
  #newest: unknown

  constructor(handler: ApiHandler, cancellation: Cancellation) {
    this.#handler = handler
    this.#cancellation = cancellation
  }

  update(state: SidecarState, refusal = ''): void {
    const { itemsMax, textLengthMax } = reportLimits
    const short = (text: string): string => text.slice(0, textLengthMax)
    const report = proxyReport.toJson({
      instance: this.#instance,
      proxyId: state.registration.id,
      service: state.registration.proxy.destinationServiceName,
      version,
      validUntilMs: state.leaf.validBeforeMs,
      refusal: short(refusal),
      missing: state.problems.slice(0, itemsMax).map(short),
      heldBack: (state.heldBack ?? [])
        .slice(0, itemsMax)
        .map((each) => ({ ...each, reason: short(each.reason) })),
    })
    if (isDeepStrictEqual(report, this.#newest)) return
    this.#newest = report
    void this.#repeat(report)
  }

  /** The agent responds to a report after a delay, or when the next report arrives. */
  async #repeat(report: unknown): Promise<void> {
    const cancellation = this.#cancellation
    while (!cancellation.cancelled && this.#newest === report) {
      const { status } = await this.#handler({ ...apiRequest('PUT', reportPath, report), cancellation })
      await pause(
        systemTimers,
        status === 404 || status === 405 ? unsupportedBackoffMs : pauseMs,
        cancellation,
      )
    }
  }
}
