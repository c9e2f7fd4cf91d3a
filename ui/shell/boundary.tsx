import type { ComponentChildren } from 'preact'
import { useEffect, useErrorBoundary, useState } from 'preact/hooks'
import { root } from '../parts/addresses.ts'
import { reloadAt } from '../parts/focus.ts'
import { Heading } from '../parts/heading.tsx'
import { say, verbatim } from '../parts/language.tsx'
import { LoadError } from '../parts/lazy.tsx'
import { useTitle } from '../parts/navigation.ts'

const retryMs = 30_000

/** Replaces a view that could not be loaded or rendered. The rest of the page keeps working. */
export function ErrorBoundary({ children }: { children: ComponentChildren }): ComponentChildren {
  const [error, reset] = useErrorBoundary((caught) => {
    if (!(caught instanceof LoadError)) reportError(caught)
  })
  // The data that caused the error may change, and nobody clicks on a wall display.
  useEffect(() => {
    if (!error || error instanceof LoadError) return undefined
    const timer = setTimeout(reset, retryMs)
    return () => clearTimeout(timer)
  }, [error])
  return error ? <FailedView error={error} /> : children
}

function FailedView({ error }: { error: unknown }): ComponentChildren {
  const [reason, setReason] = useState(error instanceof LoadError ? error.message : String(error))
  useTitle(say('viewFailed'))
  // Browsers cache a failed module load until the page reloads. Reloading while the agent is down would lose the page.
  const retry = async (): Promise<void> => {
    if ((await fetch(root).catch(() => undefined))?.ok) reloadAt('h1')
    else setReason(say('noResponse'))
  }
  return (
    <>
      <Heading title={say('viewFailed')} />
      <p class="notice" role="alert">
        {verbatim(reason)}
      </p>
      <button class="main" onClick={retry}>
        {say('tryAgain')}
      </button>
    </>
  )
}
