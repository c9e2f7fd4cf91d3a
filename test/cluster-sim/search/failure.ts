/** The questions by which an expected failure recognizes a failed run. */
import type { OperationName } from '../operations/operations.ts'
import type { Step } from '../plan.ts'
import type { Settings } from '../settings.ts'
import type { PromiseName } from '../truth/promises.ts'
import type { Outcome } from './attempt.ts'

type Violation = NonNullable<Outcome['violation']>

const aboutAnswers: PromiseName[] = ['durable', 'fresh', 'wakes', 'listed', 'unlisted', 'offered', 'withheld']

export class Failure {
  readonly settings: Settings
  readonly #outcome: Outcome
  readonly #violation: Violation

  private constructor(outcome: Outcome, violation: Violation) {
    this.settings = outcome.plan.settings
    this.#outcome = outcome
    this.#violation = violation
  }

  static of(outcome: Outcome): Failure | undefined {
    return outcome.violation && new Failure(outcome, outcome.violation)
  }

  breaks(promises: PromiseName | readonly PromiseName[], text = /./): boolean {
    return [promises].flat().includes(this.#violation.promise) && text.test(this.#violation.text)
  }

  isAboutAnswer(text?: RegExp): boolean {
    return this.breaks(aboutAnswers, text)
  }

  followsLine(pattern: RegExp, withinMs: number): boolean {
    return this.#outcome.story.some(
      ({ atMs, text }) => atMs + withinMs >= this.#violation.atMs && pattern.test(text),
    )
  }

  followsEndOf(types: readonly OperationName[], withinMs: number): boolean {
    const { atMs } = this.#violation
    return this.#outcome.actions.some(
      ({ step, untilMs = -Infinity }) => types.includes(step.type) && untilMs + withinMs >= atMs,
    )
  }

  /** Such a step was in effect at most `withinMs` before the failure. A pattern is about its line of the story. */
  follows<Name extends OperationName>(
    types: Name | readonly Name[],
    withinMs: number,
    filter: RegExp | ((step: Step & { readonly type: Name }) => boolean) = /./,
  ): boolean {
    return this.#outcome.actions.some(
      ({ step, text, untilMs = Infinity }) =>
        ([types].flat() as string[]).includes(step.type) &&
        untilMs + withinMs >= this.#violation.atMs &&
        (filter instanceof RegExp ? filter.test(text) : filter(step as Step & { readonly type: Name })),
    )
  }
}
