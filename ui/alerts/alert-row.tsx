/** One service, node or condition, with what each watch has reported about it. */
import type { ComponentChildren } from 'preact'
import type { OpenAlert } from '../../sdk/src/gen/api.ts'
import { SilenceLabel, askToSilence, useSilence } from '../catalog/silences.tsx'
import type { Actions } from '../parts/actions.tsx'
import { nodeLink, peerLink, serviceLink, viewLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { dateOf, lengthOf, list, say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark } from '../parts/states.tsx'

/** The overview explains conditions. */
const links = { service: serviceLink, node: nodeLink, condition: (): string => viewLink() }

interface Props {
  readonly alert: OpenAlert
  readonly isCause?: boolean
  readonly actions: Actions
}

export function AlertRow({ alert, isCause, actions }: Props): ComponentChildren {
  const { Kind: kind, Name: name, Status: status, Since: since, Peer: peer } = alert
  const sameMessages = Map.groupBy(alert.Messages, ({ Title, Text }) => `${Title}\n${Text}`)
  return (
    <div class="row cells open-alert">
      <StateMark state={status} label="" />
      <span class="name">
        <a href={peer ? peerLink(peer) : links[kind](name)}>
          <b>{verbatim(peer ? `${name} · ${peer}` : name)}</b>
        </a>
        {kind !== 'service' && <span class="kind">{say(kind === 'node' ? 'node' : 'alertOfCondition')}</span>}
        {isCause && <span class="kind likely">{say('likelyCause')}</span>}
        {kind !== 'condition' && <SilenceLabel kind={kind} name={name} />}
      </span>
      <time class={`past word ${status}`} dateTime={since} title={dateOf(new Date(since))}>
        {say(status === 'critical' ? 'criticalAlert' : 'warningAlert', {
          time: lengthOf(clusterNow() - Date.parse(since)),
        })}
      </time>
      <div class="messages">
        {[...sameMessages.values()].map((copies) => (
          <Message copies={copies} />
        ))}
      </div>
      <span class="amount">
        {kind !== 'condition' && <SilenceAlertButton kind={kind} name={name} actions={actions} />}
      </span>
    </div>
  )
}

/** Messages are in English, as receivers get them. */
function Message({ copies }: { copies: OpenAlert['Messages'] }): ComponentChildren {
  const { sent, pending } = Object.groupBy(copies, ({ Pending }) => (Pending ? 'pending' : 'sent'))
  const namesOf = (some: typeof copies): ComponentChildren =>
    list(some.map(({ Watch }) => <b>{verbatim(Watch)}</b>))
  return (
    <>
      <blockquote lang="en" translate={false}>
        <p>{copies[0]?.Title}</p>
        <p class="unknown">{copies[0]?.Text}</p>
      </blockquote>
      <p class="delivery">
        {sent && <span class="unknown">{sentence('alertSent', { watches: namesOf(sent) })}</span>}
        {pending && <span class="warning">{sentence('alertPending', { watches: namesOf(pending) })}</span>}
      </p>
    </>
  )
}

interface SilenceProps {
  readonly kind: 'service' | 'node'
  readonly name: string
  readonly actions: Actions
}

/** It stays during a silence, so that the user keeps the place in the list. */
function SilenceAlertButton({ kind, name, actions }: SilenceProps): ComponentChildren {
  const silence = useSilence(kind, name)
  const label = say(silence ? 'changeSilence' : 'silence')
  return (
    <button aria-label={`${label} ${name}`} onClick={() => askToSilence(kind, name, actions, silence)}>
      {label}
    </button>
  )
}
