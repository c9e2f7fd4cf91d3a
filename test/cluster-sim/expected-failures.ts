/** Known faults that a later issue fixes. Each has a plan in `examples/` that shows it. */
import type { Outcome } from './search/attempt.ts'
import { Failure } from './search/failure.ts'

export interface Fault {
  readonly fault: string
  readonly issue: number
  /** Set it with the fix. The example must then pass, and the entry only applies where these run the last release. */
  readonly fixedIn?: 'agents' | 'servers'
  /** As narrow as possible, because it hides every other failure that it matches. */
  matches(failure: Failure): boolean
}

export const expectedFailures: Readonly<Record<string, Fault>> = {}

export function expectedFailureOf(outcome: Outcome, faults = expectedFailures): string | undefined {
  const { violation } = outcome
  if (!violation) return undefined
  const failure = new Failure(outcome, violation)
  const applies = ({ fixedIn, matches }: Fault): boolean =>
    (!fixedIn || violation.onLastRelease[fixedIn]) && matches(failure)
  return Object.entries(faults).find(([, fault]) => applies(fault))?.[0]
}
