/**
 * A server whose whole `raft` directory is gone looks like a new one, but the others still count on its votes and acknowledgements. A
 * marker file beside the directory therefore names the node that has had a log.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { failure } from '../../base/failure.ts'
import { replaceFile } from '../../system/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'

interface Owner {
  readonly dataDir: string
  readonly nodeId: string
}

const markerIn = (dataDir: string): string => join(dataDir, 'raft-owner')

function hasHadLog({ dataDir, nodeId }: Owner): boolean {
  const marker = markerIn(dataDir)
  return existsSync(marker) && readFileSync(marker, 'utf8').trim() === nodeId
}

/** Throws if this node has had a log of which nothing is left. `isAlone`: it would form a new cluster by itself. */
export function refuseLostLog(owner: Owner, isAlone: boolean): void {
  const folder = join(owner.dataDir, 'raft')
  // If any of these files exists, the log detects by itself what is missing.
  if (['CURRENT', 'metadata'].some((name) => existsSync(join(folder, name))) || !hasHadLog(owner)) return
  const reason = 'its files are missing'
  if (!isAlone) throw failure('raft.identity-lost', { folder, reason })
  const remedy =
    'restore the data directory from a backup, or move it aside to start as a new server without data'
  throw failure('raft.log-unusable', { folder, reason, remedy })
}

/** Call once the log exists. A full disk must not prevent the start, so the next one tries again. */
export async function markLog(owner: Owner, log: Logger): Promise<void> {
  if (hasHadLog(owner)) return
  await replaceFile(markerIn(owner.dataDir), owner.nodeId).catch((error: unknown) =>
    log.warn('could not write raft-owner in the data directory; check the disk', { error: String(error) }),
  )
}
