/** For `record.ts`: uses every feature of format level 4 at a real server. */
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import type { Receiver } from '../support/receiver.ts'

/** Nothing in the data may end by itself before a later release opens it. */
const decade = '87600h'

export function level4Flags(receiver: Receiver): readonly string[] {
  const watch = `type = "health_changes" name = "on-call" filter = "ServiceName == shop" for = "0s"`
  return [
    '-hcl=cluster_services { enabled = true allowed_cidrs = ["127.0.44.128/25"] }',
    `-hcl=watches = [{ ${watch} http_handler_config { path = "${receiver.origin}" } }]`,
  ]
}

const remove = (server: AgentProcess, path: string): Promise<unknown> => server.api.request('DELETE', path)

/** Services of the cluster, of which most fail, so that protection, history and notifications have their records. */
async function writeFailures(server: AgentProcess, receiver: Receiver): Promise<void> {
  for (const number of [1, 2, 3, 4]) {
    await server.put('/v1/agent/service/register', {
      Name: 'shop',
      ID: `shop-${number}`,
      Address: `127.0.44.${200 + number}`,
      Port: 80,
      Meta: { 'protect-threshold': '0.9', 'protect-window': '1h', 'protect-duration': '24h' },
      Check: { TTL: decade, Status: 'passing' },
    })
  }
  // The leader then tidies up its rows.
  const instances = await server.get<{ Node: string; ServiceID: string }[]>('/v1/catalog/service/shop')
  const { Node, ServiceID } = instances.find((each) => each.ServiceID === 'shop-4') ?? {}
  await server.put('/v1/catalog/deregister', { Node, ServiceID })
  // From level 5, new instances are only protected if most of them fail.
  await eventually('a failed instance is protected', async () => {
    for (const verb of ['pass', 'fail'])
      for (const id of ['shop-1', 'shop-3'])
        await server.put(`/v1/agent/check/${verb}/service:${id}?note=down`)
    return (await server.get<unknown[]>('/v1/health/service/shop?passing')).length > 1
  })
  await eventually('the failure is announced', () => receiver.requests.length > 0)
  const seen = receiver.requests.length
  await server.put('/v1/agent/check/warn/service:shop-2')
  await eventually('the next message waits', () => receiver.requests.length > seen)
}

async function writeOverrides(server: AgentProcess): Promise<void> {
  const parts = { Weights: { Passing: 7, Warning: 1 }, Tags: ['canary', '!ü'], Meta: { version: '10' } }
  await server.put('/v1/catalog/override', [
    { Node: 'outside', ServiceID: 'db-1', ...parts, Reason: 'trial' },
    { Node: 'thinner', Maintenance: 'disks' },
  ])
}

async function writeExpiringKeys(server: AgentProcess): Promise<void> {
  await server.put('/v1/kv/expiring?expire=24h', 'soon')
  await server.put('/v1/kv/expired?expire=1s', 'x')
  await eventually('the key has expired', async () => {
    return (await server.api.request('GET', '/v1/kv/expired')).status === 404
  })
}

async function writeMesh(server: AgentProcess): Promise<void> {
  const at = { Node: 'meshed', Address: '10.0.0.7' }
  const Ports = [
    { Name: 'http', Port: 8080, Default: true },
    { Name: 'grpc', Port: 9090 },
  ]
  await server.put('/v1/catalog/register', { ...at, Service: { Service: 'api', Ports } })
  await server.put('/v1/txn', [
    { Service: { Verb: 'set', Node: at.Node, Service: { ID: 'api-2', Service: 'api', Ports } } },
  ])
  for (const name of ['cart', 'gone']) {
    const Proxy = {
      DestinationServiceName: name,
      Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191 }],
    }
    const Service = { Kind: 'connect-proxy', Service: `${name}-proxy`, Port: 21_000, Proxy }
    await server.put('/v1/catalog/register', { ...at, Service })
  }
  await server.put('/v1/catalog/deregister', { Node: at.Node, ServiceID: 'gone-proxy' })
  for (const Name of ['cart', 'api', 'removed'])
    await server.put('/v1/config', { Kind: 'service-defaults', Name, Protocol: 'http' })
  await remove(server, '/v1/config/service-defaults/removed')
  const Splits = [{ Weight: 90 }, { Weight: 10, Service: 'api' }]
  await server.put('/v1/config', { Kind: 'service-splitter', Name: 'cart', Splits })
  await server.put('/v1/connect/intentions/exact?source=web&destination=db', { Action: 'deny' })
  const Permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/items' } }]
  await server.put('/v1/connect/intentions/exact?source=web&destination=cart', { Permissions })
  await eventually('the authority signs', () => server.get('/v1/agent/connect/ca/leaf/cart'))
  const query = { Name: 'mesh-cart', Service: { Service: 'cart', Connect: true } }
  await server.api.request('POST', '/v1/query', { body: JSON.stringify(query) })
}

export async function writeLevel4(server: AgentProcess, receiver: Receiver): Promise<void> {
  receiver.requests.length = 0
  await writeFailures(server, receiver)
  await writeOverrides(server)
  await writeMesh(server)
  await writeExpiringKeys(server)
}

/** What the release answers about these records does not depend on the time. */
export const level4Targets = [
  'catalog/service/shop',
  'health/checks/shop',
  'catalog/overrides',
  'catalog/service/db',
  'catalog/service/api',
  'catalog/connect/cart',
  'config/service-defaults',
  'config/service-splitter/cart',
  'connect/intentions',
  'connect/intentions/check?source=web&destination=db',
  'kv/expiring',
  'kv/versioned?history',
]
