/** The questions by which an expected failure recognizes a broken promise. */
import type { OperationName } from '../operations/operations.ts'
import type { Step } from '../plan.ts'
import type { BrokenPromise, Line, Report } from '../report.ts'
import type { Settings } from '../settings.ts'
import type { PromiseName } from '../truth/promises.ts'

type Past = Pick<Report, 'story' | 'actions'>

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

export class Failure {
  readonly settings: Settings
  readonly violation: BrokenPromise
  readonly #past: Past

  constructor(settings: Settings, past: Past, violation: BrokenPromise) {
    this.settings = settings
    this.#past = past
    this.violation = violation
  }

  breaks(promises: PromiseName | readonly PromiseName[], text = /./): boolean {
    return [promises].flat().includes(this.violation.promise) && text.test(this.violation.text)
  }

  followsLine(filter: LineFilter): boolean {
    return this.#past.story.some((line) => this.#fits(line, line.atMs, filter))
  }

  follows<Name extends OperationName>(types: Name | readonly Name[], filter: StepFilter<Name> = {}): boolean {
    const { where = () => true } = filter
    return this.#past.actions.some(
      ({ step, line, untilMs = Infinity }) =>
        ([types].flat() as string[]).includes(step.type) &&
        this.#fits(line, untilMs, filter) &&
        where(step as Step & { readonly type: Name }),
    )
  }

  #fits(line: Line, untilMs: number, { withinMs = Infinity, text = /./, onSameHost }: LineFilter): boolean {
    const { atMs, hosts } = this.violation
    return (
      untilMs + withinMs >= atMs &&
      text.test(line.text) &&
      (!onSameHost || line.hosts.some((host) => hosts.includes(host)))
    )
  }
}
