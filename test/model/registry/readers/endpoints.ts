/** The endpoints of the HTTP API that a run reads, and how their bodies become rows. */
import { sidecarOffset, type Names } from '../names.ts'
import { answers, rows, type Answer } from '../../spec/answers.ts'
import { owners, services, worstOf, type Node, type Service, type Status } from '../../spec/world.ts'

export interface Endpoint {
  readonly target: string
  readonly answer: Answer
  /** The body is null for status 404. */
  rowsOf(body: never): string[]
  /** Without servers, a client agent has it, with its own registrations as they are now. */
  readonly isFollowed?: boolean
  /** It takes no `?index`. */
  readonly cannotBlock?: boolean
  /** The model does not say what the limited token sees of it. */
  readonly needsAllRights?: boolean
}

interface ServiceJson {
  readonly ID: string
  readonly Port: number
  readonly Tags: readonly string[] | null
  readonly Weights: { readonly Passing: number }
}

interface CheckJson {
  readonly Node: string
  readonly CheckID: string
  readonly ServiceID: string
  readonly Status: Status
}

export interface HealthJson {
  readonly Node: { readonly Node: string }
  readonly Service: ServiceJson
  readonly Checks: readonly CheckJson[]
  readonly Protected?: boolean
}

export interface KeyJson {
  readonly Key: string
  readonly Value: string | null
  readonly Session?: string
}

type CatalogJson = { readonly Node: string } & {
  [Field in keyof ServiceJson as `Service${Field}`]: ServiceJson[Field]
}

/** The port of an instance, from its own or that of its sidecar. */
export const instancePort = (port: number): string =>
  String(port >= 2 * sidecarOffset ? port - sidecarOffset : port)

function recordOf(names: Names, node: string, { ID, Port, Tags, Weights }: ServiceJson) {
  const id = names.inModel(ID) ?? ID
  return { node: names.nodeInModel(node), id, port: Port, tags: Tags ?? [], weight: Weights.Passing }
}

export function healthOf(names: Names, { Node, Service, Checks, Protected = false }: HealthJson) {
  const status = worstOf(Checks.map(({ Status }) => Status))
  return { ...recordOf(names, Node.Node, Service), status, isKept: Protected }
}

export function keyRow(names: Names, { Key, Value, Session }: KeyJson): string {
  return rows.key(Key.slice(names.real('/').length), atob(Value ?? ''), names.sessionOf(Session))
}

function checkRows(names: Names, checks: readonly CheckJson[]): string[] {
  return checks.flatMap(({ Node, CheckID, ServiceID, Status }) => {
    const id = names.inModel(ServiceID)
    if (!id || CheckID.includes('maintenance')) return []
    return [rows.check({ node: names.nodeInModel(Node), id, checkStatus: Status })]
  })
}

function recordRows(names: Names, node: string, all: readonly ServiceJson[]): string[] {
  return all.filter(({ ID }) => names.inModel(ID)).map((each) => rows.record(recordOf(names, node, each)))
}

export function healthEndpoint(names: Names, service: Service, query = '', tag?: string): Endpoint {
  return {
    target: `/v1/health/service/${names.real(service)}?${query}`,
    answer: answers.health({ service, tag }),
    rowsOf: (body: HealthJson[]) => body.map((each) => rows.health(healthOf(names, each))),
    isFollowed: !query.includes('near'),
  }
}

function ofService(names: Names, service: Service): Endpoint[] {
  const name = names.real(service)
  const ports = (body: HealthJson[]): string[] => body.map(({ Service }) => instancePort(Service.Port))
  const query = (variant: string, answer: Answer): Endpoint => ({
    target: `/v1/query/${name}-${variant}/execute?`,
    answer,
    rowsOf: ({ Nodes }: { Nodes: HealthJson[] | null }) => ports(Nodes ?? []),
    cannotBlock: true,
  })
  return [
    healthEndpoint(names, service),
    healthEndpoint(names, service, 'tag=blue', 'blue'),
    healthEndpoint(names, service, `filter=${encodeURIComponent('blue in Service.Tags')}`, 'blue'),
    healthEndpoint(names, service, 'near=_agent'),
    {
      target: `/v1/health/service/${name}?passing`,
      answer: answers.receivers({ service }, true),
      rowsOf: ports,
      isFollowed: true,
    },
    {
      target: `/v1/health/connect/${name}?`,
      answer: answers.usable({ service, isInMesh: true }),
      rowsOf: (body: HealthJson[]) =>
        ports(body.filter((each) => each.Protected || healthOf(names, each).status !== 'critical')),
      isFollowed: true,
    },
    {
      target: `/v1/health/checks/${name}?`,
      answer: answers.checks({ service }),
      rowsOf: (body: CheckJson[]) => checkRows(names, body),
      isFollowed: true,
    },
    {
      target: `/v1/catalog/service/${name}?`,
      answer: answers.records({ service }),
      rowsOf: (body: CatalogJson[]) =>
        body.flatMap(
          ({ Node, ServiceID: ID, ServicePort: Port, ServiceTags: Tags, ServiceWeights: Weights }) =>
            recordRows(names, Node, [{ ID, Port, Tags, Weights }]),
        ),
      isFollowed: true,
    },
    query('any', answers.receivers({ service })),
    query('blue', answers.receivers({ service, tag: 'blue' }, true)),
  ]
}

function ofNode(names: Names, node: Node): Endpoint[] {
  const name = names.node(node)
  return [
    {
      target: `/v1/catalog/node/${name}?`,
      answer: answers.recordsOn(node),
      rowsOf: (body: { Services: Record<string, ServiceJson> } | null) =>
        recordRows(names, name, Object.values(body?.Services ?? {})),
      isFollowed: true,
    },
    {
      target: `/v1/health/node/${name}?`,
      answer: answers.checksOn(node),
      rowsOf: (body: CheckJson[]) => checkRows(names, body),
      isFollowed: true,
    },
  ]
}

export function storeEndpoints(names: Names): Endpoint[] {
  const overrideRows = ({ Node, ServiceID }: { Node: string; ServiceID?: string }): string =>
    names.nodeInModel(Node) + (ServiceID ? `/${names.inModel(ServiceID)}` : '')
  return [
    {
      target: `/v1/kv/${names.real('/')}?recurse`,
      answer: answers.keys(),
      rowsOf: (body: KeyJson[] | null) => (body ?? []).map((each) => keyRow(names, each)),
    },
    {
      target: '/v1/session/list?',
      answer: answers.sessions(),
      rowsOf: (body: { Name: string }[]) => body.flatMap(({ Name }) => names.inModel(Name) ?? []),
      needsAllRights: true,
    },
    {
      target: '/v1/catalog/overrides?',
      answer: answers.overrides(),
      rowsOf: (body: { Node: string }[]) => body.map(overrideRows),
      needsAllRights: true,
    },
  ]
}

export function endpoints(names: Names): Endpoint[] {
  const nameRows = (body: Record<string, string[]>): string[] =>
    Object.entries(body).flatMap(([name, tags]) => {
      const service = names.inModel(name)
      return service ? [service, ...tags.map((tag) => `${service} ${tag}`)] : []
    })
  return [
    ...services.flatMap((service) => ofService(names, service)),
    ...(Object.keys(owners) as Node[]).filter((_, at) => at % 2 === 0).flatMap((node) => ofNode(names, node)),
    ...storeEndpoints(names),
    {
      target: `/v1/kv/${names.real('/')}?keys`,
      answer: answers.keyNames(),
      rowsOf: (body: string[] | null) => (body ?? []).map((key) => key.slice(names.real('/').length)),
    },
    { target: '/v1/catalog/services?', answer: answers.names(), rowsOf: nameRows },
    {
      target: `/v1/catalog/services?filter=${encodeURIComponent('ServicePort != 0')}`,
      answer: answers.names(),
      rowsOf: nameRows,
    },
    {
      target: '/v1/health/state/critical?',
      answer: answers.criticalChecks(),
      rowsOf: (body: CheckJson[]) => checkRows(names, body),
      isFollowed: true,
    },
  ]
}

export function ownServices(names: Names, agent: 'a' | 'b'): Endpoint {
  return {
    target: '/v1/agent/services?',
    answer: answers.ownRecords(),
    rowsOf: (body: Record<string, ServiceJson>) => recordRows(names, agent, Object.values(body)),
  }
}
