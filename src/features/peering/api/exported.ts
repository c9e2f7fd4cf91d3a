/** `/v1/exported-services`: the entry `exported-services` and the peerings' own lists by service, with `*` resolved. */
import type { Call } from '../../../api/call.ts'
import { waitFor } from '../../../api/reading/wait-for.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { Rights } from '../../../api/rights.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import { exportsId, storedExports } from '../../mesh/entries/exports-claim.ts'
import { entryQuery } from '../../mesh/entries/table.ts'
import { isEntryInEffect, placeOf, type Place } from '../core/entry-in-effect.ts'
import { peeringTable } from '../state/peerings.ts'
import type { ExportsContext } from './context.ts'
import { ownEntryHeader, primaryDatacenterHeader } from './export-headers.ts'
import { seesServiceOfPeering } from './rights.ts'

interface Export {
  readonly service: string
  readonly peer: string
}

export async function listExported(context: ExportsContext, call: Call): Promise<ApiReply> {
  const { registry, primaryDatacenter } = context
  const { state } = registry
  const { rights } = call
  const place = placeOf(registry.namespace, primaryDatacenter === registry.datacenter)
  const headers = await waitFor(context, call, changesOfExports(state, place))
  // Resolving `*` takes long with many services and peers, so it comes after the check of permissions.
  const inEntry = listedByEntry(state, place)
  // An empty list reveals nothing, so it needs no permission.
  if (exportsAny(state, inEntry)) rights.require('mesh', 'read')
  const ofEntry = resolved(state, inEntry)
  const lists = listedByPeerings(state)
  const isWithheld = exportsAny(state, lists.flat()) && !rights.allows('peering', 'read')
  const ofPeerings = isWithheld ? [] : lists.flatMap((listed) => resolved(state, listed))
  const shown = ofPeerings.length > 0 ? visibleAmong(ofPeerings, rights) : []
  return jsonReply(byService([...ofEntry, ...shown]), 200, {
    ...headers,
    ...((isWithheld || shown.length < ofPeerings.length) && rights.omissionHeader),
    ...(place === 'secondary' && { [primaryDatacenterHeader]: primaryDatacenter }),
    ...(place === 'secondary' && isEntryInEffect(state, place) && { [ownEntryHeader]: 'true' }),
  })
}

function visibleAmong(exports: readonly Export[], rights: Rights): readonly Export[] {
  const isSeen = seesServiceOfPeering(rights)
  return exports.filter(({ service }) => isSeen(service))
}

function listedByEntry(state: StateReader, place: Place): readonly Export[] {
  const entry = isEntryInEffect(state, place) ? storedExports(state) : undefined
  return (entry?.services ?? []).flatMap(({ name, consumers }) =>
    consumers.map(({ peer }) => ({ service: name, peer })),
  )
}

/** One list for each peering. */
function listedByPeerings(state: StateReader): readonly (readonly Export[])[] {
  const all = state.table(peeringTable).rows().all()
  return all.map(({ name, exports }) => exports.map((service) => ({ service, peer: name })))
}

const isWildcard = ({ service }: Export): boolean => service === '*'

function registeredNames(state: StateReader): readonly string[] {
  const { plain, inMesh } = state.serviceNames().run().value
  return [...plain, ...inMesh].filter((name) => name !== 'consul')
}

function exportsAny(state: StateReader, listed: readonly Export[]): boolean {
  return listed.length > 0 && (!listed.every(isWildcard) || registeredNames(state).length > 0)
}

/** `*` stands for the registered services, and for those that its list names. */
function resolved(state: StateReader, listed: readonly Export[]): readonly Export[] {
  if (!listed.some(isWildcard)) return listed
  const named = listed.filter((each) => !isWildcard(each))
  const all = [...new Set([...registeredNames(state), ...named.map(({ service }) => service)])]
  return [
    ...named,
    ...listed.filter(isWildcard).flatMap(({ peer }) => all.map((service) => ({ service, peer }))),
  ]
}

function byService(exports: readonly Export[]): readonly object[] {
  const groups = Map.groupBy(exports, ({ service }) => service)
  return [...groups.keys()].toSorted().map((Service) => ({
    Service,
    Consumers: { Peers: [...new Set(groups.get(Service)?.map(({ peer }) => peer))].toSorted() },
  }))
}

/** The catalog counts only while some list has `*`. */
function changesOfExports(state: StateReader, place: Place): Query<undefined> {
  const lists = [entryQuery(state, exportsId.kind, exportsId.name), state.table(peeringTable).all()]
  const catalog = state.serviceNames()
  return {
    key: 'exported-services',
    topics: [...lists, catalog].flatMap(({ topics }) => topics),
    run() {
      const usesCatalog = [...listedByEntry(state, place), ...listedByPeerings(state).flat()].some(isWildcard)
      const indexes = [...lists, ...(usesCatalog ? [catalog] : [])].map((query) => query.run().index)
      return { index: Math.max(...indexes), value: undefined }
    },
  }
}
