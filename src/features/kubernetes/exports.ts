/** Computes the Services and EndpointSlices for exported instances, and the writes that bring the cluster in line. Pure. */
import { formatIp, parseIp } from '../../base/ip.ts'
import { compareKeys } from '../../base/order.ts'
import { endpointsOf, type HealthRow } from '../mesh/watch/endpoints.ts'
import {
  serviceLabel,
  services,
  slices,
  type Identity,
  type Kind,
  type Service,
  type Slice,
} from './objects.ts'
import { isOwn, marksOf, withoutMarks, type Site } from './ownership.ts'

export type Row = HealthRow & {
  readonly Service: { readonly Kind?: string; readonly Meta?: Readonly<Record<string, string>> | null }
}

/** A slice has a single address family and port. */
interface WantedSlice {
  readonly family: string
  readonly port: number
  readonly endpoints: readonly (readonly [address: string, isReady: boolean])[]
}

export interface Export {
  readonly port: number
  /** Keyed by slice name. */
  readonly slices: ReadonlyMap<string, WantedSlice>
  readonly problems: readonly string[]
}

export interface Write {
  /** A human-readable name of the object. */
  readonly what: string
  readonly method: 'POST' | 'PUT' | 'DELETE'
  readonly path: string
  readonly json: object
}

export interface Existing {
  readonly service: Service | undefined
  /** Whether this site created the Service. Someone may have taken it over since. */
  readonly isMade: boolean
  /** Only the slices that this site created. */
  readonly slices: readonly Slice[]
}

const portKey = 'k8s-port'
const defaultPort = 80
const portName = 'default'
/** The most that Kubernetes accepts. */
const sliceEndpointsMax = 1_000

export const isServiceName = (name: string): boolean => /^[a-z](?:[a-z\d-]{0,61}[a-z\d])?$/.test(name)

/** Services left in a previous `export_namespace`. Pods may still call them, so removing them is up to the operator. */
export function leftBehind(all: Iterable<Service>, site: Site): readonly string[] {
  const old = [...all].filter(
    (each) => isOwn(each, site) && !each.hasOwnTarget && each.namespace !== site.namespace,
  )
  return [...new Set(old.map(({ namespace }) => namespace))].map(
    (namespace) =>
      `The exported Services in the namespace ${namespace} no longer receive health updates, because kubernetes.export_namespace is ${site.namespace}; ` +
      `when no pod calls them, run: kubectl delete service -n ${namespace} -l app.kubernetes.io/managed-by=proconsul`,
  )
}

export function exportOf(name: string, rows: readonly Row[]): Export {
  const problems: string[] = []
  const groups = new Map<string, { family: string; port: number; ready: Map<string, boolean> }>()
  const refuse = (id: string, node: string, reason: string): unknown =>
    problems.push(`The instance ${id} on ${node} is not exported: ${reason}`)
  for (const { Node, Service } of rows)
    if (Service.Port === 0) refuse(Service.ID, Node.Node, 'give it a port')
  const reachable = rows.filter(({ Node, Service }) => {
    const address = Service.Address || Node.Address
    if (endpointAddress(address)) return true
    refuse(
      Service.ID,
      Node.Node,
      `pods cannot use "${address}"; give it an IP address other than loopback or link-local`,
    )
    return false
  })
  for (const { address: given, port, isHealthy } of endpointsOf(reachable, {
    onlyPassing: false,
    isRemote: false,
  })) {
    const address = endpointAddress(given) ?? given
    const family = address.includes(':') ? 'IPv6' : 'IPv4'
    const key = `${name}.${family.toLowerCase()}-${port}`
    const group = groups.getOrInsertComputed(key, () => ({ family, port, ready: new Map() }))
    group.ready.set(address, isHealthy || group.ready.get(address) === true)
  }
  const wanted = new Map<string, WantedSlice>()
  for (const [key, { family, port, ready }] of groups) {
    const all = [...ready].toSorted(compareKeys)
    for (let at = 0; at * sliceEndpointsMax < all.length; at++)
      wanted.set(`${key}-${at}`, {
        family,
        port,
        endpoints: all.slice(at * sliceEndpointsMax, (at + 1) * sliceEndpointsMax),
      })
  }
  return { port: portOf(name, rows, problems), slices: wanted, problems }
}

/** Returns the canonical form that Kubernetes requires, or undefined if Kubernetes would reject the address. */
function endpointAddress(text: string): string | undefined {
  const bytes = parseIp(text)
  const address = bytes && formatIp(bytes)
  return address && !/^(?:0\.|127\.|169\.254\.|224\.0\.0\.|::|fe[89ab].:|ff..:)/.test(address)
    ? address
    : undefined
}

/** Uses the lowest port if the instances disagree. */
function portOf(name: string, rows: readonly Row[], problems: string[]): number {
  const given = new Set(rows.flatMap(({ Service }) => Service.Meta?.[portKey] ?? []))
  const ports = [...given].flatMap((text) => {
    if (/^[1-9]\d*$/.test(text) && Number(text) <= 65_535) return [Number(text)]
    problems.push(
      `The metadata ${portKey}=${text.slice(0, 64)} of ${name} is ignored; use a number from 1 to 65535`,
    )
    return []
  })
  return ports.length > 0 ? Math.min(...ports) : defaultPort
}

/**
 * `wanted` is `empty` while a Service without instances keeps its address. Slices wait until their Service is known to be
 * ours, because they would add endpoints to any Service of that name.
 */
export function writesFor(
  name: string,
  wanted: Export | 'empty' | 'absent',
  existing: Existing,
  site: Site,
): readonly Write[] {
  const { service, isMade } = existing
  const own = isMade && !service?.hasOwnTarget ? service : undefined
  const kept = own && typeof wanted === 'object' ? wanted.slices : new Map<string, WantedSlice>()
  const removals = existing.slices.filter((each) => !kept.has(each.name)).map((each) => removal(slices, each))
  // If our marks stayed, the command that deletes all exports would hit this Service too.
  if (service && isMade && !own) return [...removals, put(services, site, service, releasedJson(service))]
  if (typeof wanted !== 'object')
    return own && wanted === 'absent' ? [...removals, removal(services, own)] : removals
  if (!service) return [put(services, site, undefined, serviceJson(name, wanted.port, site))]
  if (!own) return removals
  const puts = [...kept].flatMap(([sliceName, slice]) => {
    const before = existing.slices.find((each) => each.name === sliceName)
    return before && isSameSlice(before, slice)
      ? []
      : [put(slices, site, before, sliceJson(sliceName, slice, own, site))]
  })
  const update =
    hasPort(own, wanted.port) && own.datacenter
      ? []
      : [put(services, site, own, serviceJson(name, wanted.port, site, own))]
  return [...update, ...puts, ...removals]
}

const hasPort = ({ ports }: Service, port: number): boolean =>
  ports.length === 1 && ports[0]?.port === port && ports[0].name === portName

function isSameSlice({ ports, endpoints }: Slice, wanted: WantedSlice): boolean {
  const content = [
    ports.map(({ name, port }) => [name, port]),
    endpoints.map(({ address, isReady }) => [address, isReady]),
  ]
  return JSON.stringify(content) === JSON.stringify([[[portName, wanted.port]], wanted.endpoints])
}

interface ObjectJson {
  readonly kind: string
  readonly metadata: { readonly name: string }
}

const pathOf = ({ group, resource }: Kind<unknown>, namespace: string): string =>
  `${group}/namespaces/${namespace}/${resource}`

/** The resource version makes the write fail if anyone has changed or replaced the object. */
function put(
  kind: Kind<unknown>,
  { namespace }: Site,
  before: Identity | undefined,
  json: ObjectJson,
): Write {
  const { metadata } = json
  const what = `${kind.resource} ${namespace}/${metadata.name}`
  if (!before) return { what, method: 'POST', path: pathOf(kind, namespace), json }
  const current = { ...json, metadata: { ...metadata, resourceVersion: before.version } }
  return { what, method: 'PUT', path: `${pathOf(kind, namespace)}/${metadata.name}`, json: current }
}

function removal(kind: Kind<unknown>, { namespace, name, uid, version }: Identity): Write {
  const json = { preconditions: { uid, resourceVersion: version } }
  return {
    what: `${kind.resource} ${namespace}/${name}`,
    method: 'DELETE',
    path: `${pathOf(kind, namespace)}/${name}`,
    json,
  }
}

const serviceKind = { apiVersion: 'v1', kind: 'Service' }

function serviceJson(name: string, port: number, site: Site, before?: Service): ObjectJson {
  const { metadata, spec = { ipFamilyPolicy: 'PreferDualStack' } } = before?.raw ?? {}
  const { labels, annotations } = marksOf(site)
  const json = {
    ...serviceKind,
    metadata: {
      ...metadata,
      name,
      labels: { ...metadata?.labels, ...labels },
      annotations: { ...metadata?.annotations, ...annotations },
    },
    spec: before && hasPort(before, port) ? spec : { ...spec, ports: [{ name: portName, port }] },
  }
  return json
}

function releasedJson({ name, raw }: Service): ObjectJson {
  return { ...serviceKind, ...raw, metadata: { ...withoutMarks(raw?.metadata ?? {}), name } }
}

function sliceJson(
  name: string,
  { family, port, endpoints }: WantedSlice,
  service: Service,
  site: Site,
): ObjectJson {
  const { labels, annotations } = marksOf(site)
  const json = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: {
      name,
      labels: {
        ...labels,
        [serviceLabel]: service.name,
        'endpointslice.kubernetes.io/managed-by': 'proconsul.io',
      },
      annotations,
      ownerReferences: [{ ...serviceKind, name: service.name, uid: service.uid }],
    },
    addressType: family,
    ports: [{ name: portName, port }],
    endpoints: endpoints.map(([address, ready]) => ({ addresses: [address], conditions: { ready } })),
  }
  return json
}
