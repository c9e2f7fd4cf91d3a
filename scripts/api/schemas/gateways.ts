/** The config entries of gateways. */
import {
  entryReference,
  entryStatus,
  serviceLimits,
} from '../../../src/features/mesh/entries/kinds/api-gateway.ts'
import { exchanged, unsupported } from '../from-record.ts'
import { entry, headerNotes, limitNotes, retryNotes, tlsNotes } from './traffic.ts'

exchanged('EntryReference', 'Names another config entry.', entryReference, {
  Kind: 'By default `api-gateway` for a parent, and `inline-certificate` for a certificate.',
  Name: "The entry's name.",
  SectionName: 'One listener of a gateway. Default: all.',
})
exchanged('EntryStatus', 'Whether a gateway or route is in effect.', entryStatus, {
  Conditions: 'The findings.',
  Type: '`Accepted`, `Bound`, `Conflicted` or `ResolvedRefs`.',
  Status: '`True`, `False` or `Unknown`.',
  Reason: 'A code for the cause.',
  Message: 'The cause in words.',
  Resource: 'What the finding is about.',
  LastTransitionTime: 'When it changed, if that is known.',
})
exchanged('ServiceLimits', "Limits on a gateway's calls to a service.", serviceLimits, limitNotes)

const gatewayNotes = {
  Name: "The gateway's service name.",
  Listeners: 'The ports that it opens.',
  Port: 'The port.',
  Defaults: 'Limits for all its services.',
}
const Status = 'Set by the servers, and ignored in writes.'
const routeNotes = {
  Name: "The route's name.",
  Parents: 'The gateways and listeners to attach to.',
  Limits: limitNotes.Limits,
  TLS: unsupported,
  Status,
}

export const gatewayEntries = [
  entry('ingress-gateway', 'Lets callers outside the mesh reach its services.', {
    ...gatewayNotes,
    ...tlsNotes,
    ...limitNotes,
    ...headerNotes,
    TLS: 'TLS towards the callers.',
    Enabled: "Serves a certificate of the mesh's CA.",
    SDS: 'Gets the certificate from a secret discovery service.',
    ClusterName: "That service's cluster in Envoy.",
    CertResource: "The certificate's name there.",
    Protocol: '`tcp`, the default, `http`, `http2` or `grpc`.',
    Services: 'The services on this port; one for `tcp`.',
    'Listeners.Services.Name': 'A service, or `*`.',
    Hosts: 'The host names that select it.',
  }),
  entry('terminating-gateway', 'Lets the mesh reach services outside it.', {
    Name: gatewayNotes.Name,
    Services: 'The services that it stands for.',
    'Services.Name': 'A service, or `*`.',
    CAFile: "Turns TLS on, and verifies the service with this file on the gateway's host.",
    CertFile: 'A client certificate.',
    KeyFile: 'Its key.',
    SNI: 'The TLS server name.',
    DisableAutoHostRewrite: "Keeps the caller's `Host` header.",
  }),
  entry('api-gateway', 'The listeners of an API gateway, to which routes attach.', {
    ...gatewayNotes,
    'Listeners.Name': "The listener's name.",
    Hostname: 'The host that it serves. Default: any.',
    Protocol: 'Such as `http` or `tcp`.',
    'Listeners.TLS': 'TLS towards the callers.',
    Certificates: 'The certificate entries to serve.',
    MinVersion: tlsNotes.TLSMinVersion,
    MaxVersion: tlsNotes.TLSMaxVersion,
    CipherSuites: tlsNotes.CipherSuites,
    MaxRequestHeadersKB: "The limit for a request's headers.",
    SDS: unsupported,
    Override: unsupported,
    Default: unsupported,
    TLS: unsupported,
    ExtAuthz: unsupported,
    Status,
  }),
  entry('http-route', "Sends an API gateway's requests to services.", {
    ...routeNotes,
    ...retryNotes,
    ...headerNotes,
    Hostnames: 'The hosts that it applies to.',
    Rules: 'Which requests go where.',
    Filters: 'The handling of requests.',
    ResponseFilters: 'The handling of responses.',
    Headers: 'Changes to headers.',
    URLRewrite: 'Changes the path.',
    Path: 'Replaces the matched prefix.',
    RetryFilter: 'When to retry.',
    TimeoutFilter: 'Time limits.',
    JWT: unsupported,
    ExtProc: unsupported,
    ExtAuthz: unsupported,
    Matches: 'The rule applies if any of these holds.',
    'Rules.Matches.Headers': 'Conditions on headers.',
    'Rules.Matches.Headers.Name': "The header's name.",
    'Rules.Matches.Path': 'A condition on the path.',
    Query: 'Conditions on query parameters.',
    'Rules.Matches.Query.Name': "The parameter's name.",
    Match: 'The comparison, such as `exact` or `regex`.',
    'Rules.Matches.Path.Match': '`prefix`, `exact` or `regex`.',
    Value: 'What to compare with.',
    Invert: 'Negates the condition.',
    Method: 'Default: any.',
    Services: 'Where the requests go.',
    'Rules.Services.Name': "The service's name.",
    Weight:
      'Its share, relative to the others. Default: 1. With 0 beside a positive weight, it gets no traffic.',
  }),
  entry('tcp-route', "Sends an API gateway's connections to a service.", {
    ...routeNotes,
    Services: 'At most one service.',
    'Services.Name': "The service's name.",
  }),
  entry('inline-certificate', 'A certificate for API gateways, stored in the cluster.', {
    Name: "The certificate's name.",
    Certificate: 'In PEM.',
    PrivateKey: 'In PEM. It reads as `hidden` in stale reads, and for tokens that may not write it.',
  }),
  entry('file-system-certificate', "A certificate on an API gateway's host.", {
    Name: "The certificate's name.",
    Certificate: 'The path of the certificate.',
    PrivateKey: 'The path of its key.',
  }),
]
