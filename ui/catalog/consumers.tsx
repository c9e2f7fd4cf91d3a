/** The consumers of a service or key, and the clients that query missing services. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Consumer } from '../../sdk/src/gen/api.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { link } from '../history/names.tsx'
import { nodeLink, serviceLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { dateOf, lengthOf, say, sentence, verbatim, written } from '../parts/language.tsx'
import { hasAccessControl } from '../parts/self.ts'
import { Omissions, isPartial, mayOmit } from '../parts/visibility.tsx'
import { Receiver } from '../peers/source.tsx'

const rowsAtOnce = 10
/** Long, because each request reaches all agents. */
const intervalMs = 20_000
const protocols: Partial<Record<Consumer['Via'], string>> = { http: 'HTTP', dns: 'DNS', xds: 'xDS' }
const ways: Partial<Record<Consumer['Via'], 'viaStream' | 'viaWatch' | 'viaShare' | 'viaExport'>> = {
  stream: 'viaStream',
  watch: 'viaWatch',
  share: 'viaShare',
  export: 'viaExport',
}

export const useServiceConsumers = (service: string): Live<Consumer[]> =>
  useOptional(
    request('GET /v1/catalog/consumers/{service}', { path: { service }, query: { peers: true } }),
    intervalMs,
  )

export function ServiceConsumers({ name }: { name: string }): ComponentChildren {
  return <Consumers live={useServiceConsumers(name)} service={name} />
}

export function KeyConsumers({
  name,
  index,
}: {
  name: string
  index?: number | undefined
}): ComponentChildren {
  const live = useOptional(
    request('GET /v1/catalog/key-consumers/{key}', { path: { key: name } }),
    intervalMs,
  )
  return <Consumers live={live} index={index} />
}

export function MissingServices(): ComponentChildren {
  const live = useOptional(request('GET /v1/catalog/missing-services'), 3 * intervalMs)
  return Boolean(live.value?.length) && <Consumers live={live} title={say('missingServices')} />
}

interface ConsumersProps {
  readonly live: Live<Consumer[]>
  readonly title?: string
  /** Of the key's current version. */
  readonly index?: number | undefined
  /** The one whose consumers these are. */
  readonly service?: string
}

interface Subject {
  readonly index: number
  readonly service: string
}

/** Empty if agents report no consumers or access is denied. */
function Consumers({ live, title, index = 0, service = '' }: ConsumersProps): ComponentChildren {
  const { value: all } = live
  if (!all) return null
  const hidden = service ? 'consumersMayBeHidden' : 'noConsumersVisible'
  return (
    <section class="consumers">
      <h2>
        {title ?? (
          <>
            {say('whoUsesIt')} <small>{all.length > 0 && written(all.length)}</small>
          </>
        )}
      </h2>
      {all.length > 0 ? (
        <ConsumerTable all={all} subject={{ index, service }} />
      ) : (
        <p class="empty">{say(mayOmit(live) ? hidden : 'noConsumers')}</p>
      )}
      {all.length > 0 && isPartial(live) && <Omissions responses={[live]} />}
      {live.isIncomplete && (
        <p class="empty">
          <small>{say('consumersIncomplete')}</small>
        </p>
      )}
    </section>
  )
}

const columns: readonly {
  title: string
  cell: (consumer: Consumer, subject: Subject) => ComponentChildren
}[] = [
  {
    title: say('service'),
    cell: ({ Service }) =>
      Service && (
        <a href={serviceLink(Service)}>
          <b>{verbatim(Service)}</b>
        </a>
      ),
  },
  {
    title: say('receiver'),
    cell: (each, { service }) => each.Peer && <Receiver of={each} service={service} />,
  },
  { title: say('caller'), cell: ({ Caller }) => Caller && link(serviceLink(Caller), Caller) },
  { title: say('node'), cell: ({ Node }) => Node && link(nodeLink(Node), Node) },
  {
    title: say('address'),
    cell: ({ Address }) => Address && <span class="mono">{verbatim(Address)}</span>,
  },
  { title: say('token'), cell: ({ AccessorID }) => AccessorID && <TokenName accessor={AccessorID} /> },
  { title: say('via'), cell: wayOf },
  { title: say('version'), cell: versionOf },
  { title: say('lastRead'), cell: lastRead },
]

/** Leaves out columns that no row fills. */
function ConsumerTable({ all, subject }: { all: readonly Consumer[]; subject: Subject }): ComponentChildren {
  const [rowsMax, setRowsMax] = useState(rowsAtOnce)
  const shown = all
    .toSorted((a, b) => Number(b.UpToDate === false) - Number(a.UpToDate === false))
    .slice(0, rowsMax)
  const filled = columns.filter(({ cell }) => shown.some((consumer) => Boolean(cell(consumer, subject))))
  const count = all.length - shown.length
  return (
    <>
      <table>
        <thead>
          <tr>
            {filled.map(({ title }) => (
              <th key={title}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((consumer) => (
            <tr>
              {filled.map(({ title, cell }) => (
                <Cell key={title}>{cell(consumer, subject)}</Cell>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {count > 0 && (
        <button class="further" onClick={() => setRowsMax(rowsMax + 100)}>
          {say('showMore', { count })}
        </button>
      )}
    </>
  )
}

const Cell = ({ children }: { children: ComponentChildren }): ComponentChildren =>
  children ? <td>{children}</td> : <td class="blank">–</td>

/** Descriptions rarely change, and the agent records every denied request. */
const tokenIntervalMs = 3_600_000

/** The accessor ID if the user may not see the token. */
function TokenName({ accessor }: { accessor: string }): ComponentChildren {
  const token = useOptional(
    hasAccessControl() && request('GET /v1/acl/token/{accessor}', { path: { accessor } }),
    tokenIntervalMs,
  ).value
  return <span title={accessor}>{verbatim(token?.Person || token?.Description || accessor)}</span>
}

function wayOf({ Via, Query, Prefix }: Consumer): ComponentChildren {
  const way = verbatim(protocols[Via]) ?? say(ways[Via] ?? 'viaAgent')
  const through = Query ?? (Prefix === undefined ? undefined : `${Prefix}*`)
  return through ? sentence('isNow', { name: [way], state: through }) : way
}

function versionOf({ UpToDate, Index = 0 }: Consumer, { index: current }: Subject): ComponentChildren {
  if (UpToDate === undefined) return undefined
  // The key has changed since the agents responded.
  if (UpToDate && Index < current) return <span class="unknown">{say('loading')}</span>
  return (
    <span class={UpToDate ? 'passing' : 'warning'}>{say(UpToDate ? 'currentVersion' : 'olderVersion')}</span>
  )
}

function lastRead({ Watching, LastSeen, Peer }: Consumer): ComponentChildren {
  if (Watching) return <span class="passing">{say('watching')}</span>
  if (Peer) return say('peerNotConnected')
  const at = new Date(LastSeen)
  return <time title={dateOf(at)}>{say('ago', { time: lengthOf(clusterNow() - at.getTime()) })}</time>
}
