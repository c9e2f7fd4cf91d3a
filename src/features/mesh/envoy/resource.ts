/** An xDS resource in plain form: pure functions return it, and the server encodes and sends it. */

/** A message in Envoy's JSON form: snake_case, enum names, durations such as `1.5s`, and `@type` in each `Any`. */
export type EnvoyJson = Readonly<Record<string, unknown>>

/** The protobuf message name for each resource type. */
export const messageNames = {
  secret: 'envoy.extensions.transport_sockets.tls.v3.Secret',
  extension: 'envoy.config.core.v3.TypedExtensionConfig',
  cluster: 'envoy.config.cluster.v3.Cluster',
  endpoints: 'envoy.config.endpoint.v3.ClusterLoadAssignment',
  listener: 'envoy.config.listener.v3.Listener',
  route: 'envoy.config.route.v3.RouteConfiguration',
} as const

export type ResourceType = keyof typeof messageNames

export interface Resource {
  readonly type: ResourceType
  /** Unique within the type. The same as `name` in the message, or `cluster_name` for endpoints. */
  readonly name: string
  /** Needs no `@type`. Fields that are undefined are left out. */
  readonly json: EnvoyJson
  /** What a client gets if it rejects this resource. Without a fallback, it keeps its current version. */
  readonly fallback?: Fallback | undefined
  /** Returns `json` with a mark that changes its bytes but not its meaning. */
  readonly variant?: (mark: string) => EnvoyJson
  /** For a secret that names files: the same secret without a watch on their directory. */
  readonly unwatched?: Pick<Resource, 'json' | 'variant'>
  /** For the listener of an upstream: the routes to its destination, under any name. */
  readonly routesNamed?: (name: string) => Resource
}

/** `by-host` is for routes with one virtual host per service: only the rejected virtual hosts keep their old version. */
export type Fallback = Denial | Withdrawal | Reread | { readonly kind: 'by-host' }

/** For a secret that names files. It is sent again and again, and `services` are closed until the client has accepted it once. */
export interface Reread {
  readonly kind: 'reread'
  readonly services: readonly string[]
}

/** The fallback for access rules. `denial` has the same name and allows nothing. It also applies if any of `secrets` is rejected. */
export interface Denial {
  readonly kind: 'deny'
  readonly service: string
  readonly denial: Resource
  readonly secrets: readonly string[]
}

/** The fallback for listeners and clusters. The client's version is removed if its `rules` differ, which closes `services`. */
export interface Withdrawal {
  readonly kind: 'withdraw'
  readonly services: readonly string[]
  /** The security-relevant settings, serialized. Empty if all have their defaults. */
  readonly rules: string
  /** The part of `rules` that turns callers away. If given, a version with the same part stays, because older certificates let nobody in. */
  readonly restrictions?: string | undefined
}

/** The value of `@type` for a message. */
export const typeUrl = (messageName: string): string => `type.googleapis.com/${messageName}`
