/** The fields of Services, EndpointSlices, Nodes, pending Pods and controllers that the agent caches. Pure. */

type Texts = Readonly<Record<string, string>>

export const annotationPrefix = 'consul.hashicorp.com/'
/** These annotations identify the owner of objects that an agent created. Release 0.5.0 uses only the first. */
export const ownerAnnotation = 'proconsul.io/node'
export const datacenterAnnotation = 'proconsul.io/datacenter'
export const serviceLabel = 'kubernetes.io/service-name'

export interface Metadata {
  readonly name?: string
  readonly namespace?: string
  readonly uid?: string
  readonly resourceVersion?: string
  readonly deletionTimestamp?: string
  readonly labels?: Texts
  readonly annotations?: Texts
  readonly managedFields?: readonly { readonly operation?: string }[]
}

export interface RawObject {
  readonly metadata?: Metadata
}

/** A kind of object, in all namespaces. */
export interface Kind<Cached> {
  /** The resource name, as written in an RBAC role. */
  readonly resource: string
  readonly group: string
  readonly fieldSelector?: string
  /** An object that is read as undefined is not cached. */
  read(raw: RawObject): Cached
}

export const keyOf = ({ namespace, name = '' }: Pick<Metadata, 'namespace' | 'name'> = {}): string =>
  namespace ? `${namespace}/${name}` : name

export interface Identity {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly version: string
  /** The `kubernetes.node` of the agents that created the object. */
  readonly owner: string | undefined
  readonly datacenter: string | undefined
}

function identityOf({
  namespace = '',
  name = '',
  uid = '',
  resourceVersion = '',
  annotations,
}: Metadata = {}): Identity {
  const { [ownerAnnotation]: owner, [datacenterAnnotation]: datacenter } = annotations ?? {}
  return { namespace, name, uid, version: resourceVersion, owner, datacenter }
}

export interface Port {
  /** Empty if this is the Service's only port and it is unnamed. */
  readonly name: string
  readonly port: number
  readonly nodePort?: number | undefined
}

type RawPorts =
  | readonly { readonly name?: string | null; readonly port?: number | null; readonly nodePort?: number }[]
  | null

const portsOf = (ports: RawPorts | undefined): readonly Port[] =>
  (ports ?? []).flatMap(({ name, port, nodePort }) => (port ? [{ name: name ?? '', port, nodePort }] : []))

export interface Service extends Identity {
  readonly type: string
  /** Only our annotations, without their prefix. */
  readonly annotations: ReadonlyMap<string, string>
  readonly ports: readonly Port[]
  readonly selector: Texts
  readonly externalIps: readonly string[]
  readonly balancers: readonly string[]
  /** The Service has a selector or an external name, so it has a destination without our slices. */
  readonly hasOwnTarget: boolean
  /** Only set for exported Services. An update replaces the whole object, and must preserve what others have added. */
  readonly raw: RawService | undefined
}

interface RawService extends RawObject {
  readonly spec?: {
    readonly type?: string
    readonly selector?: Texts | null
    readonly ports?: RawPorts
    readonly externalIPs?: readonly string[]
  }
  readonly status?: {
    readonly loadBalancer?: {
      readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[]
    }
  }
}

export const services: Kind<Service> = {
  resource: 'services',
  group: '/api/v1',
  read: ({ metadata, spec, status }: RawService) => ({
    ...identityOf(metadata),
    type: spec?.type ?? 'ClusterIP',
    annotations: new Map(
      Object.entries(metadata?.annotations ?? {})
        .filter(([key]) => key.startsWith(annotationPrefix))
        .map(([key, value]) => [key.slice(annotationPrefix.length), value]),
    ),
    ports: portsOf(spec?.ports),
    selector: spec?.selector ?? {},
    externalIps: spec?.externalIPs ?? [],
    balancers: (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, hostname }) => ip || hostname || []),
    hasOwnTarget: Object.keys(spec?.selector ?? {}).length > 0 || spec?.type === 'ExternalName',
    raw: metadata?.annotations?.[ownerAnnotation] ? { metadata, ...(spec && { spec }) } : undefined,
  }),
}

export interface Endpoint {
  readonly address: string
  readonly isReady: boolean
  readonly isTerminating: boolean
  /** Usually a pod. Slices that someone wrote by hand have none. */
  readonly target: { readonly kind: string; readonly name: string; readonly uid: string } | undefined
  readonly node: string | undefined
  readonly zone: string | undefined
  /** Only for a pod that is stuck before it has an address, or a controller without pods: why. */
  readonly stuckReason?: string
}

export interface Slice extends Identity {
  /** The name of the slice's Service, which is in the same namespace. */
  readonly service: string
  readonly ports: readonly Port[]
  readonly endpoints: readonly Endpoint[]
}

interface RawEndpoint {
  readonly addresses?: readonly string[]
  readonly conditions?: { readonly ready?: boolean | null; readonly terminating?: boolean | null }
  readonly targetRef?: { readonly kind?: string; readonly name?: string; readonly uid?: string }
  readonly nodeName?: string
  readonly zone?: string
}

interface RawSlice extends RawObject {
  readonly ports?: RawPorts
  readonly endpoints?: readonly RawEndpoint[] | null
}

export const slices: Kind<Slice> = {
  resource: 'endpointslices',
  group: '/apis/discovery.k8s.io/v1',
  read: ({ metadata, ports, endpoints }: RawSlice) => ({
    ...identityOf(metadata),
    service: metadata?.labels?.[serviceLabel] ?? '',
    ports: portsOf(ports),
    endpoints: (endpoints ?? []).flatMap(endpointsOf),
  }),
}

function endpointsOf({
  addresses = [],
  conditions,
  targetRef,
  nodeName,
  zone,
}: RawEndpoint): readonly Endpoint[] {
  const { kind = '', name = '', uid = '' } = targetRef ?? {}
  return addresses.map((address) => ({
    address,
    isReady: conditions?.ready ?? true,
    isTerminating: conditions?.terminating ?? false,
    target: name === '' ? undefined : { kind, name, uid },
    node: nodeName,
    zone,
  }))
}

export interface NodeAddresses {
  readonly external: string | undefined
  readonly internal: string | undefined
}

interface RawNode extends RawObject {
  readonly status?: { readonly addresses?: readonly { readonly type?: string; readonly address?: string }[] }
}

export const nodes: Kind<NodeAddresses> = {
  resource: 'nodes',
  group: '/api/v1',
  read({ status }: RawNode) {
    const first = (wanted: string): string | undefined =>
      status?.addresses?.find(({ type }) => type === wanted)?.address
    return { external: first('ExternalIP'), internal: first('InternalIP') }
  },
}

/** A pod that has not started, or a controller that wants pods and has none. */
export interface Pending extends Pick<Identity, 'namespace' | 'name' | 'uid'> {
  readonly kind: string
  /** For a controller, the labels that its pods would have. */
  readonly labels: Texts
  readonly reason: string
}

interface RawStatus {
  readonly conditions?: readonly {
    readonly type?: string
    readonly reason?: string
    readonly message?: string
  }[]
}

const pendingPods: Kind<Pending | undefined> = {
  resource: 'pods',
  group: '/api/v1',
  fieldSelector: 'status.phase=Pending',
  read({ metadata, status }: RawObject & { readonly status?: RawStatus }) {
    if (metadata?.deletionTimestamp !== undefined) return undefined
    const { namespace, name, uid } = identityOf(metadata)
    const cause = status?.conditions?.find(({ type }) => type === 'PodScheduled')?.reason ?? 'Pending'
    const reason = `it has not started (${cause})`
    return { kind: 'Pod', namespace, name, uid, labels: metadata?.labels ?? {}, reason }
  },
}

interface RawController extends RawObject {
  readonly spec?: { readonly replicas?: number; readonly template?: RawObject }
  /** The last two are how a DaemonSet counts. */
  readonly status?: RawStatus & {
    readonly replicas?: number
    readonly desiredNumberScheduled?: number
    readonly currentNumberScheduled?: number
  }
}

const causeLengthMax = 500

const controllersWithoutPods = (kind: string): Kind<Pending | undefined> => ({
  resource: `${kind.toLowerCase()}s`,
  group: '/apis/apps/v1',
  read({ metadata, spec, status }: RawController) {
    const wanted = spec?.replicas ?? status?.desiredNumberScheduled ?? 0
    const created = status?.replicas ?? status?.currentNumberScheduled ?? 0
    if (wanted === 0 || created > 0 || metadata?.deletionTimestamp !== undefined) return undefined
    const { namespace, name, uid } = identityOf(metadata)
    const cause = status?.conditions?.find(({ type }) => type === 'ReplicaFailure')?.message
    const reason = `it has no pods${cause ? ` (${cause.slice(0, causeLengthMax)})` : ''}`
    return { kind, namespace, name, uid, labels: spec?.template?.metadata?.labels ?? {}, reason }
  },
})

export const pendingKinds: readonly Kind<Pending | undefined>[] = [
  pendingPods,
  ...['Deployment', 'StatefulSet', 'DaemonSet'].map(controllersWithoutPods),
]
