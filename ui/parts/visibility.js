/** The agent omits what the user may not see, so an empty response does not prove that nothing is there. */
import { root, viewLink, withParameters } from './addresses.ts'
import { h } from './dom.js'
import { say } from './language.js'
import { hasAccessControl } from './self.ts'
import { secret } from './session.ts'

/** @import { Child } from './dom.js' */

/** The agent reports omissions only to users with a token. @param {readonly { isFiltered: boolean }[]} responses */
export const mayOmit = (...responses) =>
  responses.some(({ isFiltered }) => isFiltered) || (secret() === '' && hasAccessControl() !== false)

/** The login, which then returns to the open view. */
export function loginAddress() {
  if (location.pathname === `${root}access`) return location.pathname + location.search
  return withParameters(viewLink('access'), { next: location.pathname + location.search })
}

/** @param {string} [tag] */
export const loginLink = (tag = 'a') =>
  h(tag, { href: loginAddress() }, say(secret() === '' ? 'logIn' : 'logInWithAnother'))

/**
 * What a view shows instead of records.
 *
 * @param {readonly { isFiltered: boolean }[]} responses
 * @param {{ absent: Child, hidden: Child }} texts for when there are none, and for when there may be some
 */
export function absence(responses, { absent, hidden }) {
  if (!mayOmit(...responses)) return absent
  if (hasAccessControl() === undefined) return undefined
  return h('div.empty.unseen', h('p', hidden), loginLink('a.button'))
}
