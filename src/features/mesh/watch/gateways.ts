/** The parts of the state that only gateways have. */
import { foldCase } from '../../../state/topics.ts'
import { hostOf, whyNotInLeaf } from '../ca/api/dns-names.ts'
import { dnsNamesMax, serviceNameProblem } from '../ca/records.ts'
import type { GatewayService } from '../catalog/gateway-service.ts'
import { extensionLabel, guardingExtensions, unappliedGuard } from '../entries/unapplied.ts'
import type { Query } from './answers.ts'
import { required } from './derive.ts'
import {
  denyAll,
  type CommonState,
  type Endpoint,
  type EntryOf,
  type ForwardedService,
  type IngressState,
  type LinkedService,
  type Registration,
  type TerminatingState,
  type UpstreamState,
} from './proxy-state.ts'
import {
  chainQuery,
  endpointsQuery,
  entryQuery,
  gatewayServicesQuery,
  intentionsQuery,
  leafQuery,
} from './queries.ts'
import { keepIfSame } from './unchanged.ts'
import { readUpstream, type Reading } from './upstream.ts'

interface Ingress {
  readonly registration: Registration
  readonly dnsDomains: readonly string[]
}

export function readIngress(
  reading: Reading,
  gateway: Ingress,
  previous: IngressState | undefined,
): Omit<IngressState, keyof CommonState> | undefined {
  const { name: own, datacenter, kind, proxy } = gateway.registration
  const entry = required(reading.read(entryQuery('ingress-gateway', own)))
  const links = required(reading.read(gatewayServicesQuery(own)))
  if (!entry || !links) return undefined
  if (links.isPartial)
    noteHiddenLinks(
      reading,
      entry.value?.listeners.flatMap(({ services }) => services),
      links.value,
    )
  const certificate = readGatewayLeaf(reading, own, dnsNamesOf(entry.value, gateway), previous)
  const upstreams = new Map<string, UpstreamState>()
  const discovery = { datacenter, instances: 'connect' } as const
  const isClosed = reading.closes('from outside', unappliedGuard(kind, proxy))
  for (const name of new Set(isClosed ? [] : links.value.map(({ service }) => service))) {
    const chain = reading.read(chainQuery(name, {}))
    const state = readUpstream(reading, { name, chain, discovery, previous: previous?.upstreams.get(name) })
    if (state) upstreams.set(name, state)
  }
  if (!certificate) return undefined
  const services = links.value.filter(({ service }) => upstreams.has(service))
  if (previous && !isClosed && reading.isPending && services.length < links.value.length) {
    // A listener that switches to another service stays open during the switch.
    const { entry: last, services: served } = previous
    const kept = [...previous.upstreams].map(([name, state]) => [name, upstreams.get(name) ?? state] as const)
    return {
      kind: 'ingress-gateway',
      ...certificate,
      entry: last,
      services: served,
      upstreams: keepIfSame(previous.upstreams, new Map(kept)),
    }
  }
  return {
    kind: 'ingress-gateway',
    ...certificate,
    entry: entry.value,
    services: keepIfSame(previous?.services, services),
    upstreams: keepIfSame(previous?.upstreams, upstreams),
  }
}

/** Servers omit the links to services that the token may not read. */
function noteHiddenLinks(
  reading: Reading,
  listed: readonly { readonly name: string }[] | undefined,
  links: readonly GatewayService[],
): void {
  const visible = new Set(links.map(({ service }) => foldCase(service)))
  for (const { name } of listed ?? []) {
    if (visible.has(foldCase(name))) continue
    const subject = name === '*' ? 'some services of the wildcard' : JSON.stringify(name)
    reading.problems.add(`the gateway leaves out ${subject}, because its token lacks service:read`)
  }
}

/** A certificate for new hosts must not delay endpoint updates. Until it arrives, the previous certificate is still renewed. */
function readGatewayLeaf(
  reading: Reading,
  gateway: string,
  leafNames: readonly string[],
  previous: IngressState | undefined,
): Pick<IngressState, 'leaf' | 'leafNames'> | undefined {
  const answer = reading.read(leafQuery(gateway, leafNames))
  const wanted = required(answer) ?? reading.optional(answer)
  if (wanted) return { leaf: wanted.value, leafNames: keepIfSame(previous?.leafNames, leafNames) }
  if ('problem' in answer)
    reading.holdBack(gateway, `it gets no certificate for its hosts: ${answer.problem}`)
  if (!previous) return undefined
  const renewed = reading.read(leafQuery(gateway, previous.leafNames))
  return { leaf: renewed.is === 'known' ? renewed.value : previous.leaf, leafNames: previous.leafNames ?? [] }
}

function dnsNamesOf(
  entry: EntryOf<'ingress-gateway'> | undefined,
  { registration, dnsDomains }: Ingress,
): readonly string[] {
  if (!entry || ![entry, ...entry.listeners].some(({ tls }) => tls?.enabled)) return []
  const hosts = entry.listeners.flatMap(({ services }) => services).flatMap((service) => service.hosts)
  const own = dnsDomains.flatMap((domain) => {
    const suffix = domain.replace(/\.$/, '')
    return [`*.ingress.${suffix}`, `*.ingress.${registration.datacenter}.${suffix}`]
  })
  const names = hosts.map(hostOf).filter((name) => whyNotInLeaf(name, dnsDomains[0] ?? '') === undefined)
  return [...new Set([...own, ...names.toSorted()])].slice(0, dnsNamesMax)
}

export function readTerminating(
  reading: Reading,
  { name, datacenter, kind, proxy }: Registration,
  previous: TerminatingState | undefined,
): Omit<TerminatingState, keyof CommonState> | undefined {
  const entry = required(reading.read(entryQuery('terminating-gateway', name)))
  const links = required(reading.read(gatewayServicesQuery(name)))
  if (!entry || !links) return undefined
  if (links.isPartial) noteHiddenLinks(reading, entry.value?.services, links.value)
  const before = new Map(previous?.services.map((service) => [service.name, service]))
  const isClosed = reading.closes('to its services', unappliedGuard(kind, proxy))
  const services = links.value.flatMap(
    (link) => readLinked(reading, { link, datacenter, isClosed }, before.get(link.service)) ?? [],
  )
  return {
    kind: 'terminating-gateway',
    entry: entry.value,
    services: keepIfSame(previous?.services, services),
  }
}

interface Link {
  readonly link: GatewayService
  readonly datacenter: string
  /** The whole gateway refuses all calls. */
  readonly isClosed: boolean
}

function readLinked(
  reading: Reading,
  of: Link,
  previous: LinkedService | undefined,
): LinkedService | undefined {
  const { link } = of
  const name = link.service
  const problem = serviceNameProblem(name)
  if (problem !== undefined) {
    // Waiting for its certificate would hold back the listener forever.
    reading.problems.add(`the gateway leaves out ${JSON.stringify(name.slice(0, 64))}: ${problem}`)
    return undefined
  }
  const needed = <T>(query: Query<T>): { readonly value: T } | undefined => {
    const answer = reading.read(query)
    // An Envoy that predates the watch still serves the service, with its old intentions.
    if (answer.is === 'late') reading.holdBack(name, answer.problem)
    return reading.optional(answer)
  }
  const leaf = needed(leafQuery(name))
  const intentions = needed(intentionsQuery(name))
  const defaults = needed(entryQuery('service-defaults', name))
  const resolver = needed(entryQuery('service-resolver', name))
  const wanted = readSubsets(reading, of, resolver?.value)
  // Until a new subset has its endpoints, the previous resolver stays.
  const isComplete = wanted?.unknownSubsets.length === 0
  const instances = isComplete || !previous ? wanted : readSubsets(reading, of, previous.resolver)
  if (!leaf || !intentions || !defaults || !resolver || !instances) return undefined
  const guard = extensionLabel(guardingExtensions(defaults.value?.envoyExtensions, 'terminating-gateway'))
  const isClosed = of.isClosed || reading.closes(`to ${JSON.stringify(name)}`, guard)
  return keepIfSame(previous, {
    name,
    link,
    leaf: leaf.value,
    intentions: isClosed ? denyAll : intentions.value,
    defaults: defaults.value,
    resolver: instances.resolver,
    endpoints: keepIfSame(previous?.endpoints, instances.endpoints),
    unknownSubsets: keepIfSame(previous?.unknownSubsets, instances.unknownSubsets),
  })
}

/** A subset that cannot be read has no endpoints, so that it holds back neither intentions nor other services. */
function readSubsets(
  reading: Reading,
  { link, datacenter }: Link,
  resolver: LinkedService['resolver'],
): Required<Omit<ForwardedService, 'name'>> | undefined {
  const subsets = Object.entries({ '': { filter: '', onlyPassing: false }, ...resolver?.subsets })
  const endpoints = new Map<string, readonly Endpoint[]>()
  const unknownSubsets: string[] = []
  for (const [name, subset] of subsets) {
    const selection = { service: link.service, datacenter, subset }
    const query = endpointsQuery(selection, { datacenter, instances: 'service', skipsImports: true })
    const answer = reading.instances(link.service, query)
    const known = reading.endpoints(answer)
    if (known) endpoints.set(name, known.value)
    if (answer.is !== 'late') continue
    endpoints.set(name, [])
    unknownSubsets.push(name)
    if (resolver) reading.holdBack(link.service, `its resolver cannot be followed: ${answer.problem}`)
  }
  return endpoints.size === subsets.length ? { resolver, endpoints, unknownSubsets } : undefined
}
