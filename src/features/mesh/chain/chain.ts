/** A service's discovery chain: the path of its traffic through routers, splitters and resolvers to targets. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { membersOf } from '../../../records/decode.ts'
import { envoyExtension, meshGateway, transparentProxy } from '../../../records/proxy.ts'
import { field, record } from '../../../records/record.ts'
import {
  choice,
  dictionary,
  flag,
  list,
  milliseconds,
  orNil,
  real,
  text,
  texts,
  type TypeOf,
} from '../../../records/types.ts'
import { loadBalancer, resolverSubset } from '../entries/kinds/service-resolver.ts'
import { serviceRoute } from '../entries/kinds/service-router.ts'
import { serviceSplit } from '../entries/kinds/service-splitter.ts'
import { nanoseconds } from '../entries/kinds/shared.ts'

const omitted = { empty: 'omitted' } as const

const chainRoute = record({
  definition: field('Definition', serviceRoute),
  nextNode: field('NextNode', text),
})

const chainSplit = record({
  definition: field('Definition', serviceSplit),
  /** In percent of the splitter's traffic. The weight in `definition` may be that of an inner splitter. */
  weight: field('Weight', real, omitted),
  /** Always a resolver. */
  nextNode: field('NextNode', text),
})

const chainResolver = record({
  connectTimeoutMs: field('ConnectTimeout', milliseconds, omitted),
  /** True if no config entry defines this resolver. */
  default: field('Default', flag, omitted),
  requestTimeoutMs: field('RequestTimeout', nanoseconds, omitted),
  /** A key of `targets`. */
  target: field('Target', text),
  failover: field('Failover', orNil(record({ targets: field('Targets', texts) })), omitted),
})

const chainNode = record({
  type: field('Type', choice('resolver', 'splitter', 'router')),
  name: field('Name', text),
  routes: field('Routes', list(chainRoute), omitted),
  splits: field('Splits', list(chainSplit), omitted),
  resolver: field('Resolver', orNil(chainResolver), omitted),
  loadBalancer: field('LoadBalancer', orNil(loadBalancer), omitted),
})

const chainTarget = record({
  connectTimeoutMs: field('ConnectTimeout', milliseconds, omitted),
  id: field('ID', text),
  service: field('Service', text),
  serviceSubset: field('ServiceSubset', text, omitted),
  namespace: field('Namespace', text),
  partition: field('Partition', text),
  datacenter: field('Datacenter', text),
  meshGateway: field('MeshGateway', meshGateway),
  subset: field('Subset', resolverSubset),
  transparentProxy: field('TransparentProxy', transparentProxy),
  /** The service has an `ExternalSNI`. */
  external: field('External', flag, omitted),
  sni: field('SNI', text),
  /** The name of the Envoy cluster: the SNI that the target would have without `ExternalSNI`. */
  name: field('Name', text),
})

export const chain = record({
  serviceName: field('ServiceName', text),
  namespace: field('Namespace', text),
  partition: field('Partition', text),
  datacenter: field('Datacenter', text),
  /** Set if an override changed the chain. */
  customizationHash: field('CustomizationHash', text, omitted),
  /** No router, splitter or resolver shapes the chain. */
  default: field('Default', flag, omitted),
  protocol: field('Protocol', text),
  serviceMeta: field('ServiceMeta', dictionary(text), omitted),
  /** Consul's agents apply some of them to the service's callers. */
  envoyExtensions: field('EnvoyExtensions', list(envoyExtension), omitted),
  /** A key of `nodes`. */
  startNode: field('StartNode', text),
  nodes: field('Nodes', dictionary(chainNode)),
  targets: field('Targets', dictionary(chainTarget)),
  autoVirtualIps: field('AutoVirtualIPs', texts, { empty: 'null' }),
  manualVirtualIps: field('ManualVirtualIPs', texts, { empty: 'null' }),
})

export type Chain = TypeOf<typeof chain>
export type ChainNode = TypeOf<typeof chainNode>
export type ChainRoute = TypeOf<typeof chainRoute>
export type ChainSplit = TypeOf<typeof chainSplit>
export type ChainResolver = TypeOf<typeof chainResolver>
export type ChainTarget = TypeOf<typeof chainTarget>

/** One proxy upstream's overrides for a chain. Empty values change nothing. */
export interface ChainOverrides {
  /** The datacenter to compile the chain for, if it is not the caller's own. */
  readonly datacenter?: string
  readonly protocol?: string
  readonly connectTimeoutMs?: number
  readonly meshGatewayMode?: string
}

/** Returns the path and query string for reading a chain with `GET`. */
export function chainPath(service: string, overrides: ChainOverrides = {}): string {
  const { datacenter, protocol, connectTimeoutMs, meshGatewayMode } = overrides
  return urlOf('GET /v1/discovery-chain/{service}', {
    path: { service: service.toWellFormed() },
    query: {
      'compile-dc': datacenter?.toWellFormed() || undefined,
      'override-protocol': protocol?.toWellFormed() || undefined,
      'override-connect-timeout': connectTimeoutMs ? `${connectTimeoutMs}ms` : undefined,
      'override-mesh-gateway': meshGatewayMode?.toWellFormed() || undefined,
    },
  })
}

/** Parses the response to a `chainPath` request. */
export function readChain(json: unknown): Chain {
  return chain.fromJson(membersOf(json)['Chain'])
}

export function isHttpLike(protocol: string): boolean {
  return protocol === 'http' || protocol === 'http2' || protocol === 'grpc'
}
