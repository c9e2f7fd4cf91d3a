/** The questions by which an expected failure recognizes a failed run. */
import type { OperationName } from '../operations/operations.ts'
import type { Step } from '../plan.ts'
import type { Line } from '../report.ts'
import type { Settings } from '../settings.ts'
import type { PromiseName } from '../truth/promises.ts'
import type { Outcome } from './attempt.ts'

type Violation = NonNullable<Outcome['violation']>

interface LineFilter {
  /** How long before the failure at most. By default at any time. */
  readonly withinMs?: number
  readonly text?: RegExp
  /** It is about a host that the failure concerns. */
  readonly onSameHost?: boolean
}

interface StepFilter<Name> extends LineFilter {
  readonly where?: (step: Step & { readonly type: Name }) => boolean
}

export const aboutAnswers: PromiseName[] = [
  'durable',
  'fresh',
  'wakes',
  'listed',
  'unlisted',
  'offered',
  'withheld',
]

export class Failure {
  readonly settings: Settings
  readonly #outcome: Outcome
  readonly #violation: Violation

  constructor(outcome: Outcome, violation: Violation) {
    this.settings = outcome.plan.settings
    this.#outcome = outcome
    this.#violation = violation
  }

  breaks(promises: PromiseName | readonly PromiseName[], text = /./): boolean {
    return [promises].flat().includes(this.#violation.promise) && text.test(this.#violation.text)
  }

  followsLine(filter: LineFilter): boolean {
    return this.#outcome.story.some((line) => this.#fits(line, line.atMs, filter))
  }

  follows<Name extends OperationName>(types: Name | readonly Name[], filter: StepFilter<Name> = {}): boolean {
    const { where = () => true } = filter
    return this.#outcome.actions.some(
      ({ step, line, untilMs = Infinity }) =>
        ([types].flat() as string[]).includes(step.type) &&
        this.#fits(line, untilMs, filter) &&
        where(step as Step & { readonly type: Name }),
    )
  }

  #fits(line: Line, untilMs: number, { withinMs = Infinity, text = /./, onSameHost }: LineFilter): boolean {
    const { atMs, hosts } = this.#violation
    return (
      line.atMs <= atMs &&
      untilMs + withinMs >= atMs &&
      text.test(line.text) &&
      (!onSameHost || line.hosts.some((host) => hosts.includes(host)))
    )
  }
}
