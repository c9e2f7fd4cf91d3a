/** Which namespace an address without one means. Pure. */
import { defaultNamespace } from './rules.ts'

export interface Arrival {
  /** The address is the page's root, without any parameter. */
  readonly isStartPage: boolean
  /** Those that the user may see. */
  readonly names: readonly string[]
  /** The agent's `default_namespace`. */
  readonly home: string
  /** The servers have omitted some names. */
  readonly isFiltered: boolean
}

/** Undefined if the address stays as it is. */
export function namespaceToName({ isStartPage, names, home, isFiltered }: Arrival): string | undefined {
  const [first, second] = names
  // A login returns to this address, and its token should still get to choose the start page.
  if (first === undefined) return undefined
  if (!isFiltered && [home, ...names].every((name) => name === defaultNamespace)) return undefined
  // An old alert about `web` must not open the `web` of another namespace, which may be healthy.
  if (!isStartPage) return defaultNamespace
  if (names.includes(home)) return home
  return second === undefined ? first : defaultNamespace
}
