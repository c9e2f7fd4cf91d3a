import type { PortRule } from '../../domain/namespace.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { Query, Topic } from '../../state/reader.ts'
import type { CheckRecord, CheckStatus, NodeRecord, PeerOrigin, ServiceRecord } from '../../state/records.ts'
import type { DeclaredName, DeclaredResult } from '../declared-name.ts'

/** The data has not arrived yet. Retry when one of the query's topics changes. */
export const pending = Symbol('pending')
export type Pending = typeof pending

/** The fields of each record that DNS needs. */
export type Node = Pick<NodeRecord, 'name' | 'address' | 'taggedAddresses' | 'meta'>
export interface Instance {
  readonly node: Node
  readonly service: Pick<
    ServiceRecord,
    'name' | 'tags' | 'address' | 'port' | 'ports' | 'taggedAddresses' | 'weights'
  >
  readonly checks: readonly Pick<CheckRecord, 'status'>[]
  /** Set while the instance stays in use although it is failing. */
  readonly protectedAs?: CheckStatus
  /** Set if the instance is imported. */
  readonly peer?: Pick<PeerOrigin, 'name'>
}

/** The owner of an address: a node, or a service with its own address. */
export interface AddressOwner {
  readonly kind: 'node' | 'service'
  readonly name: string
}

/** The result for a name that a feature declares. */
export interface Declared extends Omit<DeclaredResult, 'rows' | 'isForeign'> {
  readonly instances: readonly Instance[]
}

export interface Scope {
  readonly datacenter?: string | undefined
  /** The IP address of the client. Without it, results that depend on the caller are not sorted. */
  readonly caller?: string | undefined
}

/**
 * One namespace of the registry as DNS sees it. Returned values are immutable. Without a
 * datacenter, queries refer to the local one. For `instances` and `node`, it may be a peer, as `east.peer`.
 */
export interface Directory {
  /** Undefined for `default`. */
  readonly namespace?: string | undefined
  /** That of the port which this directory serves. Without one, all names are answered. */
  readonly rule?: PortRule | undefined
  /** The directory for names with the label `NAME.ns`. This one answers those without. */
  forLabel?(namespace: string): Directory
  instances(service: string, datacenter?: string): Query<readonly Instance[] | Pending>
  node(name: string, datacenter?: string): Query<{ readonly node: Node } | undefined | Pending>
  /**
   * The names of datacenters, in lower case. Any server lists the `seen` ones. Only the `complete` list shows that a datacenter does not
   * exist, but it needs a server with the cluster state.
   */
  datacenters(list: 'seen' | 'complete'): Query<readonly string[] | Pending>
  declared(declaration: DeclaredName, name: string, scope: Scope): Query<Declared | undefined | Pending>
  /**
   * `address` consists of hexadecimal digits. If the query has no topics, its result may change at any time.
   */
  addressOwner(address: string): Query<AddressOwner | undefined | Pending>
  /** Calls `run` once, when one of the topics changes. */
  watch(topics: readonly Topic[], run: () => void): () => void
}

/**
 * Resolves names on a client agent before `remote` queries a server. The layer enforces permissions itself, even while the agent cannot
 * resolve them. If ACLs are enabled, `viewer` returns the permissions that the agent knows.
 */
export type DirectoryLayer = (remote: Directory, viewer: (() => Authorizer) | undefined) => Directory

/** The part of the directory that the state of a server provides. */
export type LocalDirectory = Omit<Directory, 'declared' | 'datacenters'>
