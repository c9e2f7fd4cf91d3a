import type { Status } from './catalog.ts'

/** Empty for a check, instance or node that does not exist. */
export type HistoryStatus = Status | 'starting' | 'maintenance' | ''

export type ServiceState = 'passing' | 'starting' | 'degraded' | 'down' | 'gone' | 'flapping' | 'maintenance'

/** Why an instance left. `stopped` is a graceful shutdown. */
export type EndCause = 'crashed' | 'failing' | 'node-failed' | 'stopped'

/** An entry in the health history. Only in Proconsul. */
export interface HealthChange {
  /** Grows by one with each entry. Pass it as `after` or `before` to continue. */
  readonly ID: number
  /** Entries caused by the same write share an index. */
  readonly Index: number
  readonly Time: string
  /** The last four only come with the option `states`. */
  readonly Kind:
    | 'check'
    | 'node'
    | 'maintenance'
    | 'registration'
    | 'deregistration'
    | 'gone'
    | 'dismissal'
    | 'flapping'
    | 'steady'
  /** Empty for an entry about a whole service. */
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
  readonly Cause: EndCause | ''
  readonly ExitCode?: number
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
  /** The first letter of the worst status in each of the last 96 15-minute slots, or `-`. */
  readonly Strip: string
  readonly Checks: readonly (StatusSince & { readonly CheckID: string })[]
  /** For an instance or a node, its status or `flapping`. */
  readonly State: ServiceState | StatusSince['Status']
  readonly StateSince: string
  /** Only for a service in an outage. */
  readonly OutageSince?: string
  /** Only for a service or a node that fails: when that began, however its state has changed since. */
  readonly IncidentSince?: string
  /** Only for a service. Instances that pass or have a warning are healthy. */
  readonly Instances?: Readonly<
    Record<'Total' | 'Healthy' | 'Passing' | 'Warning' | 'Critical' | 'Starting' | 'Maintenance', number>
  >
}

/** A service whose last instance has crashed or left while it failed. Only in Proconsul. */
export interface GoneService extends Omit<HealthTimeline, 'Status'> {
  readonly Status: ''
  readonly Gone: {
    readonly Time: string
    readonly Node: string
    readonly ServiceID: string
    readonly Cause: EndCause
    readonly ExitCode?: number
    readonly Output: string
  }
}

/** A write that can move traffic. Fields that do not apply to its kind are empty. Only in Proconsul. */
export interface TrafficChange {
  readonly Index: number
  readonly Time: string
  readonly Kind: 'intention' | 'entry' | 'override' | 'restore'
  readonly Action: 'created' | 'changed' | 'deleted' | 'expired'
  /** The name of the config entry, the intention's destination, or the override's service. */
  readonly Name: string
  readonly EntryKind: string
  /** The caller in an intention. */
  readonly Source: string
  readonly Node: string
  readonly ServiceID: string
  /** The fields of the entry that differ, or the one part of the override. */
  readonly Fields: readonly string[]
  /** The verdict of an intention, the shares of a splitter, or the value of an override. */
  readonly From: string
  readonly To: string
  readonly Reason: string
  /** Requires ACLs and `acl:read`. */
  readonly Author?: { readonly AccessorID: string; readonly Description: string }
}
