/** A context is a folder of keys that Spring reads and watches as one, such as `shop,prod/`. */
import type { SpringKey } from './expand.ts'
import { folderOf } from './file-names.ts'

/** Empty for a key outside of any context. */
export type ContextOf = (name: string) => string

/** A stored key does not say where its context ends. Contexts lie at the top, or where the source has files. */
export function contextFinder(source: readonly SpringKey[]): ContextOf {
  const folders = new Set(source.flatMap(({ spring }) => (spring ? folderOf(spring.application) : [])))
  return (name) => {
    let folder = folderOf(name)
    while (folder !== '' && !folders.has(folder)) folder = folderOf(folder.slice(0, -1))
    return name.slice(0, name.indexOf('/', folder.length) + 1)
  }
}

/** The contexts that lose their last key. */
export function emptiedContexts(
  source: readonly SpringKey[],
  deleted: readonly string[],
  remaining: readonly string[],
): string[] {
  const contextOf = contextFinder(source)
  const kept = new Set(remaining.map(contextOf))
  return [...new Set(deleted.map(contextOf))].filter((context) => context !== '' && !kept.has(context))
}
