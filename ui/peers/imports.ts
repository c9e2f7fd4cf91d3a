/** The state of peerings and of what they import. Pure. */
import type { ImportSummary, PeerSummary, SharedName } from '../../sdk/src/gen/api.ts'
import { stateOfCounts, type State } from '../parts/vocabulary.ts'

export type PeerState = PeerSummary['State']

/** An imported service, with the peer that it comes from. */
export type Imported<Summary extends ImportSummary = ImportSummary> = Summary & {
  readonly peer: Pick<PeerSummary, 'Name' | 'Namespace' | 'State'>
}

/** Imports never expire, so without a stream they keep whatever health they had last. */
export const isLastKnown = (state: PeerState): boolean => state !== 'ACTIVE'

export const stateOfPeer = (state: PeerState): State =>
  state === 'ACTIVE' ? 'passing' : state === 'FAILING' || state === 'TERMINATED' ? 'critical' : 'starting'

export const countOf = ({ passing, warning, critical }: ImportSummary['Instances']): number =>
  passing + warning + critical

export function stateOfImport({ Instances, Awaited, Hidden }: ImportSummary): State {
  if (Awaited) return 'starting'
  // The other instances may be better or worse.
  if (Hidden) return stateOfCounts(Instances) === 'passing' ? 'warning' : 'degraded'
  return countOf(Instances) === 0 ? 'down' : stateOfCounts(Instances)
}

export const sharedNamesOf = (peers: readonly PeerSummary[]): readonly Imported<SharedName>[] =>
  peers.flatMap(({ SharedNames, ...peer }) => SharedNames.map((each) => ({ ...each, peer })))

/** No lookup of these finds an instance. */
export const sharedNamesDown = (peers: readonly PeerSummary[]): readonly Imported<SharedName>[] =>
  sharedNamesOf(peers).filter((each) => stateOfImport(each) === 'down')

/** No lookup returns the local instances of a shared name, so its row replaces theirs. */
export function withSharedNames<Local extends { readonly Name: string }>(
  services: readonly Local[],
  shared: readonly Imported<SharedName>[],
): readonly (Local | Imported<SharedName>)[] {
  const names = new Set(shared.map(({ Name }) => Name.toLowerCase()))
  return [...services.filter(({ Name }) => !names.has(Name.toLowerCase())), ...shared]
}
