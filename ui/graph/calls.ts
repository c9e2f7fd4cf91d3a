/** The graph of calls, and what follows from it: which calls fail, and why. Pure. */
import type {
  Edge as ApiEdge,
  HostsVertex,
  ServiceVertex,
  VertexHealth as Health,
} from '../../sdk/src/gen/api.ts'
import {
  isUnseen,
  serviceVerdict,
  type FailingCall,
  type ServiceFacts,
  type ServiceVerdict,
} from '../catalog/service-verdict.ts'
import { isFailure, isOutage, stateOfCounts, type State } from '../parts/vocabulary.ts'

/** The kinds `more` (callers), `rest` (other problems) and `group` exist only in the page, and stand for their `Members`. */
export interface Vertex extends Partial<ServiceVertex>, Partial<Omit<HostsVertex, 'Kind'>> {
  ID: string
  Kind: string
  Members?: readonly string[]
  Group?: { key: string; label: string; lacks?: string; members: readonly Vertex[] }
  /** Only for `more`: it represents all callers, so none is drawn beside it. */
  IsAll?: boolean
}

export interface Edge extends ApiEdge {
  /** Only in the page: the worst of the calls that this line stands for. */
  For?: Edge
  /** Only in the page: see `past-lookups.ts`. */
  IsPast?: boolean
}

interface Graph {
  readonly Vertices: readonly Vertex[]
  readonly Edges: readonly Edge[]
}

/** What the list of services knows beyond the graph. */
export interface ListFacts extends Pick<ServiceFacts, 'sidecars' | 'isOutdated'> {
  readonly name: string
}

export type Look = 'critical' | 'warning' | 'passing' | 'unknown'

export interface Cause {
  /** Unique among the causes. */
  readonly key: string
  /** The unavailable service, or the destination of the first denied call. */
  readonly vertex: Vertex
  /** The needed calls that one intention denies. Without `intention`, they have the same destination. */
  readonly denied?: readonly Edge[]
  /** Undefined if the default policy denies the calls. */
  readonly intention?: Edge['Intention']
  /** All whose calls fail because of it, nearest first. */
  readonly affected: readonly Vertex[]
}

export const healthyOf = ({ passing, warning }: Health) => passing + warning

export const totalOf = (health: Health) =>
  healthyOf(health) + health.critical + health.starting + health.maintenance

/** The servers call a service flapping even while it has no healthy instance. */
function stateOf({ State: state, Instances }: Vertex): Vertex['State'] {
  if (state !== 'flapping' || !Instances || healthyOf(Instances) > 0) return state
  if (totalOf(Instances) === 0) return 'gone'
  return Instances.critical + Instances.starting > 0 ? 'down' : state
}

/** Sidecars also fail while their instances start or are in maintenance, which does not count. */
function sidecarState({ Proxies, Instances }: Vertex): State | undefined {
  if (!Proxies || !Instances) return undefined
  const excused = Math.max(
    0,
    Instances.starting + Instances.maintenance - Proxies.starting - Proxies.maintenance,
  )
  return stateOfCounts({ ...Proxies, critical: Math.max(0, Proxies.critical - excused) })
}

/** `allowed`: an intention allows the call, but nothing shows that it happens. */
export function certaintyOf({ Evidence: evidence }: Edge): 'known' | 'inferred' | 'allowed' {
  if (evidence.some((each) => !['address', 'host', 'intention'].includes(each))) return 'known'
  return evidence.some((each) => each !== 'intention') ? 'inferred' : 'allowed'
}

/** Whether the caller depends on it now. */
export const isUsed = ({ Evidence, IsPast }: Edge) =>
  !IsPast && Evidence.some((each) => each !== 'intention' && each !== 'failover')

export const isConfigured = ({ Evidence }: Edge) =>
  Evidence.some((each) => each === 'upstream' || each === 'gateway')

const unavailable = new Set(['down', 'gone', 'absent', 'maintenance'])
const looks: readonly Look[] = ['critical', 'warning', 'unknown', 'passing']

const known: WeakMap<Graph, Calls> = new WeakMap()

export function callsOf(graph: Graph): Calls {
  return known.getOrInsertComputed(graph, () => new Calls(graph))
}

export class Calls {
  readonly vertices: readonly Vertex[]
  readonly edges: readonly Edge[]
  readonly #byId
  readonly #into
  readonly #outOf
  readonly #facts
  readonly #verdicts = new Map<Vertex, ServiceVerdict>()
  #causes: readonly Cause[] | undefined

  constructor({ Vertices, Edges }: Graph, facts: readonly ListFacts[] = []) {
    this.vertices = Vertices
    this.edges = Edges
    this.#byId = new Map(Vertices.map((vertex) => [vertex.ID, vertex]))
    this.#into = Map.groupBy(Edges, ({ To }) => To)
    this.#outOf = Map.groupBy(Edges, ({ From }) => From)
    this.#facts = new Map(facts.map((each) => [this.named(each.name), each]))
  }

  vertex = (id: string): Vertex => this.#byId.get(id) ?? { ID: id, Kind: '' }
  /** A service of this datacenter. */
  named = (name: string) => this.#byId.get(`/${name.toLowerCase()}`)
  has = (id: string) => this.#byId.has(id)
  into = (id: string) => this.#into.get(id) ?? []
  outOf = (id: string) => this.#outOf.get(id) ?? []

  /** The state that the lists show too. Undefined if it is not a visible service of this datacenter. */
  verdictOf(vertex: Vertex): ServiceVerdict | undefined {
    const { ID, Hidden: hidden } = vertex
    const state = stateOf(vertex)
    if (state === undefined || state === 'absent') return undefined
    const { sidecars = sidecarState(vertex), isOutdated } = this.#facts.get(vertex) ?? {}
    return this.#verdicts.getOrInsertComputed(vertex, () =>
      serviceVerdict({ state, sidecars, isOutdated, hidden, failingCalls: this.failingCallsOf(ID) }),
    )
  }

  /**
   * Whether its failure counts against the caller. An inferred call may be a lookup by anybody on the host. A known
   * lookup is remembered for a day, so it does not show that a service which was retired or paused is still needed.
   */
  isNeeded = (edge: Edge): boolean => {
    if (edge.Optional || certaintyOf(edge) !== 'known') return false
    const { State: state } = this.vertex(edge.To)
    return isConfigured(edge) || (state !== 'absent' && state !== 'maintenance')
  }

  failingCallsOf(id: string): readonly FailingCall[] {
    return this.outOf(id)
      .filter((edge) => this.fails(edge) && this.isNeeded(edge))
      .map((edge) => ({
        to: this.vertex(edge.To).Name ?? '',
        reason: this.isDenied(edge) ? 'denied' : 'no-instance',
      }))
  }

  /** A name without instances is only a problem if somebody needs it. */
  lookOf(vertex: Vertex): Look {
    const { ID, State: state, Members: members } = vertex
    if (members) return this.#lookOfAll(members)
    if (state === 'absent') return this.into(ID).some(isUsed) ? 'critical' : 'unknown'
    const verdict = this.verdictOf(vertex)
    const shown = verdict && !isUnseen(verdict) ? verdict.state : undefined
    if (shown && isFailure(shown)) return isOutage(shown) ? 'critical' : 'warning'
    return shown === 'passing' ? 'passing' : 'unknown'
  }

  /** The worst look among these vertices. */
  #lookOfAll(ids: readonly string[]): Look {
    const members = ids.map(this.vertex)
    const found = new Set(members.map((each) => this.lookOf(each)))
    if (members.some(({ Hidden }) => Hidden)) found.delete('passing')
    return looks.find((look) => look !== 'unknown' && found.has(look)) ?? 'unknown'
  }

  /** Whether no instance takes the call. */
  #isDead(edge: Edge) {
    const to = this.vertex(edge.To)
    return (
      isUsed(edge) &&
      (unavailable.has(stateOf(to) ?? '') || (edge.Verdict !== undefined && sidecarState(to) === 'down'))
    )
  }

  isDenied = (edge: Edge) => isUsed(edge) && edge.Verdict === 'deny'
  fails = (edge: Edge) => this.isDenied(edge) || this.#isDead(edge)

  lookOfEdge(edge: Edge): Look {
    if (edge.For) return this.lookOfEdge(edge.For)
    if (this.fails(edge)) return 'critical'
    return isUsed(edge) && this.isUnhealthy(this.vertex(edge.To)) ? 'warning' : 'passing'
  }

  hasProblem = (vertex: Vertex) => looks.indexOf(this.lookOf(vertex)) < 2
  /** Its own instances or sidecars fail, and not just its calls. */
  isUnhealthy = (vertex: Vertex) => this.hasProblem(vertex) && this.verdictOf(vertex)?.state !== 'warning'
  /** It has a problem, or is at either end of a failing call. */
  isInvolved = (vertex: Vertex) =>
    this.hasProblem(vertex) || this.into(vertex.ID).some(this.fails) || this.outOf(vertex.ID).some(this.fails)

  /** Each cause is followed by those that it affects. The others come last, by their looks. */
  worstFirst(boxes: readonly Vertex[]): readonly Vertex[] {
    const involved = new Set(this.causes.flatMap(({ vertex, affected }) => [vertex, ...affected]))
    const places = new Map([...involved].flatMap(({ ID }) => [ID, `more ${ID}`]).map((id, at) => [id, at]))
    const rank = (box: Vertex) =>
      Math.min(
        places.size + looks.indexOf(this.lookOf(box)),
        ...(box.Members ?? [box.ID]).map((id) => places.get(id) ?? Infinity),
      )
    return boxes.toSorted((a, b) => rank(a) - rank(b))
  }

  /** Failures first, then by the name of this end. */
  sorted(edges: readonly Edge[], end: 'From' | 'To') {
    const rank = (edge: Edge) =>
      100 * Number(!this.fails(edge)) +
      10 * looks.indexOf(this.lookOf(this.vertex(edge[end]))) +
      2 * Number(!this.isUnhealthy(this.vertex(edge[end]))) +
      Number(!isUsed(edge))
    return edges.toSorted((a, b) => rank(a) - rank(b) || a[end].localeCompare(b[end]))
  }

  /**
   * The paths from a service to the causes of its failing calls, shortest first. Each path ends where no further call fails. Checks
   * often pass while an upstream is down, so for a failing service without such a path, the search continues through healthy services.
   */
  waysToCauses(id: string) {
    const direct = this.#ways(id, this.fails)
    return direct.length > 0 || this.lookOf(this.vertex(id)) !== 'critical' ? direct : this.#ways(id, isUsed)
  }

  #ways(id: string, isFollowed: (edge: Edge) => boolean) {
    const reached: Map<string, readonly Edge[]> = new Map([[id, []]])
    const ways: (readonly Edge[])[] = []
    for (const [at, way] of reached) {
      const next = this.outOf(at).filter(
        (edge) => isFollowed(edge) && edge.To !== id && !way.some(({ To }) => To === edge.To),
      )
      const last = way.at(-1)
      if (last && this.fails(last) && !next.some(this.fails)) ways.push(way)
      for (const edge of next) {
        if (this.isDenied(edge)) ways.push([...way, edge])
        else if (!reached.has(edge.To)) reached.set(edge.To, [...way, edge])
      }
    }
    return ways
  }

  /** The causes of failing calls in the whole graph, ordered by the number of affected services. */
  get causes() {
    if (this.#causes) return this.#causes
    const dead = this.vertices.filter(({ ID }) => this.into(ID).some((edge) => this.#isDead(edge)))
    const isLast = ({ ID }: Vertex) => !this.outOf(ID).some(this.fails)
    const causes: Cause[] = this.#denials()
    const explained = new Set(causes.flatMap(({ affected }) => affected))
    // In a dependency cycle, the first service represents all of them.
    for (const vertex of [...dead.filter(isLast), ...dead.filter((each) => !isLast(each))]) {
      if (explained.has(vertex)) continue
      const affected = this.#dependents([vertex.ID]).slice(1)
      for (const each of affected) explained.add(each)
      causes.push({ key: vertex.ID, vertex, affected })
    }
    return (this.#causes = causes.toSorted((a, b) => b.affected.length - a.affected.length))
  }

  #denials(): Cause[] {
    const byRule = Map.groupBy(this.edges.filter(this.isDenied), ({ To, Intention }) =>
      Intention ? `${Intention.Source} => ${Intention.Destination}` : `=> ${To}`,
    )
    return [...byRule].map(([key, denied]) => ({
      key,
      vertex: this.vertex(denied[0]?.To ?? ''),
      denied,
      intention: denied[0]?.Intention,
      affected: this.#dependents(denied.map(({ From }) => From)),
    }))
  }

  /** These vertices, and all whose calls fail because of them. */
  #dependents(ids: readonly string[]) {
    const found = new Set(ids)
    for (const id of found) for (const edge of this.into(id)) if (this.#isDead(edge)) found.add(edge.From)
    return [...found].map(this.vertex)
  }
}
