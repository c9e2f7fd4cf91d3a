import type { Bytes } from '../../archive/encryption.ts'

/** Where backups are stored. All methods reject with a reason. */
export interface BackupStore {
  /** For messages: `/var/backups` or `s3://backups/consul-snapshot`. */
  readonly place: string
  /** Names of all backups, in any order. */
  list(signal: AbortSignal): Promise<readonly string[]>
  /** Readers never see a part of a backup. */
  write(name: string, content: Bytes, signal: AbortSignal): Promise<void>
  read(name: string, signal: AbortSignal): Promise<Bytes>
  remove(name: string, signal: AbortSignal): Promise<void>
}

/** Names contain the time in nanoseconds, as with Consul's snapshot agent. */
const pattern = /^consul-(\d{13})\d{6}\.snap$/

export function nameAt(timeMs: number): string {
  return `consul-${Math.trunc(timeMs)}000000.snap`
}

/** Undefined if it is not the name of a backup. */
export function timeOf(name: string): number | undefined {
  const digits = pattern.exec(name)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** Drops names that are not backups, and sorts the rest newest first. */
export function newestFirst(names: readonly string[]): readonly string[] {
  return names.filter((name) => timeOf(name) !== undefined).toSorted((a, b) => (a < b ? 1 : -1))
}
