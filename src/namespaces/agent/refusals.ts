/** Tells the operator whom a port refuses, or would refuse after the trial. Many clients swallow the error. */
import { loggableUrl } from '../../api/loggable-url.ts'
import { LogThrottle } from '../../base/log-throttle.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Meter } from '../../domain/metrics.ts'
import { RecentEvents } from '../../base/recent-events.ts'
import type { PortRule } from '../../domain/namespace.ts'
import { observerHeader, type ClassifiedRequest } from '../../ports/route.ts'
import type { Tools } from '../../ports/tools.ts'

type Parts = Pick<Tools, 'clock' | 'log' | 'metrics'>

const keptMs = 600_000
const loggedMax = 64
const shownMax = 3
const requestLengthMax = 120
/** Whoever knows the ID of a session or a prepared query can use it. */
const uuids = /([0-9a-f]{8})(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/gi

export class Refusals {
  readonly #parts: Parts
  readonly #warnings: LogThrottle
  /** The last few, even if they were not logged. */
  readonly #latest = new RecentEvents({ countMax: shownMax, keptMs })
  #counter: Meter | undefined

  constructor(parts: Parts) {
    this.#parts = parts
    this.#warnings = new LogThrottle(parts.log, parts.clock, { periodMs: keptMs, linesMax: loggedMax })
  }

  noteRequest(request: ClassifiedRequest, rule: PortRule): void {
    const { method, namedNamespace, path, headers, route, caller } = request
    // The web UI and our commands try a read to learn what the port serves.
    if (observerHeader in headers && !route.isWrite) return
    this.note(
      `${method} ${loggableUrl({ method, namedNamespace, path, headers, query: '' })}`,
      caller?.remoteAddress,
      rule,
    )
  }

  /** `address` is that of the caller. */
  note(what: string, address: string | undefined, { kind, namespace, isTrial }: PortRule): void {
    const { clock, metrics } = this.#parts
    this.#counter ??= metrics.meter('namespace.refused')
    this.#counter.add(1)
    const request = what.replace(uuids, '$1-…').slice(0, requestLengthMax)
    const from = address || 'a local socket'
    const verb = isTrial ? 'would refuse' : 'refused'
    const port = kind === 'naming' ? 'a port that needs a namespace' : `the port for ${namespace}`
    const text = `${port} ${verb} ${JSON.stringify(request)} from ${from}`
    this.#latest.note(text, text, clock.nowMs())
    this.#warnings.warn(`the namespace guard ${verb} a request at ${port}`, { request, from }, text)
  }

  conditions(): readonly Condition[] {
    const message = this.#latest.texts(this.#parts.clock.nowMs()).join('; ')
    return message === '' ? [] : [{ code: 'namespace-refused', message }]
  }
}
