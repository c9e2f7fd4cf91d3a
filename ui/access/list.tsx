/** All ACL records of one kind. */
import type { ComponentChildren } from 'preact'
import { useLive } from '../data/live.ts'
import { isListener } from '../namespaces/port.ts'
import { accessLink, viewLink } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { dateOf, duration, say, verbatim } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { identitiesOf, linkedNames } from './identities.tsx'
import { kinds, titleOf, type AccessRecord, type KindName } from './kinds.ts'
import { DangerLabel } from './right-changes.tsx'
import { grantsEverything } from './rights.ts'

export function RecordList({ kind }: { kind: KindName }): ComponentChildren {
  const { texts, list, idOf } = kinds[kind]
  const live = useLive(list)
  const records = live.value
  const roles = useLive(kind === 'tokens' && kinds.roles.list).value
  useTitle(say(texts.title))
  return (
    <>
      <Breadcrumbs steps={[[say('access'), viewLink('access')]]} />
      <Heading
        title={
          <>
            {say(texts.title)} <small>{records?.length}</small>
          </>
        }
      >
        <SearchField label={say(texts.search)} />
        {!isListener.value && (
          <a class="button" href={accessLink(kind, 'new')}>
            {say(texts.new)}
          </a>
        )}
      </Heading>
      {records && (
        <Listing
          items={records}
          responses={[live]}
          nameOf={titleOf}
          textOf={(record) =>
            [titleOf(record), record.Description, record.Selector, idOf(record), ...tagsOf(record)].join(' ')
          }
          row={(record) => (
            <RecordRow
              key={idOf(record)}
              kind={kind}
              record={record}
              isDangerous={grantsEverything(record, roles)}
            />
          )}
        />
      )}
    </>
  )
}

/** The names of whatever grants the record permissions. An auth method shows its type, and a binding rule its auth method. */
const tagsOf = (record: AccessRecord): string[] => [
  ...linkedNames(record),
  ...identitiesOf(record).map(({ kind, name }) => say('isNow', { name: kind, state: name })),
  ...(record.Type ? [record.Type] : []),
  ...(record.AuthMethod ? [say('isNow', { name: say('authMethod'), state: record.AuthMethod })] : []),
]

/** Tokens may share a title, so they show their ID. */
export function Subtitle({ record }: { record: AccessRecord }): ComponentChildren {
  const { AccessorID, BindType, Selector, DisplayName, Description } = record
  if (AccessorID || Selector) return <small class="mono">{verbatim(AccessorID || Selector)}</small>
  if (BindType) return <small class="warning">{say('everybody')}</small>
  return <small>{verbatim(Description || DisplayName)}</small>
}

export function RecordRow({
  kind,
  record,
  isDangerous,
}: {
  kind: KindName
  record: AccessRecord
  isDangerous?: boolean
}): ComponentChildren {
  const { CreateTime, ExpirationTime, BindType, Description, MaxTokenTTL } = record
  return (
    <li>
      <a class="row plain cells record" href={accessLink(kind, kinds[kind].idOf(record))}>
        <span class="name">
          <b>
            {verbatim(titleOf(record))} {isDangerous && <DangerLabel />}
          </b>
          {titleOf(record) !== record.AccessorID && <Subtitle record={record} />}
        </span>
        <span class="about always">
          <span class="tags">
            {tagsOf(record).map((tag) => (
              <span>{verbatim(tag)}</span>
            ))}
          </span>
        </span>
        <span class="amount unknown">
          {BindType && <span>{verbatim(Description)}</span>}
          {MaxTokenTTL && (
            <span>{say('tokensLast', { time: duration(MaxTokenTTL.replaceAll(/(?<=\D)0[ms]/g, '')) })}</span>
          )}
          {CreateTime && <span>{say('createdAt', { time: dateOf(new Date(CreateTime)) })}</span>}
          {ExpirationTime && <span>{say('expiresAt', { time: dateOf(new Date(ExpirationTime)) })}</span>}
        </span>
      </a>
    </li>
  )
}
