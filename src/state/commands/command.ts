/**
 * All commands that can be written to the log. A command contains every input: `apply`
 * reads no clock, settings or random numbers.
 */
import type { Ending } from '../../domain/ending.ts'
import type { AccessCommand } from '../access.ts'
import type { Operation, TransactionOutcome } from './operations.ts'
import type { ChangeTableCommand } from '../schema/change-table.ts'
import type { VersionLimits } from '../tables/key-versions.ts'
import type {
  AutopilotData,
  CheckData,
  LockDelay,
  NodeCoordinate,
  NodeData,
  ServiceData,
  SessionData,
} from '../records.ts'

export interface RegisterCommand {
  /** `register-as-sent` if one of the records has the field `asSent`. */
  readonly type: 'register' | 'register-as-sent'
  readonly node: NodeData
  /** Keep an existing node unchanged (`SkipNodeUpdate`). */
  readonly skipNodeUpdate: boolean
  readonly service: ServiceData | undefined
  readonly checks: readonly CheckData[]
  /** The node's agent writes this, and then owns the entries. */
  readonly byAgent?: 'set-tags' | 'keep-tags'
}

/** Marks entries as owned by their node's agent. Unknown IDs are ignored. */
export interface ClaimEntriesCommand {
  readonly type: 'claim-entries'
  readonly node: string
  readonly serviceIds: readonly string[]
  readonly checkIds: readonly string[]
}

/**
 * Removes a service if `serviceId` is set, else a check if `checkId`
 * is set, else the node with everything on it.
 */
export interface DeregisterCommand {
  readonly type: 'deregister' | 'deregister-with-cause'
  readonly node: string
  readonly serviceId: string
  readonly checkId: string
  /** In the log, only in `deregister-with-cause`. */
  readonly ending?: Ending
}

export interface KvSetCommand {
  readonly type: 'kv-set'
  readonly key: string
  readonly value: Buffer
  readonly flags: number | bigint
  /**
   * Write only if this is the key's ModifyIndex. 0 means that the key
   * must not exist. If undefined, always write.
   */
  readonly cas: number | undefined
}

/** Writes a key that expires. An identical write only restarts its timer. Any other write clears the expiry. */
export interface KvSetExpiringCommand extends Omit<KvSetCommand, 'type'> {
  readonly type: 'kv-set-expiring'
  readonly expireMs: number
}

export type KvWrite = KvSetCommand | KvSetExpiringCommand

/** Deletes the listed keys, unless they have been written since. The leader proposes this based on its clock. */
export interface ExpireKeysCommand {
  readonly type: 'expire-keys'
  readonly keys: readonly (readonly [key: string, renewedAt: number])[]
}

export interface KvDeleteCommand {
  readonly type: 'kv-delete'
  readonly key: string
  /** With `recurse`, deletes every key with this prefix. */
  readonly recurse: boolean
  readonly cas: number | undefined
  /** From format level 11, with `recurse`: deletes nothing if one of the keys was written after this index. */
  readonly upTo?: number
}

/** Deletes like `kv-delete`, and erases the earlier values of those keys, even if they no longer exist. */
export interface KvPurgeCommand extends Pick<KvDeleteCommand, 'key' | 'recurse'> {
  readonly type: 'kv-purge'
}

/**
 * Removes tombstones of keys, services and nodes that were deleted at or before this index.
 * The leader proposes this based on its clock.
 */
export interface ReapTombstonesCommand {
  readonly type: 'reap-tombstones'
  readonly upTo: number
  /** Limit per table, because a few thousand take some milliseconds. The oldest are removed first. */
  readonly atMost: number
}

/** Sets a permanent property of the whole cluster. Only the first value takes effect. */
export interface SetMetadataCommand {
  readonly type: 'set-metadata'
  readonly key:
    | 'cluster-id'
    | 'mesh-root'
    | 'founded-with-vault'
    | 'client-authority'
    | 'quota-floor'
    | 'restored'
    | 'server-secret'
    | 'acl-secondary'
    | `intention-default ${number}`
    | `${'entries' | 'policies' | 'roles' | 'tokens'}-origin ${number}`
    | `initial-token ${string}`
    | `initial-token-deleted ${string}`
  readonly value: string
}

/**
 * From now on, the log and snapshots may use the features of this format level, which every server of
 * the group supports. The level never decreases.
 */
export interface RaiseFormatLevelCommand {
  readonly type: 'raise-format-level'
  readonly level: number
}

/** Settings for the automatic management of the Raft group. */
export interface SetAutopilotCommand {
  readonly type: 'set-autopilot'
  readonly settings: AutopilotData
  /**
   * Write only if this is the ModifyIndex of the settings. 0 means that
   * there must be none. If undefined, always write.
   */
  readonly cas: number | undefined
}

/** How many key versions to keep from now on. */
export interface LimitKeyVersionsCommand {
  readonly type: 'limit-key-versions'
  readonly limits: VersionLimits
}

/** Network coordinates of nodes. Nodes that are not in the catalog are ignored. */
export interface SetCoordinatesCommand {
  readonly type: 'set-coordinates'
  readonly coordinates: readonly NodeCoordinate[]
}

export interface CreateSessionCommand {
  readonly type: 'create-session'
  readonly session: SessionData
}

/** Ends sessions, and releases or deletes the keys that they hold. Unknown sessions are ignored. */
export interface EndSessionsCommand {
  readonly type: 'end-sessions'
  readonly ids: readonly string[]
}

/** The lock delay of these keys is over. The leader proposes this based on its clock. */
export interface EndLockDelaysCommand {
  readonly type: 'end-lock-delays'
  readonly delays: readonly Pick<LockDelay, 'key' | 'since'>[]
}

/** Changes nothing, and always succeeds. Its entry leaves a receipt. */
export const emptyCommand: EndLockDelaysCommand = { type: 'end-lock-delays', delays: [] }

/** Writes the key if the session can acquire or release its lock. */
export interface KvLockCommand {
  readonly type: 'kv-lock' | 'kv-unlock'
  readonly key: string
  readonly value: Buffer
  readonly flags: number | bigint
  readonly session: string
}

/** Applies all operations in order, or none. */
export interface TransactionCommand {
  readonly type: 'transaction'
  readonly operations: readonly Operation[]
}

export type CoreCommand =
  | RegisterCommand
  | ClaimEntriesCommand
  | DeregisterCommand
  | KvSetCommand
  | KvSetExpiringCommand
  | ExpireKeysCommand
  | KvDeleteCommand
  | KvPurgeCommand
  | ReapTombstonesCommand
  | SetMetadataCommand
  | RaiseFormatLevelCommand
  | SetAutopilotCommand
  | LimitKeyVersionsCommand
  | SetCoordinatesCommand
  | CreateSessionCommand
  | EndSessionsCommand
  | EndLockDelaysCommand
  | KvLockCommand
  | TransactionCommand

/** A feature whose table has a command of its own adds the type here, with `declare module`. */
export interface FeatureCommands {
  readonly access: AccessCommand
}

/** The commands that declared tables apply. */
export type TableCommand = ChangeTableCommand | FeatureCommands[keyof FeatureCommands]

export type Command = CoreCommand | TableCommand

/**
 * `done` is false if a compare-and-set did not match or a lock is held. `refused` contains the error for an
 * invalid request. `outcome` is the result of a transaction.
 */
export type CommandResult =
  | { readonly done: boolean; readonly outcome?: TransactionOutcome }
  | { readonly refused: string }
