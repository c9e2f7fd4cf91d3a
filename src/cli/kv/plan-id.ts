/** The ID that `-expect` compares. It is printed in logs, where the fast hash of a weak password would reveal it. */
import { createHash, scryptSync } from 'node:crypto'
import { defaultNamespace } from '../../domain/namespace.ts'
import { actionOf, type Edit, type SourceEntry } from '../../key-plan/plan.ts'

/** Each guess takes 32 MiB, and about a quarter of a second. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 }
const idBytes = 6

interface Namespaces {
  readonly target?: string | undefined
  readonly source?: string | undefined
}

/**
 * An index pins the value of another key. Nothing pins a file or an export: a value that changed after the
 * review would be applied under the same ID. So there, the ID also covers the values.
 */
export function planId(
  edits: readonly Edit[],
  entries: ReadonlyMap<string, SourceEntry>,
  { target = defaultNamespace, source = target }: Namespaces = {},
): string {
  const outline = createHash('sha256')
  // A plan that only creates keys has no indexes, so one that was reviewed for dev would also fit prod.
  if (target !== defaultNamespace || source !== defaultNamespace)
    outline.update(JSON.stringify([source, target]))
  for (const edit of edits)
    outline.update(JSON.stringify([edit.key, actionOf(edit), edit.index, entries.get(edit.key)?.index ?? 0]))
  const written = edits.flatMap(({ key, after }) => (entries.get(key)?.index ? [] : (after ?? [])))
  if (written.length === 0) return outline.digest().toString('hex', 0, idBytes)
  const values = createHash('sha256')
  for (const { flags, value } of written) values.update(`${flags} ${value.length} `).update(value)
  // The outline is the salt, since two commands must arrive at the same ID.
  return scryptSync(values.digest(), outline.digest(), idBytes, cost).toString('hex')
}
