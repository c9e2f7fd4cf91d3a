/** An imported service in a list: that of a peer, or that of all services. */
import type { ComponentChildren } from 'preact'
import type { ImportSummary } from '../../sdk/src/gen/api.ts'
import { HealthyShare } from '../catalog/service-health.tsx'
import { facts } from '../history/names.tsx'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { HealthBar } from '../parts/health.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { RowMark, StateMark } from '../parts/states.tsx'
import { isInDoubt, shownState, stateOfCounts, type State } from '../parts/vocabulary.ts'
import { countOf, isLastKnown, stateOfImport, type Imported, type PeerState } from './imports.ts'

/** For filtering and sorting. */
export const shownStateOf = (service: Imported): State =>
  shownState(stateOfImport(service), isLastKnown(service.peer.State))

export function ImportMark({ service }: { service: Imported }): ComponentChildren {
  const state = stateOfImport(service)
  if (state === 'warning') return <StateMark state={state} label={say('instancesPartlyHidden')} />
  return <RowMark state={state} isDoubtful={isInDoubt(state, isLastKnown(service.peer.State))} />
}

interface RowProps {
  readonly service: Imported & { readonly LocalInstances?: number }
  readonly href: string
  /** The list has local services too, so the row names its peer. */
  readonly isAmongLocal?: boolean
}

export function ImportRow({ service, href, isAmongLocal }: RowProps): ComponentChildren {
  const { Name: name, Awaited: isAwaited, LocalInstances: count = 0, peer } = service
  const isCutOff = isAmongLocal && isLastKnown(peer.State)
  return (
    <li>
      <a class="row cells imported" href={href}>
        <ImportMark service={service} />
        <span class="name">
          <b>{verbatim(name)}</b>
          {isAmongLocal && <SharedFrom peer={peer} />}
        </span>
        <span class="amount">
          {isAwaited ? (
            say('awaitingImport')
          ) : (
            <ImportHealth
              counts={service.Instances}
              state={peer.State}
              isPart={service.Hidden !== undefined}
            />
          )}
        </span>
        <span class="why">
          {facts([
            service.Hidden && say('instancesPartlyHidden'),
            isCutOff && say('peerNotConnected'),
            count > 0 && say('localHidden', { count }),
          ])}
        </span>
      </a>
    </li>
  )
}

function SharedFrom({ peer: { Name: peer, Namespace: name } }: Pick<Imported, 'peer'>): ComponentChildren {
  if (!name) return <span class="kind">{sentence('sharedFrom', { peer })}</span>
  return (
    <span class="origin">{sentence('sharedFromNamespace', { name: <NamespaceLabel name={name} /> })}</span>
  )
}

export function ImportHealth({
  counts,
  state,
  isPart,
}: {
  isPart?: boolean
  counts: ImportSummary['Instances']
  state: PeerState
}): ComponentChildren {
  const count = countOf(counts)
  if (count === 0) return <span class="critical">{say('noInstance')}</span>
  if (isLastKnown(state))
    return <span class="unknown">{say('lastKnownHealthy', { healthy: count - counts.critical, count })}</span>
  const instances = { ...counts, starting: 0, maintenance: 0 }
  return (
    <>
      {!isPart && <HealthBar counts={counts} />}
      <HealthyShare
        service={{ instances, state: stateOfCounts(counts), ...(isPart && { Hidden: 'instances' }) }}
      />
    </>
  )
}
