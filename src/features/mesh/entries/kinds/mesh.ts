/** Mesh-wide settings. The entry's name is always `mesh`, and is omitted from JSON. */
import { field, optional } from '../../../../records/record.ts'
import { flag, text, texts, type TypeOf } from '../../../../records/types.ts'
import { entryRecord, kindAndName, metaAndIndexes, omitEmpty, optionalObject } from './fields.ts'
import { tlsParameters } from './shared.ts'

const meshTls = entryRecord({ ...tlsParameters, ecdhCurves: optional(field('ECDHCurves', texts)) })
export type MeshTls = TypeOf<typeof meshTls>

const requestNormalization = entryRecord({
  insecureDisablePathNormalization: field('InsecureDisablePathNormalization', flag),
  mergeSlashes: field('MergeSlashes', flag),
  pathWithEscapedSlashesAction: field('PathWithEscapedSlashesAction', text),
  headersWithUnderscoresAction: field('HeadersWithUnderscoresAction', text),
})
export type RequestNormalization = TypeOf<typeof requestNormalization>

export const meshEntry = entryRecord({
  ...kindAndName('mesh'),
  name: field<string>('Name', {
    ...text,
    read: () => 'mesh',
    toJson: () => undefined,
    fromJson: (value, at) => text.fromJson(value, at) || 'mesh',
  }),
  transparentProxy: field(
    'TransparentProxy',
    entryRecord({ meshDestinationsOnly: field('MeshDestinationsOnly', flag) }),
  ),
  allowEnablingPermissiveMutualTls: omitEmpty('AllowEnablingPermissiveMutualTLS', flag),
  validateClusters: omitEmpty('ValidateClusters', flag),
  tls: optionalObject(
    'TLS',
    entryRecord({
      incoming: optionalObject('Incoming', meshTls),
      outgoing: optionalObject('Outgoing', meshTls),
    }),
  ),
  http: optionalObject(
    'HTTP',
    entryRecord({
      sanitizeXForwardedClientCert: field('SanitizeXForwardedClientCert', flag),
      incoming: optionalObject(
        'Incoming',
        entryRecord({ requestNormalization: optionalObject('RequestNormalization', requestNormalization) }),
      ),
    }),
  ),
  peering: optionalObject(
    'Peering',
    entryRecord({ peerThroughMeshGateways: field('PeerThroughMeshGateways', flag) }),
  ),
  ...metaAndIndexes,
})
export type MeshEntry = TypeOf<typeof meshEntry>
