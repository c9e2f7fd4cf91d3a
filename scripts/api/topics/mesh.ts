import * as ca from '../../../src/features/mesh/ca/records.ts'
import { gatewayService } from '../../../src/features/mesh/catalog/gateway-service.ts'
import { intention as intentionRecord } from '../../../src/features/mesh/intentions/intention.ts'
import { indexes, returned, unsupported } from '../from-record.ts'
import { created, done, filter, json, operation, present, type Topic } from '../operation.ts'
import {
  about,
  choice,
  flag,
  freeForm,
  labels,
  list,
  map,
  membersOf,
  model,
  object,
  optional,
  orNull,
  text,
  texts,
  time,
} from '../schema.ts'
import { ofService } from '../schemas/catalog.ts'
import { permission } from '../schemas/traffic.ts'

const pair = { source: 'The calling service, or `*`.', destination: 'The called service, or `*`.' }
const rule = optional({
  Action: choice(['allow', 'deny'], 'The verdict for all calls.'),
  Permissions: list(permission, 'Instead of `Action`. The first match decides.'),
})
const intention = returned('Intention', 'Whether one service may call another.', intentionRecord, {
  ID: 'Only if it was created with one.',
  CreatedAt: 'With an ID: when it was created.',
  UpdatedAt: 'With an ID: when it last changed.',
  SourceNS: 'Always `default`.',
  DestinationNS: 'Always `default`.',
  SourceName: pair.source,
  DestinationName: pair.destination,
  SourcePeer: unsupported,
  SourceType: 'Always `consul`.',
  Precedence: 'Of the matching intentions, the highest applies.',
  ...rule,
})
const legacyIntention = model('IntentionInput', 'An intention with an ID.', {
  SourceName: pair.source,
  DestinationName: pair.destination,
  Action: choice(['allow', 'deny'], 'The verdict.'),
  'Description?': 'Free text.',
  'Meta?': labels('Your own keys and values.'),
})

const roots = returned(
  'CertificateRoots',
  'The roots to trust: all of them, not only the active one.',
  ca.roots,
  {
    ActiveRootID: 'The root of new certificates.',
    TrustDomain: 'The host in the SPIFFE IDs of services.',
    Roots: 'The roots.',
    ID: "The certificate's fingerprint.",
    Name: 'A name for people.',
    SerialNumber: 'Its serial number.',
    SigningKeyID: 'The key that signs leaves in this datacenter.',
    ExternalTrustDomain: 'The trust domain without `.consul`.',
    NotBefore: 'The start of its validity.',
    NotAfter: 'The end.',
    RootCert: 'In PEM.',
    IntermediateCerts: 'In PEM.',
    Active: 'Whether it is the active root.',
    PrivateKeyType: '`ec` or `rsa`.',
    PrivateKeyBits: "The key's size.",
  },
)
const leaf = returned('LeafCertificate', 'The identity of a service.', ca.leaf, {
  SerialNumber: 'In hexadecimal, with colons.',
  CertPEM: 'The certificate, followed by its intermediates.',
  PrivateKeyPEM: 'Its key.',
  Service: "The service's name.",
  ServiceURI: 'Its SPIFFE ID.',
  ValidAfter: 'The start of its validity.',
  ValidBefore: 'The end.',
})
const caConfiguration = model('CaConfiguration', 'The settings of the certificate authority.', {
  Provider: '`consul`, the built-in CA, or `vault`.',
  Config: freeForm(
    'The settings of [the built-in CA](../encryption.md#the-meshs-ca) or of [Vault](../encryption.md#vault-as-the-ca). Secrets read as `hidden`; sending that keeps them.',
  ),
  ...optional({
    State: orNull(labels('Ignored in writes.')),
    ForceWithoutCrossSigning: flag(
      'Rotates even if the old root cannot sign the new one, which interrupts calls.',
    ),
    ...indexes,
  }),
})

const link = returned('GatewayService', 'A service that a gateway serves.', gatewayService, {
  Gateway: 'The gateway.',
  Service: 'The service.',
  Name: 'Its name.',
  GatewayKind: 'The kind of gateway.',
  Port: "An ingress listener's port.",
  Protocol: 'Its protocol.',
  Hosts: 'The hosts that select the service.',
  CAFile: 'The CA with which a terminating gateway verifies the service.',
  CertFile: 'Its client certificate.',
  KeyFile: 'Its key.',
  SNI: 'The TLS server name.',
  FromWildcard: 'The entry names the service only as `*`.',
  ServiceKind: '`service` if it has instances.',
  AutoHostRewrite: 'The gateway rewrites the `Host` header.',
})

const proxyStatus = model(
  'ProxyStatus',
  'The [state of a proxy](../troubleshooting.md#proxy-status) or gRPC application on this agent.',
  {
    ProxyID: 'Its ID.',
    Service: 'The service or gateway that it stands for.',
    Client: 'Its software.',
    Version: "That software's release.",
    Protocol: 'How it gets its configuration.',
    ConnectedAt: time('When it connected.'),
    Connected: flag('Whether it still is connected.'),
    Configured: flag('Whether it has a configuration.'),
    Problem: 'Why the newest one could not be built, or empty.',
    'Missing?': texts('Why upstreams are omitted or lack endpoints.'),
    LastRejection: orNull(
      object(
        {
          Type: 'The type of resource.',
          Resources: texts('Their names.'),
          Message: "The proxy's reason.",
          At: time('When.'),
          Current: flag('Whether they are still part of its configuration.'),
        },
        'What it last rejected.',
      ),
    ),
    State: choice(
      ['following', 'waiting', 'outdated', 'refused', 'deregistered', 'disconnected'],
      'Whether it is in sync.',
    ),
    Reason: 'Why it is not, or empty.',
    Since: 'Since when, or empty.',
    Closed: texts('Services whose calls it refuses, because it rejected a security rule.'),
    HeldBack: list(
      object({ Service: 'The service.', Reason: 'Why.' }),
      'Where it keeps an older route or certificate.',
    ),
    'Serves?': flag('It is a gRPC server.'),
    'CertificateFiles?': list(
      object({
        Subject: 'Which certificate.',
        NotBefore: time('The start of its validity.'),
        NotAfter: time('The end.'),
        Remedy: 'How to renew it.',
      }),
      "A gateway's certificate files.",
    ),
  },
)

const explanation = model('Explanation', 'Whether one service can reach another, and why.', {
  Source: 'The caller.',
  Destination: 'The called service.',
  Verdict: choice(['yes', 'partly', 'no', 'unknown'], 'The conclusion.'),
  Findings: list(
    object({
      Topic: 'Such as `intention`.',
      Status: choice(['ok', 'warning', 'partly', 'failed', 'unknown', 'unchecked'], 'The result.'),
      Message: 'What was found.',
      Remedy: 'What to do, or empty.',
    }),
    'Each step of a call.',
  ),
})

const read = 'blocking'
const needs = '`intention:write` on the destination'
const reading = { read, needs: '`intention:read` on the source or destination' } as const
const byId = { id: "The intention's ID." }
const replies = { 404: 'There is no such intention.' }
const call = { source: 'The calling service.', destination: 'The called service.' }
const modes = object(
  { Enabled: flag('Whether `MeshGateway.Mode` takes effect.') },
  'The state in this datacenter.',
)

export const mesh: Topic = {
  name: 'mesh',
  title: 'Intentions, certificates and proxies',
  introduction:
    'Who may call whom in the [service mesh](../mesh.md), and how services prove who they are. Routing is in [config entries](config.md).',
  operations: [
    operation('setIntention', 'PUT /v1/connect/intentions/exact', 'Write an intention', {
      needs,
      parameters: pair,
      body: object({ ...rule, 'Description?': 'Free text.' }),
      returns: done,
      examples: [
        { target: '/v1/connect/intentions/exact?source=cart&destination=shop', body: { Action: 'allow' } },
      ],
    }),
    operation('readIntention', 'GET /v1/connect/intentions/exact', 'Read an intention', {
      ...reading,
      parameters: pair,
      returns: intention,
      replies,
    }),
    operation('deleteIntention', 'DELETE /v1/connect/intentions/exact', 'Delete an intention', {
      needs,
      parameters: pair,
      returns: done,
    }),
    operation('listIntentions', 'GET /v1/connect/intentions', 'List intentions', {
      ...reading,
      parameters: filter,
      returns: list(intention, 'The highest precedence first.'),
    }),
    operation(
      'matchIntentions',
      'GET /v1/connect/intentions/match',
      'List the intentions that apply to services',
      {
        read,
        needs: '`intention:read` on each name',
        parameters: {
          by: choice(['source', 'destination'], 'The side that the names are on.'),
          name: texts('The services.'),
        },
        returns: map(orNull(list(intention)), 'By name, the highest precedence first.'),
        headers: {
          'X-Proconsul-Default-Intention-Policy': 'The verdict if none matches.',
          'X-Proconsul-Trust-Domain': 'The trust domain that they apply to.',
        },
      },
    ),
    operation('checkIntention', 'GET /v1/connect/intentions/check', 'Check whether a call is allowed', {
      read,
      needs: '`service:read` on the destination',
      parameters: { ...call, 'source-type?': 'Only `consul` exists.' },
      returns: object(
        { Allowed: flag('An intention with `Permissions` counts as a denial.') },
        'The verdict.',
      ),
    }),
    operation('createIntentionWithId', 'POST /v1/connect/intentions', 'Create an intention with an ID', {
      details: 'For older clients. Prefer writing an intention by its names.',
      needs,
      body: legacyIntention,
      returns: created,
    }),
    operation('readIntentionById', 'GET /v1/connect/intentions/{id}', 'Read an intention by ID', {
      ...reading,
      parameters: byId,
      returns: intention,
      replies,
    }),
    operation('updateIntentionById', 'PUT /v1/connect/intentions/{id}', 'Replace an intention by ID', {
      needs,
      parameters: byId,
      body: legacyIntention,
      returns: about(created, 'The same ID.'),
    }),
    operation('deleteIntentionById', 'DELETE /v1/connect/intentions/{id}', 'Delete an intention by ID', {
      needs,
      parameters: byId,
      returns: done,
    }),
    operation('authorizeConnection', 'POST /v1/agent/connect/authorize', 'Authorize a connection', {
      details: "For applications that speak mutual TLS themselves. Verify the caller's certificate first.",
      needs: '`service:write` on the target',
      body: object({
        Target: call.destination,
        ClientCertURI: "The SPIFFE ID in the caller's certificate.",
        'ClientCertSerial?': 'Its serial number.',
      }),
      returns: object({ Authorized: flag('Whether to accept it.'), Reason: 'What decided.' }, 'The verdict.'),
    }),
    operation('explainConnection', 'GET /v1/agent/connect/explain', 'Explain why a call works or fails', {
      needs: 'that of [each thing that it examines](../troubleshooting.md#a-mesh-call-fails)',
      parameters: {
        ...call,
        ...optional({
          method: 'Explains an HTTP request with this method.',
          path: 'Its path.',
          header: texts('Its headers, each as `name:value`.'),
        }),
      },
      returns: explanation,
      examples: [{ target: '/v1/agent/connect/explain?source=cart&destination=shop' }],
    }),
    operation('listRoots', 'GET /v1/connect/ca/roots', 'List the root certificates', {
      read,
      parameters: { 'pem?': flag('Returns only the certificates, in PEM.') },
      replies: {
        200: {
          description: 'The roots.',
          content: { [json]: roots, 'application/pem-certificate-chain': text() },
        },
      },
    }),
    operation('listAgentRoots', 'GET /v1/agent/connect/ca/roots', "List the agent's root certificates", {
      read: 'index',
      parameters: { 'stale?': present('Lets any server answer, where the agent cannot use its own copy.') },
      returns: roots,
    }),
    operation('readLeaf', 'GET /v1/agent/connect/ca/leaf/{service}', 'Get a certificate for a service', {
      details: 'The agent renews it. A blocking query returns each new one.',
      read: 'index',
      parameters: { ...ofService, 'dns-san?': texts('DNS names to include, for a gateway.') },
      returns: leaf,
    }),
    operation('listLeaves', 'GET /v1/agent/connect/ca/leaves', "List the agent's certificates", {
      needs: '`service:read`; others are left out',
      returns: list(
        object({
          ...membersOf(leaf, 'CertPEM', 'PrivateKeyPEM', 'ServiceURI', 'CreateIndex', 'ModifyIndex'),
          Problem: 'Why its renewal fails, or empty.',
        }),
        'Without their keys.',
      ),
    }),
    operation('readCaConfiguration', 'GET /v1/connect/ca/configuration', "Read the CA's settings", {
      read,
      returns: caConfiguration,
    }),
    operation('setCaConfiguration', 'PUT /v1/connect/ca/configuration', "Replace the CA's settings", {
      details: 'A different key, key type or provider rotates the root.',
      body: caConfiguration,
    }),
    operation('listProxies', 'GET /v1/agent/connect/xds', "List the agent's proxies", {
      needs: '`service:read`, or `agent:read` while a proxy has no service; others are left out',
      parameters: { 'all?': present('Adds built-in and disconnected proxies.') },
      returns: list(proxyStatus, 'By default, the open xDS streams.'),
    }),
    operation(
      'listGatewayServices',
      'GET /v1/catalog/gateway-services/{gateway}',
      'List the services of a gateway',
      {
        read,
        parameters: { gateway: "The gateway's service name." },
        returns: list(link, 'One item for each service and listener.'),
      },
    ),
    operation(
      'readMeshGatewayModes',
      'GET /v1/connect/mesh-gateway-modes',
      'Check whether mesh gateway modes apply',
      { details: 'They are on unless the servers raise `mesh-gateway-modes-off`.', read, returns: modes },
    ),
    operation('enableMeshGatewayModes', 'PUT /v1/connect/mesh-gateway-modes', 'Enable mesh gateway modes', {
      details: 'Calls with the mode `local` or `remote` then need a healthy gateway.',
      returns: done,
    }),
  ],
}
