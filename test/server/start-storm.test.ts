/** A storm of starts, from the agent's client through the handlers to the leader's tickets, in two namespaces. */
import { expect, onTestFinished, test } from 'vitest'
import { NodeCatalog } from '../../src/agent/local/sync/node-catalog.ts'
import { createRegistryApi } from '../../src/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import type { PoolMember } from '../../src/gossip/index.ts'
import { NamespaceRegistry } from '../../src/namespaces/server/registry.ts'
import { ticketPath } from '../../src/ports/agent-sync.ts'
import { boundTo, type ApiHandler } from '../../src/ports/request.ts'
import { ServerRegistry } from '../../src/server/registry.ts'
import { agentWorld } from '../namespaces/agent/world.ts'
import { Log } from '../namespaces/log.ts'
import { aNode } from '../state/builders.ts'
import { apiConfig } from '../support/api-config.ts'
import { ask } from '../support/api-world.ts'
import { soleLeader } from '../support/local-registry.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classified, classify, routes } from '../support/routes.ts'
import { settle } from '../support/settle.ts'
import { FakePool, serverMember } from './fake-pool.ts'

type Namespace = 'default' | 'dev'

const roundMs = 250
const node = aNode({ name: 'new', id: '33333333-3333-4333-8333-333333333333', address: 'new-host' })
const member: PoolMember = { ...serverMember(node.name, 'dc1'), tags: { role: 'node', id: node.id } }

/** Gossip knows the host `new`, and no catalog has it. */
function leader() {
  const [log, clock] = [new Log('dev'), new ManualClock()]
  const tools = { clock, log: silentLogger, metrics: silentMetrics, random: seededRandom(1) }
  const propose = async (entry: Buffer) => ({ result: log.append(entry), index: log.position })
  const parts = {
    group: { raft: { ...soleLeader(), onStatus: () => () => {}, propose }, levels: { require() {} } },
    tools,
    classify,
    stores: log.stores,
    isCaughtUp: () => true,
    network: { datacenters: { here: 'dc1' } },
    resources: {},
    pools: Promise.resolve({ lan: new FakePool(member).pool }),
  }
  const settings = { holdMs: 7_000, raftMultiplier: 1, nodeName: 's1' }
  const root = new ServerRegistry({ ...parts, state: log.store('default') } as never, settings)
  const dev = new NamespaceRegistry({ ...parts, state: log.store('dev') } as never, settings, root)
  onTestFinished(() => root.stop())
  const apiOf = (registry: ServerRegistry): ApiHandler => {
    registry.quota.admit = (_, write) => write()
    const api = createRegistryApi({ ...tools, registry, routes, addressOwnerAt: () => undefined }, apiConfig)
    return boundTo(registry.namespace, classified(api))
  }
  const apis = { default: apiOf(root), dev: apiOf(dev) }
  const listedIn: (readonly string[])[] = []
  const fetchTicket = (namespace: Namespace, name = node.name) =>
    new NodeCatalog({
      clock,
      catalog: apis[namespace],
      datacenter: 'dc1',
      node: { ...node, name },
      processSecret: 'secret',
      isStart: true,
      onListedIn: (namespaces) => void listedIn.push(namespaces),
    }).fetchTicket()
  return {
    apis,
    fetchTicket,
    listedIn,
    /** With the next host, there is a storm. */
    async startNineHosts(namespace: Namespace = 'default') {
      for (let host = 0; host < 9; host++) await fetchTicket(namespace, `host-${host}`)
    },
    async endRound() {
      clock.advance(roundMs)
      await settle()
    },
    createSession: (namespace: Namespace) =>
      ask(apis[namespace], 'PUT /v1/session/create', { body: { Node: node.name } }),
    stored: (namespace: Namespace) => log.store(namespace).catalog.nodeRecord(node.name),
  }
}

const isPending = (work: Promise<unknown>) =>
  Promise.race([work.then(() => false), settle().then(() => true)])

async function leaderThatHoldsBackTheHost() {
  const world = leader()
  await world.startNineHosts()
  expect(await isPending(world.fetchTicket('default'))).toBe(true)
  return world
}

test('creating a session first adds a node that waits in a storm', async () => {
  const { createSession, stored } = await leaderThatHoldsBackTheHost()
  expect(await createSession('default')).toMatchObject({ status: 200 })
  expect(stored('default')).toMatchObject({ id: node.id, address: node.address })
})

test('a session adds no node that does not wait', async () => {
  const { createSession, stored } = leader()
  await settle()
  expect((await createSession('default')).text).toContain('Missing node registration')
  expect(stored('default')).toBeUndefined()
})

test('a session adds a waiting node only in default', async () => {
  const { createSession, stored } = await leaderThatHoldsBackTheHost()
  expect((await createSession('dev')).text).toContain('Missing node registration')
  expect([stored('default'), stored('dev')]).toEqual([undefined, undefined])
})

test('a session does not replace a stored node that has another ID than the waiting one', async () => {
  const { apis, createSession, stored } = await leaderThatHoldsBackTheHost()
  const ID = '44444444-4444-4444-8444-444444444444'
  await ask(apis.default, 'PUT /v1/catalog/register', {
    body: { Node: node.name, ID, Address: node.address },
  })
  await createSession('default')
  expect(stored('default')?.id).toBe(ID)
})

test('a ticket in default names the other namespaces that have the node', async () => {
  const { apis, fetchTicket, listedIn } = leader()
  await fetchTicket('default')
  const Check = { CheckID: 'serfHealth', Name: 'Serf Health Status', Status: 'passing' }
  const body = { Node: node.name, ID: node.id, Address: node.address, Check }
  await ask(apis.dev, 'PUT /v1/catalog/register', { body })
  await fetchTicket('default')
  await fetchTicket('dev')
  expect(listedIn).toEqual([[], ['dev'], []])
})

/** A whole agent starts in a storm. Its tickets are listed by namespace when they are answered. */
async function agentInStorm(hcl: string) {
  const world = leader()
  await world.startNineHosts()
  const [asked, answered] = [new Set<string>(), new Set<string>()]
  const catalogIn =
    (namespace: string): ApiHandler =>
    async (request) => {
      if (request.path === ticketPath) asked.add(namespace)
      const reply = await world.apis[namespace as Namespace](request)
      if (request.path === ticketPath && reply.status === 200) answered.add(namespace)
      return reply
    }
  const { locals, clock } = await agentWorld(hcl, { catalogIn })
  const untilAsked = async (...names: Namespace[]) => {
    await clock.advanceUntil(() => asked.isSupersetOf(new Set(names)))
    await settle()
  }
  return { ...world, locals, answered, untilAsked }
}

test('IsStart travels from a starting agent to the leader, in each of its namespaces', async () => {
  const { answered, untilAsked, endRound } = await agentInStorm('service { name = "web", namespace = "dev" }')
  await untilAsked('default', 'dev')
  expect(answered).toEqual(new Set())
  await endRound()
  expect(answered).toEqual(new Set(['default', 'dev']))
})

test('a namespace that a running agent opens does not wait for a storm', async () => {
  const { locals, answered, untilAsked } = await agentInStorm('')
  await locals.open('dev')
  await untilAsked('default', 'dev')
  expect(answered).toEqual(new Set(['dev']))
})

test.each([
  ['default', 'dev'],
  ['dev', 'default'],
] as const)(
  'all namespaces share the rounds of a storm: starts in %s hold back one in %s',
  async (others, own) => {
    const { startNineHosts, fetchTicket, endRound } = leader()
    await startNineHosts(others)
    const ticket = fetchTicket(own)
    expect(await isPending(ticket)).toBe(true)
    await endRound()
    expect(await ticket).toMatchObject({ standing: 'unlisted' })
  },
)
