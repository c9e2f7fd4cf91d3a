/** Runs a prepared query here, and in its failover targets if there are no results. */
import type { Consistency } from '../../ports/registry.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import type { Search } from './record.ts'
import type { Query, StateReader } from '../../state/reader.ts'
import type { ServiceInstance } from '../../state/records.ts'
import type { Call } from '../../api/call.ts'
import { encodeRows, wholeOf, type Encoded } from '../../consul-json/encode.ts'
import { readSearch } from './json.ts'
import { instanceJson } from '../../consul-json/instance.ts'
import { isProtected, protectedHeader } from '../../api/reading/protected-instances.ts'
import { readOptions } from '../../api/reading/read-options.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { visibleInstances } from '../../api/reading/visibility.ts'
import type { Rights } from '../../api/rights.ts'
import { failure } from '../../base/failure.ts'
import { filterInSteps, runSteps } from '../../base/steps.ts'
import { connectInstances } from '../mesh/catalog/queries.ts'
import { asImported, asShared } from '../peering/reads/instances.ts'
import { importedInstances } from '../peering/reads/queries.ts'
import { arranged, healthy, wanted, type Order } from './choice.ts'
import { fallbackHeader, searchElsewhere, type SearchInPeer } from './failover.ts'

export interface ExecuteOptions extends Order {
  readonly mode: Consistency
  readonly request: Pick<ApiRequest, 'cancellation' | 'headers'>
  readonly rights: Rights
  /** Imported instances then get an address of their own, as under a shared name. */
  readonly isForDns?: boolean
}

export interface Found {
  /** A JSON list of instances. */
  readonly rows: Encoded
  /** The datacenter that has the instances, or has imported them. */
  readonly datacenter: string
  readonly peer?: string | undefined
  /** Number of other datacenters and peers that were queried. */
  readonly failovers: number
  /** The rows are sorted by distance. */
  readonly isOrdered: boolean
  /** Some rows were removed because the caller may not see them. */
  readonly isPartial: boolean
  /** Some rows are protected instances. */
  readonly isProtected: boolean
}

/** Throws if there is no result while a peer that was searched has yet to send the service. */
export async function run(context: RegistryContext, search: Search, asked: ExecuteOptions): Promise<Found> {
  const own = await find(context, search, asked)
  const { instances } = own
  let { isPartial, awaitedPeer } = own
  const searchInPeer: SearchInPeer = async (peer) => {
    const found = await find(context, { ...search, peer }, asked)
    isPartial ||= found.isPartial
    awaitedPeer ??= found.awaitedPeer
    const { rows } = await arranged(found.instances, search, { near: '', limit: asked.limit }, context)
    return rows.length > 0 ? encoded(context, rows) : undefined
  }
  const elsewhere = instances.some(healthy(search))
    ? undefined
    : await searchElsewhere(context, search, asked, searchInPeer)
  const isEmpty = instances.length === 0 && !elsewhere?.isHealthy && !elsewhere?.isProtected
  if (isEmpty && awaitedPeer !== undefined) throw failure('peering.awaited', { peer: awaitedPeer })
  // Healthy instances in another datacenter take priority over protected local instances.
  if (elsewhere && (elsewhere.isHealthy || instances.length === 0)) {
    const hasFailedOver = elsewhere.isHealthy || elsewhere.datacenter !== context.registry.datacenter
    return { ...elsewhere, peer: hasFailedOver ? elsewhere.peer : search.peer, isPartial }
  }
  const { rows: found, isOrdered } = await arranged(instances, search, asked, context)
  const rows = await encoded(context, found)
  const place = { datacenter: context.registry.datacenter, peer: search.peer }
  const failovers = elsewhere?.failovers ?? 0
  return { rows, ...place, failovers, isOrdered, isPartial, isProtected: found.some(isProtected) }
}

/** All instances that a search chooses from. Without a peer they are local, even if the name is shared. */
export function instancesOf(
  state: StateReader,
  { service, connect, peer }: Search,
  isForDns = false,
): Query<readonly ServiceInstance[]> {
  if (peer !== undefined) return importedInstances(state, peer, service, isForDns ? asShared : asImported)
  return connect ? connectInstances(state, service) : state.instances(service)
}

interface Matches {
  readonly instances: readonly ServiceInstance[]
  readonly isPartial: boolean
  /** The peer that was searched, if it has yet to send the service. */
  readonly awaitedPeer: string | undefined
}

async function find(
  { registry }: RegistryContext,
  search: Search,
  { rights, isForDns }: Pick<ExecuteOptions, 'rights' | 'isForDns'>,
): Promise<Matches> {
  const query = instancesOf(registry.state, search, isForDns)
  await runSteps(query.prepare?.() ?? [])
  const all = query.run().value
  const awaitedPeer = query.peering?.()?.isAwaited ? search.peer : undefined
  const shown = rights.authorizer ? await visibleInstances.partFor(all, rights.authorizer) : all
  if (shown.length === 0 && search.peer === undefined) rights.noteLookup('service', search.service)
  return { instances: await filterInSteps(shown, wanted(search)), isPartial: shown !== all, awaitedPeer }
}

function encoded(
  { registry }: RegistryContext,
  rows: readonly ServiceInstance[],
): Encoded | Promise<Encoded> {
  return encodeRows(rows, (row) =>
    JSON.stringify(instanceJson(row, registry.datacenter, 'passing', registry.namespace)),
  )
}

/** Handles a search sent by another datacenter. Distances are ignored, because they differ for the original caller. */
export async function answerSearch(context: RegistryContext, call: Call): Promise<ApiReply> {
  const search = readSearch(call.request.body)
  await context.registry.readBarrier(readOptions(call, context).mode)
  await call.rights.renew()
  const limit = Number(call.query.first('limit') ?? 0)
  const { instances } = await find(context, search, call)
  const { rows } = await arranged(instances, search, { near: '', limit }, context)
  const body = await wholeOf(await encoded(context, rows))
  const headers = {
    'Content-Type': 'application/json',
    ...(rows.some(isProtected) && protectedHeader),
    ...(rows.length > 0 && !instances.some(healthy(search)) && { [fallbackHeader]: 'true' }),
  }
  return { status: 200, headers, body }
}
