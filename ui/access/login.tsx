/** Login, through an identity provider or with a token's secret, and logout. */
import { batch } from '@preact/signals'
import type { ComponentChildren, TargetedSubmitEvent } from 'preact'
import { useState } from 'preact/hooks'
import { codeOf, fetchApi, reasonOf } from '../data/client.ts'
import { request } from '../data/request.ts'
import { parameter, root } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import { navigate, openView } from '../parts/navigation.ts'
import { hasLoginEnded, meetReader, person } from '../parts/reader.ts'
import { logInWith } from '../parts/session.ts'
import { beginLogin, beginRenewal, rethrowUnanswered } from './oidc.ts'
import { ProviderButtons, useProviders } from './providers.tsx'

/** The view that the user requested. Never a URL on another site. */
const nextView = (): string | undefined =>
  parameter('next').startsWith(root) ? parameter('next') : undefined

export function LoginForm(): ComponentChildren {
  const providers = useProviders() ?? []
  const [error, setError] = useState('')
  const focus = useMounted<HTMLInputElement>((input) => input.focus())
  const hasProviders = providers.length > 0
  const next = nextView() ?? root
  const onSubmit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault()
    setError('')
    const token = new FormData(event.currentTarget).get('secret') as string
    logIn(token.trim()).catch(({ message }: Error) => setError(message))
  }
  return (
    <form class="editor narrow card login" onSubmit={onSubmit}>
      {hasProviders && (
        <div class="providers">
          <ProviderButtons
            providers={providers}
            onChoose={(method) =>
              hasLoginEnded() ? beginRenewal(method).then(() => navigate(next)) : beginLogin(method, { next })
            }
          />
        </div>
      )}
      <p class={hasProviders ? 'unknown' : undefined}>{say(hasProviders ? 'orWithToken' : 'logInHint')}</p>
      {error !== '' && (
        <p class="notice critical" role="alert">
          {error}
        </p>
      )}
      <label class="field">
        {say('secretId')}
        <input ref={focus} name="secret" type="password" autocomplete="off" required />
      </label>
      <span class="actions">
        <button class={hasProviders ? undefined : 'main'}>{say('logIn')}</button>
      </span>
    </form>
  )
}

/** Checks a secret before it stores it. Rejects with a message for the user. */
async function logIn(token: string): Promise<void> {
  // The browser could not even send it.
  if (!/^[ -~]*$/.test(token)) throw new Error(say('secretNotAscii'))
  const response = await fetchApi(request('GET /v1/acl/token/self'), { token, isLocal: true }).catch(
    rethrowUnanswered,
  )
  if (response.status === 403) throw new Error(say('unknownSecret'))
  if (!response.ok) throw new Error(say('loginRejected', { reason: (await response.text()).trim() }))
  history.replaceState(null, '', location.origin + (nextView() ?? location.pathname + location.search))
  batch(() => {
    logInWith(token)
    openView('')
  })
}

/** Deletes only a personal login token, because others may be in use elsewhere. Rejects with the reason if that fails. */
export async function logOut(): Promise<void> {
  await meetReader()
  if (!person()) return logInWith('')
  const response = await fetchApi(request('POST /v1/acl/logout'), { isLocal: true }).catch(rethrowUnanswered)
  if (response.ok || codeOf(response) === 'access.unknown-token') return logInWith('')
  throw new Error(reasonOf(response, await response.text()))
}
