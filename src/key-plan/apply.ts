/** Writes a plan with check-and-set, and finds out what became of it. */
import { locate, type Located } from '../../sdk/src/transport/request.ts'
import { expiryGuard } from '../domain/key-expiry.ts'
import { parseExact } from '../formats/exact-json.ts'
import { fitsNoTransaction, impossibleIndex, operationsMax, operationsOf } from './batches.ts'
import { isSame, storedKeyOf, type Content, type KeyJson, type StoredKey } from './content.ts'
import type { Edit } from './plan.ts'

export interface KeyRequest<Json = unknown> extends Located<Json> {
  readonly body?: string | Uint8Array
}

export interface KeyReply {
  readonly status: number
  readonly text: string
  /** `X-Consul-Index`. */
  readonly index?: number | undefined
}

/** Resolves with any status, and rejects if there is no reply. It must never repeat a `PUT`. */
export type Send = (request: KeyRequest) => Promise<KeyReply>

export interface Applied {
  readonly edits: readonly Edit[]
  /** The number of the change. Undefined if the reply did not have it, and the keys no longer show it. */
  readonly index: number | undefined
}

export interface Failure {
  /** After `unknown`, the batch may have been written, or may still be. After the others, it has not. */
  readonly kind: 'conflict' | 'refused' | 'unknown'
  /** The keys at fault, if they are known. */
  readonly keys: readonly string[]
  readonly reason: string
}

export interface Outcome {
  readonly applied: readonly Applied[]
  readonly failure?: Failure
}

/** Never rejects. Several batches get a trial run first, so that only an outage or a concurrent write leaves them half done. */
export async function apply(
  batches: readonly (readonly Edit[])[],
  send: Send,
  max = operationsMax,
): Promise<Outcome> {
  const applied: Applied[] = []
  for (const batch of batches.length > 1 ? batches : []) {
    const failure = await tryOut(batch, send, max)
    // A trial run writes nothing, even if its reply is lost.
    if (failure)
      return { applied, failure: failure.kind === 'unknown' ? { ...failure, kind: 'refused' } : failure }
  }
  for (const edits of batches) {
    const { failure, index } = await settle(await attempt(edits, send, false, max), edits, send)
    if (failure) return { applied, failure }
    applied.push({ edits, index })
  }
  return { applied }
}

/** Lets the servers check a batch without writing it. */
export async function tryOut(
  batch: readonly Edit[],
  send: Send,
  max = operationsMax,
): Promise<Failure | undefined> {
  return (await attempt(batch, send, true, max)).failure
}

/** Reads the keys if the reply leaves open whether they were written, or as which change. */
async function settle(reply: Attempt, edits: readonly Edit[], send: Send): Promise<Attempt> {
  const { failure, index } = reply
  if (index !== undefined || failure?.kind === 'refused') return reply
  const found = await readBack(edits, send).catch(() => undefined)
  if (!failure) return { index: found?.index }
  if (failure.kind === 'conflict') return settleConflict(failure, edits, found)
  // The reply was lost, as in an election. If the keys match, the write has arrived. If they do not, it may
  // still be in a log, and be applied later.
  return found?.differing.length === 0 ? { index: found.index } : reply
}

/**
 * A proxy that loses a reply may repeat the request, which then conflicts with its own first attempt. Reporting
 * that nothing was written would leave the change in place, unwatched and without an undo.
 */
function settleConflict(failure: Failure, edits: readonly Edit[], found: ReadBack | undefined): Attempt {
  const unknown = (reason: string): Attempt => ({ failure: { ...failure, kind: 'unknown', reason } })
  if (!found)
    return unknown('it met a conflict, perhaps with its own repetition, and the keys could not be read back')
  if (found.differing.length > 0) return { failure }
  // All deletions look alike, and a rollback must not bring back what somebody else has deleted.
  if (!edits.some(({ after }) => after))
    return unknown('the keys are gone, but somebody else may have deleted them')
  // One transaction leaves one index. Several show that others wrote the same values.
  return found.index === undefined ? { failure } : { index: found.index }
}

interface Attempt {
  readonly failure?: Failure
  readonly index?: number | undefined
}

async function attempt(batch: readonly Edit[], send: Send, isTrial: boolean, max: number): Promise<Attempt> {
  const first = batch[0] as Edit
  try {
    if (first.after && fitsNoTransaction(first)) return await put(first, first.after, send, isTrial)
    return await transact(batch, send, isTrial, max)
  } catch (error) {
    return { failure: { kind: 'unknown', keys: [], reason: (error as Error).message } }
  }
}

interface TransactionJson {
  readonly Results: readonly { readonly KV: KeyJson }[] | null
  readonly Errors: readonly { readonly OpIndex: number; readonly What: string }[]
}

/** The errors of operations have no codes. These texts are Consul's, and so cannot change. */
const staleIndex = /^failed (?:to (?:set|delete) key .*index is stale$|index check|to check index)/s

async function transact(batch: readonly Edit[], send: Send, isTrial: boolean, max: number): Promise<Attempt> {
  const operations = operationsOf(batch, isTrial, max)
  const body = `[${operations.map(({ json }) => json).join(',')}]`
  const reply = await send({ ...locate('PUT /v1/txn'), body })
  if (reply.status !== 200 && reply.status !== 409) return { failure: failureOf(reply, []) }
  const { Results, Errors } = JSON.parse(reply.text) as TransactionJson
  const written = batch.find(({ after }) => after)?.key
  if (reply.status === 200) return { index: Results?.find(({ KV }) => KV.Key === written)?.KV.ModifyIndex }
  const errors = Errors.filter(({ OpIndex }) => !isTrial || OpIndex < batch.length)
  if (isTrial && errors.length === 0) return {}
  const keys = [...new Set(errors.flatMap(({ OpIndex }) => operations[OpIndex]?.key ?? []))]
  const refusal = errors.find(({ What }) => !staleIndex.test(What))
  return { failure: { kind: refusal ? 'refused' : 'conflict', keys, reason: refusal?.What ?? '' } }
}

async function put(
  { key, index }: Edit,
  { value, flags, expire }: Content,
  send: Send,
  isTrial: boolean,
): Promise<Attempt> {
  const query = {
    cas: isTrial ? impossibleIndex : index,
    flags: expire === undefined ? flags : [expiryGuard, flags],
    expire,
  }
  const reply = await send({ ...locate('PUT /v1/kv/{key}', { path: { key }, query }), body: value })
  if (reply.status !== 200) return { failure: failureOf(reply, [key]) }
  return isTrial || JSON.parse(reply.text) === true
    ? {}
    : { failure: { kind: 'conflict', keys: [key], reason: '' } }
}

/** 507 is the quota. Any other server error may come from a leader that lost its office with the write in its log. */
function failureOf({ status, text }: KeyReply, keys: readonly string[]): Failure {
  const isRefusal = (status >= 300 && status < 500 && status !== 408) || status === 507
  return {
    kind: isRefusal ? 'refused' : 'unknown',
    keys,
    reason: `status ${status} (${text.trim().slice(0, 300)})`,
  }
}

export interface ReadBack {
  /** The keys that do not contain what the edits wrote. */
  readonly differing: readonly string[]
  /** Of the one change that made them all as they are. */
  readonly index: number | undefined
}

/** Rejects if a key cannot be read. */
export async function readBack(edits: readonly Edit[], send: Send): Promise<ReadBack> {
  const hasWrites = edits.some(({ after }) => after)
  const differing: string[] = []
  const indexes = new Set<number | undefined>()
  for (const { key, after } of edits) {
    const reply = await send(locate('GET /v1/kv/{key}', { path: { key }, query: { consistent: true } }))
    const stored = storedIn(reply)
    if (!isSame(stored, after)) differing.push(key)
    if (stored) indexes.add(stored.isLocked ? undefined : stored.index)
    // The index of a missing key is that of its deletion.
    else if (!hasWrites) indexes.add(reply.index)
  }
  return { differing, index: differing.length === 0 && indexes.size === 1 ? [...indexes][0] : undefined }
}

function storedIn(reply: KeyReply): StoredKey | undefined {
  if (reply.status === 200) return storedKeyOf((parseExact(reply.text) as [KeyJson])[0])
  if (reply.status === 404 && reply.index !== undefined) return undefined
  throw new Error(failureOf(reply, []).reason)
}
