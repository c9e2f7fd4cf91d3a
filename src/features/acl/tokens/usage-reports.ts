import type { Usage, TokenUsage } from '../../../access/usage.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Callers, NamespacedPermission } from '../../../ports/access.ts'
import { apiRequest, type ApiHandler } from '../../../ports/request.ts'

interface ReporterParts {
  readonly usage: Usage
  /** Sends a request to any server of this datacenter. */
  readonly ask: ApiHandler
  readonly clock: Clock
  readonly log: Logger
}

const everyMs = 10_000

/**
 * Client agents authorize `/v1/agent` requests themselves. This class reports the usage that trial
 * mode recorded there to the servers, authenticating with the token in question.
 */
export class UsageReporter {
  readonly #parts: ReporterParts
  readonly #secrets = new Map<string, string>()

  constructor(parts: ReporterParts) {
    this.#parts = parts
  }

  /** Retains each secret until its token's usage has been reported. */
  around(callers: Callers): Callers {
    return {
      of: async (secret) => {
        const caller = await callers.of(secret)
        this.#secrets.set(caller.accessorId, secret)
        return caller
      },
    }
  }

  start(): () => void {
    const { clock } = this.#parts
    let isRunning = true
    let cancelTimer = (): void => {}
    const report = async (): Promise<void> => {
      await this.#report()
      if (isRunning) cancelTimer = clock.after(everyMs, () => void report())
    }
    cancelTimer = clock.after(everyMs, () => void report())
    return () => {
      isRunning = false
      cancelTimer()
    }
  }

  async #report(): Promise<void> {
    const { usage, log } = this.#parts
    const secrets = new Map(this.#secrets)
    this.#secrets.clear()
    for (const seen of usage.take()) {
      const { accessorId } = seen
      const secret = secrets.get(accessorId)
      // The token was deleted, or is the recovery token.
      if (secret === undefined) continue
      const error = await this.#send(seen, secret)
      if (error === undefined) continue
      log.debug('cannot report token usage to the servers; retrying', {
        token: accessorId,
        error,
      })
      for (const use of seen.uses) usage.note(accessorId, use)
      this.#secrets.set(accessorId, secret)
    }
  }

  async #send({ uses }: TokenUsage, secret: string): Promise<string | undefined> {
    try {
      const request = apiRequest('PUT', '/v1/internal/acl/usage', {
        Uses: uses.map(({ isBelow = false, ...permission }) => ({ ...bodyOf(permission), IsBelow: isBelow })),
      })
      const { status, body } = await this.#parts.ask({ ...request, headers: { 'x-consul-token': secret } })
      return status === 200 ? undefined : body.toString()
    } catch (error) {
      return String(error)
    }
  }
}

function bodyOf({ resource, access, name, namespace }: NamespacedPermission): object {
  return { Resource: resource, Access: access, Segment: name, Namespace: namespace }
}
