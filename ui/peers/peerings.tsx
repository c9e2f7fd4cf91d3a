/** What the list of peers and the page of one have in common. */
import type { ComponentChildren } from 'preact'
import type { Peering } from '../../sdk/src/gen/api.ts'
import { hasFailed, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { clusterNow } from '../parts/clock.ts'
import { dateOf, lengthOf, say, sentence } from '../parts/language.tsx'
import { LoginLink } from '../parts/visibility.tsx'
import { stateOfPeer } from './imports.ts'

/**
 * Polls, because the status of a stream changes without the index. Only the leader knows why a stream fails.
 * Without one, any server still has the states.
 */
export function usePeerings(): Live<Peering[]> {
  const ofLeader = useOptional(request('GET /v1/peerings', { query: { consistent: true } }), 2_000)
  const isMissing = ofLeader.status === 'pending' || hasFailed(ofLeader)
  const stored = useOptional(isMissing && request('GET /v1/peerings'), 2_000)
  return isMissing && stored.status === 'ok' && !stored.isUnanswered ? stored : ofLeader
}

const stateTexts = {
  PENDING: 'peerPending',
  ESTABLISHING: 'peerEstablishing',
  ACTIVE: 'peerActive',
  FAILING: 'peerFailing',
  TERMINATED: 'peerTerminated',
} as const

/** “Failing for 12 min”. */
export function PeerStateText({ peering }: { peering: Peering }): ComponentChildren {
  const { State: state, StateSince: since } = peering
  return (
    <time class={`past word ${stateOfPeer(state)}`} dateTime={since} title={dateOf(new Date(since))}>
      {say(stateTexts[state], { time: lengthOf(clusterNow() - Date.parse(since)) })}
    </time>
  )
}

/** Errors are in English, and may quote the peer. */
export function errorOf({ StreamStatus: { LastError: error } }: Peering): ComponentChildren {
  return (
    error && (
      <bdi lang="en" translate={false}>
        {error}
      </bdi>
    )
  )
}

/** Says why a response is missing or out of date. */
export function Unreadable({ responses }: { responses: readonly Live<unknown>[] }): ComponentChildren {
  if (responses.some(({ status }) => status === 'denied'))
    return (
      <div class="empty unseen">
        <p>{say('peersDenied')}</p>
        <LoginLink class="button" />
      </div>
    )
  const failed = responses.find(hasFailed)
  return (
    failed && (
      <p class="notice" role="alert">
        {sentence('peersUnreadable', { reason: failed.error || [say('peersUnanswered')] })}
      </p>
    )
  )
}
