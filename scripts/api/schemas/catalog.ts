/** Nodes, instances and checks. */
import { check as checkRecord, status as statusType } from '../../../src/records/check.ts'
import { node as nodeRecord } from '../../../src/records/node.ts'
import * as records from '../../../src/records/service.ts'
import { exchanged, returned } from '../from-record.ts'
import { inNamespace, present } from '../operation.ts'
import {
  about,
  choice,
  duration,
  flag,
  integer,
  list,
  map,
  model,
  optional,
  orNull,
  text,
  texts,
  writable,
} from '../schema.ts'
import { connect, proxy } from './proxy.ts'

export const statuses = statusType.choices ?? []

const ofImport = { 'PeerName?': text('The peer that it is imported from. Empty or absent if it is local.') }

export const node = returned('Node', 'A host in the catalog.', nodeRecord, {
  ID: "The node's UUID. It may be empty for a node without an agent.",
  Node: "The node's name.",
  Address: "The node's IP address or host name.",
  TaggedAddresses: 'Further addresses, by names such as `lan` and `wan`.',
  Datacenter: text("The node's datacenter. For an import, that of the exporter."),
  ...ofImport,
})

export const weights = returned(
  'Weights',
  "An instance's share of the traffic, relative to the others.",
  records.weights,
  { Passing: 'While its checks pass, up to 65535.', Warning: 'While a check warns.' },
)
export const locality = exchanged('Locality', 'Where an instance runs.', records.locality, {
  Region: 'The region.',
  Zone: 'The zone within it.',
})
returned('TaggedAddress', 'A further address of an instance.', records.serviceAddress, {
  Address: 'An IP address or host name.',
  Port: 'The port.',
})

export const service = returned('Service', 'An instance of a service in the catalog.', records.service, {
  ID: 'Identifies the instance on its node.',
  Service: "The service's name.",
  Kind: 'Empty for an ordinary service; else `connect-proxy`, `api-gateway`, `ingress-gateway`, `terminating-gateway` or `mesh-gateway`.',
  Tags: 'Labels that lookups can select.',
  Address: "If it is empty, the node's address applies.",
  Port: 'The port, or the default one of `Ports`.',
  Ports: 'Named ports. A request has either these or `Port`.',
  'Ports.Name': "The port's name.",
  'Ports.Port': 'Its number.',
  'Ports.Default?': flag('Set on exactly one port.'),
  SocketPath: 'A Unix socket, instead of a port.',
  Locality: 'Region and zone.',
  TaggedAddresses: 'Further addresses, by names such as `wan`.',
  Weights: 'By default, both are 1.',
  EnableTagOverride: 'The agent keeps tags that others change in the catalog.',
  'Proxy?': about(proxy, 'For a proxy or gateway.'),
  'Connect?': about(connect, 'For a service in the mesh.'),
  ...ofImport,
  ...inNamespace,
})

/** What both an agent's check and a check in the catalog can say about their probe. */
export const probe = optional({
  Interval: duration('The time between probes. Every type but TTL and alias needs it.'),
  Timeout: duration('Default: `10s`, and `30s` for a script.'),
  HTTP: 'A URL to request. Status 2xx passes, 429 warns, and any other fails.',
  Method: 'Default: `GET`.',
  Header: map(texts(), 'Headers of the request.'),
  Body: 'The body of the request.',
  DisableRedirects: flag('Does not follow redirects.'),
  PassingStatuses: list(integer(), 'The statuses that pass, instead of 2xx.'),
  BodyContains: 'Text that the response must contain.',
  TCP: '`host:port` to connect to.',
  TCPUseTLS: flag('Also completes a TLS handshake.'),
  UDP: '`host:port` to send a datagram to.',
  GRPC: '`host:port` or `host:port/service` of a gRPC health service.',
  GRPCUseTLS: flag('Uses TLS for gRPC.'),
  H2PING: '`host:port` to send an HTTP/2 ping to.',
  H2PingUseTLS: flag('Uses TLS for the ping, as agents do by default.'),
  OSService: 'A service of the operating system that must be running.',
  TLSServerName: 'The name to expect in the certificate.',
  TLSSkipVerify: flag('Accepts any certificate.'),
  TTL: duration('The check fails unless the application reports within this time.'),
  DeregisterCriticalServiceAfter: duration(
    'Removes the instance after the check has been critical for this long.',
  ),
})

export const check = returned('Check', 'A health check with its latest result.', checkRecord, {
  Node: "The node's name.",
  CheckID: 'Identifies the check on its node.',
  Name: 'A name for people.',
  Status: 'The result.',
  Notes: 'Free text.',
  Output: 'What the check reported.',
  ServiceID: 'The instance. Empty for a check of the node, which affects all its instances.',
  ServiceName: "The instance's service.",
  ServiceTags: orNull(texts("The instance's tags.")),
  Type: 'Such as `http` or `ttl`.',
  Interval: 'The time between probes, or empty.',
  Timeout: 'The limit for a probe, or empty.',
  Definition: about(
    model('Probe', 'How to probe a check that was written to the catalog.', probe),
    'Empty for the checks of agents.',
  ),
  ExposedPort: integer('The port on which a proxy exposes the check, or 0.'),
  ...ofImport,
  ...inNamespace,
})

export const instance = model('Instance', 'An instance with its node and its health.', {
  Node: about(node, 'Where it runs.'),
  Service: about(service, 'The instance, with its overrides applied.'),
  Checks: list(check, 'Its own checks, and those of its node.'),
  'Protected?': flag(
    'It is failing, but [protection](../draining.md#protect-against-mass-failure) keeps it in use.',
  ),
  'WeightsOverridden?': flag('An [override](../draining.md) has changed `Service.Weights`.'),
})

export const serviceInput = model('ServiceInput', 'An instance to write to the catalog.', {
  ...writable(service, 'PeerName'),
  'ID?': "Identifies the instance on its node. Default: the service's name.",
  'ModifyIndex?': integer('For `cas` and `delete-cas` in a transaction.'),
})
export const checkInput = model(
  'CheckInput',
  'A check to write to the catalog. It needs a `CheckID` or a `Name`, and is critical by default.',
  {
    ...writable(check, 'ServiceName', 'ServiceTags', 'ExposedPort', 'PeerName'),
    'ModifyIndex?': integer('For `cas` and `delete-cas` in a transaction.'),
  },
)

export const peer = {
  'peer?':
    'Reads the imports from this [peer](../peering.md) instead of the catalog. An unknown peer has none. Status 400 while the datacenter has no peering, and 500 until a new peer has sent them. Endpoints without this parameter refuse it with 400.',
}
export const peerState = {
  'X-Proconsul-Peer-State':
    'If the answer comes from a peering: its state. Unless that is `ACTIVE`, the imports may be outdated.',
}
export const sharedName =
  "Under a [shared name](../peering.md), it has the peer's instances instead of the local ones."

export const ofService = { service: "The service's name." }
export const ofNode = { node: "The node's name." }
export const nodeMeta = { 'node-meta?': texts('Only nodes with all of this metadata, each as `key:value`.') }
export const near = { 'near?': "Sorts by the network distance to this node. `_agent` is the agent's own." }
export const tag = { 'tag?': texts('Only instances with all of these tags.') }
export const merged = {
  'merge-central-config?': present('Shows proxies with the defaults of config entries filled in.'),
}
export const sharedNamesInList =
  "It omits the local instances of a [shared name](../peering.md#use-a-plain-name), and has the peer's instances if the name is listed."
export const local = { 'local?': present('Shows the catalog alone, as if no name were shared.') }
export const registered = { 'registered?': present('Shows what was registered, without overrides.') }
export const healthy = {
  'passing?': flag(
    'Only instances whose checks all pass, and protected ones. It omits those that an override has [set to weight 0](../draining.md#who-gets-traffic).',
  ),
  'protect-status?': choice(
    statuses,
    'The worst status that the checks of [protected](../draining.md#protect-against-mass-failure) instances show.',
  ),
}
export const zeroWeight = {
  'zero-weight?': choice(
    ['critical'],
    'Adds a critical check to the instances that `passing` would omit for their weight.',
  ),
}
/** Why a write removes an instance. */
export const ending = optional({
  cause: choice(
    ['crashed', 'failing', 'stopped'],
    'Why an instance is removed, for the [history](../monitoring.md#what-changed-and-when).',
  ),
  'exit-code': integer('With `cause`: the exit code of its process.'),
  output: 'With `cause`: its last output.',
})
export const seesInstances = '`service:read` and `node:read`; other items are left out'
export const seesNodes = '`node:read`; other nodes are left out'
