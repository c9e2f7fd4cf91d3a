/** The page to which an identity provider redirects the user. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { root, withParameters } from '../parts/addresses.ts'
import { Heading } from '../parts/heading.tsx'
import { say, verbatim } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { beginLogin, finishLogin, takePendingLogin, type LoginGoal } from './oidc.ts'
import { ProviderButtons, useProviders } from './providers.tsx'

interface Failure {
  readonly reason: string
  readonly goal: LoginGoal
}

export function CallbackView(): ComponentChildren {
  const [isRenewed, setIsRenewed] = useState(false)
  const [failure, setFailure] = useState<Failure>()
  useTitle(say('logIn'))
  useLayoutEffect(() => {
    const given = new URLSearchParams(location.search)
    // Keep the authorization code out of the browser history and bookmarks.
    history.replaceState(null, '', location.pathname)
    const pending = takePendingLogin()
    finishLogin(pending, given).then(
      () => setIsRenewed(Boolean(pending?.isRenewal)),
      ({ message }: Error) => setFailure({ reason: message, goal: pending ?? { next: root } }),
    )
  }, [])
  return (
    <>
      <Heading title={say(failure ? 'loginFailed' : isRenewed ? 'loginRenewed' : 'loggingIn')} />
      {failure && <FailedLogin {...failure} />}
    </>
  )
}

function FailedLogin({ reason, goal }: Failure): ComponentChildren {
  const providers = useProviders()
  return (
    <div class="failed-login">
      <p class="notice critical" role="alert">
        {verbatim(reason)}
      </p>
      {reason.includes('binding rule') && <p>{say('askForRule')}</p>}
      <div class="actions">
        <ProviderButtons providers={providers} onChoose={(method) => beginLogin(method, goal)} />
        {!goal.isRenewal && (
          <a class="button" href={withParameters(`${root}access`, { next: goal.next })}>
            {say('useToken')}
          </a>
        )}
      </div>
    </div>
  )
}
