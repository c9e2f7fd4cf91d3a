/** The built-in proxies that report to this agent. They read over HTTP like any other client, so only their reports reveal them. */
import { hash } from 'node:crypto'
import type { Cancellation } from '../../../../base/cancellation.ts'
import type { Clock } from '../../../../base/clock.ts'
import { failure, isFailure } from '../../../../base/failure.ts'
import type { Callers } from '../../../../ports/access.ts'
import type { ProxyReport } from '../../proxy/report.ts'
import { continued, whyHeldBack, type ProxyStatus } from './proxy-status.ts'
import type { Ending } from './roster.ts'

interface Parts {
  /** Undefined if ACLs are disabled. */
  readonly callers: Callers | undefined
  readonly clock: Pick<Clock, 'after'>
  wallNowMs(): number
  onEnd(status: ProxyStatus, ending: Ending): void
}

interface Reporter {
  readonly status: ProxyStatus
  /** Responds to the proxy's last report, and stops its timers. */
  readonly release: () => void
}

/** How long a report is held. Its token is checked again with the next one. */
export const holdMs = 20_000
/** How long to wait for the next report. */
export const gapMsMax = 10_000
export const reportersMax = 4_096
export const tokenReportersMax = 1_024

export class Reports {
  readonly #parts: Parts
  readonly #reporters = new Map<string, Reporter>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  statuses(): ProxyStatus[] {
    return [...this.#reporters.values()].map(({ status }) => status)
  }

  /** Resolves when the proxy should report again. Rejects if a process that has not reported before lacks `service:write`. */
  async take(report: ProxyReport, token: string, cancellation: Cancellation): Promise<void> {
    const { instance } = report
    const refusal = await this.#refusalOf(token, report.service)
    const known = this.#reporters.get(instance)
    const isSame = known?.status.service === report.service && known.status.node.id === report.proxyId
    const tokenHash = known?.status.tokenHash ?? hash('sha256', token, 'base64')
    if (refusal && !isSame) {
      const unregistered = {
        ...statusOf(report, undefined, tokenHash, this.#parts.wallNowMs()),
        isAuthorized: false,
      }
      if (!isFailure(refusal, 'access.unresolved'))
        this.#parts.onEnd(unregistered, {
          cause: 'refused',
          reason: `its token is refused: ${refusal.message}`,
        })
      throw refusal
    }
    if (!known) this.#requireRoom(tokenHash)
    const reason = refusal && !isFailure(refusal, 'access.unresolved') ? refusal.message : report.refusal
    const status = statusOf({ ...report, refusal: reason }, known?.status, tokenHash, this.#parts.wallNowMs())
    known?.release()
    await this.#hold(instance, status, cancellation)
  }

  stop(): void {
    for (const { release } of this.#reporters.values()) release()
    this.#reporters.clear()
  }

  async #refusalOf(token: string, name: string): Promise<Error | undefined> {
    try {
      const caller = await this.#parts.callers?.of(token)
      if (!caller || caller.authorizer.allows('service', 'write', name)) return undefined
      if (caller.isUnresolved) return failure('access.unresolved')
      return failure('access.denied', { token: caller.accessorId, permission: 'service:write', name })
    } catch (error) {
      return isFailure(error, 'access.unknown-token') ? (error as Error) : failure('access.unresolved')
    }
  }

  #requireRoom(tokenHash: string): void {
    const own = this.#parts.callers
      ? this.statuses().filter((each) => each.tokenHash === tokenHash).length
      : 0
    if (this.#reporters.size < reportersMax && own < tokenReportersMax) return
    const reason = `an agent lists at most ${reportersMax} built-in proxies, and ${tokenReportersMax} for one token`
    throw failure('api.failed', { reason })
  }

  #hold(instance: string, status: ProxyStatus, cancellation: Cancellation): Promise<void> {
    const { clock } = this.#parts
    const { promise, resolve } = Promise.withResolvers<void>()
    const stops: (() => void)[] = [resolve]
    const release = (): void => {
      for (const stop of stops.splice(0)) stop()
    }
    const end = (reason: string): void => {
      release()
      this.#reporters.delete(instance)
      this.#parts.onEnd(status, { cause: 'closed', reason })
    }
    const answer = (): void => {
      release()
      stops.push(clock.after(gapMsMax, () => end('it has stopped reporting to the agent')))
    }
    this.#reporters.set(instance, { status, release })
    stops.push(clock.after(holdMs, answer))
    stops.push(cancellation.onCancel(() => end('its connection to the agent has ended')))
    return promise
  }
}

function statusOf(
  report: ProxyReport,
  before: ProxyStatus | undefined,
  tokenHash: string,
  nowMs: number,
): ProxyStatus {
  return {
    node: { id: report.proxyId, userAgent: 'proconsul', version: report.version },
    dialect: 'http',
    startMs: before?.startMs ?? nowMs,
    tokenHash,
    isIdentified: true,
    isAuthorized: true,
    service: report.service,
    isServer: false,
    isConfigured: true,
    isResumed: false,
    validUntilMs: report.validUntilMs,
    problem: undefined,
    missing: report.missing,
    heldBack: report.heldBack,
    closed: [],
    rejection: undefined,
    outdated: continued(before?.outdated, whyHeldBack(report.heldBack), nowMs),
    refused: continued(
      before?.refused,
      report.refusal ? `its token is refused: ${report.refusal}` : undefined,
      nowMs,
    ),
  }
}
