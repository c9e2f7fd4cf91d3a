/** Settings of the whole mesh. Its name is `mesh`, and JSON does not show it. */
import { field } from '../../../../records/record.ts'
import { flag, text, type TypeOf } from '../../../../records/types.ts'
import { block, head, omitted, pointer, tail } from './fields.ts'
import { tlsParameters } from './shared.ts'

const meshTls = block(tlsParameters)
export type MeshTls = TypeOf<typeof meshTls>

const requestNormalization = block({
  insecureDisablePathNormalization: field('InsecureDisablePathNormalization', flag),
  mergeSlashes: field('MergeSlashes', flag),
  pathWithEscapedSlashesAction: field('PathWithEscapedSlashesAction', text),
  headersWithUnderscoresAction: field('HeadersWithUnderscoresAction', text),
})
export type RequestNormalization = TypeOf<typeof requestNormalization>

export const meshEntry = block({
  ...head('mesh'),
  name: field<string>('Name', {
    ...text,
    read: () => 'mesh',
    toJson: () => undefined,
    fromJson: (value, at) => text.fromJson(value, at) || 'mesh',
  }),
  transparentProxy: field(
    'TransparentProxy',
    block({ meshDestinationsOnly: field('MeshDestinationsOnly', flag) }),
  ),
  allowEnablingPermissiveMutualTls: omitted('AllowEnablingPermissiveMutualTLS', flag),
  validateClusters: omitted('ValidateClusters', flag),
  tls: pointer(
    'TLS',
    block({ incoming: pointer('Incoming', meshTls), outgoing: pointer('Outgoing', meshTls) }),
  ),
  http: pointer(
    'HTTP',
    block({
      sanitizeXForwardedClientCert: field('SanitizeXForwardedClientCert', flag),
      incoming: pointer(
        'Incoming',
        block({ requestNormalization: pointer('RequestNormalization', requestNormalization) }),
      ),
    }),
  ),
  peering: pointer('Peering', block({ peerThroughMeshGateways: field('PeerThroughMeshGateways', flag) })),
  ...tail,
})
export type MeshEntry = TypeOf<typeof meshEntry>
