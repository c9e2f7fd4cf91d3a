/** Mocks of the receivers, with the state that their documentation describes. Each takes the real body of a request. */

export interface Mock {
  /** Returns the error for a request that it refuses. */
  take(body: string, nowMs: number): string | undefined
  /** Whether a person who looks at it now believes that the service has a critical failure. */
  isAlarmed(service: string, nowMs: number): boolean
}

interface PagerEvent {
  readonly dedup_key: string
  readonly event_action: string
  readonly payload: Record<'summary' | 'severity' | 'timestamp', string>
}

/** An event for an open or acknowledged alert is only appended to it. It accepts 120 events a minute. */
export class PagerDuty implements Mock {
  /** The summaries that have woken somebody, who acknowledges each. */
  readonly pages: string[] = []
  readonly alerts = new Map<string, PagerEvent['payload']>()
  readonly #limit = new RateLimit(120)

  take(body: string, nowMs: number): string | undefined {
    if (this.#limit.isExceeded(nowMs)) return 'too many events'
    const { dedup_key: key, event_action: action, payload } = JSON.parse(body) as PagerEvent
    if (action === 'resolve') this.alerts.delete(key)
    else if (!this.alerts.has(key)) {
      this.alerts.set(key, payload)
      this.pages.push(payload.summary)
    }
    return undefined
  }

  isAlarmed(service: string): boolean {
    return [...this.alerts.values()].some(
      ({ summary, severity }) => severity === 'critical' && summary.includes(`: ${service} `),
    )
  }
}

interface Alert extends Record<'startsAt' | 'endsAt', string> {
  readonly labels: Readonly<Record<string, string>>
}

/** Labels identify an alert, which fires until its `endsAt`. */
export class Alertmanager implements Mock {
  readonly #alerts = new Map<string, Alert>()

  take(body: string): string | undefined {
    for (const alert of JSON.parse(body) as Alert[]) {
      if (alert.endsAt < alert.startsAt) return 'an alert ends before it starts'
      this.#alerts.set(JSON.stringify(alert.labels), alert)
    }
    return undefined
  }

  isAlarmed(service: string, nowMs: number): boolean {
    return [...this.#alerts.values()].some(
      ({ labels, endsAt }) =>
        labels['service'] === service && labels['severity'] === 'critical' && Date.parse(endsAt) > nowMs,
    )
  }
}

/** People believe the last message that names a service. */
export class Chat implements Mock {
  readonly #texts: string[] = []
  readonly #limit: RateLimit

  constructor(perMinute: number) {
    this.#limit = new RateLimit(perMinute)
  }

  take(body: string, nowMs: number): string | undefined {
    if (this.#limit.isExceeded(nowMs)) return 'too many messages'
    this.#texts.push(body)
    return /As of \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC/.test(body) ? undefined : 'the message has no time'
  }

  /** The state in the line of the service. */
  lastWord(service: string): string | undefined {
    const pattern = new RegExp(`(?:\\\\n|")${service}: (\\w+)`)
    return pattern.exec(this.#texts.findLast((text) => pattern.test(text)) ?? '')?.[1]
  }

  isAlarmed(service: string): boolean {
    return ['down', 'gone', 'flapping'].includes(this.lastWord(service) ?? '')
  }
}

class RateLimit {
  #timesMs: number[] = []
  readonly #perMinute: number

  constructor(perMinute: number) {
    this.#perMinute = perMinute
  }

  isExceeded(nowMs: number): boolean {
    this.#timesMs = [...this.#timesMs.filter((ms) => ms > nowMs - 60_000), nowMs]
    return this.#timesMs.length > this.#perMinute
  }
}
