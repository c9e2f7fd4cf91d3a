/** Who depends on the services of a namespace, through its peerings. Pure. */
import type { StateReader } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { peeringTable, type Peering } from '../state/peerings.ts'
import { isEntryInEffect, type Place } from './entry-in-effect.ts'
import { exportsOf } from './exports.ts'
import { isOrphan } from './status.ts'

/** The state of each namespace, by name. */
type States = ReadonlyMap<string, StateReader>

const peeringsOf = (state: StateReader | undefined): readonly Peering[] =>
  state?.table(peeringTable).rows().all() ?? []

/** Undefined for a peer in another cluster. */
export function otherHalfOf(states: States, own: Peering): Peering | undefined {
  return peeringsOf(states.get(own.pairedNamespace)).find(
    ({ id, peerId }) => id === own.peerId || peerId === own.id,
  )
}

/** The peerings that export this service. One that the peer has ended keeps its list, but sends nothing again. */
export function peeringsExporting(state: StateReader, place: Place, service: string): readonly Peering[] {
  const usesEntry = isEntryInEffect(state, place)
  const isWanted = (name: string): boolean => foldCase(name) === foldCase(service)
  return peeringsOf(state).filter(
    (each) => each.state !== 'TERMINATED' && exportsOf(state, each.name, usesEntry).names.some(isWanted),
  )
}

export interface Taker {
  readonly namespace: string
  /** Its name for the source. */
  readonly peer: string
}

/** The namespaces that have a shared name or an import from `source`, which is not `default`. */
export function takersOf(states: States, source: string): readonly Taker[] {
  const takes = (half: Peering): boolean =>
    half.pairedNamespace === source &&
    !isOrphan(half) &&
    (half.sharedNames.length > 0 || Boolean(otherHalfOf(states, half)?.exports.length))
  return [...states].flatMap(([namespace, state]) =>
    peeringsOf(state)
      .filter(takes)
      .map(({ name }) => ({ namespace, peer: name })),
  )
}

/** The other ends of the peerings of a namespace, and whether each takes services from it. */
export function peersOf(states: States, source: string): readonly { Name: string; Takes: boolean }[] {
  const takers = new Set(takersOf(states, source).map(({ namespace }) => namespace))
  return peeringsOf(states.get(source)).map(({ name, pairedNamespace, exports, state }) => ({
    Name: pairedNamespace || name,
    Takes: takers.has(pairedNamespace) || (exports.length > 0 && state !== 'TERMINATED'),
  }))
}
