/** Keys, sessions, transactions and events, with the fields of the HTTP API. */

export interface KeyRecord {
  readonly Key: string
  /** In base64. */
  readonly Value: string | null
  readonly Flags: number
  /** Grows with each new holder of the lock. */
  readonly LockIndex: number
  /** The session that holds the lock. */
  readonly Session?: string
  /** Only in Proconsul: the key is deleted unless it is written again within this time, such as `30s`. */
  readonly Expire?: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
  /** Absent in `default`. */
  readonly Namespace?: string
}

/** A value that is decoded on demand. */
class StoredValue {
  readonly #base64: string

  constructor(base64: string | null) {
    this.#base64 = base64 ?? ''
  }

  get text(): string {
    return Buffer.from(this.#base64, 'base64').toString()
  }

  get bytes(): Uint8Array {
    return Buffer.from(this.#base64, 'base64')
  }

  /** The value parsed as JSON. A byte-order mark is ignored. */
  json<T = unknown>(): T {
    return JSON.parse(this.text.replace(/^\uFEFF/, '')) as T
  }
}

/** A key with its value. */
export class KeyValue extends StoredValue implements Omit<KeyRecord, 'Value'> {
  readonly Key: string
  readonly Flags: number
  readonly LockIndex: number
  declare readonly Session?: string
  declare readonly Expire?: string
  declare readonly Namespace?: string
  readonly CreateIndex: number
  readonly ModifyIndex: number

  constructor({
    Key,
    Value,
    Flags,
    LockIndex,
    Session,
    Expire,
    CreateIndex,
    ModifyIndex,
    Namespace,
  }: KeyRecord) {
    super(Value)
    this.Key = Key
    this.Flags = Flags
    this.LockIndex = LockIndex
    if (Session !== undefined) this.Session = Session
    if (Expire !== undefined) this.Expire = Expire
    if (Namespace !== undefined) this.Namespace = Namespace
    this.CreateIndex = CreateIndex
    this.ModifyIndex = ModifyIndex
  }
}

interface VersionRecord extends Pick<KeyRecord, 'Value' | 'Flags' | 'ModifyIndex'> {
  /** When it was written; null if unknown. */
  readonly Time: string | null
  /** For a deletion: the key had a session or an expiry. Missing if that was not recorded. */
  readonly WasHeld?: boolean | undefined
  /** The key was deleted. */
  readonly Deleted: boolean
  /** Undefined without access control, and unless your token may write the key or has `acl:read`. */
  readonly Author?: KeyAuthor | undefined
}

/** The token that wrote a version, as it was at that time. */
export interface KeyAuthor {
  readonly AccessorID: string
  readonly Description: string
}

/** A past version of a key. */
export class KeyVersion extends StoredValue implements Omit<VersionRecord, 'Value'> {
  readonly ModifyIndex: number
  readonly Flags: number
  readonly Time: string | null
  readonly Deleted: boolean
  readonly WasHeld: boolean | undefined
  readonly Author: KeyAuthor | undefined

  constructor({ Value, ModifyIndex, Flags, Time, Deleted, WasHeld, Author }: VersionRecord) {
    super(Value)
    this.ModifyIndex = ModifyIndex
    this.Flags = Flags
    this.Time = Time
    this.Deleted = Deleted
    this.WasHeld = WasHeld
    this.Author = Author
  }
}

/** What one write or transaction did below a prefix. */
export interface KeyChangeSet {
  /** The `ModifyIndex` that it gave its keys. */
  readonly Index: number
  readonly Time: string
  readonly Author?: KeyAuthor
  readonly Keys: readonly ChangedKey[]
  /** With the option `change`: whether `Keys` is sure to lack nothing, and if not, why. */
  readonly Complete?: boolean
  readonly Reasons?: readonly string[]
}

export interface ChangedKey {
  readonly Key: string
  readonly Kind: 'created' | 'changed' | 'deleted'
  /** For a deletion: the key had a session or an expiry. Missing if that was not recorded. */
  readonly WasHeld?: boolean
  /** With the option `change`, if the key existed. */
  readonly Before?: Pick<KeyRecord, 'Value' | 'Flags'>
  readonly After?: Pick<KeyRecord, 'Value' | 'Flags'>
}

export interface SessionDefinition {
  readonly Name?: string
  /** Default: the node of the agent that receives the request. */
  readonly Node?: string
  /** Such as `15s`. Default: the session needs no renewal. */
  readonly TTL?: string
  /** Default: `15s`. */
  readonly LockDelay?: string
  /** What happens to its keys when it ends. Default: `release`. */
  readonly Behavior?: 'release' | 'delete'
  readonly NodeChecks?: readonly string[]
  readonly ServiceChecks?: readonly { readonly ID: string; readonly Namespace?: string }[]
}

export interface Session {
  readonly ID: string
  readonly Name: string
  readonly Node: string
  readonly TTL: string
  /** In nanoseconds. */
  readonly LockDelay: number
  readonly Behavior: 'release' | 'delete'
  readonly NodeChecks: readonly string[] | null
  readonly ServiceChecks: readonly { readonly ID: string }[] | null
  readonly CreateIndex: number
  readonly ModifyIndex: number
  /** Absent in `default`. */
  readonly Namespace?: string
}

export type KeyVerb =
  | 'set'
  | 'cas'
  | 'lock'
  | 'unlock'
  | 'get'
  | 'get-or-empty'
  | 'get-tree'
  | 'check-index'
  | 'check-session'
  | 'check-not-exists'
  | 'delete'
  | 'delete-tree'
  | 'delete-cas'

export interface KeyOperation {
  readonly Verb: KeyVerb
  readonly Key: string
  /** As text or bytes; the client encodes it. */
  readonly Value?: string | Uint8Array
  readonly Flags?: number
  readonly Index?: number
  readonly Session?: string
}

/** One step of a transaction. `Node`, `Service` and `Check` are as in Consul's documentation. */
export type Operation =
  | { readonly KV: KeyOperation }
  | { readonly Node: CatalogOperation }
  | { readonly Service: CatalogOperation }
  | { readonly Check: CatalogOperation }

export interface CatalogOperation {
  readonly Verb: 'get' | 'set' | 'cas' | 'delete' | 'delete-cas'
  readonly [field: string]: unknown
}

export interface TransactionResult {
  readonly KV?: KeyValue
  readonly Node?: Readonly<Record<string, unknown>>
  readonly Service?: Readonly<Record<string, unknown>>
  readonly Check?: Readonly<Record<string, unknown>>
}

export interface OperationError {
  readonly OpIndex: number
  readonly What: string
}

export interface UserEvent {
  readonly ID: string
  readonly Name: string
  /** In base64. */
  readonly Payload: string | null
  readonly NodeFilter: string
  readonly ServiceFilter: string
  readonly TagFilter: string
  readonly Version: number
  readonly LTime: number
}
