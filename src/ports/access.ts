/** The permissions of callers, according to the rules of Consul's access control. */
import { defaultNamespace } from '../domain/namespace.ts'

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

/** The resources whose rules decide which rows of a list of keys or of the catalog a token sees. */
export type ListedResource = Extract<Resource, 'key' | 'node' | 'service'>

/** Each namespace has its own rights for these. All others are shared. Intentions are part of the rules for services. */
export const namespacedResources: readonly Resource[] = [
  'intention',
  'key',
  'node',
  'query',
  'service',
  'session',
]

export const isNamespaced = (resource: Resource): boolean => namespacedResources.includes(resource)

/** The namespace that messages and records name for a permission: none in `default`, and none for shared rights. */
export function namespaceOfRight(resource: Resource, namespace: string | undefined): string | undefined {
  return isNamespaced(resource) && namespace !== defaultNamespace ? namespace : undefined
}

/** `list` only exists for keys, where it allows reading everything below a prefix. */
export type Access = 'read' | 'list' | 'write'

export interface Permission {
  readonly resource: Resource
  readonly access: Access
  readonly name: string
}

export interface NamespacedPermission extends Permission {
  /** See `namespaceOfRight`. */
  readonly namespace?: string | undefined
}

/** An access that a token was used for. */
export interface Use extends NamespacedPermission {
  /** The access affected all names that start with `name`, as a recursive delete does. */
  readonly isBelow?: boolean
}

/** The accesses that trial mode recorded on this agent. */
export interface UsageRecord {
  usesOf(accessorId: string): readonly Use[]
  note(accessorId: string, use: Use): void
}

/** The permissions of a token in one namespace. Immutable: if the permissions change, the token gets another one. */
export interface Authorizer {
  /** Equal only if the permissions are equal in all namespaces. Responses are cached by this ID unless the caller may see everything in them. */
  readonly id: string
  allows(resource: Resource, access: Access, name: string): boolean
  /**
   * Whether the access is allowed for every name that starts with `prefix`. An empty prefix means all names.
   */
  allowsAllBelow(resource: Resource, access: Access, prefix: string): boolean
  /** In trial mode, `allowsAllBelow` may be false although every name is allowed, so that each use is recorded. */
  readonly isTrial?: true
  /** Only in trial mode: the permissions without it. */
  readonly enforced?: Authorizer
  /** Only in trial mode: the same permissions, whose denials are recorded with this origin. */
  usedFrom?(origin: Origin): Authorizer
  /**
   * Only in trial mode: records the scope of a read. The rows of its result do not show the scope, because keys, instances and nodes may
   * be added later.
   */
  noteRead?(scope: ReadScope): void
  /** Call `readerIdOf`. */
  readId?(resource: ListedResource): string
  /** Call `authorizerIn`. Without this method, nothing is allowed outside `default`. */
  in?(namespace: string): Authorizer
  /** Whether any name of the resource may be read. For all that a namespace has, call `hasRightIn`. */
  allowsAnyRecord?(resource?: Resource): boolean
}

/** Allows nothing. */
export const denied: Authorizer = { id: 'denied', allows: () => false, allowsAllBelow: () => false }

/** The same token's permissions in a namespace, given those in any other. */
export function authorizerIn(authorizer: Authorizer, namespace: string): Authorizer {
  return authorizer.in?.(namespace) ?? (namespace === defaultNamespace ? authorizer : denied)
}

/** Whether the token may read any key, service, session, query or node there. Shared rights do not count. */
export function hasRightIn(authorizer: Authorizer, namespace: string): boolean {
  return authorizerIn(authorizer, namespace).allowsAnyRecord?.() ?? false
}

/**
 * Equal only for tokens whose rules let them read the same names of these resources, including names that do not exist yet.
 * In trial mode it differs for each token, whose reads must be recorded.
 */
export function readerIdOf(authorizer: Authorizer, resources: readonly ListedResource[]): string {
  return resources.map((resource) => authorizer.readId?.(resource) ?? authorizer.id).join(' ')
}

/** Where a request came from. */
export interface Origin {
  /** The agent that first received it. Undefined if that is this one. */
  readonly host?: string | undefined
  /** The secret of the caller's token, so that it can be removed from a name. It is not kept. */
  readonly secret?: string | undefined
}

export type ReadScope = Omit<Use, 'access' | 'namespace'>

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
  /** With `isUnresolved`: `acl.down_policy` lets the agent rely on what it has learned of tokens before. */
  readonly trustsSavedTokens?: boolean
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
