/** With which tokens an agent keeps the catalog up to date. */
import { readFileSync, readdirSync, statSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { withToken } from '../../../src/api/with-token.ts'
import { failure } from '../../../src/base/failure.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { type ApiRequest, replyOf } from '../../../src/ports/request.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { eventually } from '../../support/eventually.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { aCheck, aDefinition, aService, aWorld, nothingDefined, ttl, type World } from './builders.ts'

const ofAgent = 'node "web-1" { policy = "write" } service_prefix "" { policy = "read" }'
const ofWeb = 'service "web" { policy = "write" }'
const ofNode = 'node "web-1" { policy = "write" }'

let control = tokens()
let registry = registryWorld()
beforeEach(() => {
  control = tokens({ agent: ofAgent, web: ofWeb, node: ofNode })
  registry = registryWorld({}, control.access)
})

async function agentWith(changes: Parameters<typeof aWorld>[1] = {}, dataDir?: string): Promise<World> {
  const catalog = withToken(registry.api, () => 'agent')
  const world = await aWorld(dataDir, { catalog, ...changes })
  world.agent.start()
  return world
}

async function servicesInCatalog(): Promise<string[]> {
  const headers = { 'x-consul-token': 'agent' }
  const { json } = await ask(registry.api, 'GET /v1/catalog/node/web-1', { headers })
  return Object.keys((json as { readonly Services: object } | null)?.Services ?? {})
}

test('a service is registered with its own token, the node and removals with that of the agent', async () => {
  const { agent } = await agentWith()
  await agent.registerService(aService('web'), [aDefinition(ttl(10_000))], false, 'web')
  await agent.registerCheck(aDefinition(ttl(10_000), { name: 'disk' }), 'node')
  expect(await servicesInCatalog()).toEqual(['web'])
  expect(agent.denials()).toEqual(new Map())
  control.set('web', undefined)
  await agent.deregisterService('web')
  expect(await servicesInCatalog()).toEqual([])
  await agent.stop()
})

test('a change that the token does not allow is logged, and retried when it may have more rights', async () => {
  const warnings: unknown[] = []
  const log = {
    ...silentLogger,
    child: () => log,
    warn: (text: string, fields?: object) => void warnings.push({ text, ...fields }),
  }
  const { agent, clock } = await agentWith({ log })
  control.set('web', 'service "web" { policy = "read" }')
  await agent.registerService(aService('web'), [], false, 'web')
  const reason = `Permission denied: token with AccessorID 'web' lacks permission 'service:write' on "web"`
  expect(agent.denials()).toEqual(new Map([['service web', reason]]))
  const remedy: unknown = expect.stringContaining('register the service with a token')
  expect(warnings).toEqual([{ text: remedy, change: 'service web', reason }])
  const asked = registry.registry.index
  control.set('web', ofWeb)
  await agent.registerService(aService('other'), [], false, 'web')
  // Other changes do not make it try again, or each of them would be refused each time.
  expect([agent.denials().size, registry.registry.index]).toEqual([2, asked])
  // In a cluster, a token with other rights is a log entry.
  registry.registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'any' })
  clock.advance(75_000)
  await agent.settled()
  expect([...agent.denials().keys()]).toEqual(['service other'])
  expect(await servicesInCatalog()).toEqual(['web'])
  await agent.stop()
})

async function healthOfWeb(): Promise<string[]> {
  const headers = { 'x-consul-token': 'agent' }
  const { json } = await ask(registry.api, 'GET /v1/health/checks/web', { headers })
  return (json as readonly { readonly Status: string }[]).map(({ Status }) => Status)
}

test.each([
  ['has ended', undefined],
  ['has lost its right', 'service "web" { policy = "read" }'],
])('the catalog follows the health of a service whose token %s, and nothing else', async (_, rules) => {
  const { agent, clock } = await agentWith()
  const register = (tags: readonly string[]): Promise<unknown> =>
    agent.registerService(aService('web', { tags }), [aDefinition(ttl(10_000))], false, 'web')
  const expectBothChanges = async (): Promise<void> => {
    agent.updateCheck('service:web', 'passing', '')
    await agent.settled()
    expect(await healthOfWeb()).toEqual(['passing'])
    clock.advance(10_001)
    await agent.settled()
    expect(await healthOfWeb()).toEqual(['critical'])
  }
  await register(['old'])
  control.set('web', rules)
  await expectBothChanges()
  await agent.setMaintenance('web', 'repair')
  expect(await healthOfWeb()).toHaveLength(2)
  await agent.setMaintenance('web', undefined)
  expect(await healthOfWeb()).toHaveLength(1)
  expect(agent.denials()).toEqual(new Map())
  await register(['new'])
  await expectBothChanges()
  expect(agent.denials().has('service web')).toBe(true)
  expect(registry.registry.state.catalog.service('web-1', 'web')?.tags).toEqual(['old'])
  await agent.stop()
})

test("the right to a node allows only new results for its services' checks, and only with ?results", async () => {
  const send = async (token: string, query: string, fields: object): Promise<number> => {
    const body = JSON.stringify({ Node: 'web-1', Address: '10.0.0.1', SkipNodeUpdate: true, ...fields })
    const headers = { 'x-consul-token': token }
    return (await ask(registry.api, `PUT /v1/catalog/register${query}`, { headers, body })).status
  }
  control.set('both', `${ofNode} ${ofWeb}`)
  control.set('other', 'node "web-2" { policy = "write" }')
  const Service = { Service: 'web' }
  const Check = { CheckID: 'alive', Name: 'alive', ServiceID: 'web', Status: 'critical' }
  expect(await send('both', '', { Service, Check: { ...Check, Status: 'passing' } })).toBe(200)
  expect(await send('node', '', { Check })).toBe(403)
  expect(await send('other', '?results', { Check })).toBe(403)
  expect(await send('node', '?results', { Service, Check })).toBe(403)
  for (const change of [{ CheckID: 'new' }, { ServiceID: '' }])
    expect(await send('node', '?results', { Check: { ...Check, ...change } })).toBe(403)
  expect(await healthOfWeb()).toEqual(['passing'])
  expect(await send('node', '?results', { Check: { ...Check, Name: 'new', Interval: '9s' } })).toBe(200)
  expect(registry.registry.state.catalog.check('web-1', 'alive')).toMatchObject({
    name: 'alive',
    interval: '',
  })
  expect(await healthOfWeb()).toEqual(['critical'])
  const start = { ...Check, CheckID: '_service_maintenance:web', Type: 'maintenance' }
  for (const change of [{ Status: 'passing' }, { Type: 'ttl' }, { Definition: { TCP: '10.0.0.1:80' } }])
    expect(await send('node', '?results', { Check: { ...start, ...change } })).toBe(403)
  expect(await send('node', '?results', { Check: start })).toBe(200)
  for (const Type of ['maintenance', 'ttl'])
    expect(await send('node', '?results', { Check: { ...start, Type, Status: 'passing' } })).toBe(403)
})

test('tokens survive a restart, in files that only their owner can read', async () => {
  const folder = memoryFolder('tokens')
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const first = await agentWith({}, folder)
  await first.agent.registerService(aService('web'), [], false, 'web')
  await first.agent.stop()
  const [name = ''] = readdirSync(join(folder, 'services'))
  const file = join(folder, 'services', name)
  expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ Token: 'web', Service: { ID: 'web' } })
  registry = registryWorld({}, control.access)
  const { agent } = await agentWith({}, folder)
  await agent.syncAll()
  expect(await servicesInCatalog()).toEqual(['web'])
  await agent.stop()
})

test('a service in a configuration file has the token that it names, or the one for such services', async () => {
  const services = [
    { service: aService('web'), checks: [], token: 'web' },
    { service: aService('db'), checks: [] },
  ]
  control.set('files', 'service "db" { policy = "write" }')
  const { agent } = await agentWith({
    definitions: { ...nothingDefined, services },
    tokens: { get: (purpose) => (purpose === 'default' ? '' : 'files') },
  })
  await agent.syncAll()
  expect(await servicesInCatalog()).toEqual(['db', 'web'])
  await agent.stop()
})

test('a registration without a token reaches the catalog if the anonymous token may write it', async () => {
  control.set('anonymous', ofWeb)
  const { agent } = await agentWith()
  for (const id of ['web', 'db']) await agent.registerService(aService(id), [], false)
  expect([await servicesInCatalog(), [...agent.denials().keys()]]).toEqual([['web'], ['service db']])
  await agent.stop()
})

test.each(['node', ''])(
  'a removal during an outage outlasts a restart, although the token %j reads no service',
  async (token) => {
    const folder = memoryFolder('tokens')
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    control.set('', ofNode)
    let isDown = false
    const catalog = withToken(
      async (request: ApiRequest) => (isDown ? replyOf(failure('raft.no-leader')) : registry.api(request)),
      () => token,
    )
    const first = await agentWith({ catalog }, folder)
    await first.agent.registerService(aService('web'), [aDefinition(ttl(10_000))], false, 'web')
    isDown = true
    const removal = first.agent.deregisterService('web')
    await Promise.all([first.agent.stop(), removal])
    isDown = false
    expect(await servicesInCatalog()).toEqual(['web'])
    const { agent } = await agentWith({ catalog }, folder)
    await agent.settled()
    expect(await servicesInCatalog()).toEqual([])
    await agent.syncAll()
    await agent.stop()
    expect(readdirSync(join(folder, 'endings'))).toEqual([])
  },
)

async function loseServices({ agent }: World): Promise<string[]> {
  registry.registry.apply({ type: 'deregister', node: 'web-1', serviceId: '', checkId: '' })
  await agent.syncAll()
  return servicesInCatalog()
}

test.each([
  ['as the default token', 'web'],
  ['by release 0.5.0', ''],
])('a registration that was saved %s follows that token, also after a restart', async (_, atRegistration) => {
  const dataDir = memoryFolder('tokens')
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const start = (secret: string) => agentWith({ tokens: { get: () => secret } }, dataDir)
  const first = await start(atRegistration)
  await first.agent.registerService(aService('web'), [], false, 'web')
  await first.agent.stop()
  await (await start('web')).agent.stop()
  control.set('web', undefined)
  control.set('rotated', ofWeb)
  const last = await start('rotated')
  expect(await loseServices(last)).toEqual(['web'])
  await last.agent.stop()
})

test('a registration keeps working with the former default token while the present one is refused', async () => {
  let secret = 'web'
  const world = await agentWith({ tokens: { get: () => secret } })
  await world.agent.registerService(aService('web'), [], false, 'web')
  secret = 'node'
  expect(await loseServices(world)).toEqual(['web'])
  await world.agent.stop()
})

test('an alias reads with the former default token for as long as that exists', async () => {
  control.set('wide', 'node_prefix "" { policy = "write" }')
  control.set('rotated', 'node_prefix "" { policy = "write" }')
  let secret = 'wide'
  const { agent, clock } = await agentWith({ tokens: { get: () => secret } })
  const expectStatus = async (Status: string): Promise<void> => {
    const Check = { CheckID: 'disk', Name: 'disk', Status }
    const body = JSON.stringify({ Node: 'db-1', Address: '10.0.0.2', Check })
    await ask(registry.api, 'PUT /v1/catalog/register', { body, headers: { 'x-consul-token': 'rotated' } })
    await eventually(`the alias is ${Status}`, () => {
      clock.advance(5_000)
      return agent.checks().get('db')?.status === Status
    })
  }
  await agent.registerCheck(aDefinition({ kind: 'alias', node: 'db-1', service: '' }, { name: 'db' }), 'wide')
  await expectStatus('passing')
  secret = 'node'
  await expectStatus('warning')
  secret = 'rotated'
  control.set('wide', undefined)
  await expectStatus('passing')
  await agent.stop()
})

test('a heartbeat replaces the token of a service only when the catalog refuses that', async () => {
  const world = await agentWith()
  const { agent } = world
  await agent.registerService(aService('web'), [aDefinition(ttl(10_000))], false, 'web')
  control.set('renewed', ofWeb)
  const heartbeat = (): void => agent.offerToken(aCheck('service:web', { serviceId: 'web' }), 'renewed')
  heartbeat()
  expect(agent.tokens.forService('web')).toBe('web')
  control.set('web', undefined)
  expect(await loseServices(world)).toEqual([])
  heartbeat()
  await agent.settled()
  expect([await servicesInCatalog(), agent.denials().size]).toEqual([['web'], 0])
  await agent.stop()
})

test('tags that others have set outlast a restart with an agent token that is revoked', async () => {
  const dataDir = memoryFolder('tokens')
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const first = await agentWith({}, dataDir)
  await first.agent.registerService(
    aService('web', { tags: ['ours'], enableTagOverride: true }),
    [],
    false,
    'web',
  )
  const Service = { Service: 'web', Tags: ['theirs'], EnableTagOverride: true }
  const body = JSON.stringify({ Node: 'web-1', SkipNodeUpdate: true, Service })
  await ask(registry.api, 'PUT /v1/catalog/register', { body, headers: { 'x-consul-token': 'web' } })
  await first.agent.syncAll()
  await first.agent.stop()
  control.set('agent', undefined)
  const { agent } = await agentWith({}, dataDir)
  expect(agent.services().get('web')?.tags).toEqual(['theirs'])
  await agent.stop()
})

test('a repeated removal spares the entries that others have since registered under its ID', async () => {
  control.set('both', `${ofNode} ${ofWeb}`)
  const register = (fields: object): Promise<unknown> =>
    ask(registry.api, 'PUT /v1/catalog/register', {
      headers: { 'x-consul-token': 'both' },
      body: { Node: 'web-1', Address: '10.0.0.1', ...fields },
    })
  const { agent } = await agentWith({ catalog: withToken(registry.api, () => 'node') })
  await agent.registerService(aService('web-a', { name: 'web' }), [], false, 'web')
  await agent.registerService(aService('web-b', { name: 'web' }), [], false, 'web')
  await agent.registerCheck(aDefinition(ttl(10_000), { id: 'alive', serviceId: 'web-b' }), 'web')
  await agent.syncAll()
  await agent.deregisterService('web-a')
  await agent.deregisterCheck('alive')
  await agent.syncAll()
  const Check = { CheckID: 'alive', Name: 'alive', ServiceID: 'web-a' }
  await register({ SkipNodeUpdate: true, Service: { ID: 'web-a', Service: 'web' }, Check })
  for (const rack of ['1', '2']) {
    await register({ NodeMeta: { rack } })
    for (let pass = 0; pass < 2; pass++) await agent.syncAll()
    expect(await servicesInCatalog()).toEqual(['web-a', 'web-b'])
    expect(registry.registry.state.catalog.check('web-1', 'alive')).toBeDefined()
  }
  await agent.stop()
})
