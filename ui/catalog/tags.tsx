import type { ComponentChildren } from 'preact'
import { say, verbatim } from '../parts/language.tsx'

const tagsAtOnce = 3

interface TagsProps {
  readonly tags: readonly string[] | null
}

/** All tags, unabbreviated. */
export function TagList({ tags }: TagsProps): ComponentChildren {
  return (
    <span class="tags">
      {[...new Set(tags)].map((tag) => (
        <span key={tag}>{verbatim(tag)}</span>
      ))}
    </span>
  )
}

/** Routers are configured with dozens of tags such as `traefik.http.routers.shop.rule=…`. */
const familyOf = (tag: string): string => /^[\w-]+\.(?=[^=]*=)/.exec(tag)?.[0] ?? ` ${tag}`

/** The tags for a row. Tags with a common prefix share one label, and any overflow is shown as a count. */
export function ShortTagList({ tags }: TagsProps): ComponentChildren {
  const families = [...Map.groupBy(new Set(tags), familyOf)]
  const { single = [], shared = [] } = Object.groupBy(families, ([, all]) =>
    all.length > 1 ? 'shared' : 'single',
  )
  const shown = [...single.slice(0, Math.max(1, tagsAtOnce - shared.length)), ...shared].slice(0, tagsAtOnce)
  const others = families.filter((family) => !shown.includes(family)).flatMap(([, all]) => all)
  return (
    <span class="tags">
      {shown.map(([family, all]) => (
        <span key={family} title={all.join('\n')}>
          {all.length > 1 ? [verbatim(`${family}*`), ` ×${all.length}`] : verbatim(all[0])}
        </span>
      ))}
      {others.length > 0 && (
        <small title={others.join('\n')}>{say('countMore', { count: others.length })}</small>
      )}
    </span>
  )
}
