/** The list of alerts, folded by the incidents of the overview. */
import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { OpenAlert } from '../../sdk/src/gen/api.ts'
import { useFeed } from '../history/feed.ts'
import { firstFew } from '../history/names.tsx'
import { CauseRow, DownServices } from '../incidents/rows.tsx'
import { useFacts, useNodeTimelines } from '../overview/facts.ts'
import { verdictOf } from '../overview/verdict.ts'
import { useAllConditions } from '../overview/warnings.tsx'
import type { Actions } from '../parts/actions.tsx'
import { searchWords } from '../parts/filters.tsx'
import { sentence } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useFirst } from '../parts/show-more.tsx'
import { AlertRow } from './alert-row.tsx'
import { alertsOf, folded, idOf, type AlertGroup } from './folding.ts'

interface Props {
  readonly alerts: readonly OpenAlert[]
  readonly actions: Actions
}

const textOf = (group: AlertGroup): string =>
  alertsOf(group)
    .flatMap(({ Name, Messages }) => [
      Name,
      ...Messages.flatMap(({ Watch, Title, Text }) => [Watch, Title, Text]),
    ])
    .join(' ')

/** Nothing is folded during a search, or without current facts. */
export function AlertGroups({ alerts, actions }: Props): ComponentChildren {
  const facts = useFacts(useAllConditions(), useNodeTimelines(), useFeed(200))
  const isSearching = searchWords().trim() !== ''
  const groups = useMemo(
    () =>
      folded(
        alerts,
        isSearching || typeof facts === 'string' || facts.isOutdated ? [] : verdictOf(facts).incidents,
      ),
    [alerts, facts, isSearching],
  )
  return (
    <Listing
      items={groups}
      responses={[]}
      textOf={textOf}
      idOf={({ key }) => key}
      row={({ key, head, victims, incident }) => (
        <li key={key}>
          {incident && <DownServices incident={incident} />}
          {'Kind' in head ? (
            <AlertRow alert={head} isCause={victims.length > 0} actions={actions} />
          ) : (
            <div class="incidents">
              <CauseRow incident={head} actions={actions} />
            </div>
          )}
          {victims.length > 0 && <Victims alerts={victims} actions={actions} />}
        </li>
      )}
    />
  )
}

function Victims({ alerts, actions }: Props): ComponentChildren {
  const [isOpen, setIsOpen] = useState(false)
  const [shown, more] = useFirst(alerts, 30)
  return (
    <details class="related-alerts" onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>
        <span>
          {sentence('relatedAlerts', {
            count: alerts.length,
            names: firstFew(alerts.map(({ Name }) => Name)),
          })}
        </span>
      </summary>
      {isOpen && (
        <>
          <ul>
            {shown.map((alert) => (
              <li key={idOf(alert)}>
                <AlertRow alert={alert} actions={actions} />
              </li>
            ))}
          </ul>
          {more}
        </>
      )}
    </details>
  )
}
