/** The ADS wire format for requests and responses. */
import { hasMoreValues } from '../../../rpc/incoming/values.ts'
import { messageType } from './encode.ts'
import { namesMax, TooManyNames, type Dialect, type Request, type Response } from './protocol.ts'
import { messageNames, typeUrl, type ResourceType } from '../envoy/resource.ts'

/** How a client describes itself, in the first request of a stream. */
export interface ClientNode {
  readonly id: string
  readonly cluster: string
  /** Such as `envoy` or `gRPC Go`. */
  readonly userAgent: string
  readonly version: string
  /** Only the string-valued fields. */
  readonly metadata: Readonly<Record<string, string>>
}

export interface Received {
  readonly node: ClientNode | undefined
  /** Undefined for a type of resource that we never serve. */
  readonly request: Request | undefined
}

interface WireNode {
  readonly id: string
  readonly cluster: string
  readonly user_agent_name: string
  readonly user_agent_version: string | null
  readonly user_agent_build_version: {
    readonly version: Readonly<Record<'major_number' | 'minor_number' | 'patch', number>> | null
  } | null
  readonly metadata: {
    readonly fields: Readonly<Record<string, { readonly stringValue: string | null } | null>>
  } | null
}

interface WireRequest {
  readonly node: WireNode | null
  readonly type_url: string
  readonly response_nonce: string
  readonly error_detail: { readonly message: string } | null
  readonly resource_names?: readonly string[]
  readonly resource_names_subscribe?: readonly string[]
  readonly resource_names_unsubscribe?: readonly string[]
  readonly initial_resource_versions?: Readonly<Record<string, string>>
}

const typesByUrl = new Map(
  Object.entries(messageNames).map(([type, name]) => [typeUrl(name), type as ResourceType]),
)

const wireType = (dialect: Dialect, kind: 'Request' | 'Response') =>
  messageType(`envoy.service.discovery.v3.${dialect === 'delta' ? 'Delta' : ''}Discovery${kind}`)

export const methodPath = (dialect: Dialect): string =>
  `/envoy.service.discovery.v3.AggregatedDiscoveryService/${dialect === 'delta' ? 'Delta' : 'Stream'}AggregatedResources`

/** Each name may come with a version, which adds a map entry, a key and a value. The remainder is for the node. */
const valuesMax = 4 * namesMax + 20_000

/** Throws if the bytes are not a valid request, or `TooManyNames` if it has too many values. */
export function decodeRequest(dialect: Dialect, bytes: Uint8Array): Received {
  if (hasMoreValues(valuesMax, wireType(dialect, 'Request'), bytes))
    throw new TooManyNames(
      `a request can have ${valuesMax} values, such as ${namesMax} names with their versions`,
    )
  const wire = wireType(dialect, 'Request').decode(bytes) as unknown as WireRequest
  const type = typesByUrl.get(wire.type_url)
  return {
    node: wire.node ? nodeOf(wire.node) : undefined,
    request: type && {
      type,
      nonce: wire.response_nonce,
      error: wire.error_detail?.message,
      subscribe: wire.resource_names_subscribe ?? wire.resource_names ?? [],
      unsubscribe: wire.resource_names_unsubscribe ?? [],
      initialVersions: wire.initial_resource_versions ?? {},
    },
  }
}

function nodeOf(node: WireNode): ClientNode {
  const build = node.user_agent_build_version?.version
  const texts = Object.entries(node.metadata?.fields ?? {}).flatMap(([key, value]) =>
    value?.stringValue ? [[key, value.stringValue] as const] : [],
  )
  return {
    id: node.id,
    cluster: node.cluster,
    userAgent: node.user_agent_name,
    version: build
      ? `${build.major_number}.${build.minor_number}.${build.patch}`
      : (node.user_agent_version ?? ''),
    metadata: Object.fromEntries(texts),
  }
}

export function encodeResponse(dialect: Dialect, { type, nonce, resources, removed }: Response): Buffer {
  const url = typeUrl(messageNames[type])
  const packed = resources.map(({ name, version, bytes }) => ({
    name,
    version,
    resource: { type_url: url, value: bytes },
  }))
  const fields =
    dialect === 'delta'
      ? { resources: packed, removed_resources: removed }
      : { resources: packed.map(({ resource }) => resource), version_info: nonce }
  return wireType(dialect, 'Response')
    .encode({ type_url: url, nonce, ...fields })
    .finish() as Buffer
}
