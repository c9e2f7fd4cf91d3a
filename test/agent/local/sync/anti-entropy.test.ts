import { describe, expect, test } from 'vitest'
import { clusterScale } from '../../../../src/agent/local/sync/core/schedule.ts'
import { type Fields, type Logger, silentLogger } from '../../../../src/base/logger.ts'
import { registryWorld } from '../../../support/api-world.ts'
import { settle } from '../../../support/settle.ts'
import { aDefinition, aService, aWorld, ttl } from '../builders.ts'

describe('the catalog follows this agent', () => {
  test('services that others registered on this node are removed, except those of the leader', async () => {
    const { agent, catalog } = await aWorld()
    for (const id of ['consul', 'ghost']) catalog.services.set(id, { ID: id, Service: id })
    for (const id of ['serfHealth', 'stray']) catalog.checks.set(id, { CheckID: id, Name: id })
    catalog.node = { Node: 'web-1' }
    agent.start()
    await agent.settled()
    expect([...catalog.services.keys(), ...catalog.checks.keys()]).toEqual(['consul', 'serfHealth'])
    await agent.stop()
  })

  test('changes and removals by others are reverted within a minute and a quarter', async () => {
    const { agent, catalog, clock } = await aWorld()
    agent.start()
    await agent.registerService(aService('web'), [aDefinition(ttl(600_000))], false)
    await agent.registerService(aService('db', { port: 5432 }), [], false)
    catalog.services.delete('web')
    catalog.checks.clear()
    catalog.services.set('db', { ID: 'db', Service: 'db', Port: 1 })
    clock.advance(75_000)
    await clock.advanceUntil(
      () => catalog.services.has('web') && catalog.services.get('db')?.['Port'] === 5432,
      0,
    )
    expect([...catalog.checks.keys()]).toEqual(['service:web'])
    await agent.stop()
  })

  test('the log reports changes of others to this node, not local ones', async () => {
    const lines: unknown[] = []
    const info = (sentence: string, fields?: Fields): void => void lines.push([sentence, fields])
    const log: Logger = { ...silentLogger, info, child: () => log }
    const { agent, catalog } = await aWorld(undefined, { log })
    const lasting: unknown = expect.stringContaining('/v1/agent/service/register')
    catalog.node = { Node: 'web-1' }
    catalog.services.set('old', { ID: 'old', Service: 'old' })
    agent.start()
    await agent.registerService(aService('web'), [aDefinition(ttl(600_000))], false)
    await agent.registerService(aService('gone'), [], false)
    expect(lines.splice(0)).toContainEqual([lasting, { removed: ['service old'] }])
    catalog.services.set('redis', { ID: 'redis', Service: 'redis' })
    catalog.checks.set('stray', { CheckID: 'stray', Name: 'stray' })
    catalog.services.set('web', { ...catalog.services.get('web'), Port: 1 })
    catalog.checks.set('service:web', { ...catalog.checks.get('service:web'), Status: 'passing' })
    // Changes made here are seen in the same comparison.
    const removal = agent.deregisterService('gone')
    const addition = agent.registerService(aService('new'), [], false)
    await Promise.all([agent.syncAll(), removal, addition])
    expect(lines.filter((line) => JSON.stringify(line).includes('catalog'))).toEqual([
      [lasting, { removed: ['service redis', 'check stray'] }],
      [lasting, { corrected: ['service web', 'check service:web'] }],
    ])
    await agent.stop()
  })

  test('nothing is read for a change made here, and nothing is written without one', async () => {
    const { agent, catalog, clock } = await aWorld()
    agent.start()
    await agent.settled()
    expect(catalog.reads).toBe(2)
    await agent.registerService(aService('web'), [], false)
    expect(catalog.reads).toBe(2)
    const writes = catalog.writes.length
    clock.advance(75_000)
    await clock.advanceUntil(() => catalog.reads === 4, 0)
    await agent.settled()
    expect(catalog.writes.length).toBe(writes)
    await agent.stop()
  })

  test('new output is published within minutes, a new status immediately', async () => {
    const { agent, catalog, clock } = await aWorld()
    agent.start()
    await agent.registerCheck(aDefinition(ttl(3_600_000), { name: 'alive' }))
    agent.updateCheck('alive', 'passing', 'first')
    await agent.settled()
    agent.updateCheck('alive', 'passing', 'second')
    await agent.syncAll()
    expect(catalog.checks.get('alive')).toMatchObject({ Status: 'passing', Output: 'first' })
    clock.advance(375_000)
    await clock.advanceUntil(() => catalog.checks.get('alive')?.['Output'] === 'second', 0)
    await agent.stop()
  })

  test('tags that others may set are kept, until the service is registered here with new ones', async () => {
    const { agent, catalog } = await aWorld()
    agent.start()
    const service = aService('web', { tags: ['ours'], enableTagOverride: true })
    await agent.registerService(service, [], false)
    catalog.services.set('web', { ...catalog.services.get('web'), Tags: ['theirs'] })
    await agent.syncAll()
    expect(agent.services().get('web')?.tags).toEqual(['theirs'])
    expect(catalog.services.get('web')?.['Tags']).toEqual(['theirs'])
    await agent.registerService({ ...service, tags: ['newer'] }, [], false)
    await agent.syncAll()
    expect(catalog.services.get('web')?.['Tags']).toEqual(['newer'])
    await agent.stop()
  })
})

test('the catalog returns what was written, so a second comparison finds no differences', async () => {
  const { api, registry } = registryWorld()
  const { agent } = await aWorld(undefined, { catalog: api })
  agent.start()
  const wan = { address: '127.0.14.9', port: 1 }
  const service = aService('web', {
    tags: ['a'],
    meta: { x: 'y' },
    taggedAddresses: { wan },
    address: '127.0.14.1',
    socketPath: '/run/web.sock',
    locality: { region: 'eu', zone: 'eu-1' },
  })
  const tcp = { kind: 'tcp', address: '127.0.14.1:1', intervalMs: 10_000, timeoutMs: 1_000 } as const
  await agent.registerService(service, [aDefinition(ttl(90_000)), aDefinition(tcp, { notes: 'port' })], false)
  await agent.registerService(aService('plain'), [], false)
  await agent.setMaintenance(undefined, 'new disks')
  expect(
    registry.state
      .nodeChecks('web-1')
      .run()
      .value.map(({ id }) => id),
  ).toHaveLength(3)
  const { index } = registry
  await agent.syncAll()
  expect(registry.index).toBe(index)
  await agent.deregisterService('web')
  expect(
    registry.state
      .node('web-1')
      .run()
      .value?.services.map(({ id }) => id),
  ).toEqual(['plain'])
  await agent.stop()
})

test('registering an unchanged service again causes no writes, and wakes no blocking query', async () => {
  const { api, registry } = registryWorld()
  const { agent } = await aWorld(undefined, { catalog: api })
  agent.start()
  const register = async (): Promise<void> => {
    const service = aService('web', { tags: ['a'], meta: { x: 'y' } })
    await agent.registerService(service, [aDefinition(ttl(90_000)), aDefinition(ttl(80_000))], true)
    await agent.registerCheck(aDefinition(ttl(90_000), { name: 'node' }))
  }
  await register()
  agent.updateCheck('service:web:1', 'passing', 'fine')
  await agent.settled()
  const { index } = registry
  const seen = registry.state.node('web-1').run().index
  for (let time = 0; time < 3; time++) await register()
  agent.updateCheck('service:web:1', 'passing', 'fine')
  await agent.settled()
  expect(registry.index).toBe(index)
  expect(registry.state.node('web-1').run().index).toBe(seen)
  await agent.stop()
})

describe('a cluster without a leader', () => {
  test('registrations return all the same, and reach the catalog when there is a leader again', async () => {
    const { agent, catalog, clock } = await aWorld()
    catalog.refusal = 'No cluster leader'
    agent.start()
    let returned = false
    const registering = agent.registerService(aService('web'), [], false).then(() => (returned = true))
    await clock.advanceUntil(() => returned)
    await registering
    expect(catalog.services.size).toBe(0)
    catalog.refusal = undefined
    await clock.advanceUntil(() => catalog.services.has('web'))
    await agent.stop()
  })

  test('a new leader ends the delay between attempts', async () => {
    const { agent, catalog, clock } = await aWorld()
    catalog.refusal = 'No cluster leader'
    agent.start()
    await clock.advanceUntil(() => clock.nowMs() > 300_000, 1_000)
    catalog.refusal = undefined
    agent.syncSoon()
    clock.advance(500)
    await clock.advanceUntil(() => catalog.node !== null, 0)
    await agent.stop()
  })

  test('an answer that never comes is given up', async () => {
    const { agent, catalog, clock } = await aWorld(undefined, {
      catalog: (request) => (clock.nowMs() < 5_000 ? new Promise(() => {}) : catalog.handle(request)),
    })
    agent.start()
    await clock.advanceUntil(() => catalog.node !== null)
    await agent.stop()
  })

  test('services that the catalog rejects do not delay the others', async () => {
    const { agent, catalog, clock } = await aWorld()
    const ids = Array.from({ length: 60 }, (_, at) => `service-${at}`)
    for (const id of ids.slice(0, 30)) catalog.unwanted.add(id)
    const registering = Promise.all(ids.map((id) => agent.registerService(aService(id), [], false)))
    await registering
    agent.start()
    await clock.advanceUntil(() => catalog.services.size === 30)
    expect([...catalog.services.keys()].toSorted()).toEqual(ids.slice(30).toSorted())
    await clock.advanceUntil(() => clock.nowMs() > 300_000, 1_000)
    await agent.settled()
    for (const id of ['late', 'later']) {
      await agent.registerService(aService(id), [], false)
      expect(catalog.services.has(id)).toBe(true)
    }
    await agent.stop()
  })
})

test.each([
  [1, 1],
  [128, 1],
  [129, 2],
  [256, 2],
  [5_000, 7],
])('with %i agents each one reads the catalog every %i minutes', (agents, minutes) => {
  expect(clusterScale(agents)).toBe(minutes)
})

test('services that the quota refuses wait for the next full comparison, and hold back no check result', async () => {
  const { agent, catalog, clock } = await aWorld()
  agent.start()
  await agent.registerService(aService('web'), [aDefinition(ttl(600_000))], false)
  catalog.isOverQuota = true
  for (let at = 0; at < 100; at++) await agent.registerService(aService(`new-${at}`), [], false)
  await agent.registerService(aService('web', { tags: ['more'] }), [], false)
  expect(agent.denials().get('service new-0')).toContain('state quota exceeded')
  agent.updateCheck('service:web', 'passing', '')
  await agent.settled()
  expect([catalog.checks.get('service:web')?.['Status'], catalog.quotaRefusals]).toEqual(['passing', 101])
  catalog.isOverQuota = false
  clock.advance(75_000)
  await clock.advanceUntil(() => catalog.services.size === 101 && agent.denials().size === 0, 0)
  await agent.stop()
})

test('an instance that the quota refused is sent again when its predecessor is removed', async () => {
  const { agent, catalog, clock } = await aWorld()
  agent.start()
  await agent.registerService(aService('old'), [], false)
  catalog.isOverQuota = true
  await agent.registerService(aService('new'), [], false)
  catalog.isOverQuota = false
  await agent.deregisterService('old')
  await clock.advanceUntil(() => catalog.services.has('new'), 0)
  await agent.stop()
})

test.each([
  [false, 'this node is up to date in the catalog again'],
  [true, 'the catalog is reachable again, but rejects some changes to this node'],
])('after an outage, the log says whether changes are still refused: %s', async (isOverQuota, expected) => {
  const lines: string[] = []
  const note = (sentence: string): void => void lines.push(sentence)
  const log: Logger = { ...silentLogger, info: note, warn: note, child: () => log }
  const { agent, catalog, clock } = await aWorld(undefined, { log })
  catalog.refusal = 'No known Consul servers'
  catalog.isOverQuota = isOverQuota
  await agent.registerService(aService('web'), [], false)
  agent.start()
  await clock.advanceUntil(() => lines.some((line) => line.endsWith('retrying')), 1_000)
  catalog.refusal = undefined
  await clock.advanceUntil(() => lines.some((line) => / again(,|$)/.test(line)), 1_000)
  expect(lines.filter((line) => / again(,|$)/.test(line))).toEqual([expected])
  await agent.stop()
})

test.each(['while it runs', 'before it starts'])(
  'services with their own tokens report their health when the token of the agent ends %s',
  async (when) => {
    const { agent, catalog, clock } = await aWorld()
    catalog.node = { Node: 'web-1' }
    await agent.registerService(aService('web'), [aDefinition(ttl(6_000_000))], false, 'own')
    agent.updateCheck('service:web', 'passing', '')
    catalog.isAgentTokenGone = when === 'before it starts'
    agent.start()
    const status = (): unknown => catalog.checks.get('service:web')?.['Status']
    await clock.advanceUntil(() => status() === 'passing')
    catalog.isAgentTokenGone = true
    await clock.advanceUntil(() => agent.catalogSync.conditions().length > 0, 1_000)
    expect(agent.catalogSync.conditions()).toEqual([
      { code: 'catalog-refuses', message: expect.stringContaining("this agent's token (ACL not found)") },
    ])
    agent.updateCheck('service:web', 'critical', '')
    await agent.settled()
    expect(status()).toBe('critical')
    catalog.isAgentTokenGone = false
    await clock.advanceUntil(() => agent.catalogSync.conditions().length === 0, 1_000)
    await agent.stop()
  },
)

test('a result that no token may write is a condition', async () => {
  const { agent, catalog } = await aWorld()
  agent.start()
  await agent.registerService(aService('web'), [aDefinition(ttl(600_000))], false)
  catalog.isAgentTokenGone = true
  agent.updateCheck('service:web', 'passing', '')
  await agent.settled()
  expect(agent.catalogSync.conditions()[0]?.message).toContain('rejects check service:web (ACL not found)')
  await agent.stop()
})

test.each([
  ['connection refused', true],
  ['No cluster leader', false],
])('an agent whose requests fail with "%s" is cut off: %s', async (refusal, expected) => {
  const { agent, catalog, clock } = await aWorld()
  catalog.refusal = refusal
  agent.start()
  await clock.advanceUntil(() => agent.catalogSync.isUnanswered())
  expect(agent.catalogSync.isCutOff()).toBe(expected)
  catalog.refusal = undefined
  await clock.advanceUntil(() => !agent.catalogSync.isUnanswered(), 1_000)
  expect(agent.catalogSync.isCutOff()).toBe(false)
  await agent.stop()
})

test('a token that exists a moment after the first election causes neither a condition nor a long wait', async () => {
  const { agent, catalog, clock } = await aWorld()
  const pass = (ms: number) => {
    const endMs = clock.nowMs() + ms
    return clock.advanceUntil(() => clock.nowMs() >= endMs, 100)
  }
  catalog.refusal = 'No cluster leader'
  agent.start()
  await pass(20_000)
  catalog.refusal = undefined
  catalog.isAgentTokenGone = true
  // Each event of a new cluster starts a pass.
  for (let events = 0; events < 6; events++) {
    agent.syncSoon()
    await pass(100)
  }
  expect(agent.catalogSync.conditions()).toEqual([])
  catalog.isAgentTokenGone = false
  await pass(2_000)
  expect(catalog.node).not.toBeNull()
  await agent.stop()
})

test('a registration that arrives during a pass returns only when the next pass has written it', async () => {
  const { agent, catalog, clock } = await aWorld()
  agent.start()
  await agent.settled()
  const returned: string[] = []
  const register = async (id: string) => {
    const { promise, resolve } = Promise.withResolvers<void>()
    catalog.delays.set(id, promise)
    void agent.registerService(aService(id), [], false).then(() => returned.push(id))
    await settle()
    await settle()
    return resolve
  }
  const [acceptWeb, acceptDb] = [await register('web'), await register('db')]
  acceptWeb()
  await clock.advanceUntil(() => returned.length > 0, 0)
  expect(returned).toEqual(['web'])
  acceptDb()
  await clock.advanceUntil(() => returned.length > 1, 0)
  expect([...catalog.services.keys()]).toEqual(['web', 'db'])
  await agent.stop()
})
