/** Whether notifications are being delivered. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { NotificationStatus } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isListener } from '../namespaces/port.ts'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { viewLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { lengthOf, say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark, toneOf } from '../parts/states.tsx'
import type { State } from '../parts/vocabulary.ts'

/** Undefined without a leader or the permission. */
export const useWatches = (): readonly NotificationStatus[] | undefined =>
  useOptional(request('GET /v1/operator/notifications'), 5_000).value

export function Watches(): ComponentChildren {
  const watches = useWatches()
  const count = useOptional(request('GET /v1/internal/ui/alerts', { query: { count: true } }), 5_000).value
    ?.Total
  if (!watches && !count) return undefined
  return (
    <section>
      <header class="heading minor">
        <h2>{say('notifications')}</h2>
        {count !== undefined && <a href={viewLink('alerts')}>{say('countOpenAlerts', { count })}</a>}
      </header>
      {watches && <WatchList watches={watches} />}
    </section>
  )
}

export function WatchList({ watches }: { watches: readonly NotificationStatus[] }): ComponentChildren {
  const actions = useActions()
  if (watches.length === 0) return <p class="empty">{say('noWatches')}</p>
  return (
    <>
      <ActionOutlet actions={actions} />
      <ul class="rows watches">
        {watches.map((watch) => (
          <WatchRow key={watch.Name} watch={watch} actions={actions} />
        ))}
      </ul>
    </>
  )
}

function WatchRow({ watch, actions }: { watch: NotificationStatus; actions: Actions }): ComponentChildren {
  const { Name: name, Format, Receiver, Error, Blocked, Warnings, LastSkipped } = watch
  const { state, text } = conditionOf(watch)
  const [trial, setTrial] = useState<{ Accepted: boolean; Answer: string }>()
  const askToTry = (): void =>
    actions.ask({
      title: say('sendTrial'),
      about: sentence('trialMeans', { name }),
      name: say('sendTrial'),
      isHarmless: true,
      async run() {
        setTrial(undefined)
        const [result] = await send(request('POST /v1/operator/notifications/test', { query: { name } }))
        setTrial(result)
      },
    })
  return (
    <li>
      <div class="row cells">
        <StateMark state={state} label="" />
        <span class="name">
          <b>{verbatim(name)}</b>
          <span class="kind">{verbatim(Format)}</span>
        </span>
        <span class={`past word ${toneOf(state)}`}>{text}</span>
        <span class="why whole">
          {verbatim(Receiver)}
          {[Blocked, Error, ...Warnings, LastSkipped].map(
            (problem) => problem && <span lang="en">{problem}</span>,
          )}
          <span aria-live="polite" class={trial?.Accepted ? 'passing' : 'critical'}>
            {trial && sentence(trial.Accepted ? 'trialAccepted' : 'trialRefused', { answer: trial.Answer })}
          </span>
        </span>
        <span class="amount">
          {!isListener.value && <button onClick={askToTry}>{say('sendTrial')}</button>}
        </span>
      </div>
    </li>
  )
}

function conditionOf(watch: NotificationStatus): { state: State; text: string } {
  const { Blocked, Error, Queued, Warnings, LastDelivery } = watch
  if (Blocked) return { state: 'critical', text: say('watchBlocked') }
  if (Error) return { state: 'critical', text: say('watchFailing', { count: Queued }) }
  if (Warnings.length > 0) return { state: 'warning', text: say('watchLimited') }
  const deliveredAt = Date.parse(LastDelivery ?? '')
  if (!(deliveredAt > 0)) return { state: 'passing', text: say('watchReady') }
  return { state: 'passing', text: say('lastMessage', { time: lengthOf(clusterNow() - deliveredAt) }) }
}
