/** The user's token, which is the same in all tabs. The browser stores it until the last of them is closed. */
import { signal } from '@preact/signals'
import { notePort } from '../namespaces/port.ts'
import { defaultNamespace } from '../namespaces/rules.ts'
import { reloadAt } from './focus.ts'

const place = 'proconsul-token'
const timePlace = 'proconsul-token-time'

const stored = signal(sessionStorage.getItem(place) ?? '')

/** Empty if the user is not logged in. */
export const secret = () => stored.value

/** Also calls the listener at once. Whatever was read with the old token must be dropped. */
export const onTokenChange = (listener: () => void): void => void stored.subscribe(listener)

export const session = {
  /** An agent has responded that it does not know the token. */
  isDoubted: false,
}

interface Login {
  readonly token: string
  /** The latest login or logout wins. */
  readonly at: number
}

const tabs = new BroadcastChannel(place)

/** Undefined in a new tab. */
function ownLogin(): Login | undefined {
  const token = sessionStorage.getItem(place)
  return token === null ? undefined : { token, at: Number(sessionStorage.getItem(timePlace)) }
}

/**
 * Changes the token of all tabs. A login reloads none of them, so that their drafts survive.
 * @param token empty to log out
 */
export function logInWith(token: string): void {
  const login: Login = { token, at: Math.max(Date.now(), (ownLogin()?.at ?? 0) + 1) }
  tabs.postMessage(login)
  follow(login)
}

function follow({ token, at }: Login): void {
  const isLogout = token === '' && stored.value !== ''
  sessionStorage.setItem(timePlace, String(at))
  sessionStorage.setItem(place, token)
  stored.value = token
  // This removes the drafts too, unless the user declines.
  if (isLogout) reloadAt('h1')
}

tabs.addEventListener('message', ({ data }: MessageEvent<Login | 'ask'>) => {
  const own = ownLogin()
  if (data === 'ask') return own && tabs.postMessage(own)
  if (data.at > (own?.at ?? -1)) follow(data)
})

// A tab that showed another site has missed the changes meanwhile. One that is logging in needs no token.
addEventListener('pageshow', ({ persisted }) => {
  if (!persisted) return
  if (stored.value === (ownLogin()?.token ?? '')) return tabs.postMessage('ask')
  // Back has revived a whole page from before the change, with whatever it showed.
  document.body.replaceChildren()
  location.reload()
})
if (!location.pathname.endsWith('/oidc/callback')) tabs.postMessage('ask')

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
