import { h } from '../parts/dom.js'
import { heading } from '../parts/heading.js'
import { say } from '../parts/language.js'
import { hasAccessControl, selfWhenKnown } from '../parts/self.js'
import { accessHome, accessList, kinds } from './access.js'
import { accessRecord } from './record.js'

/** @import { Page } from '../parts/live.js' */

/** @param {Page} page @param {readonly string[]} path below `access` */
export async function accessView(page, [kind = '', id = '']) {
  await selfWhenKnown()
  if (hasAccessControl() === false)
    return { title: say('access'), draw: () => [heading(say('access')), h('p.empty', say('accessIsOff'))] }
  if (!Object.hasOwn(kinds, kind)) return accessHome(page)
  return id === '' ? accessList(page, kind) : accessRecord(page, kind, decodeURIComponent(id))
}
