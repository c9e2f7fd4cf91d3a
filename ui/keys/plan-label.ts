import type { Edit } from '../../src/key-plan/plan.ts'
import { say } from '../parts/language.tsx'

/** A button that deletes says so, as in “Copy 3, delete 2”. Undefined if these edits delete nothing. */
export function deletingLabelOf(
  edits: readonly Edit[],
  mixed: 'copyAndDelete' | 'restoreAndDelete',
): string | undefined {
  const count = edits.filter(({ after }) => !after).length
  if (count === 0) return undefined
  return count === edits.length
    ? say('deleteKeys', { count })
    : say(mixed, { written: edits.length - count, count })
}
