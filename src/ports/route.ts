/** The properties of API endpoints. */
import type { Access, Resource } from './access.ts'
import type { LookupKind } from './denials.ts'
import type { ApiReply, ApiRequest } from './request.ts'
import type { RequestScope } from './scope.ts'

/** The agent that received the request, any server, or only the leader. */
export type AnsweredBy = 'this-agent' | 'any-server' | 'leader'

/**
 * The permission that an endpoint requires. `none` means that everyone may use it. With `by-record`, the handler checks each record, and
 * responses omit those that the caller may not see.
 */
export type RoutePermission = 'none' | 'by-record' | NeededPermission

export interface NeededPermission {
  readonly resource: Resource
  readonly access: Access
  /** What the permission applies to: the name at the end of the path, or the node of this agent. */
  readonly on?: 'name-in-path' | 'this-node'
  /** A secondary datacenter leaves the check to the primary. A handler that does not forward the request must check it itself. */
  readonly isCheckedInPrimary?: true
}

/**
 * When an agent may send a request again although a server may have received it.
 * - `stamped`: at any time. It takes effect at most once. Declare it with `stamped()`.
 * - `always`: at any time. Even a copy that arrives after the caller's next request is harmless.
 * - `after-loss`: once the connection is lost. It can run twice, so it is only for an agent's own status reports, whose
 *   next one repairs what a late copy has undone.
 * - `never`
 */
export type RetryPolicy = 'stamped' | 'always' | 'after-loss' | 'never'

/**
 * What the layers between the socket and the handler need to know about an endpoint. Optional
 * properties are exceptions and default to false.
 */
export interface RouteFacts {
  /** The path. If it ends with a slash, it includes every path below. Empty for paths without a route. */
  readonly pattern: string
  readonly isWrite: boolean
  /** While access control is enabled, a route without a permission requires `acl:write`. */
  readonly permission?: RoutePermission
  /** The handler has another way to authorize the caller, so an unknown token merely has no permissions. */
  readonly isTokenOptional?: boolean
  /** A function if it depends on the query or the body. */
  readonly answeredBy: AnsweredBy | ((request: ClassifiedRequest) => AnsweredBy)
  /**
   * For endpoints that Consul lacks: the paths in Consul's API whose data they serve. `block_endpoints` blocks them
   * together. `*` stands for the name at the end of the request's path.
   */
  readonly exposes?: readonly string[]
  /** Required for every write that servers handle. */
  readonly retry?: RetryPolicy
  /**
   * What a write may change, for `agent/write-order.ts`: everything whose subject begins with this. `*` stands for the
   * name at the end of the path. The default is the part of the path after `/v1/`, such as `session`.
   */
  readonly subject?: string
  /**
   * The caller gets the rejection of a retry, even if an earlier attempt is in doubt. Deployment scripts act on it:
   * 404 tells them that there is nothing to drain, and 429 to try again.
   */
  readonly reportsRejection?: boolean
  /** The reply is a stream that HTTP clients keep open, so it counts as a watch. */
  readonly isEndless?: boolean
  /** The reply is an endless stream whose reader opens it again when it ends, so it can follow its agent to another server. */
  readonly isReopened?: boolean
  /** The request or the reply contains a file of any length, which is passed on while it arrives. */
  readonly isFile?: boolean
  /** The handler limits the body by a setting of its own, so `limits.http_max_request_body_size` does not apply. */
  readonly hasOwnBodyLimit?: boolean
  /** Fails immediately if there is no server or no leader, instead of waiting for one. */
  readonly failsFast?: boolean
  /** Clients take status 403 as proof that the agent is running, so they get it even if their permissions are unknown. */
  readonly isLivenessProbe?: boolean
  /** The response does not come from the replicated state, so a server can give it before it has caught up. */
  readonly needsNoState?: boolean
  /** Exempt from the rate limits of servers, because it shows or repairs the state of the cluster itself. */
  readonly isRateExempt?: boolean
  /** The response includes all datacenters, so `?dc=` does not send the request to another one. */
  readonly coversAllDatacenters?: boolean
  /** The body may contain the datacenter that the request is for. */
  readonly hasDatacenterInBody?: boolean
  /** Consul agents use this endpoint to send their check results. */
  readonly takesResults?: boolean
  /** A path that ends with the pattern refers to everything below it. */
  readonly isAllWithoutName?: boolean
  /** The handler needs the address of the client. */
  readonly wantsCallerAddress?: boolean
  /** The handler needs `socketHeader`. */
  readonly wantsSocketAddress?: boolean
  /** The handler needs the node name of the agent that received the request. */
  readonly wantsNodeName?: boolean
  /**
   * In Consul Enterprise, this has partitions but no namespaces, or neither. Most
   * endpoints have namespaces within partitions.
   */
  readonly scope?: 'partition' | 'cluster'
  /**
   * What the endpoint does outside the namespace `default`. Every route must declare it.
   * - `each`: it exists in each namespace.
   * - `default-only`: it is refused there, like the mesh.
   * - `shared`: it concerns the whole cluster or agent, and ignores a name, because clients send theirs everywhere.
   * - `unless-named`: shared, but refuses a caller who names a namespace, and so expects a limited effect.
   * - `unless-existing`: the same, but it ignores an unknown name, as it did before namespaces.
   */
  readonly namespaces?: 'each' | 'default-only' | 'shared' | 'unless-named' | 'unless-existing'
  /** A shared write that applications need, such as a login. Namespace listeners refuse all other shared writes. */
  readonly isForPrograms?: boolean
  /** The reply is a list of namespaces, of which a fixed port shows only its own. */
  readonly listsNamespaces?: boolean
  /** A shared write that can harm every namespace. At these kinds of strict port, its caller must name `default`. */
  readonly needsDefaultAt?: readonly ('fixed' | 'naming')[]
  /** The objects in the body whose `Namespace` chooses, as paths such as `Service.Check`. Empty is the body itself. */
  readonly namespaceIn?: readonly string[]
  /**
   * Those whose `Namespace` only points to another record, such as a session's `ServiceChecks`. A session from a dev
   * host that points to a check in prod must not be created in prod for that reason, so the request is refused.
   */
  readonly namespaceReferences?: readonly string[]
  /** It creates a session, by default on the agent's node, which must therefore be in the namespace. */
  readonly needsOwnNode?: boolean
  /** It gives a result to the check at the end of the path, which may belong to the whole host. */
  readonly updatesCheck?: boolean
  /**
   * Reading has no side effects, and the response depends only on the state and the request: no randomness and no endless stream. A
   * client agent may therefore give one response to several identical reads. Writes ignore this.
   */
  readonly isShareable?: boolean
  /**
   * A client agent serves `?stale` and `?cached` from its copy, including to its own components and without servers. The handler must
   * respond through one call of `read`. The copy is stored on disk, so the response must not contain secrets.
   */
  readonly isCopied?: boolean
  /**
   * HTTP threads may cache the responses. The handler must respond through one call of `read`, using only the topics of its query, or
   * else end the request's lease. Writes ignore this.
   */
  readonly isLeasable?: boolean
  /** The response lists the instances for the name in the path. Without servers, a client agent corrects its own instances in it. */
  readonly listsInstances?: InstanceList
  /** What it reads, if a caller without the right gets an empty result instead of a refusal. */
  readonly looksUp?: LookupKind
  /** Its caller uses what the path names, and so counts as a consumer. */
  readonly consumes?: Consumption
  /** `discovery_max_stale` applies to it. */
  readonly isDiscovery?: boolean
  /** For writes that are not `isDiscovery`: whether this one may change discovery results. */
  readonly changesCatalog?: (request: ApiRequest) => boolean
  /** The response contains addresses of nodes or services, which `translate_wan_addrs` replaces. */
  readonly hasAddresses?: boolean
  /** Returns 401 while ACLs are disabled on the agent that received the request. */
  readonly needsAccessControl?: boolean
  /** An agent may use it for its own node in any namespace. A read must return only the node in its path. */
  readonly isUsedBySync?: boolean
  /** The request concerns the caller's token itself, so another datacenter must not treat a local token as the anonymous token. */
  readonly isAboutToken?: boolean
  /** Reads from a reply in which datacenter its rows were found, if that may differ from the one that was queried. */
  readonly datacenterInReply?: (body: Buffer) => string | undefined
}

export interface InstanceList {
  /** Which instances are listed: the service's own, those through which the mesh reaches it, or only its gateways. */
  readonly of: 'service' | 'mesh' | 'gateways'
  /** Rows have the format of health, not that of the catalog. */
  readonly hasChecks: boolean
}

export interface Consumption {
  readonly kind: 'service' | 'key' | 'query'
  /** The reply is an endless stream of events. */
  readonly isStream?: boolean
  /** Only paths with this after the name count. */
  readonly suffix?: string
}

/** A request with its route and scope. Each agent determines them once, when the request arrives. */
export interface ClassifiedRequest extends ApiRequest {
  readonly route: RouteFacts
  readonly scope: RequestScope
}

export type ClassifiedHandler = (request: ClassifiedRequest) => Promise<ApiReply>

/** A step in request handling: it handles the request, or passes it to `next`. `src/boot/layers.ts` lists them all. */
export type Layer = (next: ClassifiedHandler) => ClassifiedHandler

/** Whether requests with this method may change something. */
export function isWriteMethod(method: string): boolean {
  return method !== 'GET' && method !== 'HEAD' && method !== 'OPTIONS'
}

/**
 * Set on a request that one server has forwarded to another. It is never forwarded a second time. The value is the
 * agent that sent it to the first server, or `1` if there is none.
 */
export const forwardedHeader = 'x-proconsul-forwarded'

export const forwardedHeaders = ({ headers, peer }: ApiRequest): ApiRequest['headers'] => ({
  ...headers,
  [forwardedHeader]: peer?.node || peer?.address || '1',
})

/** The name, or else the address, of the agent that first received a request. Undefined if that is this one. */
export function firstAgentOf({ headers, peer }: ApiRequest): string | undefined {
  const earlier = headers[forwardedHeader] ?? '1'
  return earlier === '1' ? peer?.node || peer?.address : earlier
}

/** The ID of the cluster that the sender expects. */
export const clusterHeader = 'x-proconsul-cluster'

/** For a server with `bootstrap_expect = 1`, which bootstraps a new cluster when it loses its data, before gossip can detect that. */
export const forCluster = (request: ClassifiedRequest, id: string | undefined): ClassifiedRequest =>
  id ? { ...request, headers: { ...request.headers, [clusterHeader]: id } } : request

/** Set on requests that must learn of omitted records, even without a token. External clients cannot set it. */
export const omissionsHeader = 'x-proconsul-omissions'

/** Set on requests from another datacenter. External clients cannot set it. */
export const routedHeader = 'x-proconsul-routed'

/**
 * Set on requests of Consul agents. They need their records exactly as they sent them, because they register again what differs.
 * External clients cannot set it.
 */
export const exactHeader = 'x-proconsul-exact'

/** The IP address from which the first agent got the request. Unlike `X-Forwarded-For`, external clients cannot set it. */
export const socketHeader = 'x-proconsul-socket'

/** Set by clients that only display data, such as the web UI. Their reads do not count as use. */
export const observerHeader = 'x-proconsul-observer'
/** Its value on the reads that xDS makes for its clients. */
export const xdsObserverValue = 'xds'

/** Whether only the leader can handle the request. This includes most writes, and data that only the leader has. */
export function needsLeader(request: ClassifiedRequest): boolean {
  const { answeredBy } = request.route
  return (typeof answeredBy === 'function' ? answeredBy(request) : answeredBy) === 'leader'
}

export function retryPolicyOf(request: ClassifiedRequest): RetryPolicy {
  const { isWrite, isFile, retry = 'never' } = request.route
  if (!isWrite) return isFile ? 'after-loss' : 'always'
  // A transaction that only reads.
  return retry === 'stamped' && !needsLeader(request) ? 'always' : retry
}
