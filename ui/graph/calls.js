/** The graph of calls, and what follows from it: which calls fail, and why. Pure. */

/**
 * @import { Edge, Graph, Health, Vertex } from '../mesh/answers.d.ts'
 * @typedef {'critical' | 'warning' | 'passing' | 'unknown'} Look
 * @typedef {{ vertex: Vertex, denied?: Edge, affected: readonly Vertex[] }} Cause with `denied`, the vertex is its destination
 */

/** @param {Health} health */
export const healthyOf = ({ passing, warning }) => passing + warning

/** @param {Health} health */
export const totalOf = (health) => healthyOf(health) + health.critical + health.starting + health.maintenance

/**
 * Sidecars fail with their instances, including in maintenance. Returns whether more sidecars fail than that explains.
 * @param {Vertex} vertex
 */
export const hasFailingProxies = ({ Proxies, Instances }) =>
  Proxies !== undefined &&
  Instances !== undefined &&
  Proxies.critical > totalOf(Instances) - healthyOf(Instances)

/** Whether the mesh cannot reach the service although it has healthy instances. @param {Vertex} vertex */
export const lacksProxies = (vertex) =>
  hasFailingProxies(vertex) && vertex.Proxies !== undefined && healthyOf(vertex.Proxies) === 0

/** `allowed`: an intention allows the call, but nothing shows that it happens. @param {Edge} edge */
export function certaintyOf({ Evidence: evidence }) {
  if (evidence.some((each) => !['address', 'host', 'intention'].includes(each))) return 'known'
  return evidence.some((each) => each !== 'intention') ? 'inferred' : 'allowed'
}

/** Whether the caller depends on it now. @param {Edge} edge */
const isUsed = ({ Evidence }) => Evidence.some((each) => each !== 'intention' && each !== 'failover')

const unavailable = new Set(['down', 'gone', 'absent', 'maintenance'])
/** @type {readonly Look[]} */
const looks = ['critical', 'warning', 'unknown', 'passing']

/** @type {WeakMap<Graph, Calls>} */
const known = new WeakMap()

/** @param {Graph} graph */
export function callsOf(graph) {
  const calls = known.get(graph) ?? new Calls(graph)
  known.set(graph, calls)
  return calls
}

export class Calls {
  #byId
  #into
  #outOf
  /** @type {readonly Cause[] | undefined} */
  #causes

  /** @param {Pick<Graph, 'Vertices' | 'Edges'>} graph */
  constructor({ Vertices, Edges }) {
    this.vertices = Vertices
    this.edges = Edges
    this.#byId = new Map(Vertices.map((vertex) => [vertex.ID, vertex]))
    this.#into = Map.groupBy(Edges, ({ To }) => To)
    this.#outOf = Map.groupBy(Edges, ({ From }) => From)
  }

  /** @param {string} id @returns {Vertex} */
  vertex = (id) => this.#byId.get(id) ?? { ID: id, Kind: '' }
  /** A service of this datacenter. @param {string} name */
  named = (name) => this.#byId.get(`/${name.toLowerCase()}`)
  /** @param {string} id */
  has = (id) => this.#byId.has(id)
  /** @param {string} id */
  into = (id) => this.#into.get(id) ?? []
  /** @param {string} id */
  outOf = (id) => this.#outOf.get(id) ?? []

  /** A name without instances is only a problem if somebody needs it. @param {Vertex} vertex @returns {Look} */
  lookOf(vertex) {
    const { ID, State: state, Members: members } = vertex
    if (members) return this.#lookOfAll(members)
    if (state === 'down' || state === 'gone' || lacksProxies(vertex)) return 'critical'
    if (state === 'absent') return this.into(ID).some(isUsed) ? 'critical' : 'unknown'
    if (state === 'degraded' || state === 'flapping' || hasFailingProxies(vertex)) return 'warning'
    return state === 'passing' ? 'passing' : 'unknown'
  }

  /** The worst look among these vertices. @param {readonly string[]} ids @returns {Look} */
  #lookOfAll(ids) {
    const found = new Set(ids.map((id) => this.lookOf(this.vertex(id))))
    return looks.find((look) => look !== 'unknown' && found.has(look)) ?? 'unknown'
  }

  /** Whether no instance takes the call. @param {Edge} edge */
  #isDead(edge) {
    const to = this.vertex(edge.To)
    const hasNone = to.State === 'flapping' && to.Instances !== undefined && healthyOf(to.Instances) === 0
    return (
      isUsed(edge) &&
      (unavailable.has(to.State ?? '') || hasNone || (edge.Verdict !== undefined && lacksProxies(to)))
    )
  }

  /** @param {Edge} edge */
  isDenied = (edge) => isUsed(edge) && edge.Verdict === 'deny'
  /** @param {Edge} edge */
  fails = (edge) => this.isDenied(edge) || this.#isDead(edge)

  /** @param {Edge} edge @returns {Look} */
  lookOfEdge(edge) {
    if (edge.For) return this.lookOfEdge(edge.For)
    if (this.fails(edge)) return 'critical'
    return isUsed(edge) && this.lookOf(this.vertex(edge.To)) === 'warning' ? 'warning' : 'passing'
  }

  /** @param {Vertex} vertex */
  isUnhealthy = (vertex) => looks.indexOf(this.lookOf(vertex)) < 2

  /** Failures first, then by the name of this end. @param {readonly Edge[]} edges @param {'From' | 'To'} end */
  sorted(edges, end) {
    const rank = (/** @type {Edge} */ edge) =>
      100 * Number(!this.fails(edge)) +
      10 * looks.indexOf(this.lookOf(this.vertex(edge[end]))) +
      Number(!isUsed(edge))
    return edges.toSorted((a, b) => rank(a) - rank(b) || a[end].localeCompare(b[end]))
  }

  /**
   * The paths from a service to the causes of its failing calls, shortest first. Each path ends where no further call fails. Checks
   * often pass while an upstream is down, so for a failing service without such a path, the search continues through healthy services.
   *
   * @param {string} id
   */
  waysToCauses(id) {
    const direct = this.#ways(id, this.fails)
    return direct.length > 0 || this.lookOf(this.vertex(id)) !== 'critical' ? direct : this.#ways(id, isUsed)
  }

  /** @param {string} id @param {(edge: Edge) => boolean} isFollowed */
  #ways(id, isFollowed) {
    /** @type {Map<string, readonly Edge[]>} */
    const reached = new Map([[id, []]])
    /** @type {(readonly Edge[])[]} */
    const ways = []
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
    const isLast = (/** @type {Vertex} */ { ID }) => !this.outOf(ID).some(this.fails)
    /** @type {Cause[]} */
    const causes = this.edges.filter(this.isDenied).map((denied) => ({
      vertex: this.vertex(denied.To),
      denied,
      affected: this.#dependents([denied.From]),
    }))
    const explained = new Set(causes.flatMap(({ affected }) => affected))
    // In a dependency cycle, the first service represents all of them.
    for (const vertex of [...dead.filter(isLast), ...dead.filter((each) => !isLast(each))]) {
      if (explained.has(vertex)) continue
      const affected = this.#dependents([vertex.ID]).slice(1)
      for (const each of affected) explained.add(each)
      causes.push({ vertex, affected })
    }
    return (this.#causes = causes.toSorted((a, b) => b.affected.length - a.affected.length))
  }

  /** These vertices, and all whose calls fail because of them. @param {readonly string[]} ids */
  #dependents(ids) {
    const found = new Set(ids)
    for (const id of found) for (const edge of this.into(id)) if (this.#isDead(edge)) found.add(edge.From)
    return [...found].map(this.vertex)
  }
}
