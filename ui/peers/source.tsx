/** Names the other side of a peering as a person knows it: a namespace with its colour and mark, or else a peer. */
import type { ComponentChildren } from 'preact'
import type { Consumer } from '../../sdk/src/gen/api.ts'
import { link } from '../history/names.tsx'
import { NamespaceLabel } from '../namespaces/label.tsx'
import { onlyNamespace } from '../namespaces/port.ts'
import { peerLink, serviceLink } from '../parts/addresses.ts'
import { list, sentence } from '../parts/language.tsx'

const namesMax = 5

/** Leads to the service's page in that namespace, if this port serves it. */
export function ServiceIn({ namespace, service }: { namespace: string; service: string }): ComponentChildren {
  const href = onlyNamespace.value ? undefined : serviceLink(service, namespace)
  return <NamespaceLabel name={namespace} href={href} />
}

/** A peer or a namespace that gets the service. */
export function Receiver({ of, service }: { of: Consumer; service: string }): ComponentChildren {
  const { Peer: peer, PeerNamespace: namespace } = of
  return namespace ? (
    <ServiceIn namespace={namespace} service={service} />
  ) : (
    peer && link(peerLink(peer), peer)
  )
}

/** Above the instances, because whoever drains them affects these too. */
export function Receivers({
  all,
  service,
}: {
  all: readonly Consumer[]
  service: string
}): ComponentChildren {
  const lines = [
    ['sharedWith', all.filter(({ Via }) => Via === 'share')],
    ['exportedToNamespaces', all.filter(({ Via, PeerNamespace }) => Via === 'export' && PeerNamespace)],
    ['exportedToPeers', all.filter(({ Via, PeerNamespace }) => Via === 'export' && !PeerNamespace)],
  ] as const
  return lines.map(([text, alike]) => {
    const shown = list(alike.slice(0, namesMax).map((each) => <Receiver of={each} service={service} />))
    const more = alike.length - namesMax
    const names = more > 0 ? sentence('andMore', { names: shown, count: more }) : shown
    return alike.length > 0 && <p class="source">{sentence(text, { names, count: alike.length })}</p>
  })
}
