/** Nodes, services and checks, at an agent, in the catalog and in transactions. */
import { readServiceBody } from '../../../src/consul-json/agent-service-body.ts'
import { readCheckBody } from '../../../src/consul-json/check-body.ts'
import { check as checkRecord } from '../../../src/records/check.ts'
import { node as nodeRecord } from '../../../src/records/node.ts'
import { serviceProxy } from '../../../src/records/proxy.ts'
import { service as serviceRecord } from '../../../src/records/service.ts'
import { management } from '../agents.ts'
import { currentIndex, fixedId, line, shapeFrom, type Subject } from './subject.ts'

const instance = {
  ID: 'web-1',
  Tags: ['blue'],
  Address: '{HOST}',
  Port: 8080,
  TaggedAddresses: { wan: { Address: '192.0.2.1', Port: 80 } },
  Meta: { team: 'a' },
  Weights: { Passing: 5, Warning: 2 },
  EnableTagOverride: true,
  Locality: { Region: 'north', Zone: 'north-1' },
}

export const expose = {
  Checks: true,
  Paths: [{ ListenerPort: 21_500, Path: '/metrics', LocalPathPort: 9090, Protocol: 'http2' }],
}

const proxy = {
  DestinationServiceName: 'shop',
  DestinationServiceID: 'shop-1',
  LocalServiceAddress: '{HOST}',
  LocalServicePort: 8081,
  Mode: 'direct',
  Config: { protocol: 'http' },
  MeshGateway: { Mode: 'local' },
  Expose: expose,
  Upstreams: [
    {
      DestinationType: 'prepared_query',
      DestinationName: 'db',
      Datacenter: 'dc1',
      LocalBindAddress: '{HOST}',
      LocalBindPort: 5432,
      Config: { connect_timeout_ms: 100 },
      MeshGateway: { Mode: 'remote' },
    },
    { DestinationName: 'cache', LocalBindSocketPath: '/absent/cache.sock', LocalBindSocketMode: '0600' },
  ],
}

const ttlCheck = { Name: 'alive', Notes: 'a note', Status: 'warning', TTL: '1h' }

const atAgent = {
  write: 'PUT /v1/agent/service/register',
  shape: shapeFrom(readServiceBody(undefined), { Proxy: serviceProxy.shape }),
  read: ['GET /v1/agent/services', 'GET /v1/agent/checks'],
  clear: ['PUT /v1/agent/service/deregister/web-1', 'PUT /v1/agent/service/deregister/web'],
}
const named = { ID: 'web-1', Name: 'web' }
const registered = line(atAgent.write, { ...named, Check: { CheckID: 'c1', ...ttlCheck } })

const services: readonly Subject[] = [
  {
    ...atAgent,
    name: 'agent service',
    write: `${atAgent.write}?replace-existing-checks=true`,
    body: {
      ...instance,
      Name: 'web',
      Token: management,
      Connect: { Native: true },
      Check: { CheckID: 'c1', ...ttlCheck },
      Checks: [{ CheckID: 'c2', ...ttlCheck }, ttlCheck],
    },
  },
  { ...atAgent, name: 'agent service with checks', body: { ...named, Check: ttlCheck, Checks: [ttlCheck] } },
  {
    ...atAgent,
    name: 'agent service with named ports',
    body: { ...named, Ports: [{ Name: 'http', Port: 8080, Default: true }] },
  },
  { ...atAgent, name: 'agent socket', body: { ...named, SocketPath: '/absent/web.sock' } },
  { ...atAgent, name: 'agent proxy', body: { ...named, Kind: 'connect-proxy', Port: 8080, Proxy: proxy } },
  {
    ...atAgent,
    name: 'agent proxy of a socket',
    update: false as const,
    body: {
      ...named,
      Kind: 'connect-proxy',
      Port: 8080,
      Proxy: {
        DestinationServiceName: 'shop',
        LocalServiceSocketPath: '/absent/shop.sock',
        AccessLogs: { Enabled: true, Type: 'stderr' },
      },
    },
  },
  ...['mesh', 'terminating', 'ingress', 'api'].map((kind) => ({
    ...atAgent,
    name: `agent ${kind}-gateway`,
    update: false as const,
    body: { ...named, Kind: `${kind}-gateway`, Address: '{HOST}', Port: 8443, Proxy: { Config: { a: 1 } } },
  })),
  {
    ...atAgent,
    name: 'agent sidecar',
    unstable: /sidecar-proxy:\d\.(Status|Output)$/,
    body: {
      ...instance,
      Name: 'web',
      Connect: {
        SidecarService: {
          Name: 'beside',
          Tags: ['green'],
          Address: '{HOST}',
          Port: 8500,
          Meta: { team: 'b' },
          Weights: { Passing: 3, Warning: 3 },
          EnableTagOverride: true,
          Locality: { Region: 'south', Zone: 'south-1' },
          Check: ttlCheck,
          Proxy: { ...proxy, Upstreams: undefined, Expose: undefined },
        },
      },
    },
  },
  {
    ...atAgent,
    name: 'agent sidecar of a socket',
    update: false as const,
    body: {
      ...named,
      SocketPath: '/absent/web.sock',
      Connect: { SidecarService: { Check: ttlCheck, Proxy: { LocalServiceSocketPath: '/absent/own.sock' } } },
    },
  },
  {
    ...atAgent,
    name: 'service maintenance',
    before: [registered],
    write: 'PUT /v1/agent/service/maintenance/web-1?enable=true&reason=work',
  },
  {
    name: 'node maintenance',
    write: 'PUT /v1/agent/maintenance?enable=true&reason=work',
    read: ['GET /v1/agent/checks'],
    clear: ['PUT /v1/agent/maintenance?enable=false'],
  },
]

const tls = { TLSServerName: 'web.test', TLSSkipVerify: true }
const timing = { Interval: '1h', Timeout: '3s' }
const http = {
  HTTP: 'http://{HOST}:8500/v1/status/leader',
  Method: 'POST',
  Body: 'text',
  Header: { Accept: ['text/plain'] },
  DisableRedirects: true,
}
const probes = {
  http: { ...http, ...tls, SuccessBeforePassing: 2, FailuresBeforeWarning: 2, FailuresBeforeCritical: 3 },
  tcp: { TCP: '{HOST}:8500', TCPUseTLS: true },
  udp: { UDP: '{HOST}:8600' },
  grpc: { GRPC: '{HOST}:8500', GRPCUseTLS: true },
  h2ping: { H2PING: '{HOST}:8500', H2PingUseTLS: true },
}

const checkAtAgent = {
  write: 'PUT /v1/agent/check/register',
  shape: shapeFrom(readCheckBody(undefined)),
  read: ['GET /v1/agent/checks'],
  clear: ['PUT /v1/agent/check/deregister/c1', 'PUT /v1/agent/check/deregister/alive'],
}
const result = { before: [registered], read: checkAtAgent.read, clear: atAgent.clear }

const checks: readonly Subject[] = [
  {
    ...checkAtAgent,
    name: 'ttl check',
    before: [line(atAgent.write, named)],
    clear: [...checkAtAgent.clear, ...atAgent.clear],
    body: {
      ID: 'c1',
      ...ttlCheck,
      ServiceID: 'web-1',
      DeregisterCriticalServiceAfter: '2h',
      OutputMaxSize: 100,
      Token: management,
    },
  },
  ...Object.entries({
    ...Object.fromEntries(Object.entries(probes).map(([kind, probe]) => [kind, { ...probe, ...timing }])),
    // Without `AliasNode`: Consul blocks for minutes when it replaces such a check.
    alias: { AliasService: 'consul' },
  }).map(([kind, probe]) => ({
    ...checkAtAgent,
    name: `${kind} check`,
    unstable: /\.(Status|Output)$/,
    body: { ID: 'c1', Name: 'alive', ...probe },
  })),
  {
    ...result,
    name: 'check update',
    write: 'PUT /v1/agent/check/update/c1',
    body: { Status: 'passing', Output: 'fine' },
  },
  ...['pass', 'warn', 'fail'].map((verb) => ({
    ...result,
    name: `check ${verb}`,
    write: `PUT /v1/agent/check/${verb}/c1?note=seen`,
  })),
]

const node = { ID: fixedId(1), Node: 'n1', Address: '192.0.2.2', TaggedAddresses: { wan: '192.0.2.3' } }
const service = { ...instance, Service: 'web' }
const check = {
  Node: 'n1',
  CheckID: 'c1',
  Name: 'alive',
  Status: 'passing',
  Notes: 'a note',
  Output: 'fine',
  ServiceID: 'web-1',
  Type: 'http',
  Definition: { ...http, ...tls, ...timing, DeregisterCriticalServiceAfter: '2h' },
}
const place = { Node: 'n1', Address: '192.0.2.2' }

const inCatalog = {
  write: 'PUT /v1/catalog/register',
  shape: shapeFrom({}, { Service: serviceRecord.shape, Check: checkRecord.shape }),
  read: ['GET /v1/catalog/node/n1', 'GET /v1/health/node/n1'],
  clear: ['PUT /v1/catalog/deregister {"Node":"n1"}'],
}
const withService = line(inCatalog.write, { ...place, Service: { ID: 'web-1', Service: 'web' } })
const withAll = line(inCatalog.write, { ...node, Service: service, Check: check })

const catalog: readonly Subject[] = [
  {
    ...inCatalog,
    name: 'catalog',
    // Consul adds a virtual IP.
    unstable: /web(-1)?\.TaggedAddresses$/,
    body: {
      ...node,
      Datacenter: 'dc1',
      NodeMeta: { rack: '1' },
      Service: { ...service, Connect: { Native: true } },
      Check: { ...check, Interval: '5s', Timeout: '2s' },
      Checks: [{ CheckID: 'c2', Name: 'disk', Status: 'warning' }],
    },
  },
  {
    ...inCatalog,
    name: 'catalog without node update',
    body: { ...node, SkipNodeUpdate: true, Service: { Service: 'web', SocketPath: '/absent/web.sock' } },
  },
  {
    ...inCatalog,
    name: 'catalog with named ports',
    body: { ...place, Service: { Service: 'web', Ports: [{ Name: 'http', Port: 8080, Default: true }] } },
  },
  {
    ...inCatalog,
    name: 'catalog proxy',
    unstable: /TaggedAddresses$/,
    body: { ...place, Service: { Service: 'web', Kind: 'connect-proxy', Port: 8080, Proxy: proxy } },
  },
  ...Object.entries(probes)
    .slice(1)
    .map(([kind, probe]) => ({
      ...inCatalog,
      name: `catalog ${kind} check`,
      update: false as const,
      body: { ...place, Check: { Name: 'alive', Definition: { ...probe, ...timing } } },
    })),
  {
    ...inCatalog,
    name: 'catalog deregistration',
    write: 'PUT /v1/catalog/deregister',
    update: false,
    before: [withAll],
    body: { Datacenter: 'dc1', ...place, ServiceID: 'web-1', CheckID: 'c1' },
  },
]

const inTransaction = { ...inCatalog, write: 'PUT /v1/txn' }
const stored = {
  Node: { Node: { ...place, ModifyIndex: currentIndex } },
  Service: { Node: 'n1', Service: { ID: 'web-1', Service: 'web', ModifyIndex: currentIndex } },
  Check: { Check: { Node: 'n1', CheckID: 'c1', Name: 'alive', ModifyIndex: currentIndex } },
}

const transactions: readonly Subject[] = [
  {
    ...inTransaction,
    name: 'txn node',
    shape: { kind: 'list', item: shapeFrom({}, { Node: shapeFrom({}, { Node: nodeRecord.shape }) }) },
    body: [{ Node: { Verb: 'set', Node: { ...node, Datacenter: 'dc1', Meta: { rack: '1' } } } }],
  },
  {
    ...inTransaction,
    name: 'txn service',
    before: [line(inCatalog.write, place)],
    body: [{ Service: { Verb: 'set', Node: 'n1', Service: service } }],
  },
  {
    ...inTransaction,
    name: 'txn check',
    before: [withService],
    body: [
      { Check: { Verb: 'set', Check: { ...check, Definition: { HTTP: http.HTTP, ...tls, ...timing } } } },
    ],
  },
  ...Object.entries(stored).flatMap(([kind, operation]) =>
    ['get', 'cas', 'delete', 'delete-cas'].map((Verb) => ({
      ...inTransaction,
      name: `txn ${kind} ${Verb}`,
      update: false as const,
      before: [
        withAll,
        line('now = PUT /v1/txn', [{ [kind]: { Verb: 'get', ...operation } }]).replace(currentIndex, '0'),
      ],
      body: [{ [kind]: { Verb, ...operation } }],
    })),
  ),
]

export const registrationSubjects = [...services, ...checks, ...catalog, ...transactions]
