/** The health history endpoints. */
import { noteInstances } from '../../access/read-scopes.ts'
import type { Call } from '../../api/call.ts'
import { filterOf, type Filter } from '../../api/filter/filter.ts'
import { readOptions } from '../../api/reading/read-options.ts'
import { read, write, type RegistryContext } from '../../api/reading/registry-context.ts'
import {
  seesNode,
  seesNodeTotals,
  seesService,
  visibleChecks,
  type Visibility,
} from '../../api/reading/visibility.ts'
import { failure, isFailure } from '../../base/failure.ts'
import { filterInSteps, runSteps, type Steps } from '../../base/steps.ts'
import { encodeCached } from '../../consul-json/encode.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import { sidecarSuffix } from '../../records/proxy.ts'
import type { Query, StateReader } from '../../state/index.ts'
import { entryFields, entryJson, timelineFields, timelineJson } from './json.ts'
import { invalid, isSwitchedOn, pointInTime, selectionOf, wholeNumber, type Selection } from './parameters.ts'
import { stateKinds, type Entry, type Timeline } from './records.ts'
import { beginningHeader, searchOf } from './search.ts'
import { isFlapping, isStarting } from './states.ts'
import { slotOf } from './strip.ts'
import { historyEntries, historyLimit, historyTimelines, limitKey } from './tables.ts'
import type { Timelines } from './timelines.ts'
import { waitingFor } from './waiting.ts'

export { readTrafficChanges } from './traffic/handlers.ts'

const pageSize = { default: 1_000, min: 1, max: 10_000 }
const kindsOnRequest: ReadonlySet<string> = new Set(stateKinds)

export async function readHistory(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query } = call
  const { state } = context.registry
  const selection = selectionOf(query)
  const filter = filterOf(query, entryFields)
  const search = searchOf(query)
  const now = nowSeconds()
  const [since = 0, until = Infinity] = ['since', 'until'].map((name) => pointInTime(query, name, now))
  const [after, before = Infinity] = ['after', 'before'].map((name) => wholeNumber(query, name, { min: 0 }))
  const afterIndex = wholeNumber(query, 'after-index', { min: 0 })
  if (afterIndex !== undefined && after === undefined)
    throw invalid('after-index', String(afterIndex), 'it together with after, the ID of the same entry')
  const limit = wholeNumber(query, 'limit', pageSize) ?? pageSize.default
  const withStates = isSwitchedOn(query, 'states')
  noteRights(call, selection)
  const isWanted = (entry: Entry): boolean =>
    (withStates || !kindsOnRequest.has(entry.kind)) &&
    entry.id < before &&
    entry.time >= since &&
    entry.time <= until &&
    selection.has(entry)
  const matches = (entry: Entry): boolean =>
    search.finds(() => textsOf(entry)) && (filter.form === '' || filter.keep(entryJson(entry)))
  const [service] = selection.services.size === 1 ? selection.services : []
  const candidates = state
    .store(historyEntries)
    .query((log) =>
      afterIndex === undefined
        ? log.after(after ?? 0, service)
        : log.afterEntry(after ?? 0, afterIndex, service),
    )
  const reply = await read(context, call, {
    query: narrowed(context, call, candidates, { selects: isWanted, filter }),
    form: JSON.stringify([
      selection.form,
      since,
      until,
      after,
      afterIndex,
      before,
      limit,
      withStates,
      filter.form,
      search.form,
    ]),
    visible: visibleAmong(isWanted),
    headers: () => beginningHeader(completeFrom(state)),
    async encode(entries) {
      // A reader that continues after an ID needs the oldest entries, or a full page would leave a gap.
      const ordered = after === undefined ? entries.toReversed() : entries
      const found = first(limit, ordered, (entry) => isWanted(entry) && matches(entry))
      const page = await runSteps(found, entries.length)
      return encodeCached(after === undefined ? page : page.reverse(), entryJson, { keep: () => true })
    },
  })
  return requireHistory(reply, state)
}

const textsOf = ({ node, serviceId, serviceName, checkName, output, kind, to, cause }: Entry) =>
  [node, serviceId, serviceName, checkName, output, kind, to, cause ?? undefined] as const

/** From this time on, no entry is missing. */
function completeFrom(state: StateReader): number | undefined {
  const oldest = state.store(historyEntries).current().firstUnbroken
  return oldest && oldest.id > 1 ? oldest.time : beganAt(state)
}

const subjects: Readonly<
  Record<string, (timelines: Timelines, selection: Selection, state: StateReader) => readonly Timeline[]>
> = {
  services: (timelines) => timelines.services().concat(timelines.goneServices()),
  nodes: (timelines) => timelines.nodes(),
  instances: (timelines, selection, state) =>
    instanceCandidates(timelines, selection, state).filter(({ serviceId }) => serviceId !== ''),
}

/** Timelines are stored by node, so the catalog finds those of a service. */
function instanceCandidates(
  timelines: Timelines,
  { nodes, services }: Selection,
  state: StateReader,
): readonly Timeline[] {
  if (nodes.size > 0) return [...nodes].flatMap((node) => [...(timelines.on(node)?.values() ?? [])])
  if (services.size === 0) return timelines.nodesAndInstances()
  return [...services]
    .flatMap((name) => state.instances(name).run().value)
    .flatMap(({ node, service }) => timelines.on(node.name)?.get(service.id) ?? [])
}

export async function readTimelines(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query } = call
  const { state } = context.registry
  const of = query.first('of') || 'services'
  const list = Object.hasOwn(subjects, of) ? subjects[of] : undefined
  if (!list) throw invalid('of', of, 'services, instances or nodes')
  const selection = selectionOf(query)
  const filter = filterOf(query, timelineFields)
  const onlyFailing = isSwitchedOn(query, 'failing')
  const withGone = isSwitchedOn(query, 'gone')
  noteRights(call, selection)
  const isWanted = (timeline: Timeline): boolean =>
    (withGone || timeline.status !== '') && !(onlyFailing && isWell(timeline)) && selection.has(timeline)
  const form = JSON.stringify([of, selection.form, onlyFailing, withGone, filter.form])
  const candidates = state.store(historyTimelines).query((timelines) => list(timelines, selection, state))
  const concerns = (entry: Entry): boolean =>
    (entry.serviceName === '') === (of === 'nodes') && selection.has(entry)
  const reply = await read(context, call, {
    query: narrowed(context, call, candidates, { selects: concerns }),
    // Strips advance with time, even while a request is blocking.
    get form() {
      return form + slotOf(nowSeconds())
    },
    visible: visibleAmong(isWanted),
    encode(timelines) {
      const period = { beganAt: beganAt(state) ?? 0, now: nowSeconds() }
      const store = state.store(historyTimelines).current()
      // Encoding may yield, so capture the counts now to keep them consistent with their timelines.
      const counts = new Map(
        of === 'services' ? timelines.map((each) => [each, store.counts(each.serviceName)]) : [],
      )
      return encodeCached(
        timelines,
        (each) => (isWanted(each) ? timelineJson(each, period, counts.get(each)) : undefined),
        filter,
      )
    },
  })
  return requireHistory(reply, state)
}

const isWell = (timeline: Timeline): boolean =>
  (timeline.status === 'passing' || isStarting(timeline)) && !isFlapping(timeline)

/** A sidecar leaves with its service, so it is dismissed with it. */
export async function dismissService(
  context: RegistryContext,
  { rest: name, rights, request }: Call,
): Promise<ApiReply> {
  if (name === '')
    throw failure('api.bad-request', { reason: 'missing service name; use /v1/health/gone/NAME' })
  // Service names are case-insensitive here, but case-sensitive in policies.
  const gone = context.registry.state.store(historyTimelines).current().gone(name)
  if (gone) rights.require('service', 'write', gone.serviceName)
  const sidecar = (gone?.serviceName ?? name) + sidecarSuffix
  const names = rights.allows('service', 'write', sidecar) ? [name, sidecar] : [name]
  return write(context, request, { type: 'dismiss-gone-services', names })
}

const nowSeconds = (): number => Math.floor(Date.now() / 1_000)

/** Narrows a blocking query, so that only entries that the caller selects and may see wake it. */
function narrowed<T>(
  context: RegistryContext,
  call: Call,
  query: Query<T>,
  { selects, filter }: { readonly selects: (entry: Entry) => boolean; readonly filter?: Filter },
): Query<T> {
  const { rights } = call
  return waitingFor(query, {
    known: readOptions(call, context).index,
    log: context.registry.state.store(historyEntries).current,
    concerns: (entry) =>
      selects(entry) && (!rights.authorizer || isShown(entry, rights.authorizer)) && mayMatch(entry, filter),
  })
}

/** The wake-up check cannot yield, so the wait ends once the filter has cost this much. The response then filters in steps. */
const waitingUnitsMax = 20_000

function mayMatch(entry: Entry, filter: Filter | undefined): boolean {
  if (!filter?.form || filter.spent() > waitingUnitsMax) return true
  try {
    return filter.keep(entryJson(entry))
  } catch (error) {
    // A query must not throw, so the error is reported when the response is built.
    if (isFailure(error, 'limits.too-costly')) return true
    throw error
  }
}

function* first<Row>(limit: number, rows: readonly Row[], isWanted: (row: Row) => boolean): Steps<Row[]> {
  const found: Row[] = []
  for (const row of rows) {
    if (isWanted(row) && found.push(row) === limit) break
    yield
  }
  return found
}

function noteRights({ rights }: Call, { services }: Selection): void {
  if (services.size === 0) noteInstances(rights.authorizer)
  for (const service of services) noteInstances(rights.authorizer, service)
}

/** A service's status reveals information about every node that it runs on. */
function isShown({ node, serviceName }: Entry | Timeline, viewer: Authorizer): boolean {
  return (node === '' ? seesNodeTotals(viewer) : seesNode(viewer, node)) && seesService(viewer, serviceName)
}

/** Only rows that the caller requested count as filtered out. */
export function visibleAmong<Row extends Entry | Timeline>(
  isWanted: (row: Row) => boolean,
): Visibility<readonly Row[]> {
  return {
    isOpenTo: visibleChecks.isOpenTo,
    partFor: (rows, viewer) => filterInSteps(rows, (row) => !isWanted(row) || isShown(row, viewer)),
  }
}

/** Returns undefined while the history is disabled. */
function beganAt(state: StateReader): number | undefined {
  const limit = state.table(historyLimit).rows().get(limitKey)
  return limit?.bytesMax ? limit.beganAt : undefined
}

/** Rejects the request while there is no history, because an empty list would imply that nothing has happened. */
function requireHistory(reply: ApiReply, state: StateReader): ApiReply {
  if (beganAt(state) !== undefined) return reply
  const reason = 'the cluster keeps no health history; set limits.health_history_size above 0 on the servers'
  throw failure('api.not-found', { reason })
}

export { replayWrite } from '../../api/reading/registry-context.ts'
