/** Sorts and searches policies or roles. Pure. */
import type { Linked } from './rights.ts'

const collator = new Intl.Collator(undefined, { numeric: true })

export const byName = (a: Linked, b: Linked): number => collator.compare(a.Name ?? '', b.Name ?? '')

/** Enter adds the first match. So `shop` comes before `admin-shop`, and both before a match in a description. */
export function matching(all: readonly Linked[], typed: string): Linked[] {
  const search = typed.trim().toLowerCase()
  const hasWords = (text: string): boolean =>
    search.split(/\s+/).every((word) => text.toLowerCase().includes(word))
  const rankOf = ({ Name = '' }: Linked): number =>
    Name.toLowerCase() === search ? 0 : hasWords(Name) ? 1 : 2
  return all
    .filter(({ Name, Description = '' }) => hasWords(`${Name} ${Description}`))
    .sort((a, b) => rankOf(a) - rankOf(b) || byName(a, b))
}
