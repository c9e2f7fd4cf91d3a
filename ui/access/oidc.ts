/** The steps of a login at an identity provider. They reject with a message for the user. */
import type { LoginChoice } from '../../sdk/src/gen/api.ts'
import { fetchApi, reasonOf } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { root } from '../parts/addresses.ts'
import { reloadAt } from '../parts/focus.ts'
import { say } from '../parts/language.tsx'
import { logInWith } from '../parts/session.ts'

/** What follows the login. */
export interface LoginGoal {
  /** The view to open. */
  readonly next: string
  /** It runs in a window of its own, which closes at the end. */
  readonly isRenewal?: boolean
}

interface PendingLogin extends LoginGoal {
  readonly method: LoginChoice
  readonly state: string
  readonly nonce: string
}

/** In the session storage, so only the tab that began a login can finish it. */
const storageKey = 'proconsul-pending-login'

/** Returns the pending login and removes it from storage. */
export function takePendingLogin(): PendingLogin | undefined {
  const text = sessionStorage.getItem(storageKey)
  sessionStorage.removeItem(storageKey)
  return text === null ? undefined : JSON.parse(text)
}

export function rethrowUnanswered(cause: unknown): never {
  throw new Error(say('noResponse'), { cause })
}

async function sendWithoutToken<T>(sent: ApiRequest<T>): Promise<T> {
  const response = await fetchApi(sent, { token: '', isLocal: true }).catch(rethrowUnanswered)
  if (response.ok) return response.json()
  throw new Error(reasonOf(response, await response.text()))
}

/** Sends a window to the provider. */
export async function beginLogin(
  method: LoginChoice,
  goal: LoginGoal,
  target: Window = window,
): Promise<void> {
  // `randomUUID` exists only with HTTPS.
  const nonce = Array.from(crypto.getRandomValues(new Uint32Array(6)), (part) => part.toString(36)).join('-')
  const body = {
    AuthMethod: method.Name,
    RedirectURI: `${location.origin}${root}oidc/callback`,
    ClientNonce: nonce,
  }
  try {
    const { AuthURL } = await sendWithoutToken(
      request('POST /v1/acl/oidc/auth-url', { query: { dc: method.Datacenter }, body }),
    )
    const state = new URL(AuthURL).searchParams.get('state')
    target.sessionStorage.setItem(storageKey, JSON.stringify({ ...goal, method, state, nonce }))
    target.location.assign(AuthURL)
  } catch (error) {
    if (target !== window) target.close()
    throw new Error(say('loginNotBegun', { reason: (error as Error).message }), { cause: error })
  }
}

/** The login runs in another window, so that this one keeps everything that is unsaved. */
export async function beginRenewal(method: LoginChoice): Promise<void> {
  // Browsers allow popups only during the click.
  const popup = open('about:blank', '_blank', 'popup,width=560,height=720')
  if (!popup) throw new Error(say('windowBlocked'))
  // The provider's page must not be able to replace this one.
  popup.opener = null
  await beginLogin(method, { next: root, isRenewal: true }, popup)
}

/** @param given the parameters with which the provider has redirected the user */
export async function finishLogin(pending: PendingLogin | undefined, given: URLSearchParams): Promise<void> {
  // Otherwise a link could log the user in as somebody else, or show its own text as an error.
  if (!pending || pending.state !== given.get('state')) throw new Error(say('loginOfAnother'))
  const reason = [given.get('error'), given.get('error_description')].filter(Boolean).join(': ')
  if (reason !== '') throw new Error(say('providerRefused', { reason }))
  const { method, state, nonce, isRenewal, next } = pending
  const body = {
    AuthMethod: method.Name,
    State: state,
    Code: given.get('code') ?? '',
    Iss: given.get('iss') ?? '',
    ClientNonce: nonce,
  }
  const { SecretID } = await sendWithoutToken(
    request('POST /v1/acl/oidc/callback', { query: { dc: method.Datacenter }, body }),
  )
  logInWith(SecretID)
  if (isRenewal) return close()
  history.replaceState(null, '', location.origin + next)
  reloadAt('h1')
}
