/** Why a view of a folder has nothing to show, or not everything. */
import type { ComponentChildren } from 'preact'
import { say } from '../parts/language.tsx'
import { LoginLink } from '../parts/visibility.tsx'
import { Denied } from './requests.ts'

export function Unfinished({ error }: { error: Error | undefined }): ComponentChildren {
  if (!error) return <p class="empty">{say('loading')}</p>
  return (
    <p class="notice of-keys" role="alert">
      {error.message} {error instanceof Denied && <LoginLink />}
    </p>
  )
}

export function HiddenKeys({ children }: { children: ComponentChildren }): ComponentChildren {
  return (
    <p class="notice warning of-keys">
      {children} <LoginLink />
    </p>
  )
}
