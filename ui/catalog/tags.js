import { h } from '../parts/dom.js'
import { say, verbatim } from '../parts/language.js'

const tagsAtOnce = 3

/** @param {string} tag */
const chip = (tag) => h('span', { key: tag }, verbatim(tag))

/** All tags, unabbreviated. @param {readonly string[] | null} tags */
export const tagList = (tags) => h('span.tags', [...new Set(tags)].map(chip))

/** Routers are configured with dozens of tags such as `traefik.http.routers.shop.rule=…`. @param {string} tag */
const familyOf = (tag) => /^[\w-]+\.(?=[^=]*=)/.exec(tag)?.[0] ?? ` ${tag}`

/**
 * The tags for a row. Tags with a common prefix share one label, and any overflow is shown as a count.
 * @param {readonly string[] | null} tags
 */
export function shortTagList(tags) {
  const families = [...Map.groupBy(new Set(tags), familyOf)]
  const { single = [], shared = [] } = Object.groupBy(families, ([, all]) =>
    all.length > 1 ? 'shared' : 'single',
  )
  const shown = [...single.slice(0, Math.max(1, tagsAtOnce - shared.length)), ...shared].slice(0, tagsAtOnce)
  const others = families.filter((family) => !shown.includes(family)).flatMap(([, all]) => all)
  return h(
    'span.tags',
    shown.map(([family, all]) =>
      h(
        'span',
        { key: family, title: all.join('\n') },
        all.length > 1 ? [verbatim(`${family}*`), ` ×${all.length}`] : verbatim(all[0]),
      ),
    ),
    others.length > 0 && h('small', { title: others.join('\n') }, say('countMore', { count: others.length })),
  )
}
