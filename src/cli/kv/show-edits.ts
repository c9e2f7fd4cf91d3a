/** Prints the edits of a plan. Values are hidden unless asked for, because the logs of pipelines are widely readable. */
import { counted } from '../../base/counted.ts'
import type { FlagTable } from '../../config/flags.ts'
import { areEqual, textOf } from '../../key-plan/content.ts'
import { difference, type Line } from '../../key-plan/difference.ts'
import { notesOf, type Note } from '../../key-plan/notes.ts'
import { actionOf, type Action, type Edit } from '../../key-plan/plan.ts'
import { type KeyCall } from './report.ts'

export const showFlags = {
  'show-values': { kind: 'boolean', help: 'Print the lines that differ, which may contain secrets' },
} as const satisfies FlagTable

const actionSigns: Readonly<Record<Action, string>> = { create: '+', change: '~', delete: '-' }
const lineSigns: Readonly<Record<Line['kind'], string>> = { added: '+ ', removed: '- ', same: '  ', gap: '…' }
const noteTexts: Readonly<Record<Note, string>> = {
  bom: 'starts with a BOM',
  'only-line-endings': 'only line endings differ',
  'final-newline': 'ends with a newline',
}

export function showEdits({ report, flags }: KeyCall<typeof showFlags>, edits: readonly Edit[]): void {
  const described = edits.map((edit) => describe(edit, flags['show-values'] ?? false))
  report.show(
    { Edits: described.map(({ json }) => json) },
    described.flatMap(({ text }) => text),
  )
}

export function summaryOf(edits: readonly Edit[]): string {
  return Object.keys(actionSigns)
    .map((action) => `${edits.filter((edit) => actionOf(edit) === action).length} to ${action}`)
    .join(', ')
}

function describe(
  edit: Edit,
  showsValues: boolean,
): { readonly json: object; readonly text: readonly string[] } {
  const { key, before, after } = edit
  const [action, notes] = [actionOf(edit), notesOf(edit)]
  const lines = action === 'change' || showsValues ? linesOf(edit) : undefined
  const [added, removed] = ['added', 'removed'].map(
    (kind) => lines?.filter((line) => line.kind === kind).length,
  )
  const facts: string[] = []
  if (after && !(before && areEqual(before.value, after.value)))
    facts.push(before && lines ? `+${added} -${removed} lines` : counted(after.value.length, 'byte'))
  if (after && after.flags !== (before?.flags ?? '0'))
    facts.push(`flags ${before ? `${before.flags} to ` : ''}${after.flags}`)
  facts.push(...notes.map((note) => noteTexts[note]))
  const shown = showsValues ? lines?.map(({ kind, text }) => lineSigns[kind] + text) : undefined
  return {
    json: {
      Key: key,
      Action: action,
      Bytes: after?.value.length,
      Flags: after?.flags,
      Added: added,
      Removed: removed,
      Notes: notes,
      Lines: shown,
    },
    text: [
      `${actionSigns[action]} ${key}${facts.length > 0 ? ` (${facts.join(', ')})` : ''}`,
      ...(shown ?? []).map((line) => `    ${line.replace(/\r$/, '').replaceAll('\t', '    ')}`),
    ],
  }
}

/** Undefined for binary data. */
function linesOf({ before, after }: Edit): readonly Line[] | undefined {
  const [old, current] = [before, after].map((side) => (side ? textOf(side.value) : ''))
  if (old === undefined || current === undefined) return undefined
  if (before && after) return difference(old, current)
  return (old + current)
    .replace(/\n$/, '')
    .split('\n')
    .map((text) => ({ kind: after ? 'added' : 'removed', text }))
}
