/** Builds the call graph from the mesh configuration and the service readers, limited to what the caller may see. */
import { createHash } from 'node:crypto'
import type { Steps } from '../../../base/steps.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Consumer } from '../listing.ts'
import type { Call, Decision, Edge, Evidence, Graph, HostsVertex, Vertex } from './answer.ts'
import { InstanceLocations, type Attribution } from './attribution.ts'
import { addMeshCalls, decisionOn, type MeshView } from './mesh-calls.ts'
import { healthOf, servicesIn, type Services } from './services.ts'

export interface GraphView extends MeshView {
  /** The readers of all services. */
  readonly readers: readonly Consumer[]
  /** Limits the graph to this service's callers and all of its dependencies. */
  readonly around: string | undefined
  /** With `around`, adds the other calls of its callers that may fail, on which the state of those callers depends. */
  readonly withCallerFailures?: boolean
  /** Limits the graph to denied calls, and to the calls from and to services that are not passing. */
  readonly onlyFailing?: boolean
}

export const edgesMax = 10_000
/** The edge limit for the whole datacenter, from which the edges around a service are selected. */
const edgesKnownMax = 100_000
const namesMax = 20

interface Collected {
  readonly from: string
  readonly to: string
  readonly evidence: Set<Evidence>
  readonly through: Set<string>
  decision: Decision | undefined
  isOptional?: boolean
}

export interface Built {
  readonly graph: Graph
  readonly hasHidden: boolean
  /** The number of instances, which determines the cost of building the graph. */
  readonly instances: number
}

export function* graphOf(view: GraphView): Steps<Built> {
  const services = yield* servicesIn(view.state, view.rights, !view.around && !view.onlyFailing)
  const builder = new Builder(view, services)
  yield* addMeshCalls(view, services.byName.values(), (call) => builder.add(call))
  if (view.readers.length > 0) yield* addReaders(view, services, builder)
  return {
    graph: yield* builder.graph(),
    hasHidden: services.hidden.size > 0 || builder.hasHidden,
    instances: services.placed.length,
  }
}

function* addReaders(view: GraphView, { placed }: Services, builder: Builder): Steps<void> {
  const places = new InstanceLocations()
  for (const each of placed) yield places.add(each)
  for (const [to, readers] of Map.groupBy(view.readers, ({ Service = '' }) => Service)) {
    const unnamed = []
    for (const reader of readers) {
      const from = reader.Caller ?? identityOf(reader, view)
      if (from === undefined) unnamed.push({ node: reader.Node, address: reader.Address })
      else builder.add({ from, to, evidence: reader.Caller ? 'xds' : 'token' })
      yield
    }
    const attribution = yield* places.attribute(unnamed, builder.callersOf(to))
    for (const [from, evidence] of attribution.callers) yield builder.add({ from, to, evidence })
    if (attribution.hosts.length > 0) builder.addHosts(attribution, to)
  }
}

/** DNS reads use the agent's token, and a token with several identities does not reveal which of them is reading. */
function identityOf({ AccessorID, Via }: Consumer, { state }: GraphView): string | undefined {
  if (AccessorID === '' || Via === 'dns' || Via === 'agent') return undefined
  const [first, second] = state.access.one('tokens', AccessorID).run().value?.serviceIdentities ?? []
  return second ? undefined : first?.serviceName
}

const idOf = (name: string, datacenter = ''): string => `${datacenter}/${foldCase(name)}`

class Builder {
  hasHidden = false
  readonly #view: GraphView
  readonly #services: Services
  readonly #vertices = new Map<string, Vertex>()
  /** Keyed by destination ID, then by source ID. */
  readonly #into = new Map<string, Map<string, Collected>>()
  /** Includes the callers that the requester may not see. */
  readonly #callers = new Map<string, Set<string>>()
  #count = 0

  constructor(view: GraphView, services: Services) {
    this.#view = view
    this.#services = services
  }

  /** Returns false once the graph is full. */
  add({ evidence, datacenter, through, isGuarded, need, ...ends }: Call): boolean {
    const [from, to] = [this.#spelling(ends.from), this.#spelling(ends.to)]
    const id = idOf(to, datacenter)
    if (evidence !== 'intention') this.#callers.getOrInsertComputed(id, () => new Set()).add(foldCase(from))
    if (!this.#sees(from) || !this.#sees(to) || idOf(from) === id) return true
    const edge = this.#edge(this.#service(from), this.#service(to, datacenter))
    if (!edge) return false
    edge.evidence.add(evidence)
    if (through !== undefined && edge.through.size < namesMax) edge.through.add(through)
    if (isGuarded) edge.decision ??= decisionOn({ from, to }, this.#view)
    // Proxies do not fail over because of a denial.
    const isOptional = need === 'unused' || (need === 'replaceable' && edge.decision?.Verdict !== 'deny')
    if (need) edge.isOptional = isOptional && edge.isOptional !== false
    return true
  }

  /** The same set of hosts is a single vertex, whichever services it reads. */
  addHosts({ hosts, candidates }: Attribution, to: string): void {
    const Candidates = candidates.map((name) => this.#spelling(name)).filter((name) => this.#sees(name))
    const Hosts = hosts.filter((host) => this.#view.rights.allows('node', 'read', host)).slice(0, namesMax)
    const ID = `hosts ${createHash('sha256').update(JSON.stringify(hosts)).digest('hex').slice(0, 16)}`
    const vertex: HostsVertex = {
      ID,
      Kind: 'hosts',
      Count: hosts.length,
      Hosts,
      Candidates: Candidates.slice(0, namesMax),
    }
    this.#vertices.set(ID, vertex)
    this.#edge(ID, this.#service(this.#spelling(to)))?.evidence.add('host')
  }

  callersOf(service: string): ReadonlySet<string> {
    return this.#callers.get(idOf(service)) ?? new Set()
  }

  *graph(): Steps<Graph> {
    const { around, onlyFailing, withCallerFailures } = this.#view
    const all: Collected[] = []
    for (const edges of this.#into.values()) {
      for (const edge of edges.values()) all.push(edge)
      yield
    }
    const mayFail = ({ to, decision }: Collected): boolean =>
      decision?.Verdict === 'deny' || isImpaired(this.#vertices.get(to))
    const near = around
      ? yield* edgesAround(idOf(around), all, withCallerFailures ? mayFail : () => false)
      : all
    const wanted = onlyFailing
      ? near.filter((edge) => mayFail(edge) || isImpaired(this.#vertices.get(edge.from)))
      : near
    const Edges = wanted.slice(0, edgesMax).map(edgeJson)
    const ids = new Set(Edges.flatMap(({ From, To }) => [From, To]))
    return {
      Vertices: [...ids].flatMap((id) => this.#vertices.get(id) ?? []),
      Edges,
      Truncated: wanted.length > edgesMax || this.#count >= edgesKnownMax,
    }
  }

  #spelling(name: string): string {
    return this.#services.byName.get(foldCase(name))?.name ?? name
  }

  #sees(service: string): boolean {
    const isAllowed = this.#view.rights.allows('service', 'read', service)
    this.hasHidden ||= !isAllowed
    return isAllowed
  }

  #service(Name: string, Datacenter?: string): string {
    const ID = idOf(Name, Datacenter)
    if (!this.#vertices.has(ID))
      this.#vertices.set(ID, {
        ID,
        Name,
        Kind: '',
        ...(Datacenter ? { Datacenter } : healthOf(Name, this.#services, this.#view)),
      })
    return ID
  }

  #edge(from: string, to: string): Collected | undefined {
    const edges = this.#into.get(to) ?? new Map<string, Collected>()
    if (!edges.has(from) && this.#count < edgesKnownMax) {
      this.#count++
      this.#into.set(
        to,
        edges.set(from, { from, to, evidence: new Set(), through: new Set(), decision: undefined }),
      )
    }
    return edges.get(from)
  }
}

function isImpaired(vertex: Vertex | undefined): boolean {
  if (!vertex || !('State' in vertex)) return false
  const { State, Proxies } = vertex
  return State !== 'passing' || (Proxies !== undefined && Proxies.warning + Proxies.critical > 0)
}

/** Yields the nearest edges first. Edges that are merely allowed by an intention are not followed further. */
function* edgesAround(
  id: string,
  all: readonly Collected[],
  isAddedForCaller: (edge: Collected) => boolean,
): Steps<readonly Collected[]> {
  const out = Map.groupBy(all, ({ from }) => from)
  const found = new Set([...(out.get(id) ?? []), ...all.filter(({ to }) => to === id)])
  const reached = new Set([id])
  for (const from of reached) {
    for (const edge of out.get(from) ?? []) {
      if (edge.evidence.size === 1 && edge.evidence.has('intention')) continue
      found.add(edge)
      reached.add(edge.to)
    }
    yield
  }
  const ofCallers = all.flatMap(({ from, to }) => (to === id ? (out.get(from) ?? []) : []))
  return [...new Set([...found, ...ofCallers.filter(isAddedForCaller)])]
}

function edgeJson({ from, to, evidence, through, decision, isOptional }: Collected): Edge {
  return {
    From: from,
    To: to,
    Evidence: [...evidence],
    ...(through.size > 0 && { Through: [...through] }),
    ...decision,
    ...(isOptional && { Optional: true }),
  }
}
