/** The permissions of callers, according to the rules of Consul's access control. */

/** Resources without names, such as `acl` and `operator`, are checked with an empty name. */
export type Resource =
  | 'acl'
  | 'agent'
  | 'event'
  | 'identity'
  | 'intention'
  | 'key'
  | 'keyring'
  | 'mesh'
  | 'node'
  | 'operator'
  | 'peering'
  | 'query'
  | 'service'
  | 'session'

/** `list` only exists for keys, where it allows reading everything below a prefix. */
export type Access = 'read' | 'list' | 'write'

export interface Permission {
  readonly resource: Resource
  readonly access: Access
  readonly name: string
}

/** An access that a token was used for. */
export interface Use extends Permission {
  /** The access affected all names that start with `name`, as a recursive delete does. */
  readonly isBelow?: boolean
}

/** An access that trial mode allowed although the token lacks the permission. */
export interface Denial extends Permission {
  readonly accessorId: string
  /** Repeated reads of the same result are counted once per change. */
  readonly count: number
}

/** The accesses that trial mode recorded on this agent. */
export interface UsageRecord {
  usesOf(accessorId: string): readonly Use[]
  denials(): readonly Denial[]
  /** Adds the token usage that a client agent recorded. */
  add(seen: {
    readonly accessorId: string
    readonly uses: readonly Use[]
    readonly denials: readonly Omit<Denial, 'accessorId'>[]
  }): void
}

/** The permissions of a token. Immutable: if the permissions change, the token gets another one. */
export interface Authorizer {
  /** Equal for equal permissions. Responses are cached by this ID unless the caller may see everything in them. */
  readonly id: string
  allows(resource: Resource, access: Access, name: string): boolean
  /**
   * Whether the access is allowed for every name that starts with `prefix`. An empty prefix means all names.
   */
  allowsAllBelow(resource: Resource, access: Access, prefix: string): boolean
  /** In trial mode, `allowsAllBelow` may be false although every name is allowed, so that each use is recorded. */
  readonly isTrial?: true
  /**
   * Only in trial mode: records the scope of a read. The rows of its result do not show the scope, because keys, instances and nodes may
   * be added later.
   */
  noteRead?(scope: ReadScope): void
}

export type ReadScope = Omit<Use, 'access'>

export interface Caller {
  /** Identifies the token in logs and error messages, where its secret must never appear. */
  readonly accessorId: string
  /** The user who logged in, or else what the token is for. It names the author of changes. */
  readonly description?: string | undefined
  readonly authorizer: Authorizer
  /** By the wall clock. Undefined if the token does not expire. */
  readonly expiresAtMs?: number | undefined
  /** Everything is denied because no server could resolve the token. A response filtered by these permissions would be wrong. */
  readonly isUnresolved?: boolean
}

/** Resolves the tokens of requests. */
export interface Callers {
  /**
   * An empty secret means the anonymous token. Returns the caller immediately if it is cached.
   * Throws or rejects with `access.unknown-token`.
   */
  of(secret: string): Caller | Promise<Caller>
  /** The current permissions of another token, where this server stores it and enforces them. */
  authorizerOf?(accessorId: string): Authorizer | undefined
}
