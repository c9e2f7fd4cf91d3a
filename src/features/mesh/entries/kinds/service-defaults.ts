/** The protocol of a service, and defaults for its proxies. */
import { envoyExtension, expose, meshGateway, transparentProxy } from '../../../../records/proxy.ts'
import { field } from '../../../../records/record.ts'
import { list, number, text, texts, type TypeOf } from '../../../../records/types.ts'
import { block, foreign, foreignObject, head, numberOrNone, omitted, pointer, tail } from './fields.ts'
import { passiveHealthCheck } from './shared.ts'

export const upstreamLimits = block({
  maxConnections: numberOrNone('MaxConnections', number),
  maxPendingRequests: numberOrNone('MaxPendingRequests', number),
  maxConcurrentRequests: numberOrNone('MaxConcurrentRequests', number),
})
export type UpstreamLimits = TypeOf<typeof upstreamLimits>

export const upstreamConfig = block({
  name: omitted('Name', text),
  peer: field('Peer', text),
  envoyListenerJson: foreign('EnvoyListenerJSON', text),
  envoyClusterJson: foreign('EnvoyClusterJSON', text),
  protocol: omitted('Protocol', text),
  connectTimeoutMs: omitted('ConnectTimeoutMs', number),
  limits: pointer('Limits', upstreamLimits),
  passiveHealthCheck: pointer('PassiveHealthCheck', passiveHealthCheck),
  meshGateway: field('MeshGateway', meshGateway),
  balanceOutboundConnections: omitted('BalanceOutboundConnections', text),
})
export type UpstreamConfig = TypeOf<typeof upstreamConfig>

export const serviceDefaults = block({
  ...head('service-defaults'),
  protocol: field('Protocol', text),
  mode: omitted('Mode', text),
  transparentProxy: field('TransparentProxy', transparentProxy),
  mutualTlsMode: omitted('MutualTLSMode', text),
  meshGateway: field('MeshGateway', meshGateway),
  expose: field('Expose', expose),
  externalSni: omitted('ExternalSNI', text),
  upstreamConfig: pointer(
    'UpstreamConfig',
    block({
      overrides: omitted('Overrides', list(upstreamConfig)),
      defaults: pointer('Defaults', upstreamConfig),
    }),
  ),
  destination: pointer(
    'Destination',
    block({ addresses: omitted('Addresses', texts), port: omitted('Port', number) }),
  ),
  maxInboundConnections: omitted('MaxInboundConnections', number),
  localConnectTimeoutMs: omitted('LocalConnectTimeoutMs', number),
  localRequestTimeoutMs: omitted('LocalRequestTimeoutMs', number),
  balanceInboundConnections: omitted('BalanceInboundConnections', text),
  rateLimits: foreignObject('RateLimits'),
  envoyExtensions: foreign('EnvoyExtensions', list(envoyExtension)),
  ...tail,
})
export type ServiceDefaults = TypeOf<typeof serviceDefaults>
