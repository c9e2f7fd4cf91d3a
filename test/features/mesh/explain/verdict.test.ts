import { expect, test } from 'vitest'
import { chainPath } from '../../../../src/features/mesh/chain/chain.ts'
import type { Facts } from '../../../../src/features/mesh/explain/facts.ts'
import {
  asking,
  builtIn,
  called,
  calling,
  down,
  explained,
  failing,
  guarded,
  inUse,
  known,
  leaf,
  rejecting,
  rootUntil,
  routed,
  running,
  sidecar,
  split,
  stream,
  target,
} from './facts.ts'

test.each<[string, Partial<Facts>, string, string]>([
  ['nothing is wrong', {}, 'yes', 'ok: Envoy 1.40.2 runs as web-proxy'],
  [
    'the proxy of the caller is down',
    { ...calling(sidecar('web', down)), ...running(stream('db')) },
    'no',
    'failed: web-proxy on here is not listening',
  ],
  [
    'one of two is down',
    calling(sidecar('web'), sidecar('web', { ...down, id: 'second' })),
    'partly',
    'is not listening',
  ],
  [
    'an unhealthy caller still calls',
    calling(sidecar('web', failing('disk'))),
    'yes',
    'warning: web-proxy on here fails the check',
  ],
  [
    'one proxy lacks the upstream',
    {
      ...calling(sidecar('web'), sidecar('old', { service: 'web' })),
      ...running(stream('web'), stream('old'), stream('db')),
    },
    'partly',
    'no upstream db in old-proxy on here',
  ],
  ['a native caller', calling(sidecar('web', { kind: '' })), 'yes', 'web handles mutual TLS itself'],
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
    'has a weight of 0',
  ],
  [
    'a protected instance',
    called(sidecar('db', { ...failing('db'), isProtected: true })),
    'unknown',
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
    { ...split(100), ...running(builtIn('web'), stream('db')) },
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
    'is ambiguous',
  ],
  [
    'permissions without Envoy',
    { ...guarded(), ...asking({}), ...running(stream('web'), builtIn('db')) },
    'no',
    'db-proxy on here is the built-in proxy',
  ],
  [
    'permissions for a native service',
    { ...guarded({ kind: '' }), ...asking({}) },
    'unknown',
    "calls 'authorize'",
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
    'warning: the leaf certificate of web is valid for 5 hours',
  ],
  ['an expired root', { roots: rootUntil('2029-12-01T00:00:00Z') }, 'no', 'the root expired 31 days ago'],
  [
    'a root that ends soon',
    { roots: rootUntil('2030-02-01T00:00:00Z') },
    'yes',
    'warning: the root is valid for 31 days',
  ],
  ['the placeholder is no authority', { roots: rootUntil('2040-01-01T00:00:00Z', 1) }, 'no', 'no CA yet'],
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
    'it rejected an update',
  ],
  ['an old rejection', rejecting('web', inUse('db:127.0.0.1:9191'), false), 'yes', 'has since been replaced'],
  [
    'Envoy without the instances of an upstream',
    running(stream('web', { Missing: ['the token may not read the instances of "db"'] }), stream('db')),
    'unknown',
    'may not read the instances',
  ],
  [
    'Envoy without a configuration',
    { streams: known([stream('db', { Configured: false, State: 'waiting' })]) },
    'unknown',
    'gets no configuration',
  ],
  [
    'an unknown chain might lead elsewhere',
    { ...called(sidecar('db', down)), chains: new Map([[chainPath('db'), { problem: 'denied' }]]) },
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
  { chains: new Map([[chainPath('db'), unknown]]) },
  { chains: new Map() },
  { mesh: unknown },
  { roots: unknown },
])('a missing fact is neither fine nor a failure: %#', (changes) => {
  expect(explained(changes)).toMatch(/^unknown\n/)
})
