import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { mergeConditions } from '../../../src/agent/telemetry/merge-conditions.ts'
import { decodeReport, reportRequest } from '../../../src/ports/condition-report.ts'
import { settle } from '../../support/settle.ts'
import { agentWorld, newDataDir } from './world.ts'

const serviceIn = (name: string) => `service { name = "web", namespace = "${name}" }\n`

test.each([
  ['a service without checks', true, serviceIn('dev')],
  ["the agent's default", true, 'default_namespace = "dev"'],
  ["only the host's checks", false, 'check { name = "disk", ttl = "1m" }'],
  ['nothing', false, ''],
])('a deleted namespace with %s is kept: %s', async (_, isKept, hcl) => {
  const dataDir = newDataDir()
  const agent = await agentWorld(hcl, { dataDir })
  await agent.locals.open('dev')
  await agent.delete('dev')
  expect(agent.locals.names()).toEqual(isKept ? ['dev'] : [])
  expect(agent.views.conditions()).toMatchObject(isKept ? [{ code: 'namespace-missing' }] : [])
  await agent.stop()
  expect(existsSync(join(dataDir, 'namespaces/dev'))).toBe(isKept)
})

test('a namespace that returns is noticed without a request', async () => {
  const agent = await agentWorld(serviceIn('dev'))
  await agent.delete('dev')
  agent.servers.names.add('dev')
  agent.clock.advance(5_000)
  await settle()
  expect(agent.views.conditions()).toEqual([])
})

test("a registration or the leader's request starts a sync, and a read does not", async () => {
  const agent = await agentWorld()
  expect(await agent.outcome('GET /ns/prod/v1/kv/a')).toBe('prod')
  await agent.register('dev')
  for (const name of ['beta', '../x', 'default']) agent.requestSync(name)
  expect(agent.locals.names()).toEqual(['dev', 'beta'])
})

test("each namespace publishes the host's checks, until a reload removes them", async () => {
  const { locals, reload } = await agentWorld(`${serviceIn('dev')}check { name = "disk", ttl = "1m" }`)
  locals.host.local.updateCheck('disk', 'passing', '')
  expect(locals.get('dev')?.checks().get('disk')?.status).toBe('passing')
  await reload(serviceIn('prod'))
  expect(locals.all().map((local) => local.services().size + local.checks().size)).toEqual([0, 0, 1])
})

test('after a change of the default, a saved registration stays, and is named', async () => {
  const dataDir = newDataDir()
  const before = await agentWorld('default_namespace = "dev"', { dataDir })
  await before.register('dev')
  await before.stop()
  const { formerDefault, locals } = await agentWorld('default_namespace = "prod"', { dataDir })
  expect(formerDefault.conditions()).toMatchObject([
    { namespace: 'prod', message: expect.stringContaining('"web" in dev') },
  ])
  expect(locals.get('prod')?.services().size).toBe(0)
})

test('deleted namespaces take no share of the cache', async () => {
  const reviews = Array.from({ length: 15 }, (_, n) => `review-${n}`)
  const agent = await agentWorld(['prod', ...reviews].map(serviceIn).join(''))
  expect(agent.views.cacheShare()).toBe(1 / 4)
  for (const name of reviews) await agent.delete(name)
  expect(agent.views.cacheShare()).toBe(1)
})

test('a missing prod gets its own alert, however many deleted namespaces the host still uses', async () => {
  const reviews = Array.from({ length: 70 }, (_, n) => `review-${n}`)
  const agent = await agentWorld([...reviews, 'prod'].map(serviceIn).join(''))
  for (const name of [...reviews, 'prod']) await agent.delete(name)
  const { body } = reportRequest({ id: 'id', node: 'h' }, mergeConditions(agent.views.conditions()))
  expect(decodeReport(body)[0]?.parts?.map(({ namespace }) => namespace)).toContain('prod')
})

test('the limit on namespaces stops neither a start, a reload nor the clean-up after a wipe', async () => {
  const dataDir = newDataDir()
  for (let n = 0; n < 256; n++) mkdirSync(join(dataDir, `namespaces/r${n}/services`), { recursive: true })
  const agent = await agentWorld(serviceIn('prod'), { dataDir })
  // The folders are empty, so a server's answer would remove them.
  agent.servers.areUp = false
  await agent.reload(serviceIn('beta'))
  agent.requestSync('dev')
  expect(agent.locals.names().slice(-2)).toEqual(['beta', 'dev'])
  await agent.register('dev')
  await expect(agent.register('more')).rejects.toThrow('deregister those of deleted namespaces')
})

test("a listener's namespace is served without servers and reported when missing, but gets no node", async () => {
  const agent = await agentWorld('namespace_listeners = [{ namespace = "new", http = "127.0.0.1:8510" }]')
  const afterReview = async () => {
    agent.clock.advance(5_000)
    await settle()
    return [agent.views.conditions().length, await agent.outcome('GET /ns/new/v1/kv/a'), agent.locals.names()]
  }
  agent.servers.areUp = false
  expect(await afterReview()).toEqual([0, 'new', []])
  agent.servers.areUp = true
  expect(await afterReview()).toEqual([1, 'namespace.unknown', []])
  agent.servers.names.add('new')
  expect(await afterReview()).toEqual([0, 'new', []])
})
