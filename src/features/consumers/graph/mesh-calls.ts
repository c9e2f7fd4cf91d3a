/** The calls that the mesh is configured for: routed upstreams and gateways, and the calls that intentions allow. */
import type { Rights } from '../../../api/rights.ts'
import type { Steps } from '../../../base/steps.ts'
import type { Upstream } from '../../../records/proxy.ts'
import type { StateReader } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { Bindings } from '../../mesh/api-gateway/binding.ts'
import { serviceNamesOn } from '../../mesh/api-gateway/bound.ts'
import { withoutRouter } from '../../mesh/api-gateway/chains.ts'
import { gatewayLinks } from '../../mesh/catalog/queries.ts'
import type { Chain } from '../../mesh/chain/chain.ts'
import { compileChain } from '../../mesh/chain/compile.ts'
import { gatewayModeOf } from '../../mesh/chain/gateway-modes.ts'
import { ChainError } from '../../mesh/chain/targets.ts'
import type { Entries } from '../../mesh/entries/entry.ts'
import { areModesOn } from '../../mesh/entries/gateway-modes.ts'
import { entriesOf } from '../../mesh/entries/table.ts'
import { wildcard, type DefaultPolicy } from '../../mesh/intentions/intention.ts'
import { findByNames } from '../../mesh/intentions/sources.ts'
import { withoutPeers } from '../../queries/record.ts'
import { preparedQueryFor } from '../../queries/table.ts'
import { rendered } from '../../queries/template.ts'
import type { Call, Decision, Evidence } from './answer.ts'
import type { Service } from './services.ts'

export interface MeshView {
  readonly state: StateReader
  readonly datacenter: string
  readonly rights: Rights
  readonly intentionPolicy: DefaultPolicy
}

interface Destination {
  readonly service: string
  readonly datacenter: string
  readonly isFailover: boolean
  readonly need?: Call['need']
  /** Calls only pass through a mesh gateway, and intentions do not apply to that hop. */
  readonly isMeshGateway?: true
}

/** Passes each call to `add`, until that returns false. */
export function* addMeshCalls(
  view: MeshView,
  services: Iterable<Service>,
  add: (call: Call) => boolean,
): Steps<void> {
  const routing = new Routing(view)
  for (const service of services) {
    for (const call of callsOf(service, routing, view)) {
      if (!add(call)) return
      yield
    }
  }
  for (const { name: to, sources } of entriesOf(view.state).list('service-intentions')) {
    for (const { name: from, action, peer } of to === wildcard ? [] : sources) {
      const isShown = from !== wildcard && !peer && action !== 'deny' && seesIntentions(view.rights, from, to)
      if (isShown && !add({ from, to, evidence: 'intention', isGuarded: true })) return
      yield
    }
  }
}

function* callsOf(
  { name: from, kind, upstreams }: Service,
  routing: Routing,
  view: MeshView,
): Generator<Call> {
  const routed = (asked: string, found: readonly Destination[], evidence: Evidence): readonly Call[] =>
    found.map(({ service, datacenter, isFailover, isMeshGateway, need = 'needed' }) => ({
      from,
      to: service,
      evidence: isFailover ? 'failover' : isMeshGateway ? 'gateway' : evidence,
      datacenter: datacenter === view.datacenter ? undefined : datacenter,
      through: isMeshGateway || foldCase(service) === foldCase(asked) ? undefined : asked,
      isGuarded: !isMeshGateway,
      need: isFailover ? 'unused' : need,
    }))
  for (const upstream of upstreams.values())
    yield* routed(upstream.destinationName, routing.ofUpstream(upstream), 'upstream')
  const seesRoutes = kind === 'api-gateway' && view.rights.allows('mesh', 'read', '')
  const ports = seesRoutes ? new Bindings(entriesOf(view.state)).bound(from).ports : []
  for (const to of serviceNamesOn(ports))
    yield* routed(to, routing.ofService(to, view.datacenter, { skipsRouter: true }), 'gateway')
  if (kind !== 'ingress-gateway' && kind !== 'terminating-gateway') return
  for (const { service: to, gatewayKind, fromWildcard } of gatewayLinks(view.state, from).run().value) {
    if (gatewayKind !== kind) continue
    const calls: readonly Call[] =
      kind === 'terminating-gateway'
        ? [{ from, to, evidence: 'gateway' }]
        : routed(to, routing.ofService(to, view.datacenter), 'gateway')
    // A wildcard links every service, and leaves it to intentions to select among them.
    for (const call of calls) yield fromWildcard ? { ...call, need: 'unused' } : call
  }
}

/** A caller's overrides for a discovery chain. */
interface ChainOverrides {
  readonly meshGatewayMode?: string
  readonly skipsRouter?: boolean
}

/** Compiles each chain once. */
class Routing {
  readonly #view: MeshView
  readonly #known = new Map<string, readonly Destination[]>()

  constructor(view: MeshView) {
    this.#view = view
  }

  ofUpstream({
    destinationType,
    destinationName: name,
    datacenter: given,
    meshGateway,
  }: Upstream): readonly Destination[] {
    const { state, rights, datacenter: own } = this.#view
    const datacenter = given || own
    if (destinationType !== 'prepared_query')
      return this.ofService(name, datacenter, { meshGatewayMode: meshGateway.mode })
    const query =
      datacenter === own && rights.allows('query', 'read', name) && preparedQueryFor(state, name).run().value
    if (!query) return []
    const { service, failover } = withoutPeers(rendered(query, name).search)
    const hasFailover = failover.nearestN > 0 || failover.datacenters?.length || failover.targets?.length
    return [{ service, datacenter, isFailover: false, need: hasFailover ? 'replaceable' : 'needed' }]
  }

  ofService(service: string, datacenter: string, overrides: ChainOverrides = {}): readonly Destination[] {
    const key = `${datacenter} ${overrides.meshGatewayMode ?? ''} ${overrides.skipsRouter} ${service}`
    return this.#known.getOrInsertComputed(key, () => this.#compile(service, datacenter, overrides))
  }

  #compile(
    service: string,
    datacenter: string,
    { meshGatewayMode = '', skipsRouter }: ChainOverrides,
  ): readonly Destination[] {
    const { state, rights } = this.#view
    const unrouted = [{ service, datacenter, isFailover: false }]
    if (!rights.allows('service', 'read', service)) return unrouted
    try {
      const whole = compileChain(entriesOf(state), { service, datacenter, meshGatewayMode, trustDomain: '' })
      const chain = skipsRouter ? withoutRouter(whole) : whole
      return [...destinationsOf(chain), ...meshGatewaysOf(chain, this.#view)]
    } catch (error) {
      if (error instanceof ChainError) return unrouted
      throw error
    }
  }
}

/** By the ID of each target that gets traffic. */
function needsOf({ nodes, startNode }: Chain): ReadonlyMap<string, Call['need']> {
  const needs = new Map<string, Call['need']>()
  const reached = new Set([startNode])
  for (const name of reached) {
    const { routes = [], splits = [], resolver } = nodes[name] ?? {}
    for (const { nextNode } of [...routes, ...splits.filter(({ weight }) => weight > 0)])
      reached.add(nextNode)
    if (resolver) needs.set(resolver.target, resolver.failover ? 'replaceable' : 'needed')
  }
  return needs
}

function destinationsOf(chain: Chain): readonly Destination[] {
  const { nodes, targets } = chain
  const needs = needsOf(chain)
  const first = new Set(Object.values(nodes).map(({ resolver }) => resolver?.target))
  const all = Object.values(targets).map(({ id, service, datacenter }) => ({
    service,
    datacenter,
    isFailover: !first.has(id),
    need: needs.get(id) ?? 'unused',
  }))
  // Subsets of one service are one destination.
  return [...new Map(all.map((each) => [JSON.stringify(each), each])).values()]
}

/** The mesh gateways of other datacenters are not known here. */
function meshGatewaysOf({ nodes, targets }: Chain, { state, datacenter }: MeshView): readonly Destination[] {
  const passing = Object.values(targets).filter((each) => gatewayModeOf(each, datacenter) === 'local')
  if (passing.length === 0 || !areModesOn(state)) return []
  const first = new Set(Object.values(nodes).map(({ resolver }) => resolver?.target))
  const isFailover = !passing.some(({ id }) => first.has(id))
  const registered = state.meshGatewayNames().run().value
  // Without a gateway the calls fail, and an edge to the default gateway name shows why.
  const names = registered.length > 0 ? registered : ['mesh-gateway']
  return names.map((service) => ({ service, datacenter, isFailover, isMeshGateway: true }))
}

const seesIntentions = (rights: Rights, source: string, destination: string): boolean =>
  rights.allows('intention', 'read', destination) || rights.allows('intention', 'read', source)

/** `/v1/connect/intentions/match` shows the deciding intention to the same readers. */
export function decisionOn({ from, to }: Pick<Call, 'from' | 'to'>, view: MeshView): Decision {
  if (!seesIntentions(view.rights, from, to)) return { Verdict: 'unknown' }
  const deciding = decidingIntention(entriesOf(view.state), from, to)
  if (!deciding) return { Verdict: view.intentionPolicy }
  const { entry, source } = deciding
  if (source.permissions.length > 0) return { Verdict: 'by-request' }
  if (source.action === 'allow') return { Verdict: 'allow' }
  return { Verdict: 'deny', Intention: { Source: source.name, Destination: entry.name } }
}

function decidingIntention(entries: Entries, from: string, to: string) {
  const byPrecedence = [to, wildcard].flatMap((destination) =>
    [from, wildcard].map((source) => ({ source, destination })),
  )
  return byPrecedence.map((names) => findByNames(entries, names)).find(Boolean)
}
