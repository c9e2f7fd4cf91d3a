/** The application shell: the open view, and everything around it. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import { NoRightsHere } from '../namespaces/hidden.tsx'
import { openSection, visit } from '../parts/navigation.ts'
import { self } from '../parts/self.ts'
import { secret } from '../parts/session.ts'
import { SearchDialog } from '../search/search.tsx'
import { ErrorBoundary } from './boundary.tsx'
import { UnknownDatacenter, useIsDatacenterUnknown, useOwnDatacenterRedirect } from './datacenters.tsx'
import { Header } from './header.tsx'
import {
  MissingNamespace,
  NamespaceChooser,
  OnlyOneNamespace,
  useGuard,
  RightsElsewhere,
  useIsNamespaceMissing,
  useNamespaceRedirect,
} from './namespaces.tsx'
import { Banner, Denial } from './problems.tsx'
import { View } from './routes.tsx'

/** Another token gets a new page, so that no view keeps what the old one has read. Drafts live outside the views. */
export function App(): ComponentChildren {
  return <Page key={openSection() === 'oidc' ? 'logging in' : secret()} />
}

function Page(): ComponentChildren {
  const { id, path } = visit.value
  const [section = ''] = path.split('/')
  const isUnknown = useIsDatacenterUnknown()
  const isMissing = useIsNamespaceMissing()
  const guard = useGuard()
  // The search closes when another view opens.
  const [searchedIn, setSearchedIn] = useState<number>()
  const openSearch = (): void => setSearchedIn(visit.value.id)
  const view = useMemo(() => <View path={path} />, [id])
  const release = self()?.Config.Revision.replace('proconsul-', '')
  useOwnDatacenterRedirect()
  useNamespaceRedirect()
  useSearchShortcut(openSearch)
  return (
    <>
      <Header section={section === 'entries' ? 'intentions' : section} onSearch={openSearch} />
      <Banner path={path} />
      <main id="main" key={id}>
        {guard === 'needs-name' && <NamespaceChooser />}
        {guard === 'serves-another' && <OnlyOneNamespace />}
        {!guard && (
          <>
            <RightsElsewhere />
            {section !== '' && <NoRightsHere />}
            {!isUnknown && section !== '' && <Denial />}
            <ErrorBoundary>
              {isUnknown ? <UnknownDatacenter /> : isMissing ? <MissingNamespace /> : view}
            </ErrorBoundary>
          </>
        )}
      </main>
      <footer>{release && <small>Proconsul {release}</small>}</footer>
      {searchedIn === id && (
        <ErrorBoundary>
          <SearchDialog onClose={() => setSearchedIn(undefined)} />
        </ErrorBoundary>
      )}
    </>
  )
}

/** Ctrl+K opens the global search. So does `/`, unless the view has a search field. */
function useSearchShortcut(open: () => void): void {
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const isTyping = event.target instanceof HTMLInputElement || event.target instanceof HTMLTextAreaElement
      const isGlobal = event.key === 'k' && (event.ctrlKey || event.metaKey)
      if (!isGlobal && (event.key !== '/' || isTyping)) return
      event.preventDefault()
      if (document.querySelector('dialog')) return
      const field = document.querySelector<HTMLElement>('.search')
      if (field && !isGlobal) field.focus()
      else open()
    }
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
}
