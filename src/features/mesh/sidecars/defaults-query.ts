/** Follows the defaults for the proxies of one service. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { decodeJson, exponentialBackoff, type Follow } from '../../../follow/follow.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { resolvedDefaults, type ResolvedDefaults } from '../chain/defaults.ts'

export interface QueryParts {
  readonly follow: Follow
  readonly clock: Clock
  readonly log: Logger
}

/** After this time without an answer, saved defaults are better than none. */
const patienceMs = 1_000
const delayMs = exponentialBackoff({ min: 100, max: 5_000 })
/** A new leader is elected soon, so only a longer outage is worth a warning. */
const quietFailures = 6

export class DefaultsQuery {
  readonly path: string
  /** Empty for the token of the agent. */
  readonly token: string
  /** The IDs of the proxies that need the answer. */
  readonly users = new Set<string>()
  /** The last answer. It stays while no server answers. */
  defaults: ResolvedDefaults | undefined
  /** Why there is no answer so far. Undefined while one can be expected at any moment. */
  trouble: string | undefined
  readonly #cancellation = new Cancellation()

  constructor(path: string, token: string) {
    this.path = path
    this.token = token
  }

  /** `onChange` never runs before this returns. */
  start({ follow, clock, log }: QueryParts, onChange: () => void): void {
    const note = (trouble: string): void => {
      if (this.defaults || this.trouble === trouble) return
      this.trouble = trouble
      onChange()
    }
    const cancellation = this.#cancellation
    cancellation.onCancel(clock.after(patienceMs, () => note(this.trouble ?? 'no server has answered')))
    const onFailure = ({ message }: Error, { failures }: { readonly failures: number }): void => {
      note(message)
      if (failures === quietFailures)
        log.warn('cannot read the defaults of proxies; retrying', {
          proxies: [...this.users],
          reason: message,
        })
    }
    const request = { target: () => this.path, token: () => this.token || undefined, cancellation }
    const run = async (): Promise<void> => {
      for await (const defaults of follow({ ...request, retry: { delayMs, onFailure } }, decodeDefaults)) {
        if (sameContent(defaults, this.defaults)) continue
        this.defaults = defaults
        onChange()
      }
    }
    void run()
  }

  stop(): void {
    this.#cancellation.cancel()
  }
}

function decodeDefaults(reply: ApiReply): ResolvedDefaults {
  return resolvedDefaults.fromJson(decodeJson(reply))
}
