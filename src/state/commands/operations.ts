/** The operations of a transaction, and their results. */
import type { Ending } from '../../domain/ending.ts'
import type {
  CheckData,
  CheckRecord,
  KvRecord,
  NodeData,
  NodeRecord,
  ServiceData,
  ServiceRecord,
} from '../records.ts'

export interface KeyOperation {
  readonly on: 'key'
  /** One of Consul's verbs, here and below. An unknown one fails when its turn comes. */
  readonly verb: string
  readonly key: string
  readonly value: Buffer
  readonly flags: number | bigint
  readonly session: string
  /** The expected ModifyIndex, here and below. 0 if the record must not exist. */
  readonly index: number
}

export interface NodeOperation {
  readonly on: 'node'
  readonly verb: string
  /** `get` uses the ID if it is given. All other verbs use the name. */
  readonly node: NodeData
  readonly index: number
}

export interface ServiceOperation {
  readonly on: 'service'
  readonly verb: string
  readonly node: string
  readonly service: ServiceData
  readonly index: number
  /** Why a delete removes the instance. Only from the format level of `deregister-with-cause`. */
  readonly ending?: Ending
}

export interface CheckOperation {
  readonly on: 'check'
  readonly verb: string
  readonly node: string
  readonly check: CheckData
  readonly index: number
}

export interface SessionOperation {
  readonly on: 'session'
  readonly verb: string
  readonly id: string
}

export type Operation = KeyOperation | NodeOperation | ServiceOperation | CheckOperation | SessionOperation

/** A record that an operation found or wrote. Written and compared keys have no value. */
export type OperationRow =
  | { readonly key: KvRecord }
  | { readonly node: NodeRecord }
  | { readonly service: ServiceRecord }
  | { readonly check: CheckRecord }

/** The keys below a prefix, if there are too many for a row each. Later changes do not affect them. */
export interface KeyTree {
  /** The pages of keys, which may be iterated several times. */
  readonly tree: Iterable<readonly KvRecord[]>
}

export interface OperationError {
  /** Position of the operation, starting at 0. */
  readonly at: number
  readonly reason: string
}

/** The records found or written, or the error. */
export type OperationResult = readonly (OperationRow | KeyTree)[] | string

/** With `errors`, nothing has changed. */
export type TransactionOutcome =
  | { readonly rows: readonly (OperationRow | KeyTree)[] }
  | { readonly errors: readonly OperationError[] }
