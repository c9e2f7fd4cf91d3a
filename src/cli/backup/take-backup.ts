import { addAbortSignal, Readable } from 'node:stream'
import { locate } from '../../../sdk/src/transport/request.ts'
import { openArchive } from '../../archive/read-archive.ts'
import type { AgentApi } from '../agent-api.ts'
import { CountedStream } from './counted-stream.ts'
import { encrypt, readable, type Bytes } from '../../archive/encryption.ts'
import { nameAt, newestFirst, timeOf, type BackupStore } from './store.ts'

export interface BackupPlan {
  readonly api: AgentApi
  readonly store: BackupStore
  /** Encrypts the backups. */
  readonly key: string | undefined
  /** How many backups to keep; 0 keeps all. */
  readonly retain: number
}

export interface Backup {
  readonly name: string
  readonly takenMs: number
  /** The backup contains the state after this entry of the Raft log. */
  readonly index: number
  /** The size of the backup in the store. */
  readonly bytes: number
}

/** The backup is in the store and may well be good, but it could not be read back. */
export class UnverifiedBackup extends Error {}

/** A failure to read the backup, which does not imply that it is damaged. */
class ReadFailure extends Error {}

/** A store retries its own requests, but cannot retry a download that has begun. */
const downloadsMax = 3

/** Saves the state of the cluster and verifies the backup. Removes it only if it was read completely and is wrong. */
export async function takeBackup({ api, store, key }: BackupPlan, signal: AbortSignal): Promise<Backup> {
  const [newest = ''] = newestFirst(await store.list(signal))
  // Even if the clock was set back, the new backup must sort as the newest, or it would be removed first.
  const name = nameAt(Math.max(Date.now(), (timeOf(newest) ?? 0) + 1))
  const { body } = await api.transfer(locate('GET /v1/snapshot'))
  const plain = Readable.toWeb(addAbortSignal(signal, body)) as Bytes
  const written = new CountedStream(key === undefined ? plain : await encrypt(plain, key))
  await store.write(name, written.stream, signal).finally(() => written.cancel())
  try {
    return await verifyBackup({ store, key }, { name, bytes: written.bytes }, signal)
  } catch (error) {
    const { message } = error as Error
    if (error instanceof ReadFailure) {
      throw new UnverifiedBackup(`${name} was saved and is kept, but cannot be read to verify it: ${message}`)
    }
    await store.remove(name, signal).catch(() => {})
    throw new Error(`the backup is damaged: ${message}`, { cause: error })
  }
}

/** Reads a backup in the same way as a restore. `bytes`: a download that is shorter is incomplete. */
async function verifyBackup(
  { store, key }: Pick<BackupPlan, 'store' | 'key'>,
  { name, bytes }: Pick<Backup, 'name' | 'bytes'>,
  signal: AbortSignal,
): Promise<Backup> {
  for (let count = 1; ; count += 1) {
    const stream = await store.read(name, signal).catch(({ message }: Error) => {
      throw new ReadFailure(message)
    })
    const download = new CountedStream(stream.pipeThrough(new TransformStream(), { signal }))
    try {
      const index = await indexOf(download.stream, key)
      return { name, takenMs: Math.min(timeOf(name) ?? 0, Date.now()), index, bytes: download.bytes }
    } catch (error) {
      const problem = await download.drain().then(
        () => (download.bytes < bytes ? `got ${download.bytes} of ${bytes} bytes` : undefined),
        ({ message }: Error) => `the download was interrupted: ${message}`,
      )
      if (problem === undefined) throw error
      if (count === downloadsMax || signal.aborted) throw new ReadFailure(problem)
    } finally {
      await download.cancel()
    }
  }
}

/** Rejects unless the whole archive is valid. */
async function indexOf(backup: Bytes, key: string | undefined): Promise<number> {
  const plain = await readable(backup, key)
  const { meta, state } = await openArchive(Readable.fromWeb(plain) as AsyncIterable<Buffer>)
  for await (const _ of state);
  return meta.Index
}

/** The newest backup in the store, unless it is damaged or encrypted with another key. */
export async function lastGoodBackup(plan: BackupPlan, signal: AbortSignal): Promise<Backup | undefined> {
  const [name] = newestFirst(await plan.store.list(signal))
  return name === undefined
    ? undefined
    : verifyBackup(plan, { name, bytes: 0 }, signal).catch(() => undefined)
}

/** Removes the oldest backups above the number to keep. */
export async function removeOldBackups({ store, retain }: BackupPlan, signal: AbortSignal): Promise<void> {
  if (retain === 0) return
  for (const name of newestFirst(await store.list(signal)).slice(retain)) await store.remove(name, signal)
}
