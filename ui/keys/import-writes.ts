/**
 * Writes the keys of an import. This may take several requests, so the agent first validates each in a dry run that cannot succeed. After
 * that, only an outage or a concurrent write can interrupt the import.
 */
import { Conflict, send } from '../data/client.ts'
import { request } from '../data/request.ts'
import { stringifyWithFlags } from '../parts/exact-flags.ts'
import { say } from '../parts/language.tsx'
import { bytesOf } from './value.tsx'

export interface Write {
  readonly Key: string
  readonly Flags: string
  readonly Value: string
  /** It replaces only the version with this index. */
  readonly Index: number
  readonly Expire?: string
}

/** What one transaction may contain. */
const operationsMax = 127
const bytesMax = 400_000
/** No key has this version. */
const impossibleIndex = Number.MAX_SAFE_INTEGER

export async function writeAll(writes: readonly Write[]): Promise<void> {
  const batches = batchesOf(writes)
  let count = 0
  try {
    if (batches.length > 1) for (const batch of batches) await write(batch, { isTrial: true })
    for (const batch of batches) {
      await write(batch, { isTrial: false })
      count += batch.length
    }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    const message = count === 0 ? reason : say('importInterrupted', { reason, count, all: writes.length })
    throw count === 0 ? error : new Error(message, { cause: error })
  }
}

/** A transaction cannot set an expiry, so such a write fits into none. */
const sizeOf = (write: Write): number =>
  write.Expire === undefined ? new Blob([JSON.stringify(write)]).size : Infinity

function batchesOf(writes: readonly Write[]): Write[][] {
  const batches: Write[][] = []
  let bytes = Infinity
  for (const each of writes) {
    const size = sizeOf(each)
    if (bytes + size > bytesMax || batches.at(-1)?.length === operationsMax) {
      batches.push([])
      bytes = 0
    }
    batches.at(-1)?.push(each)
    bytes += size
  }
  return batches
}

async function write(batch: readonly Write[], { isTrial }: { isTrial: boolean }): Promise<void> {
  const [first] = batch
  if (!first) return
  if (sizeOf(first) > bytesMax) return writeAlone(first, isTrial)
  const guard = isTrial ? [{ Verb: 'check-index', Key: first.Key, Index: impossibleIndex }] : []
  const operations = [...batch.map((each) => ({ Verb: 'cas', ...each })), ...guard]
  try {
    await send(request('PUT /v1/txn', { rawBody: stringifyWithFlags(operations.map((KV) => ({ KV }))) }))
  } catch (error) {
    if (!(error instanceof Conflict)) throw error
    const { Errors: errors }: { Errors: { OpIndex: number; What: string }[] } = JSON.parse(error.answer)
    for (const { OpIndex, What } of errors) if (batch[OpIndex]) throw refusal(batch[OpIndex], What)
    if (!isTrial) throw error
  }
}

/** In Base64, the largest values do not fit into a transaction. */
async function writeAlone(large: Write, isTrial: boolean): Promise<void> {
  const query = { flags: large.Flags, cas: isTrial ? impossibleIndex : large.Index, expire: large.Expire }
  const put = request('PUT /v1/kv/{key}', { path: { key: large.Key }, query, rawBody: bytesOf(large) })
  const isWritten = await send(put).catch((error: Error) => {
    error.message = say('isNow', { name: large.Key, state: error.message })
    throw error
  })
  if (!isWritten && !isTrial) throw new Error(say('importOvertaken', { key: large.Key }))
}

const refusal = ({ Key: key }: Write, reason: string): Error =>
  new Error(say('importRefused', { key, reason }))
