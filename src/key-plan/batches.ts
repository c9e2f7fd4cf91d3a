/** Divides edits into requests, and writes their transactions. */
import { bytesOf } from './content.ts'
import type { Edit } from './plan.ts'

export const operationsMax = 128
const bytesMax = 524_288
/** The JSON of an operation without its key and value, with the longest flags and index. */
const overheadBytes = 96
/** No key has this `ModifyIndex`, so a request that expects it is checked but never applied. */
export const impossibleIndex = Number.MAX_SAFE_INTEGER

const checkBytes = ({ key }: Edit): number => overheadBytes + bytesOf(JSON.stringify(key)).length

function sizeOf(edit: Edit): number {
  if (!edit.after) return 2 * checkBytes(edit)
  // A transaction cannot set an expiry.
  if (edit.after.expire !== undefined) return Infinity
  return checkBytes(edit) + 4 * Math.ceil(edit.after.value.length / 3)
}

/** Such an edit is a batch of its own, and is written with `PUT ?cas`. */
export const fitsNoTransaction = (edit: Edit): boolean => checkBytes(edit) + sizeOf(edit) > bytesMax

/** Writes come before deletions, so that readers never miss a renamed key. Several batches leave room for a trial's check. */
export function batches(edits: readonly Edit[], max = operationsMax): Edit[][] {
  const lengthMax = edits.length > max ? max - 1 : max
  const all: Edit[][] = []
  let bytes = Infinity
  for (const edit of [...edits.filter(({ after }) => after), ...edits.filter(({ after }) => !after)]) {
    const size = sizeOf(edit)
    if (bytes + size > bytesMax || all.at(-1)?.length === lengthMax) {
      all.push([])
      bytes = checkBytes(edit)
    }
    all.at(-1)?.push(edit)
    bytes += size
  }
  return all
}

/** Whether the edits are one request that has room to check all its deletions. */
export function isFullyGuarded(edits: readonly Edit[]): boolean {
  return (
    edits.length + edits.filter(({ after }) => !after).length <= operationsMax && batches(edits).length === 1
  )
}

export interface Operation {
  readonly key: string
  readonly json: string
}

export function operationsOf(batch: readonly Edit[], isTrial: boolean, max = operationsMax): Operation[] {
  const writes = batch.map(({ key, index, after }) =>
    after
      ? operation('cas', key, index, `,"Flags":${after.flags},"Value":"${after.value.toBase64()}"`)
      : operation('delete-cas', key, index),
  )
  if (isTrial) return [...writes, operation('check-index', (batch[0] as Edit).key, impossibleIndex)]
  // `delete-cas` succeeds if somebody else has just deleted the key. A rollback would then bring back what they
  // deleted. So the spare operations check that these keys still exist.
  const checked = batch.filter(({ after }) => !after).slice(0, max - batch.length)
  return [...checked.map(({ key, index }) => operation('check-index', key, index)), ...writes]
}

function operation(verb: string, key: string, index: number, rest = ''): Operation {
  return { key, json: `{"KV":{"Verb":"${verb}","Key":${JSON.stringify(key)},"Index":${index}${rest}}}` }
}
