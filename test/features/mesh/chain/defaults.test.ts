import { expect, test } from 'vitest'
import { defaultsRequestOf, mergeDefaults } from '../../../../src/features/mesh/chain/defaults.ts'
import { resolveDefaults } from '../../../../src/features/mesh/chain/resolve-defaults.ts'
import { entriesFrom } from '../../../../src/features/mesh/entries/entry.ts'
import { serviceProxy, type ServiceProxy } from '../../../../src/records/proxy.ts'
import { entry, speaks } from './world.ts'

const entries = entriesFrom([
  entry('proxy-defaults', 'global', {
    Config: { protocol: 'http', local_connect_timeout_ms: 1, max_inbound_connections: 1, bind_port: 1 },
    Expose: { Checks: true },
    AccessLogs: { Enabled: true },
  }),
  entry('service-defaults', 'web', {
    Protocol: 'http2',
    LocalConnectTimeoutMs: 2,
    MaxInboundConnections: 2,
    Expose: { Paths: [{ Path: '/metrics', LocalPathPort: 1, ListenerPort: 2 }] },
    UpstreamConfig: {
      Defaults: { ConnectTimeoutMs: 100, Limits: { MaxConnections: 10, MaxPendingRequests: 0 } },
      Overrides: [
        { Name: 'cache', Protocol: 'tcp', ConnectTimeoutMs: 200, PassiveHealthCheck: { Interval: '2s' } },
      ],
    },
  }),
  speaks('api', 'grpc'),
  speaks('cache', 'grpc'),
])

function merged(fields: object): ServiceProxy {
  const proxy = serviceProxy.fromJson({ DestinationServiceName: 'web', ...fields }, '')
  const service = { name: 'web-proxy', kind: 'connect-proxy', proxy }
  const request = defaultsRequestOf(service) ?? expect.unreachable()
  return mergeDefaults(service, resolveDefaults(entries, request)).proxy
}

test('the registration wins over the defaults of the service, and those over the global ones', () => {
  const { config, expose, accessLogs } = merged({ Config: { max_inbound_connections: 3 } })
  expect(config).toEqual({
    protocol: 'http2',
    local_connect_timeout_ms: 2,
    max_inbound_connections: 3,
    bind_port: 1,
  })
  expect([expose.checks, expose.paths.length, accessLogs.enabled]).toEqual([true, 1, true])
})

test('an upstream gets the global protocol, its own, the defaults of the caller and its override, in this order', () => {
  const Upstreams = [
    ...['db', 'api', 'cache'].map((DestinationName) => ({ DestinationName })),
    { DestinationName: 'api', DestinationType: 'prepared_query' },
  ]
  const limits = { MaxConnections: 10, MaxPendingRequests: 0 }
  expect(merged({ Upstreams }).upstreams.map(({ config }) => config)).toEqual([
    { protocol: 'http', connect_timeout_ms: 100, limits },
    { protocol: 'grpc', connect_timeout_ms: 100, limits },
    { protocol: 'tcp', connect_timeout_ms: 200, limits, passive_health_check: { Interval: 2e9 } },
    {},
  ])
})

test('a limit in the registration replaces its default in any spelling, and leaves the others', () => {
  const { upstreams } = merged({
    Upstreams: [{ DestinationName: 'db', Config: { limits: { max_connections: 5 } } }],
  })
  expect(upstreams[0]?.config['limits']).toEqual({ max_connections: 5, MaxPendingRequests: 0 })
})

test('a gateway gets its own defaults, and an ordinary service none', () => {
  expect(defaultsRequestOf({ name: 'edge', kind: 'ingress-gateway' })).toMatchObject({
    service: 'edge',
    upstreams: [],
  })
  expect(defaultsRequestOf({ name: 'web', kind: '' })).toBeUndefined()
})
