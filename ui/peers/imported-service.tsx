/** The instances that a peer exports under one name. They belong to the peer, so the page offers no action. */
import type { ComponentChildren } from 'preact'
import type { Instance, SharedName } from '../../sdk/src/gen/api.ts'
import { addressOf } from '../catalog/instances.tsx'
import { ShortTagList } from '../catalog/tags.tsx'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { link, links } from '../history/names.tsx'
import { nodeLink, peerLink, viewLink } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { RowMark, stateWord, toneOf } from '../parts/states.tsx'
import { Absence } from '../parts/visibility.tsx'
import { isInDoubt, shownState, stateOfChecks } from '../parts/vocabulary.ts'
import { isLastKnown } from './imports.ts'
import { LastKnownNotice } from './peer.tsx'
import { Unreadable } from './peerings.tsx'
import { ServiceIn } from './source.tsx'
import { peersIn, usePeerSummaries } from './summaries.ts'

interface Props {
  readonly peer: string
  readonly name: string
  /** The page is that of a shared name, among the local services. */
  readonly isShared?: boolean | undefined
}

export function ImportedService({ peer, name, isShared }: Props): ComponentChildren {
  useTitle(name)
  const summaries = usePeerSummaries({ 'imports-of': peer })
  const instances = useOptional(
    request('GET /v1/health/service/{service}', { path: { service: name }, query: { peer } }),
  )
  const [summary] = peersIn(summaries)
  const shared = summary?.SharedNames.find(({ Name }) => Name.toLowerCase() === name.toLowerCase())
  // Until the state of the peer is known, the health of its instances might be months old.
  const found = (summary && instances.value) ?? []
  const isOutdated = summary !== undefined && isLastKnown(summary.State)
  const namespace = summary?.Namespace
  const ofPeer = [[say('peers'), viewLink('peers')] as const, [verbatim(peer), peerLink(peer)] as const]
  return (
    <>
      <Breadcrumbs steps={isShared ? [[say('services'), viewLink('services')]] : ofPeer} />
      <Heading
        title={
          <>
            {verbatim(name)}{' '}
            <small>{found.length > 0 && say('countInstances', { count: found.length })}</small>
          </>
        }
      >
        {found.length > 1 && <SearchField label={say('searchInstances')} />}
      </Heading>
      {summaries.status !== 'pending' && (
        <p class="source">{sourceOf({ peer, name, isShared }, namespace)}</p>
      )}
      {shared?.Awaited ? (
        <p class="empty">{say('awaitingImport')}</p>
      ) : (
        <Unreadable responses={[instances, summaries]} />
      )}
      {isShared && shared && shared.LocalInstances > 0 && <HiddenLocals shared={shared} />}
      {found.length > 0 && isOutdated && <LastKnownNotice />}
      {found.length > 0 && (
        <Listing
          items={found}
          responses={[instances]}
          nameOf={keyOf}
          textOf={(each) => [keyOf(each), addressOf(each), each.Service.Tags].flat().join(' ')}
          statusOf={({ Checks }) => shownState(stateOfChecks(Checks), isOutdated)}
          row={(each) => <ImportedInstance key={keyOf(each)} instance={each} isOutdated={isOutdated} />}
        />
      )}
      {instances.status === 'ok' && instances.value?.length === 0 && (
        <Absence responses={[instances]} hidden={sentence('instancesHidden', { name })}>
          <p class="empty">{say(namespace ? 'noSharedInstances' : 'noImportedInstances')}</p>
        </Absence>
      )}
    </>
  )
}

function sourceOf({ peer, name, isShared }: Props, namespace: string | undefined): ComponentChildren {
  if (!namespace)
    return sentence(isShared ? 'sharedNameOf' : 'importedFrom', { peer: link(peerLink(peer), peer) })
  return sentence(isShared ? 'sharedNameOfNamespace' : 'importedFromNamespace', {
    name: <ServiceIn namespace={namespace} service={name} />,
  })
}

const keyOf = ({ Node, Service }: Instance): string => `${Service.ID} ${Node.Node}`

function HiddenLocals({ shared }: { shared: SharedName }): ComponentChildren {
  return (
    <div class="notice warning hidden-locals" role="status">
      <b>{say('localHidden', { count: shared.LocalInstances })}</b>
      <p>{sentence('localHiddenOn', { nodes: links(shared.LocalNodes, nodeLink) })}</p>
    </div>
  )
}

/** The node is no link, because a local node of its name is another machine. */
function ImportedInstance({
  instance,
  isOutdated,
}: {
  instance: Instance
  isOutdated: boolean
}): ComponentChildren {
  const { Node: node, Service: service, Checks: checks } = instance
  const state = stateOfChecks(checks)
  const isDoubtful = isInDoubt(state, isOutdated)
  const word = checks.length === 0 ? say('noChecks') : isDoubtful ? say('lastKnownPassing') : stateWord(state)
  return (
    <li>
      <div class="row cells imported-instance">
        <RowMark state={state} isDoubtful={isDoubtful} />
        <span class="name">
          <b class="mono">{verbatim(addressOf(instance))}</b>
          <small>{sentence('instanceOnNode', { id: service.ID, node: node.Node })}</small>
        </span>
        <span class="about always">
          <ShortTagList tags={service.Tags} />
        </span>
        <span class={`past word ${isDoubtful || checks.length === 0 ? 'unknown' : toneOf(state)}`}>
          {word}
        </span>
      </div>
    </li>
  )
}
