/** Login, through an identity provider or with a token's secret, and logout. */
import { parameter, root } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { codeOf, reasonOf } from '../parts/live.js'
import { hasLoginEnded, meetReader, person } from '../parts/reader.ts'
import { hasAccessControl } from '../parts/self.ts'
import { ask, logInWith, replaceToken, secret } from '../parts/session.ts'
import { Providers } from './providers.js'

/** @import { Page } from '../parts/live.js' */

/** The view that the user requested. Never a URL on another site. */
const nextView = () => (parameter('next').startsWith(root) ? parameter('next') : undefined)

export class Login {
  #page
  #problem = ''
  /** @type {Providers | undefined} */
  #providers

  /** @param {Page} page */
  constructor(page) {
    this.#page = page
  }

  draw() {
    // Wait until now, because the agent would return 401 if ACLs are disabled.
    if (hasAccessControl()) this.#providers ??= new Providers(this.#page)
    const providers = this.#providers
    const hasProviders = Boolean(providers?.methods?.length)
    const next = nextView() ?? root
    return h(
      'form.editor.narrow.card.login',
      {
        onsubmit: (event) => {
          event.preventDefault()
          void this.#try(event.target.elements.secret.value.trim())
        },
      },
      hasProviders &&
        h(
          'div.providers',
          hasLoginEnded() ? providers?.drawRenewal(() => this.#page.go(next)) : providers?.draw({ next }),
        ),
      h('p', { class: hasProviders && 'unknown' }, say(hasProviders ? 'orWithToken' : 'logInHint')),
      this.#problem !== '' && h('p.notice.critical', { role: 'alert' }, this.#problem),
      h(
        'label.field',
        say('secretId'),
        h('input', {
          name: 'secret',
          type: 'password',
          autocomplete: 'off',
          required: true,
          created: (element) => element.focus(),
        }),
      ),
      h('span.actions', h('button', { class: !hasProviders && 'main' }, say('logIn'))),
    )
  }

  /** Checks a secret before it stores it. @param {string} token */
  async #try(token) {
    this.#problem = ''
    try {
      const response = await ask('/v1/acl/token/self', {}, token)
      if (response.ok) return this.#use(token)
      this.#problem =
        response.status === 403
          ? say('unknownSecret')
          : say('loginRejected', { reason: (await response.text()).trim() })
    } catch {
      this.#problem = say('noResponse')
    }
    this.#page.redraw()
  }

  /** @param {string} token */
  #use(token) {
    const next = nextView()
    if (hasLoginEnded()) {
      replaceToken(secret(), token)
      return this.#page.go(next ?? location.pathname + location.search)
    }
    if (next) history.replaceState(null, '', location.origin + next)
    logInWith(token)
  }
}

export class Logout {
  /** Why the token could not be deleted. */
  #problem = ''
  #redraw

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#redraw = redraw
  }

  button() {
    return h('button', { onclick: () => this.#logOut() }, say('logOut'))
  }

  notice() {
    return (
      this.#problem !== '' &&
      h(
        'div.notice.loss',
        { role: 'alert' },
        h('div', say('tokenNotDeleted', { reason: this.#problem })),
        h('button', { onclick: () => logInWith('') }, say('logOutAnyway')),
      )
    )
  }

  /** Deletes only a personal login token. Other tokens may be in use elsewhere. */
  async #logOut() {
    await meetReader()
    if (!person()) return logInWith('')
    const response = await ask('/v1/acl/logout', { method: 'POST' }).catch(() => undefined)
    if (response && (response.ok || codeOf(response) === 'access.unknown-token')) return logInWith('')
    this.#problem = response ? reasonOf(response, await response.text()) : say('noResponse')
    this.#redraw()
  }
}
