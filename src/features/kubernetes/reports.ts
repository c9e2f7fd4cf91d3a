/** Reports sync problems in the log and as conditions. */
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import { isDenial } from '../../base/reply-error.ts'
import { isRefusal } from './api-server.ts'
import type { Failure } from './mirror.ts'

/** An election or a broken connection resolves faster than this, and needs no operator. */
const timeoutMs = 3_000
const shownMax = 3
const loggedMax = 100

export class Reports {
  readonly #node: string
  readonly #clock: Clock
  readonly #log: Logger
  /** Both maps are keyed by the component that reports the problem. */
  readonly #failures = new Map<string, Failure>()
  readonly #problems = new Map<string, ReadonlySet<string>>()

  constructor(node: string, clock: Clock, log: Logger) {
    this.#node = node
    this.#clock = clock
    this.#log = log
  }

  /** Waits for work that needs the registry, and returns whether it has succeeded. */
  async attempt(part: string, work: Promise<void>): Promise<boolean> {
    try {
      await work
      this.#failures.delete(part)
      return true
    } catch (error) {
      const sinceMs = this.#failures.get(part)?.sinceMs ?? this.#clock.nowMs()
      this.#failures.set(part, { error: error as Error, sinceMs })
      this.#log.debug('a request to the registry failed', { part, error })
      return false
    }
  }

  /** Replaces this component's per-object problems, and logs the new ones. */
  setProblems(part: string, problems: readonly string[]): void {
    const known = this.#problems.get(part)
    const all = new Set(problems)
    this.#problems.set(part, all)
    const added = [...all].filter((problem) => !known?.has(problem))
    for (const problem of added.slice(0, loggedMax))
      this.#log.warn('cannot sync an object as configured', { problem })
  }

  forget(part: string): void {
    this.#failures.delete(part)
    this.#problems.delete(part)
  }

  problems(): readonly string[] {
    return [...this.#problems.values()].flatMap((problems) => [...problems])
  }

  conditions(
    address: string,
    ofApiServer: readonly (readonly [resource: string, Failure | undefined])[],
  ): readonly Condition[] {
    const lasts = (failure: Failure | undefined): boolean =>
      this.#clock.nowMs() - (failure?.sinceMs ?? Infinity) >= timeoutMs
    const [resource = '', unreachable] = ofApiServer.find(([, failure]) => lasts(failure)) ?? []
    const refused = [...this.#failures.values()].find(lasts)
    const problems = this.problems()
    const found: (Condition | false | undefined)[] = [
      unreachable && unreachableCondition(address, resource, unreachable.error),
      refused && {
        code: 'kubernetes-cannot-write',
        message: `The agent cannot keep the node ${this.#node} in sync: ${refused.error.message}${tokenAdvice(refused.error)}`,
      },
      problems.length > 0 && { code: 'kubernetes-problems', message: summaryOf(problems) },
    ]
    return found.filter((condition) => typeof condition === 'object')
  }
}

export const tokenAdvice = (error: Error): string =>
  isDenial(error) ? '. Set kubernetes.token to a token with the policy in the manual' : ''

function summaryOf(problems: readonly string[]): string {
  const more = problems.length > shownMax ? `. The log has ${problems.length - shownMax} more` : ''
  return problems.slice(0, shownMax).join('. ') + more
}

function unreachableCondition(address: string, resource: string, error: Error): Condition {
  const remedy = isRefusal(error, 403)
    ? `Bind a ClusterRole with list and watch on ${resource} to the agent's account`
    : isRefusal(error, 401)
      ? "Renew the credentials in the agent's kubeconfig"
      : 'Check the API server, and kubernetes.kubeconfig'
  return {
    code: 'kubernetes-unreachable',
    message: `The agent cannot watch Kubernetes ${resource}${address && ` at ${address}`} (${error.message}), so it makes no changes. ${remedy}`,
  }
}
