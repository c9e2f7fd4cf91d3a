/**
 * A key cannot be empty for Spring, so `[]` is written as a placeholder for empty text. Spring binds that to a
 * list of scalars, but fails for a list of objects, and the application would not start.
 */
import type { Problem } from '../problem.ts'
import type { SpringKey } from './expand.ts'

interface FileKey extends SpringKey {
  readonly fileName: string
  readonly origin?: string | undefined
}

/** As Spring compares names, and without the indexes: `a[0].max-size` is `a[].maxsize`. */
const shapeOf = (property: string): string =>
  property
    .replaceAll(/\[\d+\]/g, '[]')
    .replaceAll(/[-_]/g, '')
    .toLowerCase()

/** The empty lists that have objects elsewhere in the repository. Nothing else tells the type of a list. */
export function emptiedObjectLists(keys: readonly FileKey[]): Problem[] {
  const empty = keys.filter(({ spring }) => spring?.isEmptyList)
  if (empty.length === 0) return []
  const withObjects = new Map<string, string>()
  for (const { name, spring } of keys) {
    const shape = shapeOf(spring?.property ?? '')
    for (const { index } of shape.matchAll(/\[\]\./g)) withObjects.set(shape.slice(0, index), name)
  }
  return empty.flatMap(({ spring, origin, fileName }): Problem[] => {
    const detail = withObjects.get(shapeOf(spring?.property ?? ''))
    return detail === undefined ? [] : [{ code: 'empty-list', name: origin ?? fileName, detail }]
  })
}
