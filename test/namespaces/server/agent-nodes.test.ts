import { describe, expect, test } from 'vitest'
import { processTag, processTagOf } from '../../../src/agent/membership/sync-requests.ts'
import { failure } from '../../../src/base/failure.ts'
import { ruleLevels } from '../../../src/state/rule-levels.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { overrideTable } from '../../../src/features/overrides/table.ts'
import { membersIn } from '../../../src/namespaces/server/members.ts'
import { SyncTickets } from '../../../src/server/leader/sync-tickets.ts'
import { healthCheck } from '../../../src/state/catalog/serf-health.ts'
import type { Command, NodeData } from '../../../src/state/index.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'
import { aNode } from '../../state/builders.ts'
import { soleLeader } from '../../support/local-registry.ts'
import { Log } from '../log.ts'

const meta = { 'consul-network-segment': '' }
const agent = aNode({ name: 'db', id: 'id', address: 'db-host', meta })
const member = serverMember('db', 'dc1', {
  tags: { id: 'id', format: '10', [processTag]: processTagOf('secret') },
})

const register = (fields: Partial<NodeData>, isInGossip = false): Command => ({
  type: 'register',
  node: aNode({ name: 'db', ...fields }),
  skipNodeUpdate: false,
  service: undefined,
  checks: isInGossip ? [healthCheck(true)] : [],
})

const origin = { accessorId: '', description: '', reason: '', setAt: 1, expiresAt: 0 }
const drain = (maintenance: string | null): Command => ({
  type: 'change-overrides',
  changes: [
    {
      node: 'db',
      serviceId: '',
      serviceName: '',
      ...(maintenance ? { set: { parts: { maintenance }, origin } } : { remove: ['maintenance'] }),
    },
  ],
  countMax: 100,
})

/** The leader's parts for `prod`, while the agent `db` is alive. */
function leader(inProd?: Command, level: number = ruleLevels.agentNodes) {
  const log = new Log('prod')
  log.write('default', { type: 'raise-format-level', level })
  log.write('default', register(agent, true))
  if (inProd) log.write('prod', inProd)
  const [state, gossip, newNodes] = [log.store('prod'), new FakePool(member), new Listeners<[string]>()]
  const members = membersIn({ state: state as never, namespace: 'prod', newNodes }, gossip.pool)
  const warnings: string[] = []
  const registry = {
    state,
    newId: () => 'ticket',
    write: async (command: Command) => ({ index: 1, result: log.write('prod', command) as never }),
  }
  const tickets = new SyncTickets(
    {
      raft: soleLeader(() => 1),
      registry,
      member: (name) => members.member(name),
      isOutsideDefault: true,
      log: { ...silentLogger, warn: (message) => void warnings.push(message) },
    },
    0,
  )
  const ticket = (mayWrite: boolean, processSecret = 'secret') =>
    tickets.issueTicket({ node: 'db', nodeId: 'id', processSecret }, () => mayWrite)
  const override = () => state.table(overrideTable).rows().all()[0]
  return { log, state, gossip, newNodes, members, warnings, registry, ticket, override }
}

describe.each([
  ['that the agent has just written', true, register(agent)],
  ['that the leader has added', true, register({ ...agent, meta: undefined }, true)],
  ['in another case', true, register({ ...agent, name: 'DB' })],
  ['from before a new address', true, register({ id: 'id', meta })],
  ['from before a wipe and a new address', true, register({ id: 'old', meta }, true)],
  ['from just before a wipe', true, register({ ...agent, id: 'old' })],
  ['that is external', false, register({})],
  ['that is external, with an ID', false, register({ id: 'other' })],
  ["that is external, with the agent's ID and address", false, register({ ...agent, meta: undefined })],
  ["that is external, with the agent's metadata and address", false, register({ ...agent, id: '' })],
  ['that is a copy of an agent in another cluster', false, register({ id: 'other', meta })],
])('a node %s: %s', (_, isAgents, node) => {
  test('the agent is told to sync there', () => {
    expect(leader(node).log.stores.withAgent('db', agent)).toEqual(isAgents ? ['prod'] : [])
  })

  test('it follows gossip', () => {
    const { gossip, members, newNodes } = leader(node)
    const heard: string[] = []
    members.onEvent(({ kind }) => heard.push(kind))
    expect(members.members()).toHaveLength(isAgents ? 1 : 0)
    newNodes.notify('db')
    gossip.tell('failed', { ...member, status: 'failed' })
    gossip.tell('leave', { ...member, status: 'left' })
    expect(heard).toEqual(isAgents ? ['update', 'failed', 'leave'] : [])
  })

  test("it follows the host's drain, whichever came first", () => {
    const [earlier, later] = [leader(node), leader()]
    for (const { log } of [earlier, later]) log.write('default', drain('repairs'))
    later.log.write('prod', node)
    for (const { override } of [earlier, later])
      expect(override()?.hostMaintenance).toBe(isAgents ? 'repairs' : undefined)
  })

  test('the agent syncs there without a warning', async () => {
    const { ticket, warnings } = leader(node)
    await ticket(true)
    await ticket(true)
    expect(warnings).toEqual(isAgents ? [] : [expect.stringContaining('takes over an external node')])
  })
})

test('at level 8 a drain still goes by name, and its copy ends after the upgrade', () => {
  const { log, override } = leader(register({}), ruleLevels.agentNodes - 1)
  log.write('default', drain('repairs'))
  expect(override()?.hostMaintenance).toBe('repairs')
  log.write('default', { type: 'raise-format-level', level: ruleLevels.agentNodes })
  log.write('default', drain(null))
  expect(override()).toBeUndefined()
})

test("the end of a host's drain keeps the namespace's own", () => {
  const { log, override } = leader(register(agent, true))
  log.write('prod', drain('own'))
  log.write('default', drain('repairs'))
  log.write('default', drain(null))
  expect([override()?.maintenance, override()?.hostMaintenance]).toEqual(['own', undefined])
})

test.each([
  ['Consul', 'alive', 'failed'],
  ['Consul', 'leaving', 'failed'],
  ['Consul', 'left', 'left'],
  ['Proconsul', 'alive', 'alive'],
] as const)('an agent of %s that is %s counts as %s', (product, status, shown) => {
  const { gossip, members } = leader(register(agent, true))
  const { format: _, ...ofConsul } = member.tags
  gossip.tell('update', { ...member, status, tags: product === 'Consul' ? ofConsul : member.tags })
  expect(members.members()).toMatchObject([{ status: shown, tags: { role: 'node' } }])
})

test.each([
  ['the live process without a token', true, false, 'secret'],
  ['an agent that can add it itself', false, true, 'secret'],
  ['a stranger', false, false, 'guess'],
])('the leader adds the node for %s: %s', async (_, isAdded, mayWrite, secret) => {
  const { ticket, state } = leader()
  await ticket(mayWrite, secret)
  const node = expect.objectContaining({ id: 'id', address: 'db-host' })
  expect(state.node('db').run().value).toEqual(isAdded ? { node, services: [] } : undefined)
  expect(state.catalog.check('db', 'serfHealth')?.status).toBe(isAdded ? 'passing' : undefined)
})

test('a ticket does not bring back a failed node', async () => {
  const { ticket } = leader({ ...register(agent), checks: [healthCheck(false)] } as Command)
  expect(await ticket(false)).toMatchObject({ standing: 'failed' })
})

test('a full namespace still issues the ticket', async () => {
  const { ticket, registry, warnings } = leader()
  registry.write = () => Promise.reject(failure('limits.state-quota', { reason: 'full' }))
  expect(await ticket(false)).toMatchObject({ standing: 'unlisted' })
  expect(warnings).toEqual(['the catalog rejected a member'])
})
