/**
 * The token of the reader. The browser stores it until the tab is closed. A new tab gets it from the open ones.
 */
import { reloadAt } from './focus.js'

const place = 'proconsul-token'

/** Stays the same until the page has loaded again. Until then, it must not act as if another token were in use. */
const stored = sessionStorage.getItem(place) ?? ''

/** Empty if the reader is not logged in. */
export const secret = () => stored

const tabs = new BroadcastChannel(place)
/** A later answer of another tab would interrupt the reader. */
const answerMs = 10_000

/** Reloads the page, to remove data that needed the old token. @param {string} token empty to log out, in all tabs */
export function logInWith(token) {
  if (token === '') tabs.postMessage({ ended: stored })
  use(token)
}

/** @param {string} token */
function use(token) {
  sessionStorage.setItem(place, token)
  reloadAt('h1')
}

/** A tab in which the reader has logged out does not ask. */
let isAsking = sessionStorage.getItem(place) === null
if (isAsking) tabs.postMessage({ isAsking })
setTimeout(() => (isAsking = false), answerMs)

tabs.addEventListener('message', ({ data }) => {
  if (stored !== '' && data.ended === stored) use('')
  else if (data.isAsking && sessionStorage.getItem(place))
    tabs.postMessage({ token: sessionStorage.getItem(place) })
  else if (isAsking && data.token) {
    isAsking = false
    use(data.token)
  }
})

/** Calls `fetch` with this token or another one. @param {string} address @param {RequestInit} [options] */
export function ask(address, options = {}, token = secret()) {
  // Agents do not list an observer as a consumer of what it reads.
  const headers = { 'X-Proconsul-Observer': 'true', ...(token === '' ? {} : { 'X-Consul-Token': token }) }
  return fetch(address, { ...options, headers })
}
