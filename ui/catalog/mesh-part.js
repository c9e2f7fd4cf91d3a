/** Loads the section on the mesh only for services that take part in it. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { optional } from '../parts/live.js'

/**
 * @import { Instance } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 */

/** Returns the function that draws it. @param {Page} page @param {string} name @param {Live<Instance[]>} instances */
export function meshPart(page, name, instances) {
  /** @type {Live<Instance[]>} */
  const proxies = optional(`/v1/health/connect/${encodeURIComponent(name)}`, page, 3_000)
  /** @type {(() => Child) | undefined} */
  let draw
  /** @param {string} kind */
  async function load(kind) {
    draw = () => undefined
    try {
      draw = (await import('../mesh/service-mesh.js')).meshSection(page, name, kind, { instances, proxies })
    } catch {
      // Browsers remember that a module failed to load.
      draw = () =>
        h(
          'p.notice',
          say('viewFailed'),
          ' ',
          h('button', { onclick: () => location.reload() }, say('tryAgain')),
        )
    }
    page.redraw()
  }
  return () => {
    const kind = instances.value?.[0]?.Service.Kind ?? ''
    if (!draw && instances.known && (kind || proxies.value?.length || proxies.isFiltered)) void load(kind)
    return draw?.()
  }
}
