/** The listeners through which callers outside the mesh reach its services. */
import { field } from '../../../../records/record.ts'
import { count, flag, list, number, text, texts, type TypeOf } from '../../../../records/types.ts'
import { block, head, omitted, pointer, tail, textMap } from './fields.ts'
import { headerModifiers, passiveHealthCheck, tlsParameters } from './shared.ts'

const sds = block({ clusterName: omitted('ClusterName', text), certResource: omitted('CertResource', text) })

const gatewayTls = block({ enabled: field('Enabled', flag), sds: pointer('SDS', sds), ...tlsParameters })
export type GatewayTls = TypeOf<typeof gatewayTls>

const ingressService = block({
  name: field('Name', text),
  hosts: field('Hosts', texts, { empty: 'null' }),
  tls: pointer('TLS', block({ sds: pointer('SDS', sds) })),
  requestHeaders: pointer('RequestHeaders', headerModifiers),
  responseHeaders: pointer('ResponseHeaders', headerModifiers),
  maxConnections: omitted('MaxConnections', count),
  maxPendingRequests: omitted('MaxPendingRequests', count),
  maxConcurrentRequests: omitted('MaxConcurrentRequests', count),
  passiveHealthCheck: pointer('PassiveHealthCheck', passiveHealthCheck),
  meta: omitted('Meta', textMap),
})
export type IngressService = TypeOf<typeof ingressService>

const ingressListener = block({
  port: field('Port', number),
  protocol: field('Protocol', text),
  tls: pointer('TLS', gatewayTls),
  services: field('Services', list(ingressService), { empty: 'null' }),
})
export type IngressListener = TypeOf<typeof ingressListener>

const ingressDefaults = block({
  maxConnections: field('MaxConnections', count),
  maxPendingRequests: field('MaxPendingRequests', count),
  maxConcurrentRequests: field('MaxConcurrentRequests', count),
  passiveHealthCheck: pointer('PassiveHealthCheck', passiveHealthCheck),
})
export type IngressDefaults = TypeOf<typeof ingressDefaults>

export const ingressGateway = block({
  ...head('ingress-gateway'),
  tls: field('TLS', gatewayTls),
  listeners: field('Listeners', list(ingressListener), { empty: 'null' }),
  defaults: pointer('Defaults', ingressDefaults),
  ...tail,
})
export type IngressGateway = TypeOf<typeof ingressGateway>
