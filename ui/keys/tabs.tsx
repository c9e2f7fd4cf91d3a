/** The views of a folder. */
import type { ComponentChildren } from 'preact'
import { namesIn, useNamespaces } from '../data/namespaces.ts'
import { folderLink, keyLink, parameter } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import type { Review } from './review.ts'

export interface FolderProps {
  readonly folder: string
  readonly review: Review
}

const titles = {
  keys: 'folderKeys',
  changes: 'folderChanges',
  compare: 'compare',
  'side-by-side': 'sideBySide',
  search: 'searchValues',
} as const
const tabs = Object.keys(titles) as (keyof typeof titles)[]

export const openTab = (): keyof typeof titles => tabs.find((tab) => tab === parameter('view')) ?? 'keys'

export function FolderTabs({ folder }: { folder: string }): ComponentChildren {
  const hasSeveral = namesIn(useNamespaces()).length > 1
  const offered = tabs.filter((tab) => tab !== 'side-by-side' || hasSeveral)
  return (
    <nav class="folder-tabs" aria-label={say('folderViews')}>
      {offered.map((tab) => (
        <a
          key={tab}
          href={tab === 'keys' ? keyLink(folder) : folderLink(folder, tab)}
          aria-current={tab === openTab() ? 'page' : undefined}
        >
          {say(titles[tab])}
        </a>
      ))}
    </nav>
  )
}
