/** Shows instances that stay in use although they fail, because most of their service failed at once. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'

/** @import { Instance } from '../answers.d.ts' */

export function protectedMark() {
  return h('span.protected', { title: say('protectedMeaning') }, say('protected'))
}

/** @param {readonly Instance[]} instances */
export function protectionNotice(instances) {
  const count = instances.filter(({ Protected }) => Protected).length
  return count > 0 && h('p.notice.warning', { role: 'status' }, say('protectionNotice', { count }))
}
