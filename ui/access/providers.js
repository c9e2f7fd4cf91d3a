/** The buttons that send the user to an identity provider. */
import { root } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'
import { reasonOf } from '../parts/live.js'
import { ask, secret } from '../parts/session.ts'

/**
 * @import { LoginChoice } from '../answers.d.ts'
 *
 * @typedef {object} Aim what follows the login
 * @property {string} next the view to open
 * @property {string} [replaces] the secret of an expired login, which the tabs that use it exchange for the new one
 *
 * @typedef {Aim & { method: LoginChoice, state: string, nonce: string }} PendingLogin
 */

/** In the session storage, so only the tab that began a login can finish it. */
const place = 'proconsul-pending-login'
const retryMs = 3_000

/** Returns the pending login and removes it from storage. @returns {PendingLogin | undefined} */
export function takePendingLogin() {
  const text = sessionStorage.getItem(place)
  sessionStorage.removeItem(place)
  return text === null ? undefined : JSON.parse(text)
}

/** Rejects with a message for the user. @param {'auth-url' | 'callback'} step @param {LoginChoice} method @param {object} body */
export async function askToLogIn(step, { Name, Datacenter }, body) {
  const request = { method: 'POST', body: JSON.stringify({ AuthMethod: Name, ...body }) }
  const response = await ask(`/v1/acl/oidc/${step}?dc=${encodeURIComponent(Datacenter)}`, request, '').catch(
    () => {
      throw new Error(say('noResponse'))
    },
  )
  if (response.ok) return response.json()
  throw new Error(reasonOf(response, await response.text()))
}

export class Providers {
  /** Undefined until the request has succeeded or failed. @type {readonly LoginChoice[] | undefined} */
  methods
  #problem = ''
  #redraw

  /** @param {{ signal: AbortSignal, redraw: () => void }} page */
  constructor({ signal, redraw }) {
    this.#redraw = redraw
    void this.#load(signal)
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const response = await ask('/v1/internal/ui/oidc-auth-methods?stale', {}, '').catch(() => undefined)
    this.methods = response?.ok ? await response.json().catch(() => []) : []
    this.#redraw()
    const mayPass = !response || response.status === 429 || response.status >= 500
    if (mayPass) setTimeout(() => signal.aborted || this.#load(signal), retryMs)
  }

  /** @param {(method: LoginChoice) => void} choose */
  #buttons(choose) {
    return [
      this.#problem !== '' && h('p.notice.critical', { role: 'alert' }, this.#problem),
      this.methods?.map((method) =>
        h(
          'button.main.provider',
          { key: method.Name, type: 'button', onclick: () => choose(method) },
          sentence('logInWithProvider', { name: method.DisplayName || method.Name }),
        ),
      ),
    ]
  }

  /** The login replaces the current page. @param {Aim} aim */
  draw(aim) {
    return this.#buttons((method) => this.#begin(method, aim, window))
  }

  /** The login runs in another window, so that this one keeps everything that is unsaved. @param {() => void} [begun] */
  drawRenewal(begun) {
    return this.#buttons(async (method) => {
      // Browsers allow popups only during the click.
      const other = open('about:blank', '_blank', 'popup,width=560,height=720')
      if (!other) return this.#report(say('windowBlocked'))
      // The provider's page must not be able to replace this one.
      other.opener = null
      if (await this.#begin(method, { next: root, replaces: secret() }, other)) begun?.()
      else other.close()
    })
  }

  /** Resolves with true if the window is navigating to the provider. @param {LoginChoice} method @param {Aim} aim @param {Window} target */
  async #begin(method, { next, replaces }, target) {
    this.#report('')
    // `randomUUID` exists only with HTTPS.
    const nonce = Array.from(crypto.getRandomValues(new Uint32Array(6)), (part) => part.toString(36)).join(
      '-',
    )
    try {
      const RedirectURI = `${location.origin}${root}oidc/callback`
      const { AuthURL } = await askToLogIn('auth-url', method, { RedirectURI, ClientNonce: nonce })
      const state = new URL(AuthURL).searchParams.get('state')
      target.sessionStorage.setItem(place, JSON.stringify({ next, replaces, method, state, nonce }))
      target.location.assign(AuthURL)
      return true
    } catch (error) {
      this.#report(say('loginNotBegun', { reason: /** @type {Error} */ (error).message }))
      return false
    }
  }

  /** @param {string} problem */
  #report(problem) {
    this.#problem = problem
    this.#redraw()
  }
}
