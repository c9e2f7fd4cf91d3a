/** 150 services with sidecars on 30 nodes in three zones, and incidents that can happen to them. */
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { failLongNames } from './large-records.ts'

const teams =
  'account billing cart catalog checkout delivery fraud identity inventory orders payment pricing reviews search support'.split(
    ' ',
  )
const callsByRole: Readonly<Record<string, readonly string[]>> = {
  web: ['api', 'identity-api'],
  admin: ['api', 'db', 'identity-api'],
  api: ['core', 'cache', 'payment-core'],
  core: ['db', 'cache', 'queue'],
  worker: ['db', 'queue'],
  sync: ['core', 'queue', 'identity-api'],
  export: ['db'],
  db: [],
  cache: [],
  queue: [],
}

const nodes = Array.from({ length: 30 }, (_, at) => ({
  Node: `worker-${at + 1}`,
  Address: `10.0.2.${at + 1}`,
  Meta: { zone: `eu-west-1${'abc'[at % 3]}` },
}))

const instances = teams
  .flatMap((team) =>
    Object.entries(callsByRole).map(([role, calls]) => ({
      team,
      name: `${team}-${role}`,
      upstreams: [...new Set(calls.map((each) => (each.includes('-') ? each : `${team}-${each}`)))],
    })),
  )
  .flatMap((service, at) =>
    (service.name.endsWith('export') ? [0] : [0, 1]).map((replica) => ({
      ...service,
      Node: `worker-${((7 * at + replica) % 30) + 1}`,
    })),
  )

const checkOf = (Node: string, ServiceID: string, failure?: string): object => ({
  Check: {
    Verb: 'set',
    Check: {
      Node,
      ServiceID,
      CheckID: ServiceID || 'ping',
      Name: ServiceID ? 'HTTP /health' : 'Ping',
      Status: failure ? 'critical' : 'passing',
      Output: failure ?? '',
    },
  },
})

async function apply(agent: AgentProcess, operations: readonly object[]): Promise<void> {
  for (let at = 0; at < operations.length; at += 64) await agent.put('/v1/txn', operations.slice(at, at + 64))
}

export async function startCompany(agent: AgentProcess): Promise<void> {
  await agent.start()
  await eventually('the history has begun', () => agent.get('/v1/health/history'))
  await apply(agent, [
    ...nodes.flatMap((Node) => [{ Node: { Verb: 'set', Node } }, checkOf(Node.Node, '')]),
    ...instances.flatMap(({ Node, name, team, upstreams }) => {
      const Upstreams = upstreams.map((DestinationName, at) => ({
        DestinationName,
        LocalBindPort: 9_000 + at,
      }))
      const sidecar = {
        Service: `${name}-sidecar-proxy`,
        Kind: 'connect-proxy',
        Proxy: { DestinationServiceName: name, Upstreams },
      }
      const services = [{ Service: name, Meta: { team } }, sidecar]
      return [
        ...services.map((each) => ({
          Service: { Verb: 'set', Node, Service: { ...each, ID: each.Service, Port: 80 } },
        })),
        checkOf(Node, name),
      ]
    }),
  ])
}

const report = (agent: AgentProcess, names: RegExp, failure?: string): Promise<void> =>
  apply(
    agent,
    instances.filter(({ name }) => names.test(name)).map(({ Node, name }) => checkOf(Node, name, failure)),
  )

const databases = instances.filter(({ name }) => name === 'payment-db')
const fifteenVictims = /^payment-(core|api|admin|worker|web|sync)|^(billing|checkout|orders)-(api|web|admin)/

async function failDatabases(agent: AgentProcess, count: number): Promise<void> {
  await apply(
    agent,
    databases.slice(0, count).map(({ Node, name }) => checkOf(Node, name, 'FATAL: too many connections')),
  )
  await report(agent, fifteenVictims, '503 Service Unavailable')
}

/** Each starts its incident, and resolves with the repair. */
export const incidents = {
  async database(agent) {
    await agent.put('/v1/kv/config/payment-db/max-connections', '10')
    await agent.put('/v1/kv/banner', 'Sale')
    const victims = /^payment-(core|api|admin|worker)|^(checkout|orders)-api|^checkout-web/
    await report(agent, /^payment-db/, 'FATAL: remaining connection slots are reserved')
    await report(agent, victims, '503 Service Unavailable')
    return () => report(agent, new RegExp(`^payment-db|${victims.source}`))
  },
  async zone(agent) {
    const lost = nodes.filter(({ Meta }) => Meta.zone === 'eu-west-1b')
    await apply(
      agent,
      lost.map(({ Node }) => checkOf(Node, '', 'no route to host')),
    )
    return () =>
      apply(
        agent,
        lost.map(({ Node }) => checkOf(Node, '')),
      )
  },
  async intention(agent) {
    const write = (Action: string): Promise<string> =>
      agent.put('/v1/config', {
        Kind: 'service-intentions',
        Name: 'identity-api',
        Sources: [{ Name: '*', Action }],
      })
    await write('deny')
    return () => write('allow')
  },
} satisfies Record<string, (agent: AgentProcess) => Promise<() => Promise<unknown>>>

/** Incidents in which a victim could be blamed. They begin ten minutes ago, until `catchUp` corrects the agent's clock. */
export const misleadingIncidents = {
  async removal(agent, catchUp) {
    await failDatabases(agent, 2)
    catchUp()
    for (const { Node, name } of databases)
      for (const ServiceID of [name, `${name}-sidecar-proxy`])
        await agent.put('/v1/catalog/deregister', { Node, ServiceID })
  },
  primary: (agent) => failDatabases(agent, 1),
  longNames: failLongNames,
  async badKey(agent) {
    await agent.put('/v1/kv/config/checkout-cache/ttl', '60')
    for (const [at, { Node }] of nodes.slice(0, 8).entries()) {
      const Service = { ID: `cache-${at}`, Service: 'checkout-cache' }
      await apply(agent, [{ Service: { Verb: 'set', Node, Service } }, checkOf(Node, Service.ID)])
    }
    await apply(agent, [checkOf('worker-1', 'cache-0', 'connection refused')])
    await agent.put('/v1/kv/config/checkout-api/app.yml', 'pool: 0')
    await report(agent, /^checkout-(api|web)/, '500: pool size must be positive')
  },
  async denial(agent) {
    await agent.put('/v1/connect/intentions/exact?source=reviews-export&destination=reviews-db', {
      Action: 'deny',
    })
    await report(agent, /^cart-(web|admin)/, 'connection refused')
  },
  async alerts(agent, catchUp) {
    await failDatabases(agent, 2)
    catchUp()
    await eventually(
      'all alerts are open',
      async () => (await agent.get<{ Total: number }>('/v1/internal/ui/alerts')).Total === 16,
    )
  },
} satisfies Record<string, (agent: AgentProcess, catchUp: () => void) => Promise<void>>
