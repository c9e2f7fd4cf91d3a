/** The views of a folder. */
import type { ComponentChildren } from 'preact'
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
  search: 'searchValues',
} as const
const tabs = Object.keys(titles) as (keyof typeof titles)[]

export const openTab = (): keyof typeof titles => tabs.find((tab) => tab === parameter('view')) ?? 'keys'

export function FolderTabs({ folder }: { folder: string }): ComponentChildren {
  return (
    <nav class="folder-tabs" aria-label={say('folderViews')}>
      {tabs.map((tab) => (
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
