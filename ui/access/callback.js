/** The page to which an identity provider redirects the user. */
import { root, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { heading } from '../parts/heading.js'
import { say, verbatim } from '../parts/language.js'
import { logInWith, replaceToken } from '../parts/session.ts'
import { askToLogIn, Providers, takePendingLogin } from './providers.js'

/**
 * @import { Page } from '../parts/live.js'
 * @import { Aim, PendingLogin } from './providers.js'
 */

/** @param {Page} page */
export function callbackView(page) {
  const given = new URLSearchParams(location.search)
  // Keep the authorization code out of the browser history and bookmarks.
  history.replaceState(null, '', location.pathname)
  const pending = takePendingLogin()
  let draw = () => [heading(say('loggingIn'))]
  finish(pending, given).then(
    () => {
      if (pending?.replaces) draw = () => [heading(say('loginRenewed'))]
      page.redraw()
    },
    (error) => {
      const providers = new Providers(page)
      draw = () => failure(error.message, providers, pending ?? { next: root })
      page.redraw()
    },
  )
  return { title: say('logIn'), draw: () => draw() }
}

/** Rejects with a message for the user. @param {PendingLogin | undefined} pending @param {URLSearchParams} given */
async function finish(pending, given) {
  // Otherwise a link could log the user in as somebody else, or show its own text as an error.
  if (!pending || pending.state !== given.get('state')) throw new Error(say('loginOfAnother'))
  const reason = [given.get('error'), given.get('error_description')].filter(Boolean).join(': ')
  if (reason !== '') throw new Error(say('providerRefused', { reason }))
  const body = {
    State: pending.state,
    Code: given.get('code'),
    Iss: given.get('iss'),
    ClientNonce: pending.nonce,
  }
  const { SecretID } = await askToLogIn('callback', pending.method, body)
  if (pending.replaces) {
    replaceToken(pending.replaces, SecretID)
    return close()
  }
  history.replaceState(null, '', location.origin + pending.next)
  logInWith(SecretID)
}

/** @param {string} reason @param {Providers} providers @param {Aim} aim */
function failure(reason, providers, aim) {
  return [
    heading(say('loginFailed')),
    h(
      'div.failed-login',
      h('p.notice.critical', { role: 'alert' }, verbatim(reason)),
      reason.includes('binding rule') && h('p', say('askForRule')),
      h(
        'div.actions',
        providers.draw(aim),
        !aim.replaces &&
          h('a.button', { href: withParameters(`${root}access`, { next: aim.next }) }, say('useToken')),
      ),
    ),
  ]
}
