/** The list of all config entries. */
import type { ComponentChildren } from 'preact'
import type { ConfigEntry } from '../../sdk/src/gen/api.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { entryLink, viewLink } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { say, verbatim, written } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { Absence } from '../parts/visibility.tsx'
import { entryDraft } from './entry-editor.tsx'
import { fullName, gistOf, idOf } from './entry-text.ts'
import { MeshTabs } from './wording.tsx'

const gistMax = 6

export function EntryList(): ComponentChildren {
  useTitle(say('configEntries'))
  const entries = useLive(request('GET /v1/config/{kind}', { path: { kind: '' } }))
  const all = entries.value ?? []
  const hidden = say('entriesHidden')
  return (
    <>
      <MeshTabs current="entries" />
      <Heading
        title={
          <>
            {say('configEntries')} <small>{all.length > 0 && written(all.length)}</small>
          </>
        }
      >
        <SearchField label={say('searchEntries')} />
        <a class="button main" href={viewLink('entries/new')}>
          {say(entryDraft(undefined).isUnsaved() ? 'resumeEntry' : 'newEntry')}
        </a>
      </Heading>
      {all.length > 0 && (
        <Listing
          items={all}
          responses={[entries]}
          hidden={hidden}
          nameOf={(each) => `${idOf(each).Name} ${each.Kind}`}
          textOf={(each) => [each.Kind, each.Name, ...gistOf(each)].join(' ')}
          row={(each) => <EntryRow key={fullName(idOf(each))} entry={each} />}
        />
      )}
      {entries.value?.length === 0 && (
        <Absence responses={[entries]} hidden={hidden}>
          <p class="empty">{say('noEntries')}</p>
        </Absence>
      )}
    </>
  )
}

function EntryRow({ entry }: { entry: ConfigEntry }): ComponentChildren {
  const [id, gist] = [idOf(entry), gistOf(entry)]
  return (
    <li>
      <a class="row plain entry-row" href={entryLink(id)}>
        <b>{verbatim(id.Name)}</b>
        <span class="mono">{verbatim(id.Kind)}</span>
        <span class="gist">
          {entryDraft(id).isUnsaved() && <span class="warning">{say('entryUnsaved')}</span>}
          {verbatim([...gist.slice(0, gistMax), ...(gist.length > gistMax ? ['…'] : [])].join(' · '))}
        </span>
      </a>
    </li>
  )
}
