/**
 * Access control as stored in the state: tokens, and what grants them
 * permissions. Fields have the same meaning as in Consul.
 */
import type { authMethod, bindingRule, grants, policy, role, token } from '../records/access.ts'
import type { ObjectOf } from '../records/record.ts'
import type { TypeOf } from '../records/types.ts'
import type { Query } from './reader.ts'
import type { Stamped } from './records.ts'
import type { Unstamped } from './schema/table.ts'

export type Grants = ObjectOf<typeof grants>
export type PolicyData = Unstamped<TypeOf<typeof policy>>
export type RoleData = Unstamped<TypeOf<typeof role>>
export type TokenData = Unstamped<TypeOf<typeof token>>
export type AuthMethodData = Unstamped<TypeOf<typeof authMethod>>
export type BindingRuleData = Unstamped<TypeOf<typeof bindingRule>>

export interface AccessData {
  readonly policies: PolicyData
  readonly roles: RoleData
  readonly tokens: TokenData
  readonly authMethods: AuthMethodData
  readonly bindingRules: BindingRuleData
}
export type AccessKind = keyof AccessData
export type AccessRecord<K extends AccessKind> = AccessData[K] & Stamped
export type PolicyRecord = AccessRecord<'policies'>
export type RoleRecord = AccessRecord<'roles'>
export type TokenRecord = AccessRecord<'tokens'>
export type AuthMethodRecord = AccessRecord<'authMethods'>
export type BindingRuleRecord = AccessRecord<'bindingRules'>

/**
 * Removes records, then adds or replaces others, all of them or none. Removing a policy or role also removes
 * the links to it. Removing an auth method also removes its binding rules and tokens.
 */
export interface ChangeAccessCommand {
  readonly type: 'change-access'
  readonly set: { readonly [K in AccessKind]?: readonly AccessData[K][] }
  /** Accessor IDs of tokens, names of auth methods, IDs of all others. */
  readonly remove: { readonly [K in AccessKind]?: readonly string[] }
  /** From level 6. Links stay, because the primary datacenter may bring the record back. So do the global tokens of an auth method. */
  readonly inSecondary?: true
}

/**
 * Creates the first token with all permissions. This is possible once,
 * and again after an operator has enabled it.
 */
export interface BootstrapAccessCommand {
  readonly type: 'bootstrap-access'
  readonly token: TokenData
  /** Allows another bootstrap if it equals `AccessReader.bootstrappedAt`. 0 for the first one. */
  readonly resetIndex: number
}

export type AccessCommand = ChangeAccessCommand | BootstrapAccessCommand

/** Lookups by ID and name ignore case. As in Consul, all query results about one kind of record have the same index. */
export interface AccessReader {
  /** Sorted by ID, or by name for auth methods. */
  all<K extends AccessKind>(kind: K): Query<readonly AccessRecord<K>[]>
  /** `id` is the accessor ID of a token, or the name of an auth method. */
  one<K extends AccessKind>(kind: K, id: string): Query<AccessRecord<K> | undefined>
  named<K extends 'policies' | 'roles'>(kind: K, name: string): Query<AccessRecord<K> | undefined>
  /** Also returns expired tokens until the leader removes them. */
  tokenBySecret(secretHash: string): TokenRecord | undefined
  /** The IDs of records that were deleted after an index, or undefined if some may be missing. */
  removedAfter(kind: AccessKind, index: number): readonly string[] | undefined
  /** Log index of the last bootstrap, or 0. */
  readonly bootstrappedAt: number
}
