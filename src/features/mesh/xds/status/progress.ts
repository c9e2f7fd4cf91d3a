/** How far the client of one stream is behind, and why. Pure. */
import { listSome } from '../../../../base/list-some.ts'
import type { HeldBack } from '../../watch/proxy-state.ts'
import type { Protocol, Rejection, Response } from '../protocol.ts'
import type { Fallbacks } from '../rejections/fallbacks.ts'
import { continued, whyHeldBack, type ProxyStatus, type ProxyProblem } from './proxy-status.ts'

/** Envoy acknowledges a cluster only once it has its endpoints, and waits up to 15 s for them. */
export const answerMsMax = 30_000

type TimedRejection = Rejection & { readonly atMs: number }

export class Progress {
  readonly #protocol: Pick<Protocol, 'unanswered'>
  readonly #fallbacks: Pick<Fallbacks, 'isRejected' | 'closed' | 'heldBack'>
  readonly #wallNowMs: () => number
  readonly #sentAtMs = new WeakMap<Response, number>()
  /** The latest rejection, and all earlier ones that still apply. */
  #rejections: readonly TimedRejection[] = []
  #problem: string | undefined
  #isWithheld = false
  #mismatched: readonly string[] = []
  #outdated: ProxyProblem | undefined

  constructor(protocol: Protocol, fallbacks: Fallbacks, wallNowMs: () => number) {
    this.#protocol = protocol
    this.#fallbacks = fallbacks
    this.#wallNowMs = wallNowMs
  }

  noteSent(response: Response): void {
    this.#sentAtMs.set(response, this.#wallNowMs())
  }

  /** Whether an update waits because the permissions of the token are unknown. */
  noteWithheld(isWithheld: boolean): void {
    this.#isWithheld = isWithheld
  }

  /** The secrets that are not resent, because their certificate does not match their key. */
  noteMismatched(names: readonly string[]): void {
    this.#mismatched = names
  }

  /** Returns true for a new problem. */
  noteProblem(problem: string | undefined): boolean {
    const isNew = problem !== undefined && problem !== this.#problem
    this.#problem = problem
    return isNew
  }

  noteRejection(rejection: Rejection): void {
    const isRepeated = ({ type, names }: TimedRejection): boolean =>
      type === rejection.type && names.every((name) => rejection.names.includes(name))
    const earlier = this.#rejections.filter((each) => this.#isCurrent(each) && !isRepeated(each))
    this.#rejections = [...earlier.slice(0, rejectionsMax - 1), { ...rejection, atMs: this.#wallNowMs() }]
  }

  status(
    waiting: readonly HeldBack[],
  ): Pick<ProxyStatus, 'problem' | 'heldBack' | 'closed' | 'rejection' | 'outdated'> {
    const { closed } = this.#fallbacks
    const heldBack = [...this.#fallbacks.heldBack, ...waiting]
    const current = this.#rejections.findLast((each) => this.#isCurrent(each))
    const last = current ?? this.#rejections.at(-1)
    const cause =
      (current?.type === 'route' ? whyHeldBack(this.#fallbacks.heldBack) : undefined) ??
      this.#causeOf(current)
    const closure = closed.length > 0 ? `it refuses all calls to ${some(closed)}, because ` : ''
    const reason = cause === undefined ? whyHeldBack(heldBack) : closure + cause
    this.#outdated = continued(this.#outdated, reason, this.#wallNowMs())
    return {
      problem: this.#problem,
      heldBack,
      closed,
      rejection: last && { ...last, isCurrent: current !== undefined },
      outdated: this.#outdated,
    }
  }

  #isCurrent({ type, names }: Rejection): boolean {
    return names.some((name) => this.#fallbacks.isRejected(type, name))
  }

  #causeOf(rejection: Rejection | undefined): string | undefined {
    if (rejection) return `it rejected the ${rejection.type} ${some(rejection.names)}: ${rejection.message}`
    if (this.#problem !== undefined) return `the agent cannot build its configuration: ${this.#problem}`
    if (this.#isWithheld) return "an update is on hold until a server can confirm its token's permissions"
    if (this.#mismatched.length > 0)
      return `it keeps an old certificate, because the certificate file of ${some(this.#mismatched)} does not match the key file`
    const latestMs = this.#wallNowMs() - answerMsMax
    const late = this.#protocol
      .unanswered()
      .find((each) => (this.#sentAtMs.get(each) ?? Infinity) <= latestMs)
    return (
      late && `it has not acknowledged an update of type ${late.type} for more than ${answerMsMax / 1_000} s`
    )
  }
}

const rejectionsMax = 64

function some(names: readonly string[]): string {
  return listSome(names.map((name) => JSON.stringify(name.slice(0, 256))))
}
