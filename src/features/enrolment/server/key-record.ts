/**
 * `cluster-key.json` records which keys a server's data depends on. So a server refuses a wrong key file at its start or reload,
 * before it could lock out its hosts.
 */
import { failure } from '../../../base/failure.ts'
import { keyRecordFile, readJson } from '../files.ts'

/** Fingerprints. */
export interface KeyRecord {
  /** The gossip keys are derived from these, the primary one from the first. */
  readonly needed: readonly string[]
  readonly replaced: readonly string[]
}

export const readKeyRecord = (dataDir: string): KeyRecord | undefined =>
  readJson<KeyRecord>(keyRecordFile(dataDir), 'needed', 'copy it from another server')

/** Throws `agent.cannot-start`. */
export function checkKeys({ needed, replaced }: KeyRecord, given: readonly string[]): void {
  const missing = needed.find((key) => !given.includes(key))
  if (missing)
    throw refusal(
      `this server's cluster uses the key ${missing}, but it was given ${given.join(' and ')}. To replace a key, put the new one above it, ` +
        'and keep both until "proconsul host list" says that the old one may go. If that has happened while this server was off, empty its data directory',
    )
  // Its authority would be certified by the current one, which lets in whoever has stolen it, for good.
  if (replaced.includes(given[0] as string))
    throw refusal(
      `the cluster key ${given[0]} has been replaced, and cannot come first again; put its successor first`,
    )
}

export const openDataRefusal = (dataDir: string): Error =>
  refusal(
    `${dataDir} belongs to a cluster without a cluster key, which cannot be secured in place; remove the key, or see "Replace a whole cluster" in docs/recovery.md`,
  )

const refusal = (reason: string): Error => failure('agent.cannot-start', { reason })
