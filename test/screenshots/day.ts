/** A day of the company: deployments, a short outage at night, and an incident that still lasts. */
import type { AgentProcess } from '../support/agent-process.ts'
import { entries, instances, instancesOf, nodes, upstreams, type Instance } from './company.ts'
import { addAwkwardChanges, addPolicies } from './large-records.ts'

export const managementToken = '11111111-1111-4111-8111-111111111111'

export interface Stage {
  readonly agent: AgentProcess
  /** What follows happened so many minutes ago. */
  at(minutesAgo: number): void
  changeLeader(): Promise<void>
}

const key = 'config/orders/application.yaml'
const settings = (pool: number): string =>
  `server:\n  port: 8080\ndatasource:\n  url: jdbc:postgresql://postgres-orders.service.consul/orders\n  pool: ${pool}\n  timeout: 2s\n`
const otherKeys = {
  'config/orders/legacy-export': 'true',
  'config/orders/log-level': 'info',
  'staging/orders/application.yaml': settings(40).replace('2s', '5s'),
  'staging/orders/limits.json': '{ "itemsPerOrder": 50 }',
  'staging/orders/log-level': 'debug',
}
const readAll = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }'

function report(agent: AgentProcess, instance: Instance, Status: string, Output: string): Promise<string> {
  const { node, service, id, port, tags, version } = instance
  return agent.put('/v1/catalog/register', {
    ...node,
    Service: { Service: service, ID: id, Port: port, Tags: tags, Meta: { version } },
    Check: { CheckID: `service:${id}`, ServiceID: id, Name: 'HTTP health', Type: 'http', Status, Output },
  })
}

const pass = (agent: AgentProcess, instance: Instance) => report(agent, instance, 'passing', '200 OK')

function addSidecar(agent: AgentProcess, { node, service, id, port, tags, version }: Instance) {
  const ID = `${id}-sidecar-proxy`
  const Upstreams = upstreams[service]?.map((DestinationName, place) => ({
    DestinationName,
    LocalBindPort: 9_000 + place,
  }))
  return agent.put('/v1/catalog/register', {
    ...node,
    Service: {
      ID,
      Kind: 'connect-proxy',
      Service: `${service}-sidecar-proxy`,
      Port: port + 10_000,
      Tags: tags,
      Meta: { version },
      Proxy: { DestinationServiceName: service, DestinationServiceID: id, LocalServicePort: port, Upstreams },
    },
    Check: { CheckID: `service:${ID}`, ServiceID: ID, Name: 'Sidecar listening', Status: 'passing' },
  })
}

function reportDisk(agent: AgentProcess, node: Instance['node'], Status: string, Output: string) {
  return agent.put('/v1/catalog/register', {
    ...node,
    Check: { CheckID: 'disk', Name: 'Disk space', Status, Output },
  })
}

const remove = (agent: AgentProcess, { node, id }: Instance, cause = 'stopped') =>
  agent.put(`/v1/catalog/deregister?cause=${cause}`, { Node: node.Node, ServiceID: id })

/** Resolves with the query that uses the new token. */
async function tokenFor(agent: AgentProcess, Description: string, rights: object): Promise<string> {
  return `token=${JSON.parse(await agent.put('/v1/acl/token', { Description, ...rights })).SecretID}`
}

async function setUp(agent: AgentProcess): Promise<{ deploy: string; onCall: string }> {
  const Rules = `key_prefix "" { policy = "write" } service_prefix "" { policy = "write" intentions = "write" } node_prefix "" { policy = "write" }`
  await agent.put('/v1/acl/policy', { Name: 'deploy', Description: 'Pipelines of all teams', Rules })
  await agent.put('/v1/acl/policy', { Name: 'discovery', Description: 'Finds services', Rules: readAll })
  await agent.put('/v1/acl/role', { Name: 'sre', Description: 'On call', Policies: [{ Name: 'deploy' }] })
  await Promise.all(nodes.map((node) => reportDisk(agent, node, 'passing', 'DISK OK - free space: / 61%')))
  for (const instance of instances) {
    await pass(agent, instance)
    if (instance.service in upstreams) await addSidecar(agent, instance)
  }
  for (const entry of entries) await agent.put('/v1/config', entry)
  const deploy = await tokenFor(agent, 'deploy job', { Policies: [{ Name: 'deploy' }] })
  for (const name of Object.keys(upstreams))
    await agent.put(`/v1/kv/config/${name}/application.yaml?${deploy}`, settings(40))
  for (const [name, value] of Object.entries(otherKeys)) await agent.put(`/v1/kv/${name}?${deploy}`, value)
  await agent.put(`/v1/kv/features/new-checkout?${deploy}`, '{ "enabled": true, "percent": 10 }')
  return { deploy, onCall: await tokenFor(agent, 'Mei (on call)', { Roles: [{ Name: 'sre' }] }) }
}

/** Services outside the mesh show up as consumers. */
async function lookUp(agent: AgentProcess): Promise<void> {
  const wanted = {
    orders: ['postgres-orders', 'kafka'],
    'order-export': ['orders', 'minio'],
    storefront: ['redis-cache', 'recomendations'],
    'user-profile': ['postgres-users', 'redis-cache'],
    'catalog-search': ['elasticsearch'],
    'returns-portal': ['orders', 'mailer'],
    mailer: ['invoice-renderer', 'rabbitmq'],
    kibana: ['elasticsearch'],
  }
  for (const [ServiceName, names] of Object.entries(wanted)) {
    const token = await tokenFor(agent, ServiceName, { ServiceIdentities: [{ ServiceName }] })
    for (const name of names) await agent.get(`/v1/health/service/${name}?passing&${token}`)
  }
  // A token that names no service.
  await agent.get('/v1/health/service/kafka?passing')
}

export async function liveThroughDay(stage: Stage): Promise<void> {
  const { agent } = stage
  const set = async (some: readonly Instance[], status: string, output: string) => {
    for (const instance of some) await report(agent, instance, status, output)
  }
  const { deploy, onCall } = await setUp(agent)
  await addPolicies(agent)
  stage.at(28 * 60)
  await addAwkwardChanges(agent)

  stage.at(14 * 60)
  await set(instancesOf('mailer'), 'critical', 'dial tcp 10.0.4.2:587: i/o timeout')
  stage.at(13 * 60 + 20)
  await set(instancesOf('mailer'), 'passing', '200 OK')
  stage.at(6 * 60)
  await set(instancesOf('kafka').slice(0, 1), 'critical', 'connection refused')
  stage.at(4 * 60 + 30)
  await set(instancesOf('kafka').slice(0, 1), 'passing', '200 OK')

  stage.at(58)
  const Splits = [
    { Weight: 75, ServiceSubset: 'v1' },
    { Weight: 25, ServiceSubset: 'v2' },
  ]
  await agent.put(`/v1/config?${deploy}`, { Kind: 'service-splitter', Name: 'checkout', Splits })
  stage.at(55)
  for (const old of instancesOf('pricing')) {
    const next = { ...old, id: `${old.id}-b`, port: old.port + 1 }
    await report(agent, next, 'critical', '')
    await pass(agent, next)
    await remove(agent, old)
  }
  stage.at(44)
  const [drained] = instancesOf('reviews')
  const target = { Node: drained?.node.Node, ServiceID: drained?.id }
  await agent.put(`/v1/catalog/override?${onCall}`, { ...target, Maintenance: 'Heap dump for a memory leak' })
  stage.at(38)
  await stage.changeLeader()
  stage.at(31)
  await reportDisk(agent, nodes[6] as Instance['node'], 'critical', 'DISK CRITICAL - free space: / 0 GB (0%)')
  stage.at(28)
  const weights = instancesOf('geo-lookup')
    .slice(0, 2)
    .map(({ node, id }) => ({
      Node: node.Node,
      ServiceID: id,
      Weights: { Passing: 0 },
      Reason: 'old map data',
    }))
  await agent.put(`/v1/catalog/override?${onCall}`, weights)
  stage.at(24)
  await set(
    instancesOf('elasticsearch').slice(0, 1),
    'warning',
    'cluster status yellow: 12 unassigned shards',
  )
  stage.at(19)
  const crash = 'crashed&exit-code=137&output=the+container+ran+out+of+memory+(exit+code+137)'
  for (const instance of instancesOf('invoice-renderer')) await remove(agent, instance, crash)
  stage.at(13)
  await agent.put(`/v1/kv/${key}?${deploy}`, settings(4))
  stage.at(12)
  await set(instancesOf('orders'), 'critical', '503 Service Unavailable: {"db":"no free connection"}')
  stage.at(11)
  await set(
    instancesOf('checkout').slice(0, 2),
    'critical',
    '503 Service Unavailable: orders does not answer',
  )
  stage.at(6)
  const denial = { Action: 'deny', Description: 'Exports must not take the last connections' }
  await agent.put(`/v1/connect/intentions/exact?source=order-export&destination=orders&${onCall}`, denial)
  for (const minutesAgo of [4, 3, 2]) {
    stage.at(minutesAgo)
    await set(instancesOf('webhooks').slice(0, 1), 'critical', 'context deadline exceeded')
    stage.at(minutesAgo - 0.5)
    await set(instancesOf('webhooks').slice(0, 1), 'passing', '200 OK')
  }
  stage.at(0)
  const silence = { Service: 'elasticsearch', Reason: 'Shards are moving to the new disks', TTL: '8h' }
  await agent.put(`/v1/health/silence?${onCall}`, silence)
  await lookUp(agent)
}
