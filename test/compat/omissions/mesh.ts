/** Intentions, questions to the mesh, and the configuration of its authority. */
import { intentionFields } from '../../../src/features/mesh/intentions/intention.ts'
import { record } from '../../../src/records/record.ts'
import { line, type Subject } from './subject.ts'

const ofIntention = {
  shape: record(intentionFields).shape,
  read: ['GET /v1/connect/intentions', 'GET /v1/config/service-intentions/h'],
  clear: ['DELETE /v1/config/service-intentions/h'],
}
const ends = { SourceNS: 'default', SourceName: 'a', DestinationNS: 'default', DestinationName: 'h' }
const intention = { ...ends, SourceType: 'consul', Action: 'allow', Description: 'a note' }
const exact = 'PUT /v1/connect/intentions/exact?source=a&destination=h'

const authority = '/v1/connect/ca/configuration'

export const meshSubjects: readonly Subject[] = [
  { ...ofIntention, name: 'intention', write: exact, body: intention },
  {
    ...ofIntention,
    name: 'intention with permissions',
    write: exact,
    body: { Permissions: [{ Action: 'allow', HTTP: { PathPrefix: '/a', Methods: ['GET'] } }] },
  },
  {
    ...ofIntention,
    name: 'intention with ID',
    write: 'POST /v1/connect/intentions',
    update: 'PUT /v1/connect/intentions/{made.ID}',
    identity: { ID: '{made.ID}' },
    body: { ...intention, Meta: { team: 'a' } },
  },
  {
    ...ofIntention,
    name: 'deletion of an intention',
    before: [line(exact, intention)],
    write: exact.replace('PUT', 'DELETE'),
    update: false,
  },
  {
    name: 'authorization',
    given: ['roots = GET /v1/connect/ca/roots'],
    write: 'POST /v1/agent/connect/authorize',
    update: false,
    body: {
      Target: 'h',
      ClientCertURI: 'spiffe://{roots.TrustDomain}/ns/default/dc/dc1/svc/a',
      ClientCertSerial: '01',
    },
  },
  {
    name: 'chain',
    write: 'POST /v1/discovery-chain/h?compile-dc=dc2',
    update: false,
    unstable: /CustomizationHash|VirtualIPs/,
    body: { OverrideProtocol: 'grpc', OverrideConnectTimeout: '3s', OverrideMeshGateway: { Mode: 'local' } },
  },
  {
    name: 'authority',
    write: `PUT ${authority}`,
    read: [`GET ${authority}`],
    body: {
      Provider: 'consul',
      ForceWithoutCrossSigning: true,
      Config: {
        LeafCertTTL: '48h',
        IntermediateCertTTL: '4000h',
        RootCertTTL: '50000h',
        PrivateKeyType: 'ec',
        PrivateKeyBits: 256,
        CSRMaxPerSecond: 20,
        CSRMaxConcurrent: 2,
      },
    },
  },
]
