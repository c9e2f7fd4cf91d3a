/** The requests of an agent's sync, from its client to the leader's handlers. */
import { expect, test } from 'vitest'
import type { CatalogChange } from '../../src/agent/local/sync/core/compare.ts'
import type { TicketResult } from '../../src/agent/local/sync/core/types.ts'
import { NodeCatalog } from '../../src/agent/local/sync/node-catalog.ts'
import { issueTicket } from '../../src/api/v1/agent-sync.ts'
import { failure } from '../../src/base/failure.ts'
import { newestLevel } from '../../src/domain/format-level.ts'
import { inventoryPath, ticketPath, type Inventory, type IssuedTicket } from '../../src/ports/agent-sync.ts'
import type { WriteOptions } from '../../src/ports/registry.ts'
import { replyOf, type ApiHandler } from '../../src/ports/request.ts'
import { aCheck, aService } from '../agent/local/builders.ts'
import { aNode } from '../state/builders.ts'
import { aclWorld, management } from '../support/acl-world.ts'
import { registryWorld } from '../support/api-world.ts'
import { classified } from '../support/routes.ts'

const node = aNode({ id: '33333333-3333-4333-8333-333333333333' })
const nothing = { serviceIds: [], checkIds: [], hasLostData: false }
const web = (...tags: string[]): CatalogChange => ({
  kind: 'register',
  service: aService('web', { tags, enableTagOverride: true }),
  checks: [],
})

/** An agent that has a ticket, and has registered its node and `web`. */
async function synced(level: number = newestLevel) {
  const world = aclWorld()
  const { registry, clock } = world
  registry.apply({ type: 'raise-format-level', level })
  registry.write = async (command, author, options?: WriteOptions) => {
    options?.fence?.()
    return registry.apply(command, author)
  }
  const agentWith = (token: string, name = node.name) =>
    new NodeCatalog({
      clock,
      catalog: (request) =>
        classified(world.api)({ ...request, headers: { 'x-consul-token': token, ...request.headers } }),
      datacenter: 'dc1',
      node: { ...node, name },
      processSecret: 'secret',
    })
  const agent = agentWith(management)
  const { ticket, standing } = (await agent.fetchTicket()) as IssuedTicket
  const write = (change: CatalogChange, keepsTags = false) =>
    agent.write({ change, token: '', keepsTags }, ticket)
  await write({ kind: 'register-node', node })
  await write(web('first'))
  return {
    world,
    agent,
    agentWith,
    ticket,
    standing,
    write,
    stored: () => registry.state.catalog.service(node.name, 'web'),
  }
}

test('a ticket tells the standing of the node', async () => {
  const { agent, standing } = await synced()
  expect([standing, await agent.fetchTicket()]).toMatchObject(['unlisted', { standing: 'serving' }])
  const checks = [aCheck('serfHealth', { status: 'critical' })]
  await agent.write({ change: { kind: 'register', service: undefined, checks }, token: '' }, undefined)
  expect(await agent.fetchTicket()).toMatchObject({ standing: 'failed' })
})

test('no request with an earlier ticket has an effect', async () => {
  const { agent, ticket, write, stored } = await synced()
  await agent.fetchTicket()
  const late = [
    write(web('late')),
    write({ kind: 'deregister-service', id: 'web' }),
    agent.sendInventory(nothing, ticket),
  ]
  for (const refusal of await Promise.all(late)) expect(refusal).toMatchObject({ code: 'void-ticket' })
  expect(stored()).toMatchObject({ tags: ['first'], isOwned: true })
})

test('only a write with a ticket marks its entry', async () => {
  const { world, agent } = await synced()
  await agent.write(
    { change: { kind: 'register', service: aService('db'), checks: [] }, token: '' },
    undefined,
  )
  const { catalog } = world.registry.state
  expect(['web', 'db'].map((id) => catalog.service(node.name, id)?.isOwned)).toEqual([true, undefined])
})

test.each([5, 6])('at level %i, a write keeps the stored tags only if it asks for that', async (level) => {
  const { write, stored } = await synced(level)
  await write(web('second'))
  await write(web('third'), true)
  expect(stored()?.tags).toEqual(['second'])
})

test('a token that may only read the node gets no ticket, and its inventory removes nothing', async () => {
  const { world, agent, agentWith, ticket, stored } = await synced()
  const { json } = await world.ask('PUT /v1/acl/token', { ServiceIdentities: [{ ServiceName: 'web' }] })
  const reader = agentWith((json as { SecretID: string }).SecretID)
  expect(await reader.fetchTicket()).toMatchObject({ code: 'bad-token' })
  const receipt = await reader.sendInventory(nothing, ticket)
  expect([receipt, stored()]).toMatchObject([{ hasRemoved: false }, { id: 'web' }])
  expect(await agent.sendInventory(nothing, 'ticket' in receipt ? receipt.ticket : '')).toMatchObject({
    hasRemoved: true,
  })
  expect(stored()).toBeUndefined()
})

test.each([true, false])('the leader gets the inventory as it was sent (%#)', async (hasLostData) => {
  const { world, agent, ticket } = await synced()
  const taken: Inventory[] = []
  world.registry.agentSync.takeInventory = async (_node, _ticket, each) => (
    taken.push(each),
    { ticket, hasRemoved: false }
  )
  const inventory = { serviceIds: ['web'], checkIds: ['disk'], unconfirmedIds: ['web'], hasLostData }
  await agent.sendInventory(inventory, ticket)
  expect(taken).toEqual([inventory])
})

test('a ticket needs a name, which has at most 1,024 characters together with the ID', async () => {
  const { agentWith } = await synced()
  const isIssued = async (length: number) =>
    'ticket' in (await agentWith(management, 'n'.repeat(length)).fetchTicket())
  const room = 1_024 - node.id.length
  expect(await Promise.all([0, room, room + 1].map(isIssued))).toEqual([false, true, false])
})

test.each([ticketPath, inventoryPath])('%s exists only for agents', async (path) => {
  expect((await aclWorld().ask(`PUT ${path}`, { Node: node.name })).status).toBe(404)
})

test('a ticket brings what its agent would read, whatever its token may see', async () => {
  const { world, agentWith } = await synced()
  await world.ask('PUT /v1/acl/policy', { Name: 'node', Rules: `node "${node.name}" { policy = "write" }` })
  const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'node' }] })
  const narrow = (json as { SecretID: string }).SecretID
  const readings = []
  for (const agent of [agentWith(management), agentWith(narrow)]) {
    const { reading } = (await agent.fetchTicket()) as TicketResult
    expect(reading).toEqual(await agent.read())
    readings.push([reading?.contents.services.size, reading?.isPartial])
  }
  expect(readings).toEqual([
    [1, false],
    [0, true],
  ])
})

test.each(['/v1/catalog/node-services/', '/v1/health/node/'])(
  'a ticket brings no reads if either is refused: %s',
  async (refused) => {
    const { registry, clock, api } = registryWorld()
    const dispatch: ApiHandler = async (request) =>
      request.path.startsWith(refused) ? replyOf(failure('raft.no-leader')) : api(request)
    const catalog: ApiHandler = (request) =>
      issueTicket({ registry, dispatch } as never, { request, rights: { allows: () => true } } as never)
    const agent = new NodeCatalog({ clock, catalog, datacenter: 'dc1', node, processSecret: 'secret' })
    expect(await agent.fetchTicket()).toMatchObject({ standing: 'unlisted', reading: undefined })
  },
)

test('the agent of a large node reads it itself', async () => {
  const { agent, write } = await synced()
  const checks = Array.from({ length: 256 }, (_, at) => aCheck(`check-${at}`))
  await write({ kind: 'register', service: undefined, checks })
  expect(await agent.fetchTicket()).toMatchObject({ standing: 'serving', reading: undefined })
})
