/** Starts the cluster of a run, and its users. */
import { lastReleaseLevel } from '../host/world.ts'
import type { Run } from '../run.ts'
import { followAnswers } from '../users/readers.ts'
import { contend } from '../users/locks.ts'
import { queryName } from '../users/questions.ts'
import { externalNode } from './config.ts'
import type { Host } from './host.ts'

const setUpMs = 90_000

export async function setUp(run: Run): Promise<void> {
  const { cluster, settings, world, programs } = run
  const deadline = setTimeout(() => run.giveUp('the cluster does not form'), setUpMs)
  world.network.latencyMs = settings.latencyMs
  const servers = Array.from({ length: settings.servers }, () => cluster.addServer())
  const clients = ['a', 'b'].map((name) => cluster.add(name, { isServer: false, datacenter: 'east' }))
  const idle = Array.from({ length: settings.idleClients }, (_, at) =>
    cluster.add(`idle-${at}`, { isServer: false, datacenter: 'east' }),
  )
  const old = { none: [], clients, some: [servers.at(-1), clients[0]], all: cluster.hosts }[
    settings.oldRelease
  ]
  for (const host of old) if (host) host.isOld = true
  if (servers.some(({ isOld }) => isOld)) cluster.heldLevel = lastReleaseLevel
  for (const server of servers) cluster.group.add(server)
  cluster.publishServers()
  run.database.install(clients)
  if (settings.hasNeighbour && settings.isNeighbourOlder) await run.neighbour.found()
  for (const server of servers) server.start()
  if (settings.hasAccessControl) await run.tokens.setUp()
  await createNamespace(run, servers[0] as Host)
  for (const client of [...clients, ...idle]) client.start()
  await run.until(setUpMs, () => isFormed(run))

  const query = { Name: queryName, Service: { Service: 'web', Failover: { Datacenters: ['west'] } } }
  await cluster.insist('POST /v1/query', { body: query })
  await cluster.insist('PUT /v1/catalog/register', { body: externalNode })
  await run.keys.setUp()
  await run.database.start()
  await Promise.all(servers.map((server) => run.removals.register(server)))
  if (settings.hasNeighbour && !settings.isNeighbourOlder) await run.neighbour.found()
  for (let count = 0; count < settings.instances; count++)
    programs.deploy('web', clients[count % 2] as Host, 0)
  programs.deploy('db', clients[1] as Host, 0)
  await run.until(setUpMs, () => programs.instances.every(({ hasPassed }) => hasPassed))
  if (settings.hasLocks) for (const client of clients) void contend(run, client)
  await run.until(setUpMs, () => !settings.hasLocks || run.lock.holder !== undefined)
  if (settings.isPeered) await run.peers.setUp()
  await run.backups.take(cluster.anyHost())
  for (const host of [...servers, ...clients]) followAnswers(run, host)
  clearTimeout(deadline)
}

/** Each datacenter creates its own. */
export async function createNamespace({ settings, world }: Run, server: Host): Promise<void> {
  const { namespace: Name } = settings
  if (!Name) return
  while (!(await server.get(`/v1/namespace/${Name}`))) {
    const { status } = await server.ask('PUT /v1/namespace', { body: { Name } })
    if (status !== 200) await world.sleep(500)
  }
}

async function isFormed({ cluster }: Run): Promise<boolean> {
  const nodes = await cluster.anyHost().get<unknown[]>('/v1/health/state/passing?filter=CheckID==serfHealth')
  return nodes?.length === cluster.hosts.length && cluster.isHealthy()
}
