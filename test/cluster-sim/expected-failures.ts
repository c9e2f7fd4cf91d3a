/** Known faults that a later issue fixes. Each has a plan in `examples/` that shows it. */
import type { Failure } from './search/failure.ts'

export interface Fault {
  readonly fault: string
  readonly issue: number
  /** Set it with the fix. The example must then pass, and the entry only applies where these run the last release. */
  readonly fixedIn?: 'agents' | 'servers' | 'both'
  /** Its consequences break other promises, so the run ends. Otherwise it goes on, and can still find other faults. */
  readonly endsRun?: boolean
  /** As narrow as possible, because it hides every other failure that it matches. */
  matches(failure: Failure): boolean
}

export const expectedFailures: Readonly<Record<string, Fault>> = {}

export function expectedFailureOf(failure: Failure, faults = expectedFailures): string | undefined {
  const { agents, servers } = failure.violation.onLastRelease
  const lacksFix = { agents, servers, both: agents || servers }
  const applies = ({ fixedIn, matches }: Fault): boolean =>
    (!fixedIn || lacksFix[fixedIn]) && matches(failure)
  return Object.entries(faults).find(([, fault]) => applies(fault))?.[0]
}
