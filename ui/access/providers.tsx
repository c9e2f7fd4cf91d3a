/** The buttons that send the user to an identity provider. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { LoginChoice } from '../../sdk/src/gen/api.ts'
import { fetchApi } from '../data/client.ts'
import { request } from '../data/request.ts'
import { sentence } from '../parts/language.tsx'
import { hasAccessControl } from '../parts/self.ts'

const retryMs = 3_000

/** Undefined until the request has succeeded or failed. It carries no token, because the user's may have expired. */
export function useProviders(): readonly LoginChoice[] | undefined {
  const [providers, setProviders] = useState<readonly LoginChoice[]>()
  // The agent would return 401 if ACLs are disabled.
  const mayAsk = hasAccessControl()
  useLayoutEffect(() => {
    let isWanted = mayAsk
    async function load(): Promise<void> {
      if (!isWanted) return
      const sent = request('GET /v1/internal/ui/oidc-auth-methods', { query: { stale: true } })
      const response = await fetchApi(sent, { token: '', isLocal: true }).catch(() => undefined)
      setProviders(response?.ok ? await response.json().catch(() => []) : [])
      if (!response || response.status === 429 || response.status >= 500) setTimeout(load, retryMs)
    }
    void load()
    return () => void (isWanted = false)
  }, [mayAsk])
  return providers
}

interface ProviderButtonsProps {
  readonly providers: readonly LoginChoice[] | undefined
  /** Rejects with a message for the user. */
  readonly onChoose: (method: LoginChoice) => Promise<void>
}

export function ProviderButtons({ providers, onChoose }: ProviderButtonsProps): ComponentChildren {
  const [error, setError] = useState('')
  const choose = (method: LoginChoice): void => {
    setError('')
    onChoose(method).catch(({ message }: Error) => setError(message))
  }
  return (
    <>
      {error !== '' && (
        <p class="notice critical" role="alert">
          {error}
        </p>
      )}
      {providers?.map((method) => (
        <button key={method.Name} class="main provider" type="button" onClick={() => choose(method)}>
          {sentence('logInWithProvider', { name: method.DisplayName || method.Name })}
        </button>
      ))}
    </>
  )
}
