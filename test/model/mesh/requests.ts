/** The request for each operation on the mesh. */
import {
  destinations,
  instanceIds,
  instances,
  subsets,
  type Caller,
  type Destination,
  type GatewayKind,
  type InstanceId,
  type MeshOperation,
  type Method,
  type Permission,
  type Protocol,
  type Reference,
  type Resolver,
} from '../spec/mesh.ts'

export interface Request {
  readonly line: string
  readonly body?: unknown
}

export const pathOf = (method: Method): string => `/shop.Shop/${method}`
/** It begins with the path of the other method. */
export const detourTo = (method: Method): string =>
  `${pathOf(method === 'Admin' ? 'Name' : 'Admin')}/../${method}`
export const applicationPort = (id: InstanceId): number => 8001 + instanceIds.indexOf(id)

/** The gateway has one listener for all services, unless they speak TCP. */
export function upstreamPort(caller: Caller, destination: Destination, protocol: Protocol): number {
  const first = { web: 9100, batch: 9200, door: 9300, app: 0 }[caller]
  return caller === 'door' && protocol !== 'tcp' ? 9399 : first + destinations.indexOf(destination)
}

/** Of the Envoy of an instance. */
export function tokenOf(id: InstanceId): { AccessorID: string; SecretID: string } {
  const idOf = (first: string): string => `${first}-0000-4000-8000-00000000${applicationPort(id)}`
  return { AccessorID: idOf('acce5500'), SecretID: idOf('5ec2e700') }
}

/** Envoy would otherwise avoid a proxy for half a minute after it has refused some calls. */
const neverEject = 1_000_000

/** The default check of a sidecar's port would delay each step by seconds. */
const aliasOf = (AliasService: string): object[] => [{ Name: 'alias', AliasService }]

/** Of the callers on the host `a`. */
export function callerRegistrations(Address: string): object[] {
  const withSidecar = (Name: 'web' | 'batch', Port: number, Config: object): object => {
    const Upstreams = destinations.map((DestinationName) => ({
      DestinationName,
      LocalBindAddress: Address,
      LocalBindPort: upstreamPort(Name, DestinationName, 'tcp'),
      Config,
    }))
    return {
      Name,
      Address,
      Port,
      Connect: { SidecarService: { Proxy: { Upstreams }, Checks: aliasOf(Name) } },
    }
  }
  return [
    withSidecar('web', 8080, { passive_health_check: { max_failures: neverEject } }),
    withSidecar('batch', 8081, { protocol: 'tcp' }),
    { Name: 'app', Address, Port: 8082, Connect: { Native: true } },
    doorRegistration(Address, 'ingress-gateway'),
  ]
}

export function doorRegistration(Address: string, Kind: GatewayKind): object {
  return { Name: 'door', Kind, Address, Port: 8083 }
}

function registration(ID: InstanceId, Address: string): object {
  const { service: Name, subset, guard } = instances[ID]
  const Port = applicationPort(ID)
  const SidecarService = { Port: Port + 13_000, Proxy: { LocalServiceAddress: Address }, Checks: aliasOf(ID) }
  const Connect = guard === 'grpc' ? { Native: true } : guard !== 'gateway' && { SidecarService }
  const Check = { CheckID: ID, TTL: '24h', Status: 'passing' }
  return { ID, Name, Address, Port, Meta: { version: subset }, Check, ...(Connect && { Connect }) }
}

function entry(Kind: string, Name: string, fields: object | false | undefined): Request {
  return fields
    ? { line: 'PUT /v1/config', body: { Kind, Name, ...fields } }
    : { line: `DELETE /v1/config/${Kind}/${Name}` }
}

const target = ({ service, subset }: Reference): object => ({ Service: service, ServiceSubset: subset })

function permission({ action, method, form }: Permission): object {
  if (!method)
    return { Action: action, HTTP: form === 'pattern' ? { Methods: ['POST'] } : { PathPrefix: '/' } }
  const forms = {
    exact: { PathExact: pathOf(method) },
    prefix: { PathPrefix: pathOf(method).slice(0, -1) },
    pattern: { PathRegex: `/[a-zA-Z.]+/${method}` },
  }
  return { Action: action, HTTP: forms[form] }
}

function resolver({ redirect, defaultSubset, failover, onlyPassing }: Resolver): object {
  if (redirect) return { Redirect: target(redirect) }
  const subset = (name: string): object => ({
    Filter: `Service.Meta.version == ${name}`,
    OnlyPassing: onlyPassing,
  })
  return {
    Subsets: Object.fromEntries(subsets.map((name) => [name, subset(name)])),
    DefaultSubset: defaultSubset,
    Failover: failover && { '*': target(failover) },
  }
}

function ingress(services: readonly Destination[], Protocol: Protocol): object {
  const byPort = Map.groupBy(services, (each) => upstreamPort('door', each, Protocol))
  return {
    Defaults: { PassiveHealthCheck: { MaxFailures: neverEject } },
    Listeners: [...byPort].map(([Port, names]) => ({
      Port,
      Protocol,
      Services: names.map((Name) => ({ Name })),
    })),
  }
}

/** The same listeners and hosts as `ingress`, with a route for each service. */
function apiGatewayBatch(services: readonly Destination[], Protocol: Protocol): Request {
  const Kind = Protocol === 'tcp' ? 'tcp-route' : 'http-route'
  const portOf = (service: Destination): number => upstreamPort('door', service, Protocol)
  const routes = destinations.map((Name) => {
    if (!services.includes(Name)) return { Delete: { Kind, Name } }
    const [Parents, Services] = [[{ Name: 'door', SectionName: `port-${portOf(Name)}` }], [{ Name }]]
    const ofHttp = { Hostnames: [`${Name}.ingress.consul`], Rules: [{ Services }] }
    return { Set: { Kind, Name, Parents, ...(Protocol === 'tcp' ? { Services } : ofHttp) } }
  })
  const gateway = { Kind: 'api-gateway', Name: 'door' }
  const Listeners = [...new Set(services.map(portOf))].map((Port) => ({
    Name: `port-${Port}`,
    Port,
    Protocol,
  }))
  const Defaults = { PassiveHealthCheck: { MaxFailures: neverEject } }
  const own = services.length > 0 ? { Set: { ...gateway, Listeners, Defaults } } : { Delete: gateway }
  return { line: 'PUT /v1/config-batch', body: [own, ...routes] }
}

/** For the agent `b`, which has the instances at `address`. Faults have none. */
export function requestOf(
  operation: MeshOperation,
  protocol: Protocol,
  address: string,
  gateway: GatewayKind = 'ingress-gateway',
): Request | undefined {
  switch (operation.type) {
    case 'intend': {
      const { source, destination, effect } = operation
      const path = `/v1/connect/intentions/exact?source=${source}&destination=${destination}`
      if (!effect) return { line: `DELETE ${path}` }
      return {
        line: `PUT ${path}`,
        body: typeof effect === 'string' ? { Action: effect } : { Permissions: effect.map(permission) },
      }
    }
    case 'resolve':
      return entry('service-resolver', operation.service, operation.resolver && resolver(operation.resolver))
    case 'split': {
      const Splits = operation.splits?.map((each) => ({ ...target(each), Weight: each.weight }))
      return entry('service-splitter', operation.service, Splits && { Splits })
    }
    case 'route': {
      const Match = { HTTP: { PathExact: pathOf('Admin') } }
      return entry(
        'service-router',
        operation.service,
        operation.to && { Routes: [{ Match, Destination: target(operation.to) }] },
      )
    }
    case 'expose':
      if (gateway === 'api-gateway') return apiGatewayBatch(operation.services, protocol)
      return entry(
        'ingress-gateway',
        'door',
        operation.services.length > 0 && ingress(operation.services, protocol),
      )
    case 'link':
      return entry('terminating-gateway', 'exit', operation.isLinked && { Services: [{ Name: 'legacy' }] })
    case 'register':
      return { line: 'PUT /v1/agent/service/register', body: registration(operation.id, address) }
    case 'deregister':
      return { line: `PUT /v1/agent/service/deregister/${operation.id}` }
    case 'report':
      return { line: `PUT /v1/agent/check/update/${operation.id}`, body: { Status: operation.status } }
    case 'override': {
      const { id, parts } = operation
      if (!parts) return { line: `DELETE /v1/catalog/override?node=b&service-id=${id}` }
      const change = parts.maintenance ? { Maintenance: 'drained' } : { Weights: { Passing: parts.weight } }
      return { line: 'PUT /v1/catalog/override', body: { Node: 'b', ServiceID: id, ...change } }
    }
    case 'revoke':
      return { line: `DELETE /v1/acl/token/${tokenOf(operation.id).AccessorID}` }
    case 'grant': {
      const ServiceIdentities = [{ ServiceName: instances[operation.id].service }]
      return { line: 'PUT /v1/acl/token', body: { ...tokenOf(operation.id), ServiceIdentities } }
    }
    default:
      return undefined
  }
}
