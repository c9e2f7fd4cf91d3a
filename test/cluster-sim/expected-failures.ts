import type { Outcome } from './search/attempt.ts'
export function expectedFailureOf(_: Outcome): string | undefined {
  return undefined
}
