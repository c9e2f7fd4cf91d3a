import { newestLevel } from '../../../src/domain/format-level.ts'
import { bodyOf } from '../../../src/features/notifications/deliver.ts'
import type { Outgoing } from '../../../src/features/notifications/records.ts'
import type { HealthWatch } from '../../../src/features/notifications/settings.ts'
import { titleOf } from '../../../src/features/notifications/text.ts'
import type { Command } from '../../../src/state/index.ts'
import { atLevel, during, watchOf, World } from './world.ts'

export const pagers = ['pagerduty', 'alertmanager'] as const

interface Fields extends Readonly<Record<string, unknown>> {
  readonly format?: (typeof pagers)[number]
}

const withReceiver = ({ format = 'pagerduty', ...fields }: Fields): object => ({
  format,
  ...(format === 'pagerduty' && { secret: 'key' }),
  args: undefined,
  http_handler_config: { path: 'http://127.0.0.1/' },
  ...fields,
})

/** A leader whose receiver has state: PagerDuty pages nobody for a key that is open, and Alertmanager nobody for labels that are firing. */
export class PagedWorld extends World {
  /** `at`: the second in which the leader decided to page. */
  readonly pages: { readonly at: number; readonly title: string }[] = []
  /** The seconds in which a recovery left no alert open. */
  readonly allClears: number[] = []
  readonly watch: HealthWatch
  readonly #alerts = new Map<string, string>()
  readonly #began = this.nowMs() / 1_000

  constructor(fields: Fields = {}, level = newestLevel) {
    super(withReceiver(fields), atLevel(level))
    this.watch = watchOf(withReceiver(fields))
  }

  override answer = (message: Outgoing): undefined => {
    const [at, title] = [message.time - this.#began, titleOf(message, 'dc1')]
    const alerts = this.#alertsIn(message)
    if (alerts.some(({ key, fires }) => fires && !this.#alerts.has(key))) this.pages.push({ at, title })
    for (const { key, fires } of alerts) {
      if (fires) this.#alerts.set(key, this.#alerts.get(key) ?? title)
      else this.#alerts.delete(key)
    }
    if (this.#alerts.size === 0 && message.changes.some(({ reason }) => reason)) this.allClears.push(at)
  }

  #alertsIn(message: Outgoing): readonly { key: string; fires: boolean }[] {
    if (this.watch.format === 'pagerduty')
      return [{ key: String(message.alert), fires: message.event !== 'recovery' }]
    const nowMs = this.nowMs()
    const body = bodyOf(this.watch, message, { datacenter: 'dc1', nowMs, isShort: false })
    return (JSON.parse(body) as { labels: object; endsAt: string }[]).map(({ labels, endsAt }) => ({
      key: JSON.stringify(labels),
      fires: Date.parse(endsAt) > nowMs,
    }))
  }

  get open(): string[] {
    return [...this.#alerts.values()]
  }

  override elect(): void {
    super.elect([this.watch])
  }

  async pagesDuring(...steps: readonly (Command | number)[]): Promise<string[]> {
    const known = this.pages.length
    await during(this, ...steps)
    return this.pages.slice(known).map(({ title }) => title)
  }

  /** Delivers what is queued, and stops. */
  async finish(): Promise<void> {
    while (this.notifier.status()[0]?.Queued) await this.after(1)
    this.notifier.stop()
  }
}
