/** Errors that explain what to do about an unusable log. */
import { isOverQuota } from '../../system/files/disk-space.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import { systemShortage, withDamage, withShortage } from '../store-errors.ts'

export function unusable(folder: string, reason: string, remedy: string): RegistryError {
  return failure('raft.log-unusable', { folder, reason, remedy })
}

export function damaged(folder: string, reason: string): RegistryError {
  const remedy =
    'if the other servers have a leader without this one, move its data directory aside and let it join again; ' +
    'otherwise keep the directory, which may be the only copy, and see "Damaged files" in docs/recovery.md'
  return withDamage(unusable(folder, reason, remedy), reason)
}

export function unknownEntryType(folder: string): RegistryError {
  const reason = 'it contains entries of a type that this version does not support'
  return unusable(folder, reason, 'use the version that wrote it')
}

/** For errors of the system and of LevelDB. `level` puts LevelDB's own error into `cause`. */
export function explained(folder: string, error: Error): RegistryError {
  const reason = (error.cause ?? error) as NodeJS.ErrnoException
  const { code } = reason
  const message = isOverQuota(reason) ? 'the disk quota is exhausted' : reason.message
  if (code === 'LEVEL_LOCKED') {
    const remedy = 'stop that process, or choose another data directory'
    return unusable(folder, 'another process is using it', remedy)
  }
  if (code === 'LEVEL_CORRUPTION') return damaged(folder, message)
  if (code === 'ENOSPC' || isOverQuota(reason) || message.includes('No space left')) {
    return unusable(folder, message, 'free some disk space, then restart this server; no data was lost')
  }
  return unusable(
    folder,
    message,
    'check that the directory is readable and writable, and that the disk works',
  )
}

/** For a write that can be retried if it only lacked disk space or a file descriptor. */
export function explainedForRetry(folder: string, error: Error): RegistryError {
  const shortage = systemShortage(error)
  if (shortage === undefined) return explained(folder, error)
  const reason = isOverQuota(error) ? 'the disk quota is exhausted' : error.message
  const remedy =
    shortage === 'disk-full' ? 'free some disk space' : 'raise the open file limit (LimitNOFILE, ulimit -n)'
  return withShortage(unusable(folder, reason, `${remedy}; this server resumes automatically`), shortage)
}
