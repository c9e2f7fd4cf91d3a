/** Which namespaces the table shows. Pure. */
import { defaultNamespace, isNamespaceName } from '../../namespaces/rules.ts'

/** Each column loads a whole folder with its values. */
export const columnsMax = 8
const columnsAtFirst = 4

interface Known {
  readonly names: readonly string[]
  readonly production: readonly string[]
  readonly open: string
  /** Those that do not have the folder. */
  readonly lacking?: readonly string[]
}

/** `chosen` is from the URL, with commas. Without it, production stands last, as in a promotion. */
export function columnsOf(
  chosen: string,
  { names, production, open, lacking = [] }: Known,
): readonly string[] {
  const named = [...new Set(chosen.split(',').filter(isNamespaceName))]
  if (named.length > 0) return named.slice(0, columnsMax)
  // Every cluster has `default`, even if it is no stage on the way to production.
  const isUnused = (name: string): boolean =>
    name === defaultNamespace && lacking.includes(name) && !production.includes(name) && names.length > 2
  return [...new Set([open, ...production, ...names])]
    .filter((name) => !isUnused(name))
    .slice(0, columnsAtFirst)
    .sort((a, b) => Number(production.includes(a)) - Number(production.includes(b)))
}
