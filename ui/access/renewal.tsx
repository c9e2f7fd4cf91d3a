import type { ComponentChildren } from 'preact'
import { say } from '../parts/language.tsx'
import { LoginLink } from '../parts/visibility.tsx'
import { beginRenewal } from './oidc.ts'
import { ProviderButtons, useProviders } from './providers.tsx'

/** Shown after the token has expired or was deleted. The view below it stays open, with any unsaved changes. */
export function RenewalBanner(): ComponentChildren {
  const providers = useProviders()
  return (
    <div class="notice warning banner renewal" role="alert">
      <p>{say('loginEnded')}</p>
      <div class="actions">
        <ProviderButtons providers={providers} onChoose={beginRenewal} />
        {providers?.length === 0 && <LoginLink class="button" />}
      </div>
    </div>
  )
}
