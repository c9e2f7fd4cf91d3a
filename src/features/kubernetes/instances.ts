/** The instances that a Service should have. Names, IDs and metadata are those of Consul's sync. Pure. */
import { hash } from 'node:crypto'
import type { Service as CatalogEntry } from '../../../sdk/src/gen/api.ts'
import { isSelected, templateOf, type Report, type Template } from './annotations.ts'
import type { Endpoint, NodeAddresses, Pending, Port, Service, Slice } from './objects.ts'
import type { KubernetesSettings } from './settings.ts'

/** A service instance as the HTTP API reads and writes it. */
export type ServiceJson = Pick<
  CatalogEntry,
  'ID' | 'Service' | 'Address' | 'Port' | 'Ports' | 'Meta' | 'Tags' | 'Weights'
>

export interface Instance {
  readonly namespace: string
  readonly service: ServiceJson
  /** The ID to use if an instance with another port already has the default ID. */
  readonly idWithPort: string
  /** The endpoints behind the instance's address: one pod, or all pods behind a load balancer. Never empty. */
  readonly endpoints: readonly Endpoint[]
}

export interface Plan {
  /** The name in the catalog. Undefined if the Service is not registered. */
  readonly name: string | undefined
  readonly instances: readonly Instance[]
  /** The UIDs of the Service's terminating pods. */
  readonly terminating: readonly string[]
  readonly problems: readonly string[]
}

export interface InstanceContext {
  readonly settings: KubernetesSettings
  readonly nodes: ReadonlyMap<string, NodeAddresses>
  readonly stuckOf?: (service: Service) => Pending | undefined
}

interface EndpointGroup {
  /** The address that the ID is derived from. For a node port this is the pod's address, because a node may run several pods. */
  readonly key: string
  readonly address: string
  readonly ports: readonly Port[]
  readonly endpoints: readonly Endpoint[]
  readonly meta?: Readonly<Record<string, string>>
}

/** An endpoint with the ports of its slice. A named target port may differ between pods. */
type Backend = readonly [Endpoint, readonly Port[]]

const portsMax = 1_000

export function planOf(service: Service, slices: readonly Slice[], around: InstanceContext): Plan {
  const problems = new Set<string>()
  const report: Report = (problem) => problems.add(`Service ${service.namespace}/${service.name}: ${problem}`)
  const template =
    isSelected(service, around.settings, report) && templateOf(service, around.settings, report)
  if (!template) return { name: undefined, instances: [], terminating: [], problems: [...problems] }
  const all = slices.flatMap(({ endpoints }) => endpoints)
  const instances = locationsOf(
    service,
    withDefaultPort(backendsOf(slices), service, template, report),
    around,
    report,
  ).map((place) => instanceAt(place, service.namespace, template))
  const distinct = onePerKey(
    instances,
    ({ idWithPort }) => idWithPort,
    ({ endpoints }) => endpoints.some(({ isReady }) => isReady),
  )
  const terminating = all.flatMap(({ isTerminating, target }) =>
    isTerminating && target ? [target.uid] : [],
  )
  const stuck = all.every(({ isTerminating }) => isTerminating) ? around.stuckOf?.(service) : undefined
  const missing = stuck
    ? [instanceAt(placeOfStuck(stuck), service.namespace, { ...template, defaultPort: undefined })]
    : []
  return { name: template.name, instances: [...distinct, ...missing], terminating, problems: [...problems] }
}

/** One critical instance, without an address or a port, stands for the pods that a Service is missing. */
function placeOfStuck({ kind, namespace, name, uid, reason }: Pending): EndpointGroup {
  const target = { kind, name, uid }
  const endpoint = {
    address: '',
    isReady: false,
    isTerminating: false,
    target,
    node: undefined,
    zone: undefined,
  }
  return { ...placeOf({ ...endpoint, stuckReason: reason }, '', []), key: `${namespace}/${name}` }
}

/**
 * Assigns IDs to the instances of all Services. If several share a name and address, one gets the default ID, and the
 * others get an ID that includes their port. Each instance keeps the ID that it has in the catalog.
 */
export function byId(
  all: readonly Instance[],
  stored: (id: string) => ServiceJson | undefined,
): ReadonlyMap<string, Instance> {
  const instances = new Map<string, Instance>()
  for (const [id, group] of Map.groupBy(all, ({ service }) => service.ID)) {
    const candidates = group.filter(({ idWithPort }) => !stored(idWithPort))
    const primary = candidates.find(({ service }) => service.Port === stored(id)?.Port) ?? candidates[0]
    if (primary) instances.set(id, primary)
    for (const each of group) {
      const { idWithPort: ID, service } = each
      if (ID !== primary?.idWithPort && !instances.has(ID))
        instances.set(ID, { ...each, service: { ...service, ID } })
    }
  }
  return instances
}

/** Keeps one item per key, preferring a ready one. */
function onePerKey<T>(
  all: readonly T[],
  keyOf: (each: T) => string,
  isReady: (each: T) => boolean,
): readonly T[] {
  return [...Map.groupBy(all, keyOf).values()].flatMap((group) => {
    const chosen = group.find(isReady) ?? group.at(-1)
    return chosen ? [chosen] : []
  })
}

/** While a pod moves between slices it is in both, perhaps with different ports. Pods on a host's network share an address. */
function backendsOf(slices: readonly Slice[]): readonly Backend[] {
  const all = slices.flatMap(({ endpoints, ports }) =>
    endpoints.filter(({ isTerminating }) => !isTerminating).map((endpoint): Backend => [endpoint, ports]),
  )
  return onePerKey(
    all,
    ([{ address, target }, ports]) => `${address} ${target?.name ?? JSON.stringify(ports)}`,
    ([{ isReady }]) => isReady,
  )
}

/** A pod may lack a named target port. Kubernetes then sends it no traffic, and another port must not be used instead. */
function withDefaultPort(
  backends: readonly Backend[],
  { ports }: Service,
  { defaultPort = ports[0]?.name }: Template,
  report: Report,
): readonly Backend[] {
  if (typeof defaultPort !== 'string') return backends
  const usable = backends.filter(([, targets]) => targets.some(({ name }) => name === defaultPort))
  const served = new Set(usable.map(([{ address }]) => address))
  if (backends.some(([{ address }]) => !served.has(address)))
    report(
      `pods without the target of its port${defaultPort && ` ${defaultPort}`} are left out; correct the targetPort, or the name of the container's port`,
    )
  return usable
}

function locationsOf(
  service: Service,
  backends: readonly Backend[],
  around: InstanceContext,
  report: Report,
): readonly EndpointGroup[] {
  const { type, externalIps, balancers } = service
  const endpoints = backends.map(([endpoint]) => endpoint)
  const ports = service.ports.map(({ name, port, nodePort }) => ({
    name,
    port: (type === 'NodePort' && nodePort) || port,
  }))
  const shared = (addresses: readonly string[]): readonly EndpointGroup[] =>
    endpoints.length === 0
      ? []
      : [...new Set(addresses)].map((address) => ({ key: address, address, ports: service.ports, endpoints }))
  if (externalIps.length > 0) return shared(externalIps)
  if (type === 'LoadBalancer' && !around.settings.loadBalancerPods) return shared(balancers)
  if (type !== 'NodePort')
    return backends.map(([endpoint, targets]) =>
      placeOf(endpoint, endpoint.address, inOrderOf(service.ports, targets)),
    )
  return endpoints.flatMap((endpoint) => {
    const address = nodeAddressOf(endpoint, around, report)
    return address ? [placeOf(endpoint, address, ports)] : []
  })
}

function inOrderOf(declared: readonly Port[], targets: readonly Port[]): readonly Port[] {
  return declared.length === 0
    ? targets
    : declared.flatMap(({ name }) => targets.find((each) => each.name === name) ?? [])
}

function nodeAddressOf(
  { node = '' }: Endpoint,
  { settings, nodes }: InstanceContext,
  report: Report,
): string | undefined {
  const addresses = nodes.get(node)
  if (!addresses) return undefined
  const wanted = settings.nodePortAddress
  const address = wanted === 'external-first' ? (addresses.external ?? addresses.internal) : addresses[wanted]
  if (!address)
    report(
      `its pods on ${node} are left out, because that node has no ${wanted === 'internal' ? wanted : 'external'} address; change kubernetes.node_port_address`,
    )
  return address
}

function placeOf(endpoint: Endpoint, address: string, ports: readonly Port[]): EndpointGroup {
  const { target, node, zone } = endpoint
  const meta = {
    ...(target && { 'external-k8s-ref-kind': target.kind, 'external-k8s-ref-name': target.name }),
    ...(target?.uid && { 'external-k8s-ref-uid': target.uid }),
    ...(node && { 'external-k8s-node-name': node }),
    ...(zone && { 'external-k8s-topology-zone': zone }),
  }
  return { key: endpoint.address, address, ports, endpoints: [endpoint], meta }
}

function instanceAt(
  { key, address, ports, endpoints, meta }: EndpointGroup,
  namespace: string,
  template: Template,
): Instance {
  const { name, tags, weight, defaultPort } = template
  const named = namedPorts(ports, defaultPort)
  const idOf = (text: string): string => `${name}-${hash('sha1', `${name}-${text}`).slice(0, 12)}`
  const service = {
    ID: idOf(key),
    Service: name,
    Address: address,
    Port: named[0]?.Port ?? 0,
    ...(named.length > 0 && { Ports: named }),
    Tags: tags,
    Meta: { ...template.meta, ...meta },
    Weights: { Passing: weight, Warning: 1 },
  }
  return { namespace, service, idWithPort: idOf(`${key}-${service.Port}`), endpoints }
}

/** The default port comes first. */
function namedPorts(
  ports: readonly Port[],
  wanted: Template['defaultPort'],
): NonNullable<ServiceJson['Ports']> {
  const all = ports.slice(0, portsMax).map(({ name, port }, at) => ({ name: name || `port${at + 1}`, port }))
  const first =
    typeof wanted === 'number'
      ? { name: 'default', port: wanted }
      : (all.find(({ name }) => name === wanted) ?? all[0])
  if (!first) return []
  const others = all.filter(({ name }) => name !== first.name)
  return [first, ...others].map(({ name, port }) => ({
    Name: name,
    Port: port,
    Default: name === first.name,
  }))
}
