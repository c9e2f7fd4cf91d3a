/** `/v1/txn`: operations that are applied together. Transactions that only read need no log entry. */
import { withNamespace } from '../../consul-json/namespace.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import type {
  KeyTree,
  Operation,
  OperationRow,
  ServiceOperation,
  TransactionOutcome,
} from '../../state/commands/operations.ts'
import type { Call } from '../call.ts'
import { enclosed, encodePages, encodeRows } from '../../consul-json/encode.ts'
import { kvText } from '../../consul-json/kv.ts'
import { checkJson } from '../../consul-json/check.ts'
import { nodeJson } from '../../consul-json/node.ts'
import { nodeServiceJson } from '../../consul-json/service.ts'
import { readOptions, refuseForeign } from '../reading/read-options.ts'
import { encodedReply } from '../replies.ts'
import { freshness, type RegistryContext } from '../reading/registry-context.ts'
import { endingOf } from './ending.ts'
import { notingChanges, type NodeEntry } from './foreign-changes.ts'
import { isRowShown, refusedOperations } from './txn-rights.ts'
import { readTransaction, type TransactionBody } from './txn-body.ts'
import type { Receipt } from '../../ports/stamp.ts'
import type { CommandResult } from '../../state/commands/command.ts'

export const operationsMax = 128

/** The body also decides which server handles the request, so it is decoded once for both. */
const bodies = new WeakMap<Buffer, TransactionBody>()

function bodyOf({ body }: Pick<ApiRequest, 'body'>): TransactionBody {
  return bodies.getOrInsertComputed(body, readTransaction)
}

/** Reads are far shorter. The leader checks the size of such a body before anybody decodes it. */
const readsBytesMax = 524_288

/** Also false for an invalid body. Any server can report the error. */
export function changesState(request: Pick<ApiRequest, 'body'>): boolean {
  if (request.body.length > readsBytesMax) return true
  try {
    return !bodyOf(request).onlyReads
  } catch {
    return false
  }
}

/** For a transaction that has succeeded. A long body is not decoded for this. */
export function changesCatalog(request: Pick<ApiRequest, 'body'>): boolean {
  return request.body.length > readsBytesMax || bodyOf(request).operations.some(({ on }) => on !== 'key')
}

/** Consul sends these fields since 1.9. They never change here. */
const noFlags = ',"NotModified":false,"Backend":0,"ResultsFilteredByACLs":false'

export async function runTransaction(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { operations, errors, onlyReads } = checkedBody(context, call)
  refuseForeign(call.request, registry.datacenter)
  if (onlyReads) return readAll(context, call)
  const refused = errors.length > 0 ? errors : refusedOperations(call.rights, registry.state, operations)
  if (refused.length > 0) return replyWith({ errors: refused }, call, registry)
  const author = operations.some(({ on }) => on === 'key') ? call.rights.author : undefined
  const explained = withEnding(operations, call)
  const { index, result } = await notingChanges(registry, operations.flatMap(entriesOf), () =>
    registry.write({ type: 'transaction', operations: explained }, author, call.request),
  )
  return { ...(await resultReply(result, call, registry)), appliedIndex: index }
}

/** A caller that has lost its permissions would get only some of the rows. */
export function replayTransaction(
  { registry }: RegistryContext,
  call: Call,
  { result }: Receipt,
): Promise<ApiReply> {
  const { operations } = bodyOf(call.request)
  const rows = 'outcome' in result && result.outcome && 'rows' in result.outcome ? result.outcome.rows : []
  const isComplete = areShort(rows) && rows.every((row) => isRowShown(call.rights, row))
  if (!isComplete && refusedOperations(call.rights, registry.state, operations).length > 0)
    throw failure('raft.outcome-unknown')
  return resultReply(result, call, registry)
}

function resultReply(
  result: CommandResult,
  call: Call,
  registry: RegistryContext['registry'],
): Promise<ApiReply> {
  if ('refused' in result) throw failure('api.failed', { reason: result.refused })
  return replyWith(result.outcome ?? { rows: [] }, call, registry)
}

/** Agents send no transactions for their own node. */
function entriesOf(operation: Operation): readonly NodeEntry[] {
  if (operation.on === 'node') return [{ node: operation.node.name }]
  if (operation.on === 'service') return [{ node: operation.node, serviceId: operation.service.id }]
  return operation.on === 'check' ? [{ node: operation.node, checkId: operation.check.id }] : []
}

/** `?cause` applies to each instance that the transaction deletes. */
function withEnding(operations: readonly Operation[], { query }: Call): readonly Operation[] {
  const isRemoval = (each: Operation): each is ServiceOperation =>
    each.on === 'service' && each.verb.startsWith('delete')
  const ending = endingOf(query, operations.find(isRemoval)?.service.id ?? '')
  if (!ending) return operations
  return operations.map((each) => (isRemoval(each) ? { ...each, ending } : each))
}

async function readAll(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { mode } = readOptions(call, context)
  const barrier = registry.readBarrier(mode)
  if (barrier) {
    await barrier
    await call.rights.renew()
  }
  const { operations, errors: faults } = bodyOf(call.request)
  const errors = faults.length > 0 ? faults : refusedOperations(call.rights, registry.state, operations)
  const { 'X-Consul-Index': _, ...headers } = freshness(registry, 0)
  const { knownLeader, lastContactMs } = registry.contact()
  // The first and the last field always have the same value, as in Consul.
  const tail = `,"Index":0,"LastContact":${lastContactMs * 1e6},"KnownLeader":${knownLeader},"ConsistencyLevel":""${noFlags}`
  const outcome = errors.length > 0 ? { errors } : registry.state.tryTransaction(operations)
  const reply = await replyWith(outcome, call, { datacenter: registry.datacenter, tail })
  return { ...reply, headers: { ...headers, ...reply.headers } }
}

function checkedBody({ settings }: RegistryContext, call: Call): TransactionBody {
  const { transactionBytesMax, kvValueBytesMax } = settings.limits
  const bytesMax = Math.max(transactionBytesMax, kvValueBytesMax)
  if (call.request.body.length > bytesMax) {
    throw tooLarge(`Request body too large, max size: ${bytesMax} bytes. See limits.txn_max_req_len.`)
  }
  const body = bodyOf(call.request)
  const count = body.operations.length + body.errors.length
  if (count > operationsMax) {
    throw tooLarge(`Transaction contains too many operations (${count} > ${operationsMax})`)
  }
  const isLarge = (operation: Operation): boolean =>
    operation.on === 'key' && operation.value.length > kvValueBytesMax
  const large = body.operations.find(isLarge)
  if (large?.on !== 'key') return body
  const { key, value } = large
  throw tooLarge(
    `Value for key ${JSON.stringify(key)} is too large (${value.length} > ${kvValueBytesMax} bytes)`,
  )
}

const tooLarge = (reason: string): Error => failure('api.too-large', { reason })

async function replyWith(
  outcome: TransactionOutcome,
  { request, rights }: Call,
  { datacenter, tail = '' }: { readonly datacenter: string; readonly tail?: string },
): Promise<ApiReply> {
  if ('errors' in outcome) {
    const headers = { 'Content-Type': 'application/json' }
    const errors = outcome.errors.map(({ at, reason }) => ({ OpIndex: at, What: reason }))
    const body = Buffer.from(`{"Results":null,"Errors":${JSON.stringify(errors)}${tail}}`)
    return { status: 409, headers, body }
  }
  const text = (row: OperationRow): string | undefined =>
    isRowShown(rights, row) ? rowText(row, datacenter, request.namespace) : undefined
  const { rows: found } = outcome
  const rows = await (areShort(found) ? encodeRows(found, text) : encodePages(pagesOf(found), text))
  return encodedReply(request, enclosed('{"Results":', rows, `,"Errors":null${tail}}`), {})
}

type Rows = readonly (OperationRow | KeyTree)[]

const areShort = (rows: Rows): rows is readonly OperationRow[] => !rows.some((row) => 'tree' in row)

function pagesOf(rows: Rows): Iterable<readonly OperationRow[]> {
  const read = function* (): Generator<readonly OperationRow[]> {
    for (const row of rows) {
      if (!('tree' in row)) yield [row]
      else for (const page of row.tree) yield page.map((key) => ({ key }))
    }
  }
  return { [Symbol.iterator]: read }
}

function rowText(row: OperationRow, datacenter: string, namespace: string): string {
  if ('key' in row) return `{"KV":${kvText(row.key, namespace)}}`
  if ('node' in row) return JSON.stringify({ Node: nodeJson(row.node, datacenter) })
  if ('service' in row)
    return JSON.stringify({ Service: withNamespace(nodeServiceJson(row.service), namespace) })
  const { check } = row
  // Only here, a missing list of tags shows that the check has no service.
  const tags = check.serviceId === '' && { ServiceTags: null }
  return JSON.stringify({ Check: withNamespace({ ...checkJson(check), ...tags }, namespace) })
}
