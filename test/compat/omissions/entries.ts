/** Configuration entries of every kind. */
import { recordOf, type EntryKind } from '../../../src/features/mesh/entries/entry.ts'
import { certificate, privateKey } from './keys.ts'
import { expose } from './registrations.ts'
import { currentIndex, line, type Subject } from './subject.ts'

function entry(Kind: EntryKind, fields: object, variant = '', Name = 'e'): Subject {
  const path = `/v1/config/${Kind}/${Name}`
  return {
    name: `${Kind} ${variant}`.trim(),
    write: 'PUT /v1/config',
    shape: recordOf(Kind).shape,
    body: {
      Kind,
      ...(Kind !== 'mesh' && { Name }),
      ...fields,
      ...(variant === '' && { Meta: { team: 'a' } }),
    },
    read: [`GET ${path}`],
    clear: [`DELETE ${path}`],
    // Consul computes it later.
    unstable: /^read0\.Status/,
  }
}

const put = (body: object): string => line('PUT /v1/config', body)
const limits = { MaxConnections: 10, MaxPendingRequests: 20, MaxConcurrentRequests: 30 }
const PassiveHealthCheck = {
  Interval: '5s',
  MaxFailures: 3,
  EnforcingConsecutive5xx: 50,
  MaxEjectionPercent: 20,
  BaseEjectionTime: '10s',
}
const shared = {
  Mode: 'direct',
  TransparentProxy: { OutboundListenerPort: 15_002, DialedDirectly: true },
  MutualTLSMode: 'strict',
  MeshGateway: { Mode: 'local' },
  Expose: expose,
}
const ciphers = ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256']
const versions = { TLSMinVersion: 'TLSv1_2', TLSMaxVersion: 'TLSv1_3', CipherSuites: ciphers }
const modifiers = { Add: { a: '1' }, Set: { b: '2' }, Remove: ['c'] }
const headers = { RequestHeaders: modifiers, ResponseHeaders: { Remove: ['d'] } }
const headerMatches = [
  { Name: 'a', Present: true, Invert: true },
  { Name: 'b', Exact: 'x' },
  { Name: 'c', Prefix: 'x' },
  { Name: 'd', Suffix: 'x' },
  { Name: 'e', Regex: 'x' },
]

const defaults = [
  entry('service-defaults', {
    Protocol: 'http',
    ...shared,
    ExternalSNI: 'e.test',
    MaxInboundConnections: 5,
    LocalConnectTimeoutMs: 100,
    LocalRequestTimeoutMs: 200,
    BalanceInboundConnections: 'exact_balance',
    UpstreamConfig: {
      Defaults: { Protocol: 'http', Limits: limits, PassiveHealthCheck, MeshGateway: { Mode: 'remote' } },
      Overrides: [{ Name: 'db', ConnectTimeoutMs: 300, BalanceOutboundConnections: 'exact_balance' }],
    },
  }),
  entry(
    'proxy-defaults',
    {
      Config: { protocol: 'http' },
      ...shared,
      AccessLogs: { Enabled: true, DisableListenerLogs: true, Type: 'file', Path: '/a.log', TextFormat: 'x' },
    },
    '',
    'global',
  ),
  entry('proxy-defaults', { AccessLogs: { Enabled: true, JSONFormat: '{"a":"b"}' } }, 'with JSON', 'global'),
  entry(
    'mesh',
    {
      TransparentProxy: { MeshDestinationsOnly: true },
      AllowEnablingPermissiveMutualTLS: true,
      ValidateClusters: true,
      TLS: { Incoming: versions, Outgoing: { TLSMinVersion: 'TLSv1_3' } },
      HTTP: {
        SanitizeXForwardedClientCert: true,
        Incoming: {
          RequestNormalization: {
            InsecureDisablePathNormalization: true,
            MergeSlashes: true,
            PathWithEscapedSlashesAction: 'REJECT_REQUEST',
            HeadersWithUnderscoresAction: 'DROP_HEADER',
          },
        },
      },
      Peering: { PeerThroughMeshGateways: false },
    },
    '',
    'mesh',
  ),
  entry('exported-services', { Services: [{ Name: 'web', Consumers: [{ Peer: 'west' }] }] }, '', 'default'),
]

const subsets = { Subsets: { v1: { Filter: 'Service.Meta.v == 1', OnlyPassing: true } } }
const subset = { Service: 'h', ServiceSubset: 'v1' }

const routing = [
  {
    ...entry('service-resolver', {
      DefaultSubset: 'v1',
      ...subsets,
      ConnectTimeout: '3s',
      RequestTimeout: '4s',
      Failover: {
        v1: { ...subset, Datacenters: ['dc2'] },
        '*': { Targets: [{ ...subset, Datacenter: 'dc2' }] },
      },
      LoadBalancer: {
        Policy: 'ring_hash',
        RingHashConfig: { MinimumRingSize: 10, MaximumRingSize: 20 },
        HashPolicies: [
          { Field: 'cookie', FieldValue: 'id', CookieConfig: { TTL: '1m', Path: '/' }, Terminal: true },
          { Field: 'cookie', FieldValue: 'visit', CookieConfig: { Session: true } },
          { SourceIP: true },
        ],
      },
    }),
    given: [
      ...['e', 'h'].map((Name) => put({ Kind: 'service-defaults', Name, Protocol: 'http' })),
      put({ Kind: 'service-resolver', Name: 'h', ...subsets }),
    ],
  },
  entry('service-resolver', { Redirect: { ...subset, Datacenter: 'dc2' } }, 'with redirect'),
  entry(
    'service-resolver',
    { LoadBalancer: { Policy: 'least_request', LeastRequestConfig: { ChoiceCount: 3 } } },
    'with least requests',
  ),
  entry('service-splitter', {
    Splits: [
      { Weight: 100, ...subset, ...headers },
      { Weight: 0, Service: 'e' },
    ],
  }),
  entry('service-router', {
    Routes: [
      {
        Match: {
          HTTP: {
            PathPrefix: '/a',
            CaseInsensitive: true,
            Methods: ['GET'],
            Header: headerMatches,
            QueryParam: [
              { Name: 'a', Present: true },
              { Name: 'b', Exact: 'x' },
              { Name: 'c', Regex: 'x' },
            ],
          },
        },
        Destination: {
          ...subset,
          PrefixRewrite: '/',
          RequestTimeout: '3s',
          IdleTimeout: '4s',
          NumRetries: 2,
          RetryOnConnectFailure: true,
          RetryOn: ['reset'],
          RetryOnStatusCodes: [503],
          ...headers,
        },
      },
      { Match: { HTTP: { PathExact: '/b' } } },
      { Match: { HTTP: { PathRegex: '/c.*' } }, Destination: { Service: 'h' } },
    ],
  }),
  entry('service-intentions', {
    Sources: [
      { Name: 'a', Action: 'allow', Type: 'consul', Description: 'a note' },
      {
        Name: 'b',
        Permissions: [
          {
            Action: 'deny',
            HTTP: {
              PathPrefix: '/a',
              Methods: ['GET'],
              Header: [...headerMatches, { Name: 'f', Contains: 'x', IgnoreCase: true }],
            },
          },
          { Action: 'allow', HTTP: { PathExact: '/b' } },
          { Action: 'allow', HTTP: { PathRegex: '/c.*' } },
        ],
      },
    ],
  }),
]

const SDS = { ClusterName: 'secrets', CertResource: 'site' }
const Parents = [{ Kind: 'api-gateway', Name: 'entrance', SectionName: 'web' }]
const comparison = { Match: 'exact', Name: 'a', Value: 'x' }

const gateways = [
  entry('ingress-gateway', {
    TLS: { Enabled: true, ...versions },
    Defaults: { ...limits, PassiveHealthCheck },
    Listeners: [
      {
        Port: 8080,
        Protocol: 'http',
        TLS: { Enabled: true, TLSMinVersion: 'TLSv1_3' },
        Services: [
          {
            Name: 'h',
            Hosts: ['h.test'],
            ...headers,
            ...limits,
            PassiveHealthCheck: { MaxFailures: 2 },
            Meta: { team: 'a' },
          },
        ],
      },
      { Port: 5432, Protocol: 'tcp', Services: [{ Name: 'db' }] },
    ],
  }),
  entry(
    'ingress-gateway',
    {
      TLS: { SDS },
      Listeners: [
        {
          Port: 8080,
          Protocol: 'http',
          TLS: { SDS },
          Services: [{ Name: 'h', Hosts: ['h.test'], TLS: { SDS } }],
        },
      ],
    },
    'with SDS',
  ),
  entry('terminating-gateway', {
    Services: [
      {
        Name: 'db',
        CAFile: '/ca.pem',
        CertFile: '/db.pem',
        KeyFile: '/db-key.pem',
        SNI: 'db.test',
        DisableAutoHostRewrite: true,
      },
    ],
  }),
  entry('inline-certificate', { Certificate: certificate, PrivateKey: privateKey }),
  entry('file-system-certificate', { Certificate: '/site.pem', PrivateKey: '/site-key.pem' }),
  entry('api-gateway', {
    Listeners: [
      {
        Name: 'web',
        Hostname: 'site.test',
        Port: 8443,
        Protocol: 'http',
        MaxRequestHeadersKB: 90,
        TLS: {
          Certificates: [{ Kind: 'file-system-certificate', Name: 'site' }],
          MinVersion: 'TLSv1_2',
          MaxVersion: 'TLSv1_3',
          CipherSuites: ciphers,
        },
      },
    ],
  }),
  entry('tcp-route', { Parents, Services: [{ Name: 'db' }] }),
  entry('http-route', {
    Parents,
    Hostnames: ['site.test'],
    Rules: [
      {
        Matches: [
          {
            Headers: [comparison],
            Method: 'GET',
            Path: { Match: 'exact', Value: '/a' },
            Query: [comparison],
          },
        ],
        Filters: {
          Headers: [modifiers],
          URLRewrite: { Path: '/b' },
          RetryFilter: {
            NumRetries: 2,
            RetryOn: ['reset'],
            RetryOnStatusCodes: [503],
            RetryOnConnectFailure: true,
          },
          TimeoutFilter: { RequestTimeout: '3s', IdleTimeout: '4s' },
        },
        ResponseFilters: { Headers: [{ Remove: ['d'] }] },
        Services: [
          {
            Name: 'h',
            Weight: 3,
            Filters: { URLRewrite: { Path: '/c' } },
            ResponseFilters: { Headers: [{ Remove: ['e'] }] },
          },
        ],
      },
    ],
  }),
]

const small = entry('service-defaults', { Protocol: 'tcp' }, 'with cas', 'c')
const present = {
  before: [put(small.body as object), 'now = GET /v1/config/service-defaults/c'],
  update: false,
} as const

const withCas = [
  { ...small, ...present, write: `PUT /v1/config?cas=${currentIndex}` },
  {
    ...small,
    ...present,
    name: 'deletion of an entry',
    write: `DELETE /v1/config/service-defaults/c?cas=${currentIndex}`,
    body: undefined,
  },
]

export const entrySubjects: readonly Subject[] = [...defaults, ...routing, ...gateways, ...withCas]
