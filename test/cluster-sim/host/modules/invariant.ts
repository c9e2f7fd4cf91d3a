/** `src/base/invariant.ts`, except that a violation crashes the process even where a retry loop would catch it. */
import { InvariantViolation } from '../../../../src/base/invariant.ts'
import { kernel } from '../kernel/kernel.ts'

function invariant(holds: unknown, rule: string, context: Readonly<Record<string, unknown>> = {}): void {
  if (holds) return
  const violation = new InvariantViolation(rule, context)
  kernel().crash(violation)
  throw violation
}

export const simulatedInvariant = { invariant, InvariantViolation }
