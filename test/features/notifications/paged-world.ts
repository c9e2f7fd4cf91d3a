import type { Outgoing } from '../../../src/features/notifications/records.ts'
import { titleOf } from '../../../src/features/notifications/text.ts'
import type { Command } from '../../../src/state/index.ts'
import { atLevel, during, watchOf, World } from './world.ts'

const pagerDuty = {
  format: 'pagerduty',
  secret: 'key',
  args: undefined,
  http_handler_config: { path: 'http://127.0.0.1/' },
}

/** A leader whose receiver has PagerDuty's state: an event for an open alert pages nobody. */
export class PagedWorld extends World {
  /** `at`: the second in which the leader decided to page. */
  readonly pages: { readonly at: number; readonly title: string }[] = []
  readonly #alerts = new Map<string, string>()
  readonly #fields: object
  readonly #began = this.nowMs() / 1_000

  constructor(fields: object = {}, level = 6) {
    super({ ...pagerDuty, ...fields }, atLevel(level))
    this.#fields = { ...pagerDuty, ...fields }
  }

  override answer = (message: Outgoing): undefined => {
    const key = String(message.alert)
    if (message.event === 'recovery') this.#alerts.delete(key)
    else if (!this.#alerts.has(key)) {
      const title = titleOf(message, 'dc1')
      this.#alerts.set(key, title)
      this.pages.push({ at: message.time - this.#began, title })
    }
  }

  get open(): string[] {
    return [...this.#alerts.values()]
  }

  override elect(): void {
    super.elect([watchOf(this.#fields)])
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
