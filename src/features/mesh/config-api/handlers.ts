/** Reads and writes config entries. */
import type { Call } from '../../../api/call.ts'
import { selectorsOf, type Fields } from '../../../api/filter/fields.ts'
import { filterOf } from '../../../api/filter/filter.ts'
import { countMaxFor } from '../../../api/count-limit.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { read, replayWrite, write } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { errorReply } from '../../../api/replies.ts'
import type { Run } from '../../../api/routing/route.ts'
import type { Budget } from '../../../base/budget.ts'
import { failure } from '../../../base/failure.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import * as decode from '../../../records/decode.ts'
import { changeEntries, entriesMax, type EntryChange } from '../writes/apply.ts'
import { decodeEntry, kindNamed, memberOf } from '../entries/decode.ts'
import { entryJson, entryKinds, isEntryKind, recordOf } from '../entries/entry.ts'
import type { ConfigEntry, EntryId, EntryKind } from '../entries/entry.ts'
import { exportsId } from '../entries/exports-claim.ts'
import { isApiGatewayKind } from '../entries/kinds/api-gateway.ts'
import { inPrimary, type MeshContext } from '../entries/primary.ts'
import {
  putPermissions,
  readPermission,
  requireAllSpellings,
  visibleEntries,
  writePermission,
} from '../entries/rights.ts'
import { entryQuery, entryTable } from '../entries/table.ts'
import { unsupportedKind } from '../entries/unsupported.ts'
import { patternsBudget } from '../entries/validation/patterns.ts'
import { acceptContents, acceptInSteps } from '../entries/validation/validate.ts'
import { warnedWrite } from '../writes/warned-write.ts'
import type { Receipt } from '../../../ports/stamp.ts'
import { requireWithdrawal } from './exports-in-secondary.ts'

export { readChanges } from './changes.ts'
export { acceptPrimary } from './own-entries.ts'

const errorPrefix = 'Request decoding failed'
const batchLimits = { changes: 1_000, bytes: 4 * 1_048_576 }
const raw: decode.Reader<unknown> = (value) => value

const apiGateways = () => import('../api-gateway/reads.ts')

export async function readApiGateway(context: MeshContext, call: Call): Promise<ApiReply> {
  return (await apiGateways()).readBound(context, call)
}

/** The name is undefined if the path has only a kind. */
function pathOf({ rest }: Call): { readonly kind: string; readonly name: string | undefined } {
  const slash = rest.indexOf('/')
  return slash < 0
    ? { kind: rest, name: undefined }
    : { kind: rest.slice(0, slash), name: rest.slice(slash + 1) }
}

/** Consul kinds that we do not support are returned as empty, because Consul agents request them. */
export function readEntries(context: MeshContext, call: Call): Promise<ApiReply> {
  const { kind, name } = pathOf(call)
  if (kind !== '' && !isEntryKind(kind) && unsupportedKind(kind) === undefined) {
    throw failure('api.failed', { reason: `invalid config entry kind: ${kind}` })
  }
  return name === undefined ? listEntries(context, call, kind) : readEntry(context, call, { kind, name })
}

const selectors = new Map<string, Fields>(entryKinds.map((kind) => [kind, selectorsOf(recordOf(kind).shape)]))
const commonSelectors: Fields = { Kind: { kind: 'text' }, Name: { kind: 'text' } }

async function listEntries(context: MeshContext, call: Call, kind: string): Promise<ApiReply> {
  const { state } = context.registry
  const table = state.table(entryTable)
  const filter = filterOf(call.query, selectors.get(kind) ?? commonSelectors)
  const isKept = (entry: ConfigEntry): boolean => filter.form === '' || filter.keep(entryJson(entry))
  const { query, visible } =
    kind === '' || isApiGatewayKind(kind)
      ? (await apiGateways()).shownList(state, call, kind)
      : { query: table.where('kind', kind), visible: visibleEntries(isEntryKind(kind) ? [kind] : entryKinds) }
  return read(context, call, {
    query,
    form: filter.form,
    visible,
    encode: (all) =>
      encodeRows(all, (entry) => (isKept(entry) ? JSON.stringify(entryJson(entry)) : undefined)),
  })
}

async function readEntry(
  context: MeshContext,
  call: Call,
  { kind, name }: { readonly kind: string; readonly name: string },
): Promise<ApiReply> {
  const { state } = context.registry
  const reply = await read<ConfigEntry | undefined>(context, call, {
    ...(isApiGatewayKind(kind)
      ? (await apiGateways()).shownEntry(state, call, { kind: kind as EntryKind, name })
      : { query: entryQuery(state, kind as EntryKind, name), visible: visibleToAll }),
    form: '',
    // Entry names are case-insensitive, but policy rules are case-sensitive.
    permission: ({ value }) => (isEntryKind(kind) ? readPermission(value ?? { kind, name }) : undefined),
    encode: (entry) => entry && encodeJson(entryJson(entry)),
  })
  if (reply.status !== 404) return reply
  const reason = `Config entry not found for ${JSON.stringify(kind)} / ${JSON.stringify(name)}`
  return errorReply(failure('api.not-found', { reason }), reply.headers)
}

/** Like `inPrimary`, but a request that touches `exported-services` stays in its datacenter. */
function entryWrite(kindsOf: (call: Call) => readonly unknown[], run: Run<MeshContext>): Run<MeshContext> {
  const forwarding = inPrimary(run)
  return (context, call) =>
    (isSecondary(context) && kindsOf(call).includes(exportsId.kind) ? run : forwarding)(context, call)
}

const isSecondary = ({ registry, primaryDatacenter }: MeshContext): boolean =>
  primaryDatacenter !== registry.datacenter

const entryIn = ({ request }: Call): unknown => decode.decodeBody(request.body, raw, errorPrefix)
const kindInBody = (call: Call): readonly unknown[] => [memberOf(entryIn(call), 'kind')]
const kindInPath = (call: Call): readonly unknown[] => [pathOf(call).kind]
const kindsInBatch = (call: Call): readonly unknown[] =>
  operationsIn(call).flatMap(({ Set, Delete }) => [memberOf(Set, 'kind'), memberOf(Delete, 'kind')])

export const putEntry = entryWrite(kindInBody, async (context, call) => {
  const put = await runSteps(accept(call, entryIn(call), { budget: patternsBudget() }), 1)
  await acceptContents(put)
  return applyChanges(context, call, [{ put, cas: casOf(call) }])
})

/** Authorizes first, so that only callers who may write the entry can make the server decode and validate it. */
function* accept(
  { rights }: Call,
  json: unknown,
  { budget, label }: { readonly budget: Budget; readonly label?: string },
): Steps<ConfigEntry> {
  const kind = memberOf(json, 'kind')
  const name = memberOf(json, 'name')
  const require = (id: EntryId): void => {
    const needed = writePermission(id)
    rights.require(needed.resource, needed.access, needed.name)
  }
  // An invalid kind or name is reported by the decoder.
  if (isEntryKind(kind) && typeof name === 'string' && name !== '') require({ kind, name })
  yield
  const entry = decodeEntry(json, label)
  if (entry.name !== '') require(entry)
  yield
  return yield* acceptInSteps(entry, budget)
}

export const deleteEntry = entryWrite(kindInPath, async (context, call) => {
  const { kind, name } = pathOf(call)
  if (name === undefined)
    throw failure('api.not-found', { reason: 'Must provide both a kind and name to delete' })
  const cas = casOf(call)
  return applyChanges(context, call, [{ delete: idToDelete(kind, name), cas }])
})

function idToDelete(given: unknown, name: string): EntryId {
  const kind = kindNamed(given)
  if (kind === 'mesh') return { kind, name: 'mesh' }
  if (kind === 'proxy-defaults' || name !== '') return { kind, name: name || 'global' }
  throw failure('api.bad-request', { reason: `Must provide the name of the ${kind} entry to delete` })
}

function casOf({ query }: Call): number | undefined {
  const text = query.first('cas')
  if (!text) return undefined
  if (/^\d+$/.test(text)) return Number(text)
  throw failure('api.failed', {
    reason: `?cas=${JSON.stringify(text)} is invalid; use the entry's ModifyIndex, or 0`,
  })
}

const readBatch = decode.list(decode.object({ Set: raw, Delete: raw, CAS: decode.optional(decode.count) }))

function operationsIn({ request: { body } }: Call): ReturnType<typeof readBatch> {
  const operations =
    body.length > batchLimits.bytes ? undefined : decode.decodeBody(body, readBatch, errorPrefix)
  if (!operations || operations.length > batchLimits.changes) {
    const reason = `a batch may have ${batchLimits.changes} changes and ${batchLimits.bytes} bytes; split it into several batches`
    throw failure('api.too-large', { reason })
  }
  if (operations.length === 0)
    throw failure('api.bad-request', { reason: 'the batch is empty; give at least one Set or Delete' })
  return operations
}

/** Returns `false` and changes nothing if any `CAS` does not match. */
export const applyBatch = entryWrite(kindsInBatch, async (context, call) => {
  const operations = operationsIn(call)
  const changes = await runSteps(changesOf(call, operations), operations.length)
  for (const change of changes) if ('put' in change) await acceptContents(change.put)
  return applyChanges(context, call, changes)
})

function* changesOf(call: Call, operations: ReturnType<typeof readBatch>): Steps<EntryChange[]> {
  const budget = patternsBudget()
  const changes: EntryChange[] = []
  for (const [at, { Set, Delete, CAS: cas }] of operations.entries()) {
    if (!Set === !Delete)
      throw failure('api.bad-request', { reason: `${errorPrefix}: [${at}] needs either Set or Delete` })
    const kind = memberOf(Set ?? Delete, 'kind')
    const name = decode.text(memberOf(Set ?? Delete, 'name'))
    if (Delete) changes.push({ delete: idToDelete(kind, name), cas })
    else {
      const label = `[${at}] ${decode.text(kind)}/${name}`.slice(0, 200)
      changes.push({ put: yield* accept(call, Set, { budget, label }), cas })
    }
  }
  return changes
}

function deniesOnly(entry: Extract<EntryChange, { put: unknown }>['put']): boolean {
  return entry.kind === 'service-intentions' && entry.sources.every(({ action }) => action === 'deny')
}

async function applyChanges(
  context: MeshContext,
  call: Call,
  changes: readonly EntryChange[],
): Promise<ApiReply> {
  const { rights, request } = call
  refuseForeign(request, context.registry.datacenter)
  // Validating may have taken seconds.
  if (rights.areOutdated) await rights.renew()
  for (const change of changes) {
    const needed = 'put' in change ? putPermissions(change.put) : [writePermission(change.delete)]
    for (const { resource, access, name } of needed) rights.require(resource, access, name)
    if ('put' in change) requireAllSpellings(context.registry.state, rights, change.put)
  }
  if (isSecondary(context)) requireWithdrawal(context, changes)
  const countMax = countMaxFor(entriesMax, rights, {
    count: context.registry.state.table(entryTable).rows().size + changes.length,
    isUrgent: () => changes.every((change) => !('put' in change) || deniesOnly(change.put)),
  })
  const written = changes.flatMap((change) => ('put' in change ? [change.put] : []))
  const deleted = changes.flatMap((change) => ('delete' in change ? [change.delete] : []))
  const reply = await warnedWrite(context, { rights, written, deleted }, () =>
    write(context, request, changeEntries(changes, countMax), rights.author),
  )
  return changesReply(call, reply)
}

/** Without the warnings of the first reply. */
export function replayChanges(context: MeshContext, call: Call, receipt: Receipt): ApiReply {
  return changesReply(call, replayWrite(context, call, receipt))
}

function changesReply(call: Call, reply: ApiReply): ApiReply {
  const body = call.request.method === 'DELETE' && casOf(call) === undefined ? Buffer.from('{}') : reply.body
  return { ...reply, body }
}
