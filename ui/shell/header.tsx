import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { isInDefault, root, viewLink } from '../parts/addresses.ts'
import { language, languages, say, switchLanguage, verbatim } from '../parts/language.tsx'
import { person } from '../parts/reader.ts'
import { hasAccessControl } from '../parts/self.ts'
import { peersIn, usePeerSummaries } from '../peers/summaries.ts'
import { DatacenterSelect } from './datacenters.tsx'
import { NamespaceBar } from './namespace-bar.tsx'
import { Leadership } from './problems.tsx'

const tabs = [
  { section: '', name: say('overview') },
  { section: 'alerts', name: say('alerts') },
  { section: 'timeline', name: say('timeline') },
  { section: 'services', name: say('services') },
  { section: 'nodes', name: say('nodes') },
  { section: 'peers', name: say('peers') },
  { section: 'graph', name: say('graph') },
  { section: 'intentions', name: say('mesh') },
  { section: 'kv', name: say('keys') },
]
const accessTab = { section: 'access', name: say('access') }

export function Header({ section, onSearch }: { section: string; onSearch: () => void }): ComponentChildren {
  const user = person()
  const otherLanguages = Object.entries(languages).filter(([tag]) => tag !== language)
  return (
    <header class="frame">
      <a class="skip" href="#main" onClick={skip}>
        {say('skipToContent')}
      </a>
      <a class="brand" href={viewLink()}>
        <img src={`${root}icon.svg`} alt="" width={24} height={24} />
        Proconsul
      </a>
      <DatacenterSelect />
      <Tabs current={section} />
      <button class="find" title={say('searchAll')} aria-keyshortcuts="Control+K Meta+K" onClick={onSearch}>
        <span>{say('search')}</span>
        <kbd translate={false} aria-hidden="true">
          {navigator.userAgent.includes('Mac') ? '⌘K' : 'Ctrl K'}
        </kbd>
      </button>
      <Leadership />
      {user && (
        <a class="person" href={viewLink('access')} title={user}>
          {verbatim(user)}
        </a>
      )}
      {otherLanguages.map(([tag, name]) => (
        <button key={tag} class="language" lang={tag} translate={false} onClick={() => switchLanguage(tag)}>
          {name}
        </button>
      ))}
      <NamespaceBar />
    </header>
  )
}

/** Follows the link without changing the URL. */
function skip(event: Event): void {
  event.preventDefault()
  document.querySelector('h1')?.focus()
}

function Tabs({ current }: { current: string }): ComponentChildren {
  const hasPeers = peersIn(usePeerSummaries()).length > 0
  const isOffered: Record<string, boolean> = {
    intentions: isInDefault(),
    peers: hasPeers || current === 'peers',
  }
  const here = tabs.filter(({ section }) => isOffered[section] ?? true)
  const shown = hasAccessControl() ? [...here, accessTab] : here
  const nav = useRef<HTMLElement>(null)
  // On a phone, the tabs are one line that scrolls.
  useLayoutEffect(() => {
    const tab = nav.current?.querySelector<HTMLElement>('[aria-current]')
    if (nav.current && tab)
      nav.current.scrollLeft = tab.offsetLeft - (nav.current.clientWidth - tab.offsetWidth) / 2
  }, [current, shown.length])
  return (
    <nav ref={nav} aria-label={say('views')}>
      {shown.map(({ section, name }) => (
        <a key={section} href={viewLink(section)} aria-current={section === current ? 'page' : undefined}>
          {name}
        </a>
      ))}
    </nav>
  )
}
