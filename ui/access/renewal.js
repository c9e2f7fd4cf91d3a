/** The banner shown after the token has expired or was deleted. The view below it stays open, with any unsaved changes. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { loginLink } from '../parts/visibility.js'
import { Providers } from './providers.js'

/** Returns the function that draws the banner. @param {() => void} redraw */
export function renewalBanner(redraw) {
  const providers = new Providers({ signal: new AbortController().signal, redraw })
  return () =>
    h(
      'div.notice.warning.banner.renewal',
      { role: 'alert' },
      h('p', say('loginEnded')),
      h('div.actions', providers.drawRenewal(), providers.methods?.length === 0 && loginLink('a.button')),
    )
}
