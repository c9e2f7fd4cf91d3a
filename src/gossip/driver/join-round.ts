/** Holds back the answers of other clusters until the rest of a join has answered, so that the fastest does not decide. */
import type { Clock } from '../../base/clock.ts'
import type { JoinRules, Meeting } from '../ports.ts'

/** Covers one lost packet of a TCP handshake. */
const holdMsMax = 1_500

export class JoinRound {
  readonly #rules: JoinRules
  readonly #clock: Clock
  readonly #answers: Meeting[] = []
  readonly #judged = Promise.withResolvers<void>()
  #pending = 0
  #hasOthers = false
  #isLate = false
  #cancelTimer: (() => void) | undefined

  constructor(rules: JoinRules, clock: Clock) {
    this.#rules = rules
    this.#clock = clock
  }

  /** Call for each name that is resolved, and each address that is asked. */
  begin(): void {
    this.#pending += 1
  }

  /** `isOther`: this was an attempt to reach another agent. Resolves once the answers have been judged. */
  end(isOther: boolean, answer?: Meeting): Promise<void> {
    this.#hasOthers ||= isOther
    if (answer) {
      this.#answers.push(answer)
      this.#rules.see?.(answer)
    }
    if (--this.#pending === 0 || this.#isLate) this.#judge()
    else if (answer) this.#cancelTimer ??= this.#clock.after(holdMsMax, () => this.#judge())
    return this.#judged.promise
  }

  #judge(): void {
    this.#isLate = true
    this.#cancelTimer?.()
    this.#rules.judge?.(this.#answers, this.#hasOthers)
    this.#judged.resolve()
  }
}
