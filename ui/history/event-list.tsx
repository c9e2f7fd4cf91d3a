/** Renders events as rows, grouped by day. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { HealthChange } from '../../sdk/src/gen/api.ts'
import { endingDetail, endingTexts } from '../catalog/service-health.tsx'
import { changeLink, keyLink, nodeLink, serviceLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { withoutColours } from '../parts/health.tsx'
import { dayOf, say, sentence, timeOf, verbatim, zoneOf } from '../parts/language.tsx'
import { lookOf } from '../parts/states.tsx'
import { useSteadyRows } from '../parts/steady-rows.ts'
import type { TextId } from '../texts/types.ts'
import { grouped, stateOfChange, type Event, type HealthEvent, type KeyEvent } from './events.ts'
import { facts, link, links, tokenOf } from './names.tsx'
import { actionTexts, trafficLine, trafficTextOf } from './traffic-lines.tsx'

/** The maximum number of events shown in an expanded group. A search finds the others. */
const similarMax = 200

export interface Line {
  /** The classes of its mark. */
  readonly look: string
  readonly title: ComponentChildren
  readonly detail?: ComponentChildren
}

interface EventListProps {
  readonly events: readonly Event[]
  readonly rowsAtOnce: number
  readonly canShowMore?: boolean
}

export function EventList({ events, rowsAtOnce, canShowMore }: EventListProps): ComponentChildren {
  const [rowsMax, setRowsMax] = useState(rowsAtOnce)
  const rows = useSteadyRows(useMemo(() => grouped(events), [events]))
  // “Today” ends at midnight, even without new events.
  clusterNow()
  const days = Map.groupBy(rows.slice(0, rowsMax), ([first]) => dayOf(new Date(first?.at ?? 0)))
  const count = rows.length - rowsMax
  return (
    <>
      <div class="events">
        {[...days].map(([day, groups]) => (
          <div key={day}>
            <p class="day">
              {day} <span translate={false}>{zoneOf(new Date(groups[0]?.[0]?.at ?? 0))}</span>
            </p>
            <ol>
              {groups.map((group) => (
                <EventGroup key={group.at(-1)?.id} events={group} />
              ))}
            </ol>
          </div>
        ))}
      </div>
      {canShowMore && count > 0 && (
        <button class="further" onClick={() => setRowsMax(rowsMax + 100)}>
          {say('showMore', { count })}
        </button>
      )}
    </>
  )
}

function EventGroup({ events }: { events: readonly Event[] }): ComponentChildren {
  const isOpen = useSignal(false)
  const [first, ...similar] = events
  return (
    first && (
      <>
        <EventRow event={first} similar={isOpen.value ? [] : similar}>
          {similar.length > 0 && (
            <button
              class="similar"
              aria-expanded={isOpen.value}
              onClick={() => (isOpen.value = !isOpen.value)}
            >
              {say('countEvents', { count: events.length })}
            </button>
          )}
        </EventRow>
        {isOpen.value &&
          similar.slice(0, similarMax).map((event) => <EventRow key={event.id} event={event} />)}
      </>
    )
  )
}

interface EventRowProps {
  readonly event: Event
  /** The other events that the row stands for. */
  readonly similar?: readonly Event[]
  readonly children?: ComponentChildren
}

function EventRow({ event, similar, children }: EventRowProps): ComponentChildren {
  const { look, title, detail } = lineOf(event, similar)
  const at = new Date(event.at)
  return (
    <li>
      <time dateTime={at.toISOString()}>{timeOf(at)}</time>
      <i class={look} />
      <div>
        <p>
          {title}
          {children && ' '}
          {children}
        </p>
        {detail && <p class="why">{detail}</p>}
      </div>
    </li>
  )
}

export function lineOf(event: Event, similar: readonly Event[] = []): Line {
  if (event.kind === 'health') return healthLine(event, similar)
  if (event.kind === 'traffic')
    return trafficLine(
      event.change,
      similar.flatMap((each) => (each.kind === 'traffic' ? each.change : [])),
    )
  if (event.kind === 'leaders')
    return {
      look: 'elected',
      title: sentence('becameLeader', { name: link(nodeLink(event.node), event.node) }),
    }
  return keyLine(
    event,
    similar.filter((each) => each.kind === 'keys'),
  )
}

/** The text of its row's title. */
export function textIdOf(event: Event): TextId {
  if (event.kind === 'health') return textOfChange(event.change)
  if (event.kind === 'traffic') return trafficTextOf(event.change)
  return event.kind === 'keys' ? actionTexts[event.edit.Kind] : 'becameLeader'
}

const groupTexts = {
  created: 'keysWereCreated',
  changed: 'keysWereChanged',
  deleted: 'keysWereDeleted',
} as const

function keyLine({ edit: { Key, Kind, Author, Index } }: KeyEvent, similar: readonly KeyEvent[]): Line {
  const keys = [...new Set([Key, ...similar.map(({ edit }) => edit.Key)])]
  const author = Author && sentence('byToken', { token: tokenOf(Author) })
  if (keys.length === 1)
    return {
      look: 'edited',
      title: sentence(actionTexts[Kind], { name: link(keyLink(Key), Key) }),
      detail: facts([author, <a href={changeLink(Key, Index)}>{say('viewChange')}</a>]),
    }
  const amount = similar.at(-1)?.isAtEdge ? say('atLeastCount', { count: keys.length }) : keys.length
  return {
    look: 'edited',
    title: say(groupTexts[Kind], { amount }),
    detail: facts([author, links(keys, keyLink)]),
  }
}

function healthLine({ change, affected }: HealthEvent, similar: readonly Event[]): Line {
  const { Kind, Node, ServiceID, ServiceName, CheckName, Output, ExitCode } = change
  const all = [change, ...similar.flatMap((each) => (each.kind === 'health' ? each.change : []))]
  const [nodes, services] = [all.map((each) => each.Node), all.map((each) => each.ServiceName)]
  const [node, service] = [links(nodes, nodeLink), links(services, serviceLink)]
  const name = ServiceID ? sentence('serviceOnNode', { name: service, node }) : Node ? node : service
  const [output = ''] = withoutColours(Output).trim().split('\n')
  const ofCheck = output ? sentence('isNow', { name: CheckName, state: output }) : verbatim(CheckName)
  const detail = facts([
    ServiceID !== ServiceName && similar.length === 0 && verbatim(ServiceID),
    Kind === 'check' ? ofCheck : endingDetail(output, ExitCode),
    affected.length > 0 && sentence('affects', { names: links(affected, serviceLink) }),
  ])
  const state = stateOfChange(change)
  return {
    look: state ? `mark ${lookOf(state)}` : 'noted',
    title: sentence(textOfChange(change), { name, count: new Set(ServiceName ? services : nodes).size }),
    detail,
  }
}

const kindTexts = {
  registration: 'wasRegistered',
  gone: 'isGone',
  dismissal: 'wasDismissed',
  flapping: 'beganToFlap',
  steady: 'stoppedFlapping',
} as const

function textOfChange({ Kind, From, To, Status, Cause }: HealthChange) {
  if (Kind === 'deregistration') return endingTexts[Cause ?? '']
  if (Kind === 'maintenance') return To === 'maintenance' ? 'maintenanceBegan' : 'maintenanceEnded'
  if (Kind !== 'check' && Kind !== 'node') return kindTexts[Kind]
  if (To === '') return 'checkRemoved'
  if (Kind === 'node')
    return To !== 'passing' ? 'stoppedResponding' : From === '' ? 'hasJoined' : 'respondsAgain'
  if (To === 'starting') return 'isStarting'
  if (To !== 'passing') return To === 'warning' ? 'gotWarning' : 'becameCritical'
  if (Status !== 'passing' || From === '') return 'checkPasses'
  return From === 'starting' ? 'hasStarted' : 'hasRecovered'
}
