/** Keys, sessions, transactions and events. */
import type * as Api from '../gen/api.ts'
import type { Sent } from '../transport/request.ts'
import type { Amended, Item, Open } from './amend.ts'

export type {
  Author as KeyAuthor,
  ChangedKey,
  KeyChangeSet,
  KeyValue as KeyRecord,
  Session,
  UserEvent,
} from '../gen/api.ts'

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
export class KeyValue extends StoredValue implements Omit<Api.KeyValue, 'Value'> {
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
  }: Api.KeyValue) {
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

/** A past version of a key. */
export class KeyVersion extends StoredValue {
  readonly ModifyIndex: number
  readonly Flags: number
  /** When it was written; null if unknown. */
  readonly Time: string | null
  readonly Deleted: boolean
  /** For a deletion: the key had a session or an expiry. Undefined if that was not recorded. */
  readonly WasHeld: boolean | undefined
  /** Undefined without access control, and unless your token may write the key or has `acl:read`. */
  readonly Author: Api.Author | undefined

  constructor({ Value, ModifyIndex, Flags, Time, Deleted, WasHeld, Author }: Sent<Api.KeyVersion>) {
    super(Value)
    this.ModifyIndex = ModifyIndex
    this.Flags = Flags
    this.Time = Time
    this.Deleted = Deleted
    this.WasHeld = WasHeld
    this.Author = Author
  }
}

type NewSession = Api.Endpoints['PUT /v1/session/create']['body']
export type SessionDefinition = { readonly [Name in keyof NewSession]: NonNullable<NewSession[Name]> }

type Step<Kind extends keyof Api.TransactionOperation> = NonNullable<Api.TransactionOperation[Kind]>

export type KeyVerb = Step<'KV'>['Verb']
/** `Value` is text or bytes; the client encodes it. */
export type KeyOperation = Amended<Step<'KV'>, { readonly Value?: string | Uint8Array }>
export type CatalogOperation = Open<Pick<Step<'Node'>, 'Verb'>>

/** One step of a transaction. `Node`, `Service` and `Check` are as in Consul's documentation. */
export type Operation =
  | { readonly KV: KeyOperation }
  | { readonly Node: CatalogOperation }
  | { readonly Service: CatalogOperation }
  | { readonly Check: CatalogOperation }

export type TransactionResult = { readonly KV?: KeyValue } & {
  readonly [Kind in 'Node' | 'Service' | 'Check']?: Open<
    Partial<Item<Api.TransactionOutcome['Results']>[Kind]>
  >
}
export type OperationError = Item<Api.TransactionOutcome['Errors']>
