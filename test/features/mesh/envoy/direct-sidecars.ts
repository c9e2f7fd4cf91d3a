/** Sidecars without the transparent mode, each with a digest of its resources. It also runs in release 0.10.0. */
import { hash } from 'node:crypto'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import { intentionOf, sidecar } from './states.ts'

const db = { DestinationName: 'db', LocalBindPort: 9_191 }
const proxies: Readonly<Record<string, object>> = {
  'no upstream': {},
  'the mode direct': { Mode: 'direct', Upstreams: [db] },
  'an alias first': { Upstreams: [{ DestinationName: 'alias', LocalBindPort: 1 }, db] },
  limits: {
    Upstreams: [
      { ...db, Config: { limits: { max_connections: 7 }, passive_health_check: { max_failures: 2 } } },
    ],
  },
  'a socket and a query': {
    Upstreams: [
      { DestinationName: 'db', LocalBindSocketPath: '/db.sock' },
      { DestinationName: 'near', DestinationType: 'prepared_query', LocalBindPort: 2 },
    ],
  },
  'paths and logs': {
    Config: { protocol: 'http', xds_fetch_timeout_ms: 500 },
    Expose: { Paths: [{ Path: '/up', ListenerPort: 3, LocalPathPort: 4 }] },
    AccessLogs: { Enabled: true },
    Upstreams: [db],
  },
  'an inherited outbound port': { TransparentProxy: { OutboundListenerPort: 15_002 }, Upstreams: [db] },
}

const http = { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } }
const alias = { Kind: 'service-resolver', Name: 'alias', Redirect: { Service: 'db' } }
const Splits = ['db', 'next'].map((Service) => ({ Service, Weight: 50 }))
const meshes: Readonly<Record<string, readonly object[]>> = {
  tcp: [alias],
  grpc: [{ ...http, Config: { protocol: 'grpc' } }],
  failover: [alias, { Kind: 'service-resolver', Name: 'db', Failover: { '*': { Datacenters: ['dc2'] } } }],
  splits: [http, alias, { Kind: 'service-splitter', Name: 'db', Splits }],
  MeshDestinationsOnly: [{ Kind: 'mesh', TransparentProxy: { MeshDestinationsOnly: true } }],
}

const intentions = {
  list: [intentionOf('api', 'web', 'allow'), intentionOf('web', '*', 'allow')],
  defaultAllow: false,
}

export function directSidecars(): string {
  const lines = Object.entries(proxies).flatMap(([ofProxy, proxy]) =>
    Object.entries(meshes).map(([ofMesh, entries]) => {
      const resources = envoyResources({ ...sidecar(proxy, entries), intentions })
      return `${hash('sha256', JSON.stringify(resources)).slice(0, 16)} ${ofProxy}, with ${ofMesh}\n`
    }),
  )
  return lines.join('')
}
