/** The listeners through which callers outside the mesh reach its services. */
import { field } from '../../../../records/record.ts'
import { count, flag, list, number, text, texts, type TypeOf } from '../../../../records/types.ts'
import { entryRecord, kindAndName, metaAndIndexes, omitEmpty, optionalObject, textMap } from './fields.ts'
import { headerModifiers, passiveHealthCheck, tlsParameters } from './shared.ts'

const sds = entryRecord({
  clusterName: omitEmpty('ClusterName', text),
  certResource: omitEmpty('CertResource', text),
})

const gatewayTls = entryRecord({
  enabled: field('Enabled', flag),
  sds: optionalObject('SDS', sds),
  ...tlsParameters,
})
export type GatewayTls = TypeOf<typeof gatewayTls>

const ingressService = entryRecord({
  name: field('Name', text),
  hosts: field('Hosts', texts, { empty: 'null' }),
  tls: optionalObject('TLS', entryRecord({ sds: optionalObject('SDS', sds) })),
  requestHeaders: optionalObject('RequestHeaders', headerModifiers),
  responseHeaders: optionalObject('ResponseHeaders', headerModifiers),
  maxConnections: omitEmpty('MaxConnections', count),
  maxPendingRequests: omitEmpty('MaxPendingRequests', count),
  maxConcurrentRequests: omitEmpty('MaxConcurrentRequests', count),
  passiveHealthCheck: optionalObject('PassiveHealthCheck', passiveHealthCheck),
  meta: omitEmpty('Meta', textMap),
})
export type IngressService = TypeOf<typeof ingressService>

const ingressListener = entryRecord({
  port: field('Port', number),
  protocol: field('Protocol', text),
  tls: optionalObject('TLS', gatewayTls),
  services: field('Services', list(ingressService), { empty: 'null' }),
})
export type IngressListener = TypeOf<typeof ingressListener>

const ingressDefaults = entryRecord({
  maxConnections: field('MaxConnections', count),
  maxPendingRequests: field('MaxPendingRequests', count),
  maxConcurrentRequests: field('MaxConcurrentRequests', count),
  passiveHealthCheck: optionalObject('PassiveHealthCheck', passiveHealthCheck),
})

export const ingressGateway = entryRecord({
  ...kindAndName('ingress-gateway'),
  tls: field('TLS', gatewayTls),
  listeners: field('Listeners', list(ingressListener), { empty: 'null' }),
  defaults: optionalObject('Defaults', ingressDefaults),
  ...metaAndIndexes,
})
export type IngressGateway = TypeOf<typeof ingressGateway>
