/** What a reviewer cannot see in the lines of an edit. */
import { textOf } from './content.ts'
import type { Edit } from './plan.ts'
import { withLf } from './syntax.ts'

export type Note = 'bom' | 'only-line-endings' | 'final-newline'

export function notesOf({ before, after }: Edit): Note[] {
  const [old, text] = [before && textOf(before.value), after && textOf(after.value)]
  if (text === undefined) return []
  const notes: Note[] = []
  if (text.startsWith('\uFEFF')) notes.push('bom')
  if (old !== undefined && old !== text && withLf(old) === withLf(text)) notes.push('only-line-endings')
  if (/^[^\n]*\n$/.test(text)) notes.push('final-newline')
  return notes
}
