/** The names and details in the line of an event. */
import type { ComponentChildren } from 'preact'
import type { Author } from '../../sdk/src/gen/api.ts'
import { list, sentence, verbatim } from '../parts/language.tsx'

const namesMax = 4

export const link = (href: string, name: string): ComponentChildren => <a href={href}>{verbatim(name)}</a>

/** The description of a token, or its accessor ID. */
export const tokenOf = (author: Author): ComponentChildren => (
  <bdi class="token" translate={false} title={author.AccessorID}>
    {author.Description || author.AccessorID}
  </bdi>
)

/** Links to the first few. */
export function links(names: readonly string[], hrefOf: (name: string) => string): ComponentChildren {
  return firstFew([...new Set(names)], (name) => link(hrefOf(name), name))
}

/** “a, b, c, d and 3 more”. */
export function firstFew(
  names: readonly string[],
  show: (name: string) => ComponentChildren = verbatim,
): ComponentChildren {
  const shown = list(names.slice(0, namesMax).map((name) => show(name)))
  const count = names.length - namesMax
  return count > 0 ? sentence('andMore', { names: shown, count }) : shown
}

/** Joins the facts that are present with dots. */
export function facts(all: readonly ComponentChildren[]): ComponentChildren {
  const present = all.filter(Boolean)
  return present.length > 0 && present.flatMap((fact, place) => [place > 0 && ' · ', fact])
}
