import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { lineOf } from '../history/event-list.tsx'
import type { Event } from '../history/events.ts'
import { facts, link } from '../history/names.tsx'
import type { Actions } from '../parts/actions.tsx'
import { serviceLink } from '../parts/addresses.ts'
import { dateOf, list, say, sentence, timeOf } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'
import { useSteadyRows } from '../parts/steady-rows.ts'
import type { Incident } from './incidents.ts'
import { CauseRow, DownServices, FailureRow } from './rows.tsx'

/** Shows its children if there is no incident. */
export function IncidentList({
  incidents,
  actions,
  children,
}: {
  incidents: readonly Incident[]
  actions: Actions
  children: ComponentChildren
}): ComponentChildren {
  const [shown, more] = useFirst(useSteadyRows(incidents), 12)
  if (shown.length === 0) return children
  return (
    <>
      <ul class="rows incidents">
        {shown.map((incident) => (
          <li key={incident.key}>
            <DownServices incident={incident} />
            <CauseRow incident={incident} actions={actions} />
            <JustBefore incident={incident} />
            {incident.hasSpread && <Impact incident={incident} actions={actions} />}
          </li>
        ))}
      </ul>
      {more}
    </>
  )
}

function JustBefore({ incident: { before } }: { incident: Incident }): ComponentChildren {
  return (
    <>
      <ChangeLine change={before.change} />
      <ChangeLine change={before.doubtfulDeletion} doubt={say('mayBeSymptom')} />
      {before.keysFrom && (
        <p class="before">{say('keysBeginLater', { time: dateOf(new Date(before.keysFrom)) })}</p>
      )}
    </>
  )
}

function ChangeLine({ change, doubt }: { change: Event | undefined; doubt?: string }): ComponentChildren {
  if (!change) return undefined
  const { title, detail } = lineOf(change)
  return (
    <p class="before">
      {sentence('justBefore', { time: [timeOf(new Date(change.at))], change: facts([title, detail, doubt]) })}
    </p>
  )
}

function Impact({ incident, actions }: { incident: Incident; actions: Actions }): ComponentChildren {
  const { victims, affected } = incident
  const [isOpen, setIsOpen] = useState(false)
  const failing = new Set(victims.map(({ service }) => service?.Name))
  const [rows, moreRows] = useFirst(victims, 30)
  const [names, moreNames] = useFirst(
    affected.filter((name) => !failing.has(name)),
    200,
  )
  return (
    <details onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>
        {facts([
          affected.length > 0 && say('incidentAffects', { count: affected.length }),
          victims.length > 0 && say('relatedFailures', { count: victims.length }),
        ])}
      </summary>
      {isOpen && (
        <>
          <ul>
            {rows.map((failure) => (
              <li key={`${failure.kind} ${failure.name}`}>
                <FailureRow failure={failure} actions={actions} />
              </li>
            ))}
          </ul>
          {moreRows}
          {names.length > 0 && (
            <p>
              {sentence(victims.length > 0 ? 'alsoAffected' : 'affectedNames', {
                names: list(names.map((name) => link(serviceLink(name), name))),
              })}
            </p>
          )}
          {moreNames}
        </>
      )}
    </details>
  )
}
