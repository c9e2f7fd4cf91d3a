/** The listeners of an API gateway, and their certificates. Routes attach themselves to the listeners. */
import { field } from '../../../../records/record.ts'
import { count, list, number, text, texts, time, type TypeOf } from '../../../../records/types.ts'
import {
  entryRecord,
  kindAndName,
  metaAndIndexes,
  omitEmpty,
  optionalNumber,
  optionalObject,
  unsupportedObject,
} from './fields.ts'
import type { MeshTls } from './mesh.ts'
import { upstreamLimits } from './service-defaults.ts'
import { passiveHealthCheck } from './shared.ts'

export const certificateKinds = ['inline-certificate', 'file-system-certificate'] as const
export const apiGatewayKinds = ['api-gateway', 'http-route', 'tcp-route', ...certificateKinds] as const

export const isApiGatewayKind = (kind: string): boolean => apiGatewayKinds.some((each) => each === kind)

export const nullIfEmpty = { empty: 'null' } as const

export const entryReference = entryRecord({
  kind: field('Kind', text),
  name: field('Name', text),
  /** The name of a listener. Empty for all listeners. */
  sectionName: field('SectionName', text),
})
export type EntryReference = TypeOf<typeof entryReference>

const statusCondition = entryRecord({
  type: field('Type', text),
  status: field('Status', text),
  reason: field('Reason', text),
  message: field('Message', text),
  resource: field('Resource', entryReference),
  lastTransitionTime: field('LastTransitionTime', time, nullIfEmpty),
})
export type StatusCondition = TypeOf<typeof statusCondition>

/** The status is stored empty. Reads compute it from the other entries. */
export const entryStatus = entryRecord({
  conditions: field('Conditions', list(statusCondition), nullIfEmpty),
})

export const serviceLimits = entryRecord({
  ...upstreamLimits.fields,
  passiveHealthCheck: optionalObject('PassiveHealthCheck', passiveHealthCheck),
})
export type ServiceLimits = TypeOf<typeof serviceLimits>

export const apiListener = entryRecord({
  name: field('Name', text),
  hostname: field('Hostname', text),
  port: field('Port', number),
  protocol: field('Protocol', text),
  tls: field(
    'TLS',
    entryRecord({
      certificates: field('Certificates', list(entryReference), nullIfEmpty),
      maxVersion: field('MaxVersion', text),
      minVersion: field('MinVersion', text),
      cipherSuites: field('CipherSuites', texts, nullIfEmpty),
      sds: unsupportedObject('SDS'),
    }),
  ),
  maxRequestHeadersKb: optionalNumber('MaxRequestHeadersKB', count),
  overridePolicy: unsupportedObject('Override'),
  defaultPolicy: unsupportedObject('Default'),
})
export type ApiListener = TypeOf<typeof apiListener>

/** A listener's TLS versions and cipher suites. Undefined for plaintext. */
export function tlsOf({ tls }: ApiListener): MeshTls | undefined {
  const { certificates, minVersion, maxVersion, cipherSuites } = tls
  const isPlain = certificates.length + cipherSuites.length === 0 && minVersion + maxVersion === ''
  return isPlain ? undefined : { tlsMinVersion: minVersion, tlsMaxVersion: maxVersion, cipherSuites }
}

export const apiGateway = entryRecord({
  ...kindAndName('api-gateway'),
  listeners: field('Listeners', list(apiListener), nullIfEmpty),
  defaults: optionalObject('Defaults', serviceLimits),
  tls: unsupportedObject('TLS'),
  extAuthz: unsupportedObject('ExtAuthz'),
  status: field('Status', entryStatus),
  ...metaAndIndexes,
})
export type ApiGateway = TypeOf<typeof apiGateway>

/** The certificate and key are PEM. `entries/keys.ts` decides who may see the key. */
export const inlineCertificate = entryRecord({
  ...kindAndName('inline-certificate'),
  certificate: field('Certificate', text),
  privateKey: field('PrivateKey', text),
  ...metaAndIndexes,
})
export type InlineCertificate = TypeOf<typeof inlineCertificate>

/** The certificate and key are file paths on the gateway's host. */
export const fileCertificate = entryRecord({
  ...kindAndName('file-system-certificate'),
  certificate: omitEmpty('Certificate', text),
  privateKey: omitEmpty('PrivateKey', text),
  ...metaAndIndexes,
})
export type FileCertificate = TypeOf<typeof fileCertificate>
