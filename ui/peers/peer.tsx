/** One peering: its state, shared names, exports and imports. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { PeerSummary, Peering } from '../../sdk/src/gen/api.ts'
import type { Live } from '../data/live.ts'
import { link } from '../history/names.tsx'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { importLink, serviceLink, viewLink } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { dateOf, say, sentence, verbatim, written } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { useFirst } from '../parts/show-more.tsx'
import { StateMark } from '../parts/states.tsx'
import { Absence } from '../parts/visibility.tsx'
import { ImportRow, shownStateOf } from './import-row.tsx'
import { isLastKnown, sharedNamesOf, stateOfPeer } from './imports.ts'
import { PeerStateText, Unreadable, errorOf, usePeerings } from './peerings.tsx'
import { peersIn, usePeerSummaries } from './summaries.ts'

export function PeerDetail({ name }: { name: string }): ComponentChildren {
  useTitle(name)
  const peerings = usePeerings()
  const summaries = usePeerSummaries({ 'imports-of': name })
  const peering = peerings.status !== 'denied' && peerings.value?.find(({ Name }) => Name === name)
  const [summary] = peersIn(summaries)
  return (
    <>
      <Breadcrumbs steps={[[say('peers'), viewLink('peers')]]} />
      <Heading title={verbatim(name)} />
      {summary?.Namespace && (
        <p class="source">{sentence('peerLeadsTo', { name: <NamespaceLabel name={summary.Namespace} /> })}</p>
      )}
      <Unreadable responses={[peerings, summaries]} />
      {!peering && peerings.status === 'ok' && <p class="empty">{sentence('noSuchPeer', { name })}</p>}
      {peering && <StateCard peering={peering} />}
      {summary && summary.SharedNames.length > 0 && <SharedNames summary={summary} />}
      {peering && <Exports names={peering.StreamStatus.ExportedServices ?? []} />}
      {summary && <Imports summary={summary} response={summaries} />}
    </>
  )
}

function StateCard({ peering }: { peering: Peering }): ComponentChildren {
  const { State: state, StateSince: since, Remote: remote, StreamStatus: status } = peering
  const error = errorOf(peering)
  // A side that only exports receives nothing but heartbeats.
  const heardAt = [status.LastReceive, status.LastHeartbeat]
    .filter((at) => typeof at === 'string')
    .toSorted()
    .at(-1)
  const labels = [
    [say('peerSince'), dateOf(new Date(since))],
    [say('peerLastMessage'), heardAt && dateOf(new Date(heardAt))],
    [say('peerDatacenter'), verbatim(remote.Datacenter)],
  ] as const
  return (
    <section class="card peer-state">
      <header>
        <StateMark state={stateOfPeer(state)} label="" />
        <PeerStateText peering={peering} />
      </header>
      {error && <p>{error}</p>}
      <dl class="labels">
        {labels.map(
          ([label, value]) =>
            value && (
              <div key={label}>
                <dt>{label}</dt>
                <dd>{value}</dd>
              </div>
            ),
        )}
      </dl>
    </section>
  )
}

function SharedNames({ summary }: { summary: PeerSummary }): ComponentChildren {
  const [shown, more] = useFirst(sharedNamesOf([summary]), 10)
  return (
    <section>
      <h2>
        {say('sharedNames')} <small>{written(summary.SharedNames.length)}</small>
      </h2>
      <ul class="rows">
        {shown.map((service) => (
          <ImportRow key={service.Name} service={service} href={serviceLink(service.Name)} />
        ))}
      </ul>
      {more}
    </section>
  )
}

function Exports({ names }: { names: readonly string[] }): ComponentChildren {
  const [shown, more] = useFirst(names, 20)
  return (
    <section>
      <h2>
        {say('peerExports')} <small>{written(names.length)}</small>
      </h2>
      {names.length === 0 ? (
        <p class="empty">{say('noExports')}</p>
      ) : (
        <ul class="exports">
          {shown.map((name) => (
            <li key={name}>{link(serviceLink(name), name)}</li>
          ))}
        </ul>
      )}
      {more}
    </section>
  )
}

function Imports({
  summary,
  response,
}: {
  summary: PeerSummary
  response: Live<unknown>
}): ComponentChildren {
  const all = useMemo(() => (summary.Imports ?? []).map((each) => ({ ...each, peer: summary })), [summary])
  return (
    <section>
      <header class="heading minor">
        <h2>
          {say('peerImports')} <small>{written(all.length)}</small>
        </h2>
        {all.length > 1 && <SearchField label={say('searchImports')} />}
      </header>
      {all.length > 0 && isLastKnown(summary.State) && <LastKnownNotice />}
      {all.length === 0 ? (
        <Absence responses={[response]} hidden={say('noImportsVisible')}>
          <p class="empty">{say('noImports')}</p>
        </Absence>
      ) : (
        <Listing
          kind="services"
          items={all}
          responses={[response]}
          nameOf={({ Name }) => Name}
          textOf={({ Name }) => Name}
          statusOf={shownStateOf}
          row={(each) => (
            <ImportRow key={each.Name} service={each} href={importLink(summary.Name, each.Name)} />
          )}
        />
      )}
    </section>
  )
}

export const LastKnownNotice = (): ComponentChildren => (
  <p class="notice warning" role="status">
    {say('importsLastKnown')}
  </p>
)
