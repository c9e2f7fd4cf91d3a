/** Decides which routes are bound to which listeners. Both entry status and gateway configuration derive from this. Pure. */
import { foldCase } from '../../../state/topics.ts'
import { isHttpLike } from '../chain/chain.ts'
import { protocolOf } from '../chain/resolve-defaults.ts'
import { entryLabel, type ConfigEntry, type Entries, type EntryOf } from '../entries/entry.ts'
import {
  certificateKinds,
  tlsOf,
  type ApiGateway,
  type ApiListener,
  type EntryReference,
} from '../entries/kinds/api-gateway.ts'
import {
  routedServices,
  type ApiRoute,
  type HttpRoute,
  type HttpRule,
  type RoutedService,
} from '../entries/kinds/api-routes.ts'
import { toGateway } from '../entries/references.ts'
import { unsupportedIn } from '../entries/unsupported.ts'
import { quoted } from '../entries/validation/rules.ts'
import type { BoundGateway, OpenPort } from './bound.ts'
import { hostsOf } from './rules.ts'

export type CertificateEntry = EntryOf<(typeof certificateKinds)[number]>

/** `reason` is one of Consul's reason codes, which clients match on. */
export interface Fault {
  readonly reason: string
  readonly message: string
}

export const isRoute = (entry: ConfigEntry): entry is ApiRoute =>
  entry.kind === 'http-route' || entry.kind === 'tcp-route'

/** Caches its decisions, so create a new instance after each change to the config entries. */
export class Bindings {
  readonly #entries: Entries
  readonly #refusals = new Map<ApiRoute, Fault | undefined>()
  readonly #closures = new Map<ApiListener, string | undefined>()
  readonly #attached = new Map<ApiGateway, ReadonlyMap<number, readonly ApiRoute[]>>()

  constructor(entries: Entries) {
    this.#entries = entries
  }

  certificate({ kind, name }: EntryReference): CertificateEntry | undefined {
    const known = certificateKinds.find((each) => each === kind)
    return known && this.#entries.get(known, name)
  }

  /** Why no gateway accepts the route. */
  refusalOf(route: ApiRoute): Fault | undefined {
    return this.#refusals.getOrInsertComputed(route, () => refusalOf(route, this.#entries))
  }

  /** Why some rules or weighted services of an accepted route return 503. */
  ruleFaultOf(route: ApiRoute): Fault | undefined {
    return this.refusalOf(route) ? undefined : protocolFault(route, this.#entries)
  }

  /** Why the route receives no traffic through this parent. */
  faultAt(route: ApiRoute, parent: EntryReference): Fault | undefined {
    const gateway = this.#entries.get('api-gateway', parent.name)
    if (!gateway) return { reason: 'GatewayNotFound', message: `api-gateway/${parent.name} does not exist` }
    const message = this.refusalOf(route)?.message ?? this.#whyUnbound(route, gateway, parent)
    return message === undefined ? undefined : { reason: 'FailedToBind', message }
  }

  /** A TCP listener cannot distinguish the traffic for several routes. */
  hasConflict(gateway: ApiGateway, { protocol, port }: ApiListener): boolean {
    return protocol === 'tcp' && this.#routesOn(gateway, port).length > 1
  }

  bound(name: string): BoundGateway {
    const gateway = this.#entries.get('api-gateway', name)
    const ports = gateway ? this.#openPorts(gateway) : []
    const references = ports.flatMap(({ listener }) => listener.tls.certificates)
    const unbound = this.#routesOf(name).flatMap((route) => this.unserved(route, name))
    const certificates = this.#existing(references)
    return { hasEntry: gateway !== undefined, defaults: gateway?.defaults, ports, certificates, unbound }
  }

  /** Returns the parts of a route that the gateway does not serve, although the route names it as a parent. */
  unserved(route: ApiRoute, gateway: string): BoundGateway['unbound'] {
    const row = (label: string, services: readonly RoutedService[], { message: reason }: Fault) => ({
      label,
      services: [...new Set(services.map(({ name }) => name))],
      reason,
    })
    const whole = parentsNamed(route, gateway)
      .flatMap((parent) => this.faultAt(route, parent) ?? [])
      .map((fault) => row(entryLabel(route), routedServices(route), fault))
    const fault = this.ruleFaultOf(route)
    if (!fault) return whole
    return [...whole, row(`a part of ${entryLabel(route)}`, withOtherProtocol(route, this.#entries), fault)]
  }

  /** A rule without services returns 503, so that its requests never fall through to another rule. */
  #asServed(route: HttpRoute): HttpRoute {
    const isClosed = (rule: HttpRule): boolean =>
      Boolean(this.refusalOf(route)) || !isServed(rule, this.#entries)
    return { ...route, rules: route.rules.map((rule) => (isClosed(rule) ? { ...rule, services: [] } : rule)) }
  }

  #existing(references: readonly EntryReference[]): CertificateEntry[] {
    return [...new Set(references.flatMap((each) => this.certificate(each) ?? []))]
  }

  #openPorts(gateway: ApiGateway): OpenPort[] {
    const open = gateway.listeners.filter((each) => this.#whyClosed(gateway, each) === undefined)
    return [...Map.groupBy(open, ({ port }) => port)].flatMap(([port, sharing]): OpenPort | [] => {
      // Consul lets a plaintext listener share a port with a TLS listener.
      const first = sharing.find(tlsOf) ?? (sharing[0] as ApiListener)
      const routes = this.#routesOn(gateway, port)
      if (first.protocol === 'tcp' && routes.length !== 1) return []
      const existing = this.#existing(sharing.flatMap(({ tls }) => tls.certificates))
      const certificates = existing.map(({ kind, name }) => ({ kind, name, sectionName: '' }))
      const httpRoutes = routes
        .filter((route) => route.kind === 'http-route')
        .map((route) => this.#asServed(route))
      const broken = httpRoutes.flatMap((route) => withOtherProtocol(route, this.#entries))
      return {
        listener: { ...first, tls: { ...first.tls, certificates } },
        httpRoutes,
        closed: [...new Set(broken.map(({ name }) => name))],
        tcpRoutes: routes.filter((route) => route.kind === 'tcp-route'),
      }
    })
  }

  #routesOf(gateway: string): ApiRoute[] {
    return this.#entries.referring(toGateway(gateway)).filter(isRoute)
  }

  #routesOn(gateway: ApiGateway, port: number): readonly ApiRoute[] {
    const byPort = this.#attached.getOrInsertComputed(gateway, () => {
      const found = new Map(gateway.listeners.map((each): [number, ApiRoute[]] => [each.port, []]))
      for (const route of this.#routesOf(gateway.name).filter((each) => this.#takesRequests(each))) {
        const named = parentsNamed(route, gateway.name).flatMap((parent) => listenersOf(gateway, parent))
        const fitting = [...new Set(named)].filter((each) => !this.#blocker(route, gateway, each))
        for (const each of new Set(fitting.map((listener) => listener.port))) found.get(each)?.push(route)
      }
      return found
    })
    return byPort.get(port) ?? []
  }

  /** A route may require an unsupported check, such as JWT validation. Its requests must not fall through to another route. */
  #takesRequests(route: ApiRoute): boolean {
    return !this.refusalOf(route) || (route.kind === 'http-route' && unsupportedIn(route).length > 0)
  }

  #whyUnbound(route: ApiRoute, gateway: ApiGateway, parent: EntryReference): string | undefined {
    const named = listenersOf(gateway, parent)
    // A listener with the right protocol has the more useful reason.
    const likely = named.filter(({ protocol }) => fitsProtocol(route, protocol))
    const obstacles = (likely.length > 0 ? likely : named).map((listener) => {
      const conflict = 'has more than one tcp-route, and stays closed; leave one'
      const why =
        this.#blocker(route, gateway, listener) ??
        (this.hasConflict(gateway, listener) ? conflict : undefined)
      return why && `the listener ${quoted(listener.name)} of ${entryLabel(gateway)} ${why}`
    })
    if (obstacles.includes(undefined)) return undefined
    return obstacles[0] ?? `${entryLabel(gateway)} has no listener ${quoted(parent.sectionName)}`
  }

  #blocker(route: ApiRoute, gateway: ApiGateway, listener: ApiListener): string | undefined {
    const { protocol, hostname } = listener
    if (!fitsProtocol(route, protocol)) return `has the protocol ${quoted(protocol)}`
    if (route.kind === 'http-route' && hostsOf(route, listener).length === 0)
      return `serves ${quoted(hostname || '*')}, and none of the Hostnames of the route`
    return this.#whyClosed(gateway, listener)
  }

  /** A listener never falls back to plaintext, to another certificate, or to less protection than its entry requires. */
  #whyClosed(gateway: ApiGateway, listener: ApiListener): string | undefined {
    return this.#closures.getOrInsertComputed(listener, () => {
      const [unsupported] = unsupportedIn({ ...gateway, listeners: [listener] })
      if (unsupported !== undefined) return 'stays closed, because its entry has unsupported fields'
      const { certificates } = listener.tls
      const [first] = certificates
      const isMissing = first !== undefined && this.#existing(certificates).length === 0
      return isMissing ? `stays closed until ${entryLabel(first)} exists` : undefined
    })
  }
}

const fitsProtocol = ({ kind }: ApiRoute, protocol: string): boolean =>
  isHttpLike(protocol) === (kind === 'http-route')

const parentsNamed = ({ parents }: ApiRoute, gateway: string): EntryReference[] =>
  parents.filter(({ name }) => foldCase(name) === foldCase(gateway))

const listenersOf = ({ listeners }: ApiGateway, { sectionName }: EntryReference): ApiListener[] =>
  listeners.filter(({ name }) => sectionName === '' || name === sectionName)

export const withOtherProtocol = (route: ApiRoute, entries: Entries): RoutedService[] =>
  routedServices(route).filter(({ name }) => !fitsProtocol(route, protocolOf(entries, name)))

const isServed = ({ services }: HttpRule, entries: Entries): boolean =>
  services.some(({ name }) => isHttpLike(protocolOf(entries, name)))

/** Writes keep every chain valid, so only the protocol needs to be checked here. */
function refusalOf(route: ApiRoute, entries: Entries): Fault | undefined {
  const services = routedServices(route)
  if (services.length === 0)
    return { reason: 'NoUpstreamServicesTargeted', message: 'the route names no service' }
  const [unsupported] = unsupportedIn(route)
  if (unsupported !== undefined) return { reason: 'UnsupportedValue', message: unsupported }
  const isPartlyServed = route.kind === 'http-route' && route.rules.some((rule) => isServed(rule, entries))
  return isPartlyServed ? undefined : protocolFault(route, entries)
}

function protocolFault(route: ApiRoute, entries: Entries): Fault | undefined {
  const [other] = withOtherProtocol(route, entries)
  if (!other) return undefined
  const wanted = route.kind === 'http-route' ? 'http, http2 or grpc' : 'tcp'
  return {
    reason: 'InvalidDiscoveryChain',
    message: `the service ${quoted(other.name)} has another protocol than the route; set Protocol in service-defaults/${other.name} to ${wanted}`,
  }
}
