import { expect, test } from 'vitest'
import { roots } from '../../../../src/features/mesh/ca/records.ts'
import { chain } from '../../../../src/features/mesh/chain/chain.ts'
import type {
  Fact,
  Facts,
  Instance,
  Request,
  TargetFacts,
} from '../../../../src/features/mesh/explain/facts.ts'
import { explain } from '../../../../src/features/mesh/explain/verdict.ts'
import { intention } from '../../../../src/features/mesh/intentions/intention.ts'
import type { StreamJson } from '../../../../src/features/mesh/xds/handlers.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'

const nowMs = Date.parse('2030-01-01T00:00:00Z')
const hourMs = 3_600_000
const known = <T>(value: T): Fact<T> => ({ value, isPartial: false })

function sidecar(name: string, changes: Partial<Instance> = {}): Instance {
  const proxy = serviceProxy.fromJson({
    Upstreams: name === 'web' ? [{ DestinationName: 'db', LocalBindPort: 9_191 }] : [],
  })
  return {
    node: 'here',
    id: `${name}-proxy`,
    kind: 'connect-proxy',
    proxy,
    checks: [],
    weights: { passing: 1, warning: 1 },
    isProtected: false,
    isLocal: true,
    ...changes,
  }
}

const failing = (id: string, name = id, status = 'critical'): Partial<Instance> => ({
  checks: [{ id, name, status, output: '' }],
})

function target(instances: readonly Instance[], source: object = { Action: 'allow' }): TargetFacts {
  const list = [intention.fromJson({ SourceName: 'web', DestinationName: '*', Precedence: 6, ...source })]
  return { selected: known(instances), intentions: known({ list, policy: 'deny' }) }
}

/** Has a resolver for `db` and for `next`, each named like its service. */
function chainWith(start?: object, Protocol = start ? 'http' : 'tcp'): Facts['chain'] {
  const each = (make: (name: string) => object) => ({ db: make('db'), next: make('next') })
  const Nodes = { ...each((Target) => ({ Type: 'resolver', Resolver: { Target } })), ...(start && { start }) }
  const Targets = each((ID) => ({ ID, Service: ID, Datacenter: 'dc1' }))
  return known(
    chain.fromJson({ ServiceName: 'db', Protocol, StartNode: start ? 'start' : 'db', Nodes, Targets }),
  )
}

const leaf = (service: string, hours = 50, problem = '') => ({
  service,
  serialNumber: '1',
  validAfterMs: 0,
  validBeforeMs: nowMs + hours * hourMs,
  problem,
})
const rootUntil = (NotAfter: string, CreateIndex = 7): Facts['roots'] =>
  known(
    roots.fromJson({ Roots: [{ Active: true, NotBefore: '2020-01-01T00:00:00Z', NotAfter, CreateIndex }] }),
  )

function stream(name: string, changes: Partial<StreamJson> = {}): StreamJson {
  const client = { Client: 'envoy', Version: '1.40.2', Protocol: 'delta', ConnectedAt: '' } as const
  return {
    ProxyID: `${name}-proxy`,
    Service: name,
    ...client,
    Configured: true,
    Problem: '',
    LastRejection: null,
    ...changes,
  }
}

const rejecting = (name: string, Message: string, Current = true): Partial<Facts> => ({
  streams: known([
    stream(name, { LastRejection: { Type: 'listener', Resources: [], Message, At: 'noon', Current } }),
  ]),
})
const calling = (...instances: Instance[]): Partial<Facts> => ({
  caller: { inMesh: known(instances), named: known([]) },
})
const called = (...instances: Instance[]): Partial<Facts> => ({
  targets: new Map([['db', target(instances)]]),
})
const asking = (request: Partial<Request>): Partial<Facts> => ({
  question: {
    source: 'web',
    destination: 'db',
    request: { method: 'GET', path: '/', query: '', headers: {}, ...request },
  },
})

function explained(changes: Partial<Facts>): string {
  const { verdict, findings } = explain({
    question: { source: 'web', destination: 'db' },
    nowMs,
    agent: known({ node: 'here', isServer: false, policySetting: undefined }),
    caller: { inMesh: known([sidecar('web')]), named: known([]) },
    chain: chainWith(),
    targets: new Map([
      ['db', target([sidecar('db')])],
      ['next', target([sidecar('next', failing('disk'))])],
    ]),
    roots: rootUntil('2040-01-01T00:00:00Z'),
    leaves: known([leaf('web'), leaf('db'), leaf('next')]),
    streams: known([stream('web'), stream('db'), stream('next')]),
    ...changes,
  })
  return [verdict, ...findings.map(({ status, message }) => `${status}: ${message}`)].join('\n')
}

const split = (toDb: number): Partial<Facts> => ({
  chain: chainWith({
    Type: 'splitter',
    Splits: [
      { Weight: toDb, NextNode: 'db' },
      { Weight: 100 - toDb, NextNode: 'next' },
    ],
  }),
})
const routed = (HTTP: object, Destination: object = {}, NextNode = 'next'): Partial<Facts> => ({
  chain: chainWith({
    Type: 'router',
    Routes: [{ Definition: { Match: { HTTP }, Destination }, NextNode }, { NextNode: 'db' }],
  }),
})
const Permissions = [
  { Action: 'deny', HTTP: { PathPrefix: '/admin' } },
  { Action: 'allow', HTTP: { PathPrefix: '/' } },
]
const guarded = (changes: Partial<Instance> = {}): Partial<Facts> => ({
  targets: new Map([['db', target([sidecar('db', changes)], { Permissions })]]),
})
const down = failing('1', 'Connect Sidecar Listening')
const inUse = (listener: string): string =>
  `Error adding/updating listener(s) ${listener}: cannot bind '127.0.0.1:9191': Address already in use`

test.each<[string, Partial<Facts>, string, string]>([
  ['nothing is wrong', {}, 'yes', 'ok: Envoy 1.40.2 is connected as web-proxy'],
  [
    'the proxy of the caller is down',
    calling(sidecar('web', down)),
    'no',
    'failed: web-proxy on here is not listening',
  ],
  ['one of two is down', calling(sidecar('web'), sidecar('web', down)), 'partly', 'is not listening'],
  [
    'an unhealthy caller still calls',
    calling(sidecar('web', failing('disk'))),
    'yes',
    'warning: web-proxy on here fails the check',
  ],
  [
    'one proxy lacks the upstream',
    calling(sidecar('web'), sidecar('old')),
    'partly',
    'no upstream db in old-proxy on here',
  ],
  [
    'a native caller',
    { ...calling(sidecar('web', { kind: '' })), chain: undefined },
    'yes',
    'web speaks mutual TLS itself',
  ],
  [
    'maintenance',
    called(sidecar('db', failing('_node_maintenance'))),
    'no',
    'db-proxy on here is in maintenance',
  ],
  ['a failed host', called(sidecar('db', failing('serfHealth'))), 'no', 'has no running agent'],
  ['weight 0 alone', called(sidecar('db', { weights: { passing: 0, warning: 0 } })), 'yes', '1 of 1 healthy'],
  [
    'weight 0 beside another',
    {
      targets: new Map([
        ['db', target([sidecar('db'), sidecar('db', { weights: { passing: 0, warning: 0 } })])],
      ]),
    },
    'yes',
    'has the weight 0',
  ],
  [
    'a protected instance',
    called(sidecar('db', { ...failing('db'), isProtected: true })),
    'yes',
    'but protection keeps it in use',
  ],
  ['a warning is healthy', called(sidecar('db', failing('a', 'a', 'warning'))), 'yes', '1 of 1 healthy'],
  [
    'one healthy instance is enough',
    called(sidecar('db'), sidecar('db', down)),
    'yes',
    'warning: db in dc1: 1 of 2 healthy',
  ],
  ['a split to a failed service', split(90), 'partly', 'http, 10 % to next in dc1'],
  ['a split without weight', split(100), 'yes', 'http, 100 % to db in dc1'],
  [
    'a split without Envoy',
    { ...split(100), streams: known([]) },
    'no',
    'the built-in proxy refuses calls with a service-splitter',
  ],
  ['all routes count without a request', routed({ PathPrefix: '/v2' }), 'partly', 'the default route to db'],
  [
    'a request takes the first route',
    { ...routed({ PathPrefix: '/v2' }, { RequestTimeout: '3s' }), ...asking({ path: '/v2/a' }) },
    'no',
    '3s for a request (service-router)',
  ],
  [
    'or the default one',
    { ...routed({ PathPrefix: '/v2' }), ...asking({ path: '/V2' }) },
    'yes',
    'the default route',
  ],
  [
    'a route in any case',
    { ...routed({ PathRegex: '/v\\d', CaseInsensitive: true }), ...asking({ path: '/V2' }) },
    'no',
    'route 1',
  ],
  [
    'a route by query',
    { ...routed({ QueryParam: [{ Name: 'v', Exact: '2' }] }), ...asking({ query: 'a&v=2' }) },
    'no',
    'route 1',
  ],
  [
    'an intention sees the rewritten path',
    {
      ...routed({ PathPrefix: '/a/' }, { PrefixRewrite: '/admin/' }, 'db'),
      ...guarded(),
      ...asking({ path: '/a/b' }),
    },
    'no',
    'denies GET /admin/b',
  ],
  [
    'a path with several readings',
    { ...guarded(), ...asking({ path: '//admin' }) },
    'unknown',
    'has several readings',
  ],
  [
    'permissions without Envoy',
    { ...guarded(), ...asking({}), streams: known([]) },
    'no',
    'refuses calls with an intention with Permissions',
  ],
  [
    'permissions for a native service',
    { ...guarded({ kind: '' }), ...asking({}) },
    'no',
    "'authorize' denies",
  ],
  [
    'the default of the servers',
    { targets: new Map([['db', target([sidecar('db')], { SourceName: 'x' })]]) },
    'no',
    'of the servers',
  ],
  [
    'an expired leaf',
    { leaves: known([leaf('web', -5, 'no leader'), leaf('db')]) },
    'no',
    'expired 5 hours ago, and its renewal fails: no leader',
  ],
  [
    'a leaf that is not renewed',
    { leaves: known([leaf('web', 5, 'no leader'), leaf('db')]) },
    'yes',
    'warning: the leaf of web is valid for 5 hours',
  ],
  ['an expired root', { roots: rootUntil('2029-12-01T00:00:00Z') }, 'no', 'the root expired 31 days ago'],
  [
    'a root that ends soon',
    { roots: rootUntil('2030-02-01T00:00:00Z') },
    'yes',
    'warning: the root is valid for 31 days',
  ],
  [
    'the placeholder is no authority',
    { roots: rootUntil('2040-01-01T00:00:00Z', 1) },
    'no',
    'no authority yet',
  ],
  [
    'the port of the upstream is in use',
    rejecting('web', inUse('db:127.0.0.1:9191')),
    'no',
    'Address already in use',
  ],
  [
    'another port is in use',
    rejecting('web', inUse('mydb:127.0.0.1:9191')),
    'unknown',
    'rejected an update at noon',
  ],
  ['an old rejection', rejecting('web', inUse('db:127.0.0.1:9191'), false), 'yes', 'has since been replaced'],
  [
    'Envoy without the instances of an upstream',
    { streams: known([stream('web', { Missing: ['the token may not read the instances of "db"'] })]) },
    'unknown',
    'may not read the instances',
  ],
  [
    'Envoy without a configuration',
    { streams: known([stream('db', { Configured: false })]) },
    'unknown',
    'gets no configuration',
  ],
  [
    'an unknown chain might lead elsewhere',
    { ...called(sidecar('db', down)), chain: { problem: 'denied' } },
    'unknown',
    'chain of db: denied',
  ],
])('%s', (_, changes, verdict, text) => {
  const all = explained(changes)
  expect(all).toContain(text)
  expect(all.split('\n')[0], all).toBe(verdict)
})

const unknown = { problem: 'no leader' }
const nothing = { value: [], isPartial: true }

test.each<Partial<Facts>>([
  ...[unknown, nothing].flatMap((fact) => [
    { caller: { inMesh: fact, named: known([]) } },
    { caller: { inMesh: known([]), named: fact } },
    { targets: new Map([['db', { ...target([]), selected: fact }]]) },
    { leaves: fact },
    { streams: fact, agent: unknown },
  ]),
  { targets: new Map([['db', { ...target([sidecar('db')]), intentions: unknown }]]) },
  {
    targets: new Map([
      ['db', { ...target([sidecar('db')]), intentions: known({ list: [], policy: undefined }) }],
    ]),
  },
  { targets: new Map() },
  { chain: unknown },
  { roots: unknown },
])('a missing fact is neither fine nor a failure: %#', (changes) => {
  expect(explained(changes)).toMatch(/^unknown\n/)
})
