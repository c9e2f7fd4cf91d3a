/** The folders above a key. */
import type { ComponentChildren } from 'preact'
import { keyLink, viewLink } from '../parts/addresses.ts'
import { Breadcrumbs } from '../parts/heading.tsx'
import { say, verbatim } from '../parts/language.tsx'
import { folderOf } from './folder-names.ts'

export const lastPartOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1)

export const parentLink = (key: string): string => keyLink(folderOf(key))

export function ParentFolders({ name }: { name: string }): ComponentChildren {
  const folders = name.split('/').slice(0, -1)
  const steps = folders.map(
    (folder, depth) =>
      [verbatim(folder || '/'), keyLink(`${folders.slice(0, depth + 1).join('/')}/`)] as const,
  )
  return <Breadcrumbs steps={[[say('keys'), viewLink('kv')], ...steps]} />
}
