/** Shows peerings, and never their secrets. */
import type { Call } from '../../../api/call.ts'
import { waitFor } from '../../../api/reading/wait-for.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { Rights } from '../../../api/rights.ts'
import { badRequest } from '../../../base/failure.ts'
import { compareText } from '../../../base/order.ts'
import { forEachInSteps } from '../../../base/steps.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import { addressesOf } from '../core/token.ts'
import { importTable, serviceNamesAt } from '../state/imports.ts'
import { hasImports, peeringTable, type Peering } from '../state/peerings.ts'
import type { PeeringContext } from './context.ts'
import { seesServiceOfPeering } from './rights.ts'
import { notFound } from './store.ts'

export async function listPeerings(context: PeeringContext, call: Call): Promise<ApiReply> {
  const { registry, peerings } = context
  const headers = await waitFor(context, call, registry.state.table(peeringTable).all())
  const rows: object[] = []
  const names = new VisibleNames(call.rights)
  await forEachInSteps(peerings.all(), (peering) => rows.push(peeringJson(context, peering, names)))
  return jsonReply(rows, 200, { ...headers, ...names.headers })
}

export async function readPeering(context: PeeringContext, call: Call): Promise<ApiReply> {
  const { registry, peerings } = context
  if (call.rest === '') throw badRequest('Must specify a name to fetch.')
  const headers = await waitFor(context, call, registry.state.table(peeringTable).get(call.rest))
  const peering = peerings.get(call.rest)
  if (!peering) throw notFound(call.rest)
  const names = new VisibleNames(call.rights)
  const json = peeringJson(context, peering, names)
  return jsonReply(json, 200, { ...headers, ...names.headers })
}

/** Leaves out the services that the caller may not see. */
class VisibleNames {
  /** Mark the reply once a name was left out. */
  headers: ApiReply['headers'] = {}
  readonly #rights: Rights
  readonly #isSeen: (name: string) => boolean

  constructor(rights: Rights) {
    this.#rights = rights
    this.#isSeen = seesServiceOfPeering(rights)
  }

  among(all: readonly string[]): readonly string[] {
    const seen = all.filter(this.#isSeen)
    if (seen.length < all.length) this.headers = this.#rights.omissionHeader
    return seen
  }

  /** Undefined if no entry is left. */
  byName(all: ReadonlyMap<string, string> = new Map()): object | undefined {
    const seen = this.among([...all.keys()])
    return seen.length > 0 ? Object.fromEntries(seen.map((name) => [name, all.get(name)])) : undefined
  }
}

/** The services with stored instances, which are those that `?peer` finds. */
export async function listImported(context: PeeringContext, call: Call): Promise<ApiReply> {
  const { rights } = call
  const headers = await waitFor(context, call, changesOfImports(context.registry.state))
  const all = context.peerings.all()
  // Consul asks for mesh:read. An empty list reveals nothing, so it needs no permission.
  if (all.length > 0 && !rights.allows('mesh', 'read')) rights.require('peering', 'read')
  const rows: { readonly Service: string; readonly SourcePeer: string }[] = []
  const names = new VisibleNames(rights)
  await forEachInSteps(all, (peering) => {
    for (const Service of names.among(storedNames(context, peering)))
      rows.push({ Service, SourcePeer: peering.name })
  })
  rows.sort((a, b) => compareText(a.Service, b.Service))
  return jsonReply(rows, 200, { ...headers, ...names.headers })
}

function changesOfImports(state: StateReader): Query<undefined> {
  const tables = [state.table(peeringTable), state.table(importTable)]
  const parts = tables.map((table) => table.select('index', () => undefined))
  return {
    key: 'imported-services',
    topics: parts.flatMap(({ topics }) => topics),
    run: () => ({ index: Math.max(...parts.map((part) => part.run().index)), value: undefined }),
  }
}

const timeJson = (ms: number | undefined): string | null =>
  ms === undefined ? null : new Date(ms).toISOString()

function peeringJson(context: PeeringContext, peering: Peering, names: VisibleNames): object {
  const { peerings, links, diagnosis } = context
  const link = links.linkOf(peering)
  return {
    ID: peering.id,
    Name: peering.name,
    Meta: peering.meta,
    State: peering.state,
    StateSince: timeJson(peering.stateSinceMs),
    ...(peering.peerId !== '' && {
      PeerID: peering.peerId,
      PeerCAPems: peering.roots,
      PeerServerName: peering.serverName,
      PeerServerAddresses: addressesOf(peering),
    }),
    SharedNames: names.among(peering.sharedNames),
    ListedNames: names.among(peering.listedNames ?? []),
    Exports: names.among(peering.exports),
    StreamStatus: {
      ImportedServices: orNull(names.among(link?.stream?.importedNames ?? storedNames(context, peering))),
      ExportedServices: orNull(names.among(peerings.exportsOf(peering.name).names)),
      LastHeartbeat: timeJson(link?.lastMs('heartbeat')),
      LastReceive: timeJson(link?.lastMs('receive')),
      LastSend: timeJson(link?.lastMs('send')),
      LastError: diagnosis.causeOf(peering),
      ImportProblems: names.byName(link?.stream?.importProblems),
    },
    CreateIndex: peering.createIndex,
    ModifyIndex: peering.modifyIndex,
    Remote: { Partition: '', Datacenter: peering.datacenter },
  }
}

/** As in Consul. */
const orNull = (names: readonly string[]): readonly string[] | null => (names.length > 0 ? names : null)

/** Without a stream, the services that still answer. */
function storedNames({ registry }: PeeringContext, peering: Peering): readonly string[] {
  if (!hasImports(peering)) return []
  return serviceNamesAt(registry.state.table(importTable).rows(), peering.name).toSorted(compareText)
}
