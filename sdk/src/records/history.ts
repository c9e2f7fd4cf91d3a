import type { Status } from './catalog.ts'

/** Empty for a check, instance or node that does not exist. */
export type HistoryStatus = Status | 'maintenance' | ''

/** An entry in the history of health. Only in Proconsul. */
export interface HealthChange {
  /** Grows by one with each entry. Pass it as `after` or `before` to continue. */
  readonly ID: number
  /** Entries that one write has caused share it. */
  readonly Index: number
  readonly Time: string
  readonly Kind: 'check' | 'node' | 'maintenance' | 'registration' | 'deregistration'
  readonly Node: string
  /** Empty for an entry about the node itself. */
  readonly ServiceID: string
  readonly ServiceName: string
  readonly CheckID: string
  readonly CheckName: string
  /** The status of the check. Without a check, the status of the instance or node. */
  readonly From: HistoryStatus
  readonly To: HistoryStatus
  readonly Output: string
  /** The status of the whole instance or node. */
  readonly StatusBefore: HistoryStatus
  readonly Status: HistoryStatus
  /** The check belongs to the node, and has changed the status of this instance. */
  readonly Inherited: boolean
}

export interface StatusSince {
  readonly Status: Exclude<HistoryStatus, ''>
  readonly Since: string
  /** False if the status is older than the history. */
  readonly SinceIsExact: boolean
}

/** The status and the last day of a service, an instance or a node. Only in Proconsul. */
export interface HealthTimeline extends StatusSince {
  readonly Node: string
  readonly ServiceID: string
  readonly ServiceName: string
  /** The first letter of the worst status in each of the last 96 quarters of an hour, or `-`. */
  readonly Strip: string
  readonly Checks: readonly (StatusSince & { readonly CheckID: string })[]
}
