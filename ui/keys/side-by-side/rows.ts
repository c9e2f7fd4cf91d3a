/** Joins the keys of one folder in several namespaces into the rows of a table. Pure. */
import { isSame, type Steps, type StoredKey } from '../../../src/key-plan/content.ts'

export interface Column {
  readonly namespace: string
  readonly keys: readonly StoredKey[]
  /** Why a key that is not listed may exist all the same: ACLs may hide it, or the request has failed. */
  readonly doubt?: 'hidden' | 'unread' | undefined
}

export interface Present {
  readonly stored: StoredKey
  /** Cells of a row with equal contents have the same number, counted from 0. */
  readonly variant: number
}

export type Cell = Present | 'missing' | 'hidden' | 'unread'

export interface Row {
  readonly key: string
  readonly cells: readonly Cell[]
  /** `unsure` if all that can be seen is equal, but not all can be seen. */
  readonly state: 'differs' | 'unsure' | 'equal'
}

const states: readonly Row['state'][] = ['differs', 'unsure', 'equal']

/** Differences come first. A key with the folder's own name only marks it, and gets no row. */
export function* rowsOf(folder: string, columns: readonly Column[]): Steps<readonly Row[]> {
  const byKey = new Map<string, (StoredKey | undefined)[]>()
  for (const [at, { keys }] of columns.entries())
    for (const stored of keys) {
      byKey.getOrInsert(stored.key, [])[at] = stored
      yield
    }
  byKey.delete(folder)
  const rows: Row[] = []
  for (const key of [...byKey.keys()].sort()) yield void rows.push(rowOf(key, byKey.get(key) ?? [], columns))
  return rows.sort((a, b) => states.indexOf(a.state) - states.indexOf(b.state))
}

function rowOf(key: string, found: readonly (StoredKey | undefined)[], columns: readonly Column[]): Row {
  const variants: StoredKey[] = []
  const cells = columns.map(({ doubt }, at): Cell => {
    const stored = found[at]
    if (!stored) return doubt ?? 'missing'
    const known = variants.findIndex((each) => isSame(each, stored))
    return { stored, variant: known >= 0 ? known : variants.push(stored) - 1 }
  })
  if (variants.length > 1 || cells.includes('missing')) return { key, cells, state: 'differs' }
  return { key, cells, state: cells.some((cell) => typeof cell === 'string') ? 'unsure' : 'equal' }
}
