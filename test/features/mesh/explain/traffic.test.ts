/** Setups in which the entries allow or deny a call, and something else decides. */
import { describe, expect, test } from 'vitest'
import { roots } from '../../../../src/features/mesh/ca/records.ts'
import { gatewayService } from '../../../../src/features/mesh/catalog/gateway-service.ts'
import { entryFromJson } from '../../../../src/features/mesh/entries/entry.ts'
import { lossProblem } from '../../../../src/features/mesh/watch/datacenter-loss.ts'
import type { Facts, Instance } from '../../../../src/features/mesh/explain/facts.ts'
import {
  asking,
  rows,
  deny,
  db,
  denying,
  proxy,
  upstreams,
  http,
  builtIn,
  called,
  calling,
  chainWith,
  explained,
  failing,
  grpc,
  guarded,
  known,
  Permissions,
  routed,
  running,
  sidecar,
  split,
  stream,
  target,
} from './facts.ts'

describe('routes', () => {
  const unread = { ...target([]), selected: { problem: 'No path to datacenter' } }
  const failover = { chains: chainWith(undefined, 'tcp', { Targets: ['next'] }) }
  const missing = running(
    stream('web', { Missing: ['cannot read the instances of "next" in dc9: No path'] }),
    stream('db'),
  )
  const silent = { ...target([sidecar('db')]), isSilent: true }
  const lost = {
    chains: chainWith(undefined, 'tcp', { Targets: ['next'] }, 'dc2'),
    ...running(stream('web', { Missing: [lossProblem('dc2')] }), stream('db'), stream('next')),
  }
  const foreign = (TrustDomain: string, ID: string): Partial<Facts> =>
    db({
      ...target([sidecar('db')]),
      roots: known(roots.fromJson({ TrustDomain, ActiveRootID: ID, Roots: [{ ID }] })),
    })
  rows([
    [
      'an unreachable failover that is not needed',
      { ...failover, ...missing, ...db(target([sidecar('db')]), unread) },
      'yes',
      'warning: next in dc1: No path',
    ],
    [
      'the built-in proxy goes on after a failed handshake',
      {
        ...failover,
        ...db(target([sidecar('db', { service: 'DB' })])),
        ...running(builtIn('web'), stream('db'), stream('next')),
      },
      'yes',
      'calls fail over to next',
    ],
    [
      'and may after a closed service',
      {
        ...failover,
        ...db(target([sidecar('db')])),
        ...running(builtIn('web'), stream('db', { State: 'outdated', Closed: ['db'] })),
      },
      'unknown',
      'falls back to next',
    ],
    [
      'but not after a deny',
      { ...failover, ...denying(sidecar('db')), ...running(builtIn('web'), stream('db')) },
      'no',
      'denies it',
    ],
    [
      'a datacenter that has just stopped answering, although the cache has its instances',
      { ...failover, ...db(silent) },
      'unknown',
      'no server there responds; proxies keep its last instances, and prefer a healthy failover after 30 s',
    ],
    ['a lost datacenter', { ...lost, ...db(silent) }, 'yes', 'calls fail over to next'],
    [
      'one that has not answered for long enough',
      { ...lost, ...db(target([sidecar('db')], deny)) },
      'yes',
      'its datacenter is considered lost',
    ],
    [
      'one without a healthy failover',
      { ...lost, ...db(silent, target([])) },
      'unknown',
      'unknown: db in dc2: no server there responds',
    ],
    ['one that is needed', { ...failover, ...db(target([]), unread) }, 'unknown', 'No path'],
    [
      'a route that cannot be followed holds back all',
      { ...routed({ PathPrefix: '/v2' }), ...asking({}), ...db(target([sidecar('db')], deny), unread) },
      'unknown',
      'keep their earlier route',
    ],
    ['nothing passes a route for all paths', routed({ PathPrefix: '/' }), 'no', 'route 1'],
    [
      'a header that clients add',
      { ...routed({ Header: [{ Name: 'Host', Exact: 'a' }] }), ...asking({}) },
      'unknown',
      'the header host',
    ],
    ['another datacenter of this mesh', foreign('a.consul', 'a'), 'yes', 'allows it'],
    ['another trust domain', foreign('b.consul', 'b'), 'no', 'has a separate mesh'],
    ['other roots', foreign('a.consul', 'b'), 'unknown', 'different roots'],
    ['an instance without a port', called(sidecar('db', { port: 0 })), 'no', 'has no port'],
    [
      'a failure and an open way are not "partly"',
      { ...split(50), ...db({ ...target([sidecar('db')]), intentions: { problem: 'denied' } }, target([])) },
      'unknown',
      'partly: next',
    ],
  ])
})

describe('protocols and limits', () => {
  const limited = (Limits: object): Partial<Facts> => upstreams({ Config: { Limits } })
  rows([
    [
      'permissions at a sidecar for TCP',
      { ...guarded(proxy({ Config: { protocol: 'tcp' } })), ...asking({}) },
      'no',
      'has the protocol tcp',
    ],
    [
      'HTTP to a sidecar for TCP',
      { ...http, ...called(sidecar('db', proxy({}))) },
      'yes',
      'unchecked: the caller sends HTTP/1.1',
    ],
    [
      'a sidecar without its service',
      called(sidecar('db', proxy({ LocalServicePort: 0 }))),
      'no',
      'has no port for its service',
    ],
    ['no connection', limited({ MaxConnections: 0 }), 'no', 'MaxConnections of 0'],
    ['HTTP always gets one', { ...http, ...limited({ MaxConnections: 0 }) }, 'yes', 'allows it'],
    ['no pending request', limited({ MaxPendingRequests: 0 }), 'no', 'MaxPendingRequests of 0'],
    ['no request', { ...http, ...limited({ MaxConcurrentRequests: 0 }) }, 'no', 'MaxConcurrentRequests of 0'],
    [
      'the built-in proxy takes 0 for no limit',
      { ...limited({ MaxConnections: 0, MaxPendingRequests: 0 }), ...running(builtIn('web'), stream('db')) },
      'yes',
      'allows it',
    ],
    [
      'other limits are named',
      limited({ MaxConnections: 5 }),
      'yes',
      'unchecked: assuming that calls stay within MaxConnections = 5',
    ],
  ])
})

describe('TLS', () => {
  const tls = (Incoming: object, Outgoing: object = {}): Partial<Facts> => ({
    mesh: known(entryFromJson('mesh', { Kind: 'mesh', TLS: { Incoming, Outgoing } })),
  })
  const rsa = { CipherSuites: ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'] }
  const builtIns = running(builtIn('web'), builtIn('db'))
  rows([
    [
      'no common version',
      tls({ TLSMinVersion: 'TLSv1_3' }, { TLSMaxVersion: 'TLSv1_2' }),
      'no',
      'at least TLS 1.3',
    ],
    ['only TLS 1.3', tls({ TLSMinVersion: 'TLSv1_3' }), 'yes', 'allows it'],
    ['at most TLS 1.1', tls({ TLSMaxVersion: 'TLSv1_1' }), 'no', 'at most 1.1'],
    [
      'which the built-in proxy raises',
      { ...tls({ TLSMaxVersion: 'TLSv1_1' }), ...builtIns },
      'yes',
      'allows it',
    ],
    ['only suites for RSA', tls(rsa), 'no', 'no ECDSA cipher suite'],
    ['which do not count in TLS 1.3', { ...tls(rsa), ...builtIns }, 'yes', 'allows it'],
  ])
})

describe('gRPC without a proxy', () => {
  const server = { kind: '', id: 'db' }
  const serving = {
    ...running(stream('web'), grpc('db', { Serves: true })),
    chains: chainWith(undefined, 'grpc'),
  }
  const client = { ...calling(), ...running(grpc('web'), stream('db'), stream('next')) }
  const overGrpc = sidecar('db', proxy({ Config: { protocol: 'grpc' } }))
  rows([
    [
      'a server applies permissions',
      { ...guarded(server), ...asking({}), ...serving },
      'yes',
      'allows GET /',
    ],
    ['and a deny', { ...denying(sidecar('db', server)), ...serving }, 'no', 'denies it'],
    [
      'unless it rejected it',
      {
        ...denying(sidecar('db', server)),
        ...running(stream('web'), grpc('db', { Serves: true, State: 'outdated' })),
      },
      'unknown',
      'outdated',
    ],
    [
      'another native service may not ask at all',
      denying(sidecar('db', server)),
      'unknown',
      'must enforce that itself',
    ],
    [
      'a caller for TCP',
      { ...called(sidecar('db', server)), ...serving, chains: chainWith() },
      'unknown',
      'does not request HTTP/2',
    ],
    ['a native service for TCP', called(sidecar('db', server)), 'yes', 'allows it'],
    [
      'a client needs no registration',
      { ...client, ...called(overGrpc) },
      'yes',
      'gRPC Go 1.40.2 runs as web',
    ],
    [
      'it passes over a built-in proxy that denies',
      {
        ...calling(),
        ...running(grpc('web'), stream('db'), builtIn('db', { ProxyID: 'b' })),
        ...db(target([overGrpc, { ...overGrpc, id: 'b' }], { Permissions })),
        ...asking({}),
      },
      'yes',
      'warning: skipped',
    ],
    [
      'it follows splits',
      { ...client, ...split(50), ...db(target([overGrpc]), target([])) },
      'partly',
      '50 % to next',
    ],
    [
      'it sends a POST, and rewrites nothing',
      {
        ...client,
        ...routed({ PathPrefix: '/a' }, { PrefixRewrite: '/admin' }, 'db'),
        ...db(target([overGrpc], { Permissions })),
        ...asking({ path: '/a' }),
      },
      'yes',
      'allows POST /a',
    ],
    ['it needs HTTP/2 in the handshake', client, 'unknown', 'most gRPC libraries reject'],
    [
      'a native caller may ignore the chain',
      { ...calling(sidecar('web', { kind: '' })), ...split(0) },
      'unknown',
      'it depends on what runs as',
    ],
  ])
})

describe('gateways', () => {
  const exit = sidecar('exit', { kind: 'terminating-gateway' })
  const link = (json: object) =>
    gatewayService.fromJson({ Gateway: { Name: 'web' }, Service: { Name: 'db' }, ...json })
  const behind = (
    selected: Instance[],
    plain: Instance[],
    json: object = {},
    source?: object,
  ): Partial<Facts> => ({
    ...running(stream('web'), stream('db'), stream('exit')),
    ...db({
      ...target(selected, source),
      plain: known(plain),
      gateways: { links: new Map([['exit', known([link(json)])]]), protocol: known('tcp') },
    }),
  })
  const plain = (changes: Partial<Instance> = {}): Instance =>
    sidecar('db', { kind: '', id: 'db-1', ...changes })
  const door = (Hosts: string[], more: object = {}, otherHosts = ['*']): Partial<Facts> => ({
    ...http,
    caller: {
      inMesh: known([]),
      named: known([sidecar('web', { kind: 'ingress-gateway' })]),
      links: known([
        link({ Port: 80, Protocol: 'http', Hosts }),
        link({ Service: { Name: 'shop' }, Port: 80, Protocol: 'http', Hosts: otherHosts }),
      ]),
      entry: known(
        entryFromJson('ingress-gateway', {
          Name: 'web',
          TLS: { Enabled: true },
          Listeners: [{ Port: 80, Services: [{ Name: 'db', Hosts, ...more }] }],
        }),
      ),
    },
  })
  const byHeader = db(
    target([sidecar('db')], {
      Permissions: [{ Action: 'allow', HTTP: { Header: [{ Name: 'x-door', Present: true }] } }],
    }),
  )
  rows([
    [
      'a service behind one',
      behind([exit], [plain()], { CAFile: 'ca.pem' }),
      'yes',
      'unchecked: assuming that exit has its files',
    ],
    [
      'a deny beside a deregistered one',
      {
        ...behind([exit], [plain()], {}, { Action: 'deny' }),
        ...running(stream('web'), stream('exit'), stream('exit', { ProxyID: 'old', State: 'deregistered' })),
      },
      'unknown',
      'old still runs',
    ],
    [
      'without a healthy instance',
      behind([exit], [plain(failing('disk'))]),
      'no',
      'behind a terminating gateway: 0 of 1',
    ],
    [
      'beside a sidecar of another instance',
      behind([exit, sidecar('db')], [plain(failing('disk'))]),
      'partly',
      'behind a terminating gateway',
    ],
    [
      'around a sidecar',
      behind([exit, sidecar('db', proxy({ DestinationServiceID: 'db-1' }))], [plain()]),
      'unknown',
      'also takes calls for db-1',
    ],
    [
      'linked in another spelling',
      behind([exit], [plain()], { Service: { Name: 'DB' } }),
      'no',
      'has the certificate of DB',
    ],
    [
      'gRPC cannot call one',
      { ...behind([exit], [plain()]), ...calling(), ...running(grpc('web'), stream('exit')) },
      'no',
      'cannot call the terminating gateway',
    ],
    [
      'a host of an ingress gateway',
      { ...door(['*.example.com']), ...asking({ headers: { host: 'A.example.com:80' } }) },
      'yes',
      'on port 80',
    ],
    [
      'a host that another service matches better',
      {
        ...door(['*.example.com'], {}, ['a.example.com']),
        ...asking({ headers: { host: 'a.example.com' } }),
      },
      'unknown',
      'shop matches a.example.com better',
    ],
    [
      'another host',
      { ...door(['*.example.com']), ...asking({ headers: { host: 'example.org' } }) },
      'no',
      'and not for example.org',
    ],
    [
      'a host that no leaf may name',
      door(['*.service.consul']),
      'unknown',
      'cannot include *.service.consul',
    ],
    [
      'intentions see the headers that it adds',
      { ...door([], { RequestHeaders: { Set: { 'X-Door': '1' } } }), ...byHeader, ...asking({}) },
      'yes',
      'permission 1',
    ],
  ])
})

test('the number of ways and of findings is bounded', () => {
  const many = (name: string): Instance[] =>
    Array.from({ length: 250 }, (_, at) => sidecar(name, { id: `${name}-${at}` }))
  const streams = ['web', 'db'].flatMap((name) => many(name).map(({ id }) => stream(name, { ProxyID: id })))
  const lines = explained({
    ...calling(...many('web')),
    ...called(...many('db')),
    ...running(...streams),
  }).split('\n')
  expect(lines).toHaveLength(201)
  expect(lines).toEqual(expect.arrayContaining(['unknown', 'unknown: only 4096 paths were evaluated']))
})
