import type { IncomingHttpHeaders } from 'node:http'
import type { BodyOf } from '../transport/request.ts'
import type {
  CatalogDeregistration,
  CatalogRegistration,
  CatalogService,
  Check,
  Consumer,
  Consumers,
  GoneService,
  HealthChange,
  HealthEntry,
  HealthTimeline,
  KeyConsumer,
  Metadata,
  Node,
  NodeCoordinate,
  Override,
  OverrideChange,
  OverridePart,
  PreparedQuery,
  QueryResult,
  Service,
  Status,
  StoredQuery,
  TrafficChange,
} from '../records/catalog.ts'
import type { NewSilence, Silence } from '../records/cluster.ts'
import type { GatewayService } from '../records/mesh.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import { type Read } from './read.ts'

export interface ServiceOptions extends ReadOptions {
  /** Only instances that have all of these tags. */
  readonly tags?: readonly string[] | undefined
  /** Only instances whose node has this metadata. */
  readonly nodeMeta?: Metadata | undefined
  /** Sorts by the distance to this node; `_agent` means the agent's node. */
  readonly near?: string | undefined
}

const byNodeMeta = ({ nodeMeta = {} }: ServiceOptions) => ({
  'node-meta': Object.entries(nodeMeta).map(([name, value]) => `${name}:${value}`),
})
const byNode = (options: ServiceOptions) => ({ near: options.near, ...byNodeMeta(options) })
const narrowed = (options: ServiceOptions) => ({ tag: options.tags, ...byNode(options) })

/** The endpoints for checks have no parameter for tags. */
function withTagFilter(options: ServiceOptions): ReadOptions {
  const { tags = [], filter } = options
  if (tags.length === 0) return options
  const tests = tags.map((tag) => `${JSON.stringify(tag)} in ServiceTags`)
  return { ...options, filter: [...(filter ? [`(${filter})`] : []), ...tests].join(' and ') }
}

/** Selects overrides: those of a node, of one instance on it, or of a service. */
export interface OverrideSelection {
  readonly node?: string | undefined
  readonly serviceId?: string | undefined
  readonly service?: string | undefined
  /** With `service`: only those whose weights were set by this tag. */
  readonly withTag?: string | undefined
}

function consumersIn<T extends Consumer>(
  rows: readonly Consumer[],
  headers: IncomingHttpHeaders,
): Consumers<T> {
  return {
    consumers: rows as readonly T[],
    isIncomplete: headers['x-proconsul-incomplete'] === 'true',
    agentsUnreached: Number(headers['x-proconsul-agents-unreached'] ?? 0),
  }
}

/** Everything that is registered in the datacenter. To find services, use `health`. */
export class Catalog extends Endpoints {
  datacenters(options?: ReadOptions): Read<readonly string[]> {
    return this.read('GET /v1/catalog/datacenters', { options })
  }

  nodes(options: Omit<ServiceOptions, 'tags'> = {}): Read<readonly Node[]> {
    return this.read('GET /v1/catalog/nodes', { query: byNode(options), options })
  }

  /** The names of all services, with their tags. */
  services(
    options: Pick<ServiceOptions, keyof ReadOptions | 'nodeMeta'> = {},
  ): Read<Readonly<Record<string, readonly string[]>>> {
    return this.read('GET /v1/catalog/services', { query: byNodeMeta(options), options })
  }

  service(name: string, options: ServiceOptions = {}): Read<readonly CatalogService[]> {
    return this.read('GET /v1/catalog/service/{service}', {
      path: { service: name },
      query: narrowed(options),
      options,
    }) as Read<readonly CatalogService[]>
  }

  /** Null if there is no such node. */
  node(
    name: string,
    options?: ReadOptions,
  ): Read<{ readonly Node: Node; readonly Services: Readonly<Record<string, Service>> } | null> {
    return this.read('GET /v1/catalog/node/{node}', { path: { node: name }, options }) as Read<{
      readonly Node: Node
      readonly Services: Readonly<Record<string, Service>>
    } | null>
  }

  /** Null if there is no such node. */
  nodeServices(
    name: string,
    options?: ReadOptions,
  ): Read<{ readonly Node: Node; readonly Services: readonly Service[] } | null> {
    return this.read('GET /v1/catalog/node-services/{node}', { path: { node: name }, options }) as Read<{
      readonly Node: Node
      readonly Services: readonly Service[]
    } | null>
  }

  /** Writes without an agent, for services on hosts that have none. */
  register(registration: CatalogRegistration, options?: RequestOptions): Promise<boolean> {
    return this.write('PUT /v1/catalog/register', { body: registration, options })
  }

  deregister(what: CatalogDeregistration, options?: RequestOptions): Promise<boolean> {
    return this.write('PUT /v1/catalog/deregister', { body: what, options })
  }

  /**
   * Who has read the service in the last 24 hours, on any host. `peers` adds the namespaces and peers that get it.
   * Only in Proconsul.
   */
  consumers(
    service: string,
    { peers, ...options }: { readonly peers?: boolean } & ReadOptions = {},
  ): Read<Consumers> {
    return this.read('GET /v1/catalog/consumers/{service}', {
      path: { service },
      decode: consumersIn<Consumer>,
      query: { peers },
      options,
    })
  }

  /** Who has read the key, and whether they have its current version. Only in Proconsul. */
  keyConsumers(key: string, options?: ReadOptions): Read<Consumers<KeyConsumer>> {
    return this.read('GET /v1/catalog/key-consumers/{key}', {
      path: { key: { encoded: encodeURIComponent(key) } },
      decode: consumersIn<KeyConsumer>,
      options,
    })
  }

  /** Lists the consumers that queried services with no instances. Only in Proconsul. */
  missingServices(options?: ReadOptions): Read<Consumers<Consumer & { readonly Service: string }>> {
    return this.read('GET /v1/catalog/missing-services', {
      decode: consumersIn<Consumer & { readonly Service: string }>,
      options,
    })
  }

  /** Only in Proconsul. */
  overrides({ node, serviceId, service, withTag, ...options }: OverrideSelection & ReadOptions = {}): Read<
    readonly Override[]
  > {
    const query = { node, 'service-id': serviceId, service, 'with-tag': withTag }
    return this.read('GET /v1/catalog/overrides', { query, options })
  }

  /** Drains or reweighs instances on any host. Omitted parts are unchanged; a list is applied atomically. Only in Proconsul. */
  setOverride(
    change: OverrideChange | readonly OverrideChange[],
    options?: RequestOptions,
  ): Promise<boolean> {
    return this.write('PUT /v1/catalog/override', { body: change, options })
  }

  /** Removes these parts, or all. `node` alone means the node's own override. False if there was none. Only in Proconsul. */
  removeOverride(
    {
      node,
      serviceId,
      service,
      withTag,
      parts,
    }: OverrideSelection & { readonly parts?: readonly [OverridePart, ...OverridePart[]] },
    options?: RequestOptions,
  ): Promise<boolean> {
    const query = { node, 'service-id': serviceId, service, 'with-tag': withTag, part: parts }
    return this.write('DELETE /v1/catalog/override', { query, options })
  }

  /** The proxies, native instances and terminating gateways through which the mesh reaches a service. */
  connect(name: string, options: ServiceOptions = {}): Read<readonly CatalogService[]> {
    return this.read('GET /v1/catalog/connect/{service}', {
      path: { service: name },
      query: narrowed(options),
      options,
    }) as Read<readonly CatalogService[]>
  }

  /** The services that a gateway serves. */
  gatewayServices(gateway: string, options?: ReadOptions): Read<readonly GatewayService[]> {
    return this.read('GET /v1/catalog/gateway-services/{gateway}', { path: { gateway }, options })
  }
}

export interface HealthOptions extends ServiceOptions {
  /** Leaves out instances with a check that does not pass. */
  readonly passing?: boolean | undefined
}

const healthy = (options: HealthOptions) => ({ passing: options.passing, ...narrowed(options) })

export interface TimelineOptions extends ReadOptions {
  /** Each of these filters takes one name or a list of names. */
  readonly service?: string | readonly string[] | undefined
  readonly node?: string | readonly string[] | undefined
  /** The ID of an instance. */
  readonly instance?: string | readonly string[] | undefined
  /** Omits services that are passing or starting. */
  readonly failing?: boolean | undefined
}

export interface HistoryOptions extends Omit<TimelineOptions, 'failing'> {
  /** A time, or a duration before now such as `12h`. */
  readonly since?: Date | string | undefined
  readonly until?: Date | string | undefined
  /** Only entries with a higher `ID`, and the oldest of them if they exceed `limit`. */
  readonly after?: number | undefined
  /** The `Index` of the entry in `after`. With it, no entry is missed after a backup was restored. */
  readonly afterIndex?: number | undefined
  readonly before?: number | undefined
  /** Words that must all occur, such as `shop critical`. Of the alternatives in `a|b`, one is enough. */
  readonly search?: string | undefined
  /** Default: 1,000. */
  readonly limit?: number | undefined
  /** Also returns entries about services that are gone or flapping. */
  readonly states?: boolean | undefined
}

export type TrafficChangeOptions = Omit<HistoryOptions, 'after' | 'afterIndex' | 'before' | 'states'>

const timeText = (time: Date | string | undefined): string | undefined =>
  time instanceof Date ? time.toISOString() : time

/** Services and their checks. */
export class Health extends Endpoints {
  /** All notification silences, or the silence of one service, node or peer. Only in Proconsul. */
  silences({
    service,
    node,
    peering,
    ...options
  }: Partial<Record<'service' | 'node' | 'peering', string>> & ReadOptions = {}): Read<readonly Silence[]> {
    return this.read('GET /v1/health/silences', { query: { service, node, peering }, options })
  }

  /** Suppresses new notifications about a service, node or peer, and replaces its earlier silence. Only in Proconsul. */
  silence(silence: NewSilence, options?: RequestOptions): Promise<boolean> {
    return this.write('PUT /v1/health/silence', { body: silence, options })
  }

  /** False if there was no silence. Only in Proconsul. */
  unsilence(
    target: { readonly service: string } | { readonly node: string } | { readonly peering: string },
    options?: RequestOptions,
  ): Promise<boolean> {
    return this.write('DELETE /v1/health/silence', { query: { ...target }, options })
  }

  service(name: string, options: HealthOptions = {}): Read<readonly HealthEntry[]> {
    return this.read('GET /v1/health/service/{service}', {
      path: { service: name },
      query: healthy(options),
      options,
    }) as Read<readonly HealthEntry[]>
  }

  /** The checks of a service. */
  checks(service: string, options: ServiceOptions = {}): Read<readonly Check[]> {
    return this.read('GET /v1/health/checks/{service}', {
      path: { service },
      query: byNode(options),
      options: withTagFilter(options),
    })
  }

  /** The checks of a node. */
  node(name: string, options?: ReadOptions): Read<readonly Check[]> {
    return this.read('GET /v1/health/node/{node}', { path: { node: name }, options })
  }

  state(state: Status | 'any', options: ServiceOptions = {}): Read<readonly Check[]> {
    return this.read('GET /v1/health/state/{state}', {
      path: { state },
      query: byNode(options),
      options: withTagFilter(options),
    })
  }

  /** Health changes, newest first. Only in Proconsul. */
  history(options: HistoryOptions = {}): Read<readonly HealthChange[]> {
    const { service, node, instance, after, before, limit } = options
    const period = { since: timeText(options.since), until: timeText(options.until) }
    const query = {
      service,
      node,
      instance,
      after,
      'after-index': options.afterIndex,
      before,
      limit,
      states: options.states,
      search: options.search,
      ...period,
    }
    return this.read('GET /v1/health/history', { query, options })
  }

  /** Changes to intentions, config entries and overrides, as well as restores, newest first. Only in Proconsul. */
  trafficChanges(options: TrafficChangeOptions = {}): Read<readonly TrafficChange[]> {
    const { service, node, instance, limit, search } = options
    const period = { since: timeText(options.since), until: timeText(options.until) }
    const query = { service, node, instance, limit, search, ...period }
    return this.read('GET /v1/health/traffic-changes', { query, options })
  }

  /** The timelines of services, including those that are gone. */
  timelines(
    of: 'services',
    options: TimelineOptions & { readonly gone: boolean },
  ): Read<readonly (HealthTimeline | GoneService)[]>
  /** How long each has had its status, and its last 24 hours. Only in Proconsul. */
  timelines(
    of: 'services' | 'instances' | 'nodes',
    options?: TimelineOptions,
  ): Read<readonly HealthTimeline[]>
  timelines(
    of: 'services' | 'instances' | 'nodes',
    options: TimelineOptions & { readonly gone?: boolean } = {},
  ): Read<readonly (HealthTimeline | GoneService)[]> {
    const { service, node, instance, failing, gone } = options
    const query = { of, service, node, instance, failing, gone }
    return this.read('GET /v1/health/timelines', { query, options }) as Read<
      readonly (HealthTimeline | GoneService)[]
    >
  }

  /** Dismisses a service that is gone. Resolves with false if the service is not gone. Only in Proconsul. */
  dismiss(name: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/health/gone/{service}', { path: { service: name }, options })
  }

  /** The proxies, native instances and terminating gateways through which the mesh reaches a service. */
  connect(name: string, options: HealthOptions = {}): Read<readonly HealthEntry[]> {
    return this.read('GET /v1/health/connect/{service}', {
      path: { service: name },
      query: healthy(options),
      options,
    }) as Read<readonly HealthEntry[]>
  }

  /** The ingress gateways that serve a service. */
  ingress(name: string, options: HealthOptions = {}): Read<readonly HealthEntry[]> {
    return this.read('GET /v1/health/ingress/{service}', {
      path: { service: name },
      query: healthy(options),
      options,
    }) as Read<readonly HealthEntry[]>
  }
}

/** Prepared queries: stored searches for services. */
export class Queries extends Endpoints {
  list(options?: ReadOptions): Read<readonly StoredQuery[]> {
    return this.read('GET /v1/query', { options }) as Read<readonly StoredQuery[]>
  }

  get(id: string, options?: ReadOptions): Read<readonly StoredQuery[]> {
    return this.read('GET /v1/query/{id}', { path: { id }, options }) as Read<readonly StoredQuery[]>
  }

  create(query: PreparedQuery, options?: RequestOptions): Promise<{ readonly ID: string }> {
    return this.write('POST /v1/query', { body: query as BodyOf<'POST /v1/query'>, options })
  }

  update(id: string, query: PreparedQuery, options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/query/{id}', {
      path: { id },
      body: query as BodyOf<'POST /v1/query'>,
      options,
    })
  }

  delete(id: string, options?: RequestOptions): Promise<void> {
    return this.write('DELETE /v1/query/{id}', { path: { id }, options })
  }

  /** Finds the instances, in another datacenter if the query specifies that. */
  execute(
    idOrName: string,
    { limit, near, ...options }: ReadOptions & { readonly limit?: number; readonly near?: string } = {},
  ): Read<QueryResult> {
    return this.read('GET /v1/query/{query}/execute', {
      path: { query: idOrName },
      query: { limit, near },
      options,
    }) as Read<QueryResult>
  }

  /** The query that a name leads to, with its template filled in. */
  explain(name: string, options?: ReadOptions): Read<{ readonly Query: StoredQuery }> {
    return this.read('GET /v1/query/{query}/explain', { path: { query: name }, options }) as Read<{
      readonly Query: StoredQuery
    }>
  }
}

/** The distances between nodes. */
export class Coordinates extends Endpoints {
  datacenters(
    options?: ReadOptions,
  ): Read<readonly { readonly Datacenter: string; readonly Coordinates: readonly NodeCoordinate[] }[]> {
    return this.read('GET /v1/coordinate/datacenters', { options }) as Read<
      readonly { readonly Datacenter: string; readonly Coordinates: readonly NodeCoordinate[] }[]
    >
  }

  nodes(options?: ReadOptions): Read<readonly NodeCoordinate[]> {
    return this.read('GET /v1/coordinate/nodes', { options }) as Read<readonly NodeCoordinate[]>
  }

  node(name: string, options?: ReadOptions): Read<readonly NodeCoordinate[]> {
    return this.read('GET /v1/coordinate/node/{node}', {
      path: { node: name },
      absent: { data: [] },
      options,
    }) as Read<readonly NodeCoordinate[]>
  }

  update(coordinate: NodeCoordinate, options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/coordinate/update', { body: coordinate, options })
  }
}
