/** What ACLs refused or left empty. The page only offers the command that would grant it. */
import type { ComponentChildren } from 'preact'
import { printable } from '../../src/formats/printable.ts'
import type { Denial } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { accessLink, viewLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { CopyButton } from '../parts/files.tsx'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { dateOf, lengthOf, list, say, sentence, verbatim, written } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { useFirst } from '../parts/show-more.tsx'

const route = 'GET /v1/internal/acl/denials'
const intervalMs = 5_000
const anonymousId = '00000000-0000-0000-0000-000000000002'
const hidden = '<hidden>'

export function DenialsView(): ComponentChildren {
  const denials = useLive(request(route), { intervalMs })
  useTitle(say('denials'))
  return (
    <>
      <Breadcrumbs steps={[[say('access'), viewLink('access')]]} />
      <Heading title={say('denials')} />
      <p class="unknown">{say('denialsMeaning')}</p>
      <DenialList denials={denials} />
    </>
  )
}

export function TokenDenials({ accessor }: { accessor: string }): ComponentChildren {
  const denials = useOptional(request(route, { query: { accessor } }), intervalMs)
  if (!denials.value) return undefined
  return (
    <>
      <h2>{say('denials')}</h2>
      <DenialList denials={denials} isOfToken />
    </>
  )
}

const newestMax = 5

export function DenialsSummary(): ComponentChildren {
  const { value: all, status } = useOptional(request(route), 2 * intervalMs)
  return (
    <section class="card">
      <h2>
        <a href={accessLink('denials')}>{say('denials')}</a>
        <strong>{written(all?.length)}</strong>
      </h2>
      <p class="unknown">{say('denialsMeaning')}</p>
      {status === 'denied' && <p class="empty">{say('needsAclRead')}</p>}
      <ul>
        {all?.slice(0, newestMax).map((row) => (
          <li key={keyOf(row)}>
            <a href={accessLink('denials')}>{missing(row)}</a>
            <small>{tokenName(row)}</small>
          </li>
        ))}
      </ul>
    </section>
  )
}

function DenialList({
  denials,
  isOfToken,
}: {
  denials: Live<Denial[]>
  isOfToken?: true
}): ComponentChildren {
  // Sorted by the exact time, active rows would change places at each refresh, and the wrong command be copied.
  const rows = denials.value?.toSorted(
    (a, b) => minutesOf(a) - minutesOf(b) || keyOf(a).localeCompare(keyOf(b)),
  )
  const [shown, more] = useFirst(rows ?? [], 50)
  if (!rows) return undefined
  const header = (name: string): string => denials.headers?.get(`X-Proconsul-${name}`) ?? ''
  const servers = header('Servers-Missing').split(',').filter(Boolean).map(decodeURIComponent)
  const [since, dropped] = [header('Denials-Since'), Number(header('Denials-Dropped'))]
  return (
    <div class="denials">
      {servers.length > 0 && (
        <p class="notice warning">
          {sentence('serversSilent', { servers: list(servers.map(nameOrHidden)) })}
        </p>
      )}
      {rows.length === 0 ? (
        <p class="empty">{say('nothingDenied')}</p>
      ) : (
        <ul class="rows">
          {shown.map((row) => (
            <Row key={keyOf(row)} row={row} isOfToken={isOfToken} />
          ))}
        </ul>
      )}
      {more}
      <small>
        {since && say('denialsBegin', { time: dateOf(new Date(since)) })}{' '}
        {dropped > 0 && say('denialsDropped', { count: dropped })}{' '}
        {rows.some(({ Hidden, Hosts }) => Hidden || Hosts.includes(hidden)) && say('denialsHidden')}
      </small>
    </div>
  )
}

const results = { refused: 'deniedRefused', empty: 'deniedEmpty', trial: 'deniedOnTrial' } as const

function Row({ row, isOfToken }: { row: Denial; isOfToken: boolean | undefined }): ComponentChildren {
  const { AccessorID, Namespace, Result, Count, Hosts, LastSeen, Command } = row
  const isStored = /^[\da-f-]{36}$/.test(AccessorID)
  return (
    <li>
      <p>
        <b class={row.Resource && 'mono'}>{missing(row)}</b>
        {Namespace && <span class="kind">{nameOrHidden(Namespace)}</span>}
        <span class={Result === 'trial' ? 'kind' : 'kind warning'}>{say(results[Result])}</span>
      </p>
      <p class="facts">
        {!isOfToken && isStored && <a href={accessLink('tokens', AccessorID)}>{tokenName(row)}</a>}
        {!isStored && row.Resource && <span>{tokenName(row)}</span>}
        {Hosts.length > 0 && <span>{sentence('deniedOn', { hosts: list(Hosts.map(nameOrHidden)) })}</span>}
        <span>{say('deniedTimes', { count: Count })}</span>
        <span>{say('deniedLast', { time: lengthOf(clusterNow() - Date.parse(LastSeen)) })}</span>
      </p>
      {Command && (
        <div>
          <pre translate={false}>{Command}</pre>
          <CopyButton text={Command} label={say('copyGrant')} />
        </div>
      )}
    </li>
  )
}

const minutesOf = ({ LastSeen }: Denial): number =>
  Math.max(0, Math.floor((clusterNow() - Date.parse(LastSeen)) / 60_000))

const keyOf = (row: Denial): string =>
  JSON.stringify([
    row.AccessorID,
    row.Resource,
    row.Access,
    row.Namespace,
    row.Segment,
    row.Result,
    row.Prefix,
    row.Hidden,
    row.Altered,
  ])

const nameOrHidden = (name: string): ComponentChildren =>
  name === hidden ? <i>{say('nameHidden')}</i> : verbatim(printable(name))

function missing({ Resource, Access, Segment = '', Prefix, Hidden }: Denial): ComponentChildren {
  if (Resource === '') return say('unknownToken')
  const name = Hidden
    ? nameOrHidden(hidden)
    : (Segment || Prefix) && verbatim(printable(JSON.stringify(Segment)))
  return (
    <>
      {verbatim(`${Resource}${Prefix ? '_prefix' : ''}:${Access}`)} {name}
    </>
  )
}

function tokenName({ AccessorID, Description, Resource }: Denial): ComponentChildren {
  if (AccessorID === anonymousId) return say('withoutToken')
  if (AccessorID === 'unknown') return Resource && say('unknownToken')
  return verbatim(Description ? `${Description} (${AccessorID.slice(0, 8)})` : AccessorID)
}
