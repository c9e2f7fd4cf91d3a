/** Turns the failures of all loops of an agent into conditions. */
import type { Clock } from '../base/clock.ts'
import { andMore } from '../base/list-some.ts'
import type { Condition } from '../domain/condition.ts'
import { Listeners } from '../base/listeners.ts'
import { isDenial } from '../base/reply-error.ts'
import type { Stop } from '../base/stop.ts'
import type { FollowFailure, FollowMonitor } from '../ports/follow-monitor.ts'

/** Longer than an election, a server switch or the replication of a new token. */
const graceMs = 15_000

type OngoingFailure = FollowFailure & { readonly sinceMs: number }

export class AgentFollowMonitor implements FollowMonitor {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #inputChanges = new Listeners()
  /** The oldest first. */
  readonly #failures = new Map<object, OngoingFailure>()

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  report(loop: object, failure: FollowFailure | undefined): void {
    if (!failure) return void this.#failures.delete(loop)
    const sinceMs = this.#failures.get(loop)?.sinceMs ?? this.#clock.nowMs()
    this.#failures.set(loop, { ...failure, sinceMs })
  }

  onInputChange(run: () => void): Stop {
    return this.#inputChanges.add(run)
  }

  readonly notifyInputChange = (): void => this.#inputChanges.notify()

  conditions(): readonly Condition[] {
    const nowMs = this.#clock.nowMs()
    const persistent = [...this.#failures.values()].filter(({ sinceMs }) => nowMs - sinceMs >= graceMs)
    const byCode = Map.groupBy(persistent, ({ error }) =>
      isDenial(error) ? 'token-refused' : 'copy-outdated',
    )
    return [...byCode].map(([code, failures]) => {
      const [first, ...others] = failures
      const { subject, error, sinceMs } = first as OngoingFailure
      const problem = `cannot follow ${subject}${andMore(others.length)} for ${Math.round((nowMs - sinceMs) / 1_000)} s`
      const remedy = code === 'token-refused' ? denialRemedies(failures) : 'check the servers and the network'
      return { code, message: `${problem}: ${error.message}; ${remedy}` }
    })
  }
}

function denialRemedies(failures: readonly FollowFailure[]): string {
  const distinct = new Set(failures.map(({ denialRemedy }) => denialRemedy))
  return Array.from(distinct, (remedy) => remedy?.() ?? 'check the token').join('; ')
}
