import { hasAccessControl, selfWhenKnown } from '../parts/self.ts'
import { accessHome, accessList, kinds } from './access.js'
import { accessRecord } from './record.js'

/** @import { Page } from '../parts/live.js' */

/** @param {Page} page @param {readonly string[]} path below `access` */
export async function accessView(page, [kind = '', id = '']) {
  if (!Object.hasOwn(kinds, kind)) return accessHome(page)
  await selfWhenKnown()
  if (hasAccessControl() === false) return accessHome(page)
  return id === '' ? accessList(page, kind) : accessRecord(page, kind, decodeURIComponent(id))
}
