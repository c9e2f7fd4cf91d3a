/** A KV record as JSON. Written by hand, because this keeps flags exact up to 2^64 - 1 and is several times faster. */
import { formatDurationMs } from '../base/duration.ts'
import { defaultNamespace } from '../domain/namespace.ts'
import { authorJson } from '../state/author.ts'
import type { KeyVersion } from '../state/reader.ts'
import type { KvRecord } from '../state/records.ts'

export function kvText(
  { key, value, flags, lockIndex, session, expireMs, createIndex, modifyIndex }: KvRecord,
  namespace = defaultNamespace,
): string {
  const shownNamespace = namespace === defaultNamespace ? '' : `"Namespace":"${namespace}",`
  const shownValue = value ? `"${value.toString('base64')}"` : 'null'
  const shownSession = session === undefined ? '' : `"Session":${JSON.stringify(session)},`
  const shownExpiry = expireMs === undefined ? '' : `"Expire":"${formatDurationMs(expireMs)}",`
  return (
    `{"LockIndex":${lockIndex},"Key":${JSON.stringify(key)},"Flags":${flags},"Value":${shownValue},` +
    `${shownSession}${shownExpiry}${shownNamespace}"CreateIndex":${createIndex},"ModifyIndex":${modifyIndex}}`
  )
}

/** A version of a key. Consul does not have them. */
export function versionText(version: KeyVersion): string {
  const { value, flags, index, writtenAt, author, isDeletion, lockedAt, wasHeld } = version
  const time = writtenAt > 0 ? timeText(writtenAt) : 'null'
  const shownValue = value ? `"${value.toString('base64')}"` : 'null'
  const shownLock = lockedAt === undefined ? '' : `,"LockedAt":${timeText(lockedAt)}`
  const shownHolder = wasHeld === undefined ? '' : `,"WasHeld":${wasHeld}`
  const shownAuthor = author === undefined ? '' : `,"Author":${JSON.stringify(authorJson(author))}`
  return `{"ModifyIndex":${index},"Time":${time},"Deleted":${isDeletion},"Flags":${flags},"Value":${shownValue}${shownLock}${shownHolder}${shownAuthor}}`
}

const timeText = (seconds: number): string => `"${timeOfSeconds(seconds)}"`

/** Formats seconds since 1970 as RFC 3339. */
export function timeOfSeconds(seconds: number): string {
  return new Date(seconds * 1_000).toISOString().replace('.000Z', 'Z')
}
