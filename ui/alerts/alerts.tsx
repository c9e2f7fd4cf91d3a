/** The open alerts of all watches, with their silences and the state of delivery. */
import type { ComponentChildren } from 'preact'
import type { OpenAlerts } from '../../sdk/src/gen/api.ts'
import { SilenceList } from '../catalog/silences.tsx'
import { useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { FailuresElsewhere } from '../namespaces/elsewhere.tsx'
import { WatchList, useWatches } from '../overview/watches.tsx'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { namedNamespace } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { say, sentence, written } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { Absence, LoginLink, Omissions } from '../parts/visibility.tsx'
import { AlertGroups } from './alert-groups.tsx'

const exampleWatch = `watches = [{
  type = "health_changes"
  name = "on-call"
  format = "slack"
  http_handler_config { path = "WEBHOOK_URL" }
}]`

export function AlertsView(): ComponentChildren {
  const alerts = useOptional(request('GET /v1/internal/ui/alerts'))
  const watches = useWatches()
  const actions = useActions()
  const total = (alerts.status !== 'denied' && alerts.value?.Total) || undefined
  useTitle(say('openAlerts'))
  return (
    <>
      <Heading
        title={
          <>
            {say('openAlerts')} <small>{written(total)}</small>
          </>
        }
      >
        {total && <SearchField label={say('searchAlerts')} />}
      </Heading>
      <ActionOutlet actions={actions} />
      {alerts.status === 'failed' && (
        <p class="notice" role="alert">
          {sentence('alertsUnreadable', { reason: alerts.error })}
        </p>
      )}
      <FailuresElsewhere isForAlerts />
      <AlertList alerts={alerts} actions={actions} />
      {watches?.length === 0 && (
        <div class="empty">
          <p>{say('noWatches') + say('space') + say('addWatch')}</p>
          <pre translate={false}>{exampleWatch}</pre>
        </div>
      )}
      <SilenceList actions={actions} />
      {watches && watches.length > 0 && (
        <section>
          <h2>{say('notifications')}</h2>
          <WatchList watches={watches} />
        </section>
      )}
    </>
  )
}

function AlertList({ alerts, actions }: { alerts: Live<OpenAlerts>; actions: Actions }): ComponentChildren {
  if (alerts.status === 'denied')
    return (
      <div class="empty unseen">
        <p>{say('alertsDenied')}</p>
        <LoginLink class="button" />
      </div>
    )
  if (!alerts.value) return null
  const { Total: total, Alerts: shown } = alerts.value
  if (total === 0)
    return (
      alerts.status === 'ok' && (
        <Absence responses={[alerts]} hidden={say('noAlertsVisible')}>
          <p class="empty">
            {namedNamespace() ? sentence('noAlertsIn', { name: namedNamespace() }) : say('noAlerts')}
          </p>
        </Absence>
      )
    )
  return (
    <>
      <AlertGroups alerts={shown} actions={actions} />
      {total > shown.length && <p class="empty">{say('alertsTruncated', { count: shown.length, total })}</p>}
      <Omissions responses={[alerts]}>{say('alertsFiltered')}</Omissions>
    </>
  )
}
