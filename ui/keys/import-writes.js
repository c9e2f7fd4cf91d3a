/**
 * Writes the keys of an import. This may take several requests, so the agent first validates each in a dry run that cannot succeed. After
 * that, only an outage or a concurrent write can interrupt the import.
 */
import { stringifyWithFlags } from '../parts/exact-flags.ts'
import { say } from '../parts/language.js'
import { Conflict, change, send } from '../parts/live.js'
import { keyPath } from './drafts.js'
import { bytesOf } from './value.js'

/** @typedef {{ Key: string, Flags: string, Value: string, Index: number, Expire?: string }} Write replaces only the version with this index */

/** What one transaction may contain. */
const operationsMax = 127
const bytesMax = 400_000
/** No key has this version. */
const impossibleIndex = Number.MAX_SAFE_INTEGER

/** @param {readonly Write[]} writes */
export async function writeAll(writes) {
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

/** A transaction cannot set an expiry, so such a write fits into none. @param {Write} write */
const sizeOf = (write) => (write.Expire === undefined ? new Blob([JSON.stringify(write)]).size : Infinity)

/** @param {readonly Write[]} writes */
function batchesOf(writes) {
  /** @type {Write[][]} */
  const batches = []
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

/** @param {readonly Write[]} batch @param {{ isTrial: boolean }} mode */
async function write(batch, { isTrial }) {
  const [first] = batch
  if (!first) return
  if (sizeOf(first) > bytesMax) return writeAlone(first, isTrial)
  const guard = isTrial ? [{ Verb: 'check-index', Key: first.Key, Index: impossibleIndex }] : []
  const operations = [...batch.map((each) => ({ Verb: 'cas', ...each })), ...guard]
  try {
    await send('PUT', '/v1/txn', stringifyWithFlags(operations.map((KV) => ({ KV }))))
  } catch (error) {
    if (!(error instanceof Conflict)) throw error
    /** @type {{ Errors: { OpIndex: number, What: string }[] }} */
    const { Errors: errors } = JSON.parse(error.answer)
    for (const { OpIndex, What } of errors) if (batch[OpIndex]) throw refusal(batch[OpIndex], What)
    if (!isTrial) throw error
  }
}

/** In Base64, the largest values do not fit into a transaction. @param {Write} large @param {boolean} isTrial */
async function writeAlone(large, isTrial) {
  const expiry = large.Expire === undefined ? '' : `&expire=${encodeURIComponent(large.Expire)}`
  const path = `${keyPath(large.Key)}?flags=${large.Flags}&cas=${isTrial ? impossibleIndex : large.Index}${expiry}`
  const isWritten = await change('PUT', path, bytesOf(large)).catch((/** @type {Error} */ error) => {
    error.message = say('isNow', { name: large.Key, state: error.message })
    throw error
  })
  if (!isWritten && !isTrial) throw new Error(say('importOvertaken', { key: large.Key }))
}

/** @param {Write} write @param {string} reason */
const refusal = ({ Key: key }, reason) => new Error(say('importRefused', { key, reason }))
