/** The views of the mesh, by their paths. */
import type { ComponentChildren } from 'preact'
import { parameter } from '../parts/addresses.ts'
import { EntryList } from './entries.tsx'
import { EntryView, NewEntry } from './entry.tsx'
import { IntentionList } from './intentions.tsx'
import { PermissionsView } from './permissions.tsx'

/** `rest` is still encoded. */
export function MeshView({ section, rest }: { section: string; rest: readonly string[] }): ComponentChildren {
  const [first = '', ...name] = rest.map(decodeURIComponent)
  if (section === 'entries') {
    if (first === '') return <EntryList />
    return first === 'new' ? <NewEntry /> : <EntryView id={{ Kind: first, Name: name.join('/') }} />
  }
  const ends = { SourceName: parameter('source'), DestinationName: parameter('destination') }
  return first === 'rules' && ends.SourceName && ends.DestinationName ? (
    <PermissionsView ends={ends} />
  ) : (
    <IntentionList />
  )
}
