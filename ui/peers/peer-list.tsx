/** All peerings of the namespace shown. */
import type { ComponentChildren } from 'preact'
import type { PeerSummary, Peering } from '../../sdk/src/gen/api.ts'
import { facts } from '../history/names.tsx'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { command, peerLink } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim, written } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { StateMark } from '../parts/states.tsx'
import { ImportHealth } from './import-row.tsx'
import { stateOfPeer } from './imports.ts'
import { PeerStateText, Unreadable, errorOf, usePeerings } from './peerings.tsx'
import { peersIn, usePeerSummaries } from './summaries.ts'

export function PeerList(): ComponentChildren {
  useTitle(say('peers'))
  const peerings = usePeerings()
  const summaries = usePeerSummaries({ totals: true })
  const byName = new Map(peersIn(summaries).map((each) => [each.Name, each]))
  const all = (peerings.status !== 'denied' && peerings.value) || []
  return (
    <>
      <Heading
        title={
          <>
            {say('peers')} <small>{all.length > 0 && written(all.length)}</small>
          </>
        }
      >
        {all.length > 1 && <SearchField label={say('searchPeers')} />}
      </Heading>
      <Unreadable responses={[peerings, summaries]} />
      {all.length > 0 && (
        <Listing
          items={all}
          responses={[peerings]}
          nameOf={({ Name }) => Name}
          textOf={textOf}
          statusOf={({ State }) => stateOfPeer(State)}
          row={(peering) => (
            <PeerRow key={peering.Name} peering={peering} summary={byName.get(peering.Name)} />
          )}
        />
      )}
      {all.length === 0 && peerings.status === 'ok' && (
        <div class="empty">
          <p>{say('noPeers')}</p>
          <pre translate={false} tabIndex={0}>
            {command('peering generate-token', '-name=PEER')}
          </pre>
        </div>
      )}
    </>
  )
}

const textOf = ({ Name, Remote, SharedNames, StreamStatus }: Peering): string =>
  [Name, Remote.Datacenter, SharedNames, StreamStatus.ImportedServices, StreamStatus.ExportedServices]
    .flat()
    .join(' ')

function PeerRow({
  peering,
  summary,
}: {
  peering: Peering
  summary: PeerSummary | undefined
}): ComponentChildren {
  const { Name: name, State: state, SharedNames: shared, StreamStatus: status } = peering
  const { Totals: totals, Namespace: namespace } = summary ?? {}
  const exported = status.ExportedServices ?? []
  return (
    <li>
      <a class="row cells peer" href={peerLink(name)}>
        <StateMark state={stateOfPeer(state)} label="" />
        <span class="name">
          <b>{verbatim(name)}</b>
          {namespace && (
            <span class="origin">
              {sentence('peerIsNamespace', { name: <NamespaceLabel name={namespace} /> })}
            </span>
          )}
          <small>
            {facts([
              totals && say('countImports', { count: totals.Services }),
              say('countExports', { count: exported.length }),
              shared.length > 0 && say('countSharedNames', { count: shared.length }),
            ])}
          </small>
        </span>
        <span class="amount">
          {totals && totals.Services > 0 && <ImportHealth counts={totals.Instances} state={state} />}
        </span>
        <PeerStateText peering={peering} />
        <span class="why">{errorOf(peering)}</span>
      </a>
    </li>
  )
}
