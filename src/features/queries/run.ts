/** Runs a prepared query here, and in its failover datacenters if there are no results. */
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
import { filterInSteps, runSteps } from '../../base/steps.ts'
import { connectInstances } from '../mesh/catalog/queries.ts'
import { arranged, healthy, wanted, type Order } from './choice.ts'
import { fallbackHeader, searchElsewhere } from './failover.ts'

export interface ExecuteOptions extends Order {
  readonly mode: Consistency
  readonly request: Pick<ApiRequest, 'cancellation' | 'headers'>
  readonly rights: Rights
}

export interface Found {
  /** A JSON list of instances. */
  readonly rows: Encoded
  /** The datacenter of the instances. */
  readonly datacenter: string
  /** Number of other datacenters that were queried. */
  readonly failovers: number
  /** The rows are sorted by distance. */
  readonly isOrdered: boolean
  /** Some rows were removed because the caller may not see them. */
  readonly isPartial: boolean
  /** Some rows are protected instances. */
  readonly isProtected: boolean
}

export async function run(context: RegistryContext, search: Search, asked: ExecuteOptions): Promise<Found> {
  const { instances, isPartial } = await find(context, search, asked)
  const elsewhere = instances.some(healthy(search))
    ? undefined
    : await searchElsewhere(context, search, asked)
  // Healthy instances in another datacenter take priority over protected local instances.
  if (elsewhere && (elsewhere.isHealthy || instances.length === 0)) return { ...elsewhere, isPartial }
  const { rows: found, isOrdered } = await arranged(instances, search, asked, context)
  const rows = await encoded(context, found)
  const { datacenter } = context.registry
  const failovers = elsewhere?.failovers ?? 0
  return { rows, datacenter, failovers, isOrdered, isPartial, isProtected: found.some(isProtected) }
}

/** All instances that a search chooses from. */
export function instancesOf(
  state: StateReader,
  { service, connect }: Search,
): Query<readonly ServiceInstance[]> {
  return connect ? connectInstances(state, service) : state.instances(service)
}

interface Matches {
  readonly instances: readonly ServiceInstance[]
  readonly isPartial: boolean
}

async function find(
  { registry }: RegistryContext,
  search: Search,
  { rights: { authorizer } }: Pick<ExecuteOptions, 'rights'>,
): Promise<Matches> {
  const query = instancesOf(registry.state, search)
  await runSteps(query.prepare?.() ?? [])
  const all = query.run().value
  const shown = authorizer ? await visibleInstances.partFor(all, authorizer) : all
  return { instances: await filterInSteps(shown, wanted(search)), isPartial: shown !== all }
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
