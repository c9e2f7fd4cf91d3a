/** The user's token. The browser stores it until the tab is closed. A new tab gets it from the open ones. */
import { signal } from '@preact/signals'
import { notePort } from '../namespaces/port.ts'
import { defaultNamespace } from '../namespaces/rules.ts'
import { reloadAt } from './focus.ts'

const place = 'proconsul-token'

/** Fixed until the page reloads, unless the login ends. The page must not act as if another token were in use. */
const stored = signal(sessionStorage.getItem(place) ?? '')

/** Empty if the user is not logged in. */
export const secret = () => stored.value

export const session = {
  /** An agent has responded that it does not know the token. */
  isDoubted: false,
}

const tabs = new BroadcastChannel(place)
/** A later reply from another tab would interrupt the user. */
const answerMs = 10_000

/**
 * Reloads the page, to remove data that needed the old token.
 * @param token empty to log out, in all tabs
 */
export function logInWith(token: string) {
  if (token !== '') return use(token)
  tabs.postMessage({ ended: stored.value })
  forgetToken()
}

/** Does not rely on the reload, which a user with unsaved edits can decline. */
function forgetToken() {
  continueWith('')
  reloadAt('h1')
}

// Back may revive a whole page from before the logout, with its token and whatever it showed.
addEventListener('pageshow', ({ persisted }) => {
  if (!persisted || stored.value === (sessionStorage.getItem(place) ?? '')) return
  document.body.replaceChildren()
  location.reload()
})

function use(token: string) {
  sessionStorage.setItem(place, token)
  reloadAt('h1')
}

/** Renews an expired login in all tabs without reloading them, so that unsaved edits survive. */
export function replaceToken(ended: string, token: string) {
  tabs.postMessage({ replaced: ended, token })
  continueWith(token)
}

function continueWith(token: string) {
  sessionStorage.setItem(place, (stored.value = token))
}

/** A tab in which the user has logged out, or is logging in, does not request the token from other tabs. */
let isAsking = sessionStorage.getItem(place) === null && !location.pathname.endsWith('/oidc/callback')
if (isAsking) tabs.postMessage({ isAsking })
setTimeout(() => (isAsking = false), answerMs)

tabs.addEventListener('message', ({ data }) => {
  if (stored.value !== '' && data.ended === stored.value) forgetToken()
  else if (stored.value !== '' && data.replaced === stored.value) continueWith(data.token)
  else if (data.isAsking && sessionStorage.getItem(place))
    tabs.postMessage({ token: sessionStorage.getItem(place) })
  else if (isAsking && data.token) {
    isAsking = false
    use(data.token)
  }
})

/** Calls `fetch` with this token or another one. */
export async function ask(address: string, options: RequestInit = {}, token = secret()) {
  // Agents do not list an observer as a consumer of what it reads.
  const headers: Record<string, string> = { 'X-Proconsul-Observer': 'true' }
  if (token !== '') headers['X-Consul-Token'] = token
  // Otherwise an agent with a `default_namespace` would answer from there, on a page that says `default`.
  if (!/[?&]ns=/.test(address)) headers['X-Consul-Namespace'] = defaultNamespace
  // The browser's cache ignores the token, and may answer a page that Back has loaded after a logout.
  const response = await fetch(address, { ...options, headers, cache: 'no-store' })
  if (response.headers.get('X-Proconsul-Error') === 'access.unknown-token') session.isDoubted = true
  notePort(response.headers)
  return response
}
