import { expect, test } from 'vitest'
import { textReply } from '../../../src/api/replies.ts'
import { agentWorld, EmptyServer } from './world.ts'

const inDev = 'service { name = "web", namespace = "dev", check { ttl = "1m" } }'

test.each([
  ['beta', 'up', '', 'namespace.unsupported'],
  ['stray', 'up', '', 'default'],
  ['stray', 'up', inDev, 'default'],
  ['dev', 'down', inDev, 'namespace.unsupported'],
  ['beta', 'down', inDev, 'namespace.unsupported'],
  ['default', 'down', inDev, 'default'],
  ['No_Name', 'down', inDev, 'default'],
  ['stray', 'down', '', 'default'],
])('node maintenance that names %s, with servers %s and %j: %s', async (name, servers, hcl, expected) => {
  const agent = await agentWorld(hcl)
  agent.servers.areUp = servers === 'up'
  expect(await agent.outcome(`PUT /v1/agent/maintenance?enable=true&ns=${name}`)).toBe(expected)
})

test.each([
  ['GET services', 'raft.no-leader'],
  ['GET checks', 'raft.no-leader'],
  ['GET health/service/name/shop', 'raft.no-leader'],
  ['PUT check/pass/service:shop', 'raft.no-leader'],
  ['PUT service/deregister/shop', 'raft.no-leader'],
  ['PUT service/register', 'raft.no-leader'],
  ['GET service/web', 'dev without its store'],
  ['PUT check/pass/service:web', 'dev without its store'],
])('an empty server answers %s with %s, or waits for the store', async (route, expected) => {
  const server = new EmptyServer()
  const agent = await agentWorld(inDev, { server })
  const line = route.replace(' ', ' /ns/dev/v1/agent/')
  expect(await agent.outcome(line)).toBe(expected)
  // It has a leader, but awaits `bootstrap_snapshot`.
  server.readBarrier = async () => {}
  expect(await agent.outcome(line)).toBe(expected)
  server.readBarrier = async () => server.receive('dev')
  expect(await agent.outcome(line)).toBe(expected === 'raft.no-leader' ? 'dev' : expected)
})

test.each([true, false])(
  'a server lists its own services where the cluster can have none: %s',
  async (isDeleted) => {
    const server = Object.assign(new EmptyServer(), { hasClusterServices: isDeleted })
    const agent = await agentWorld(inDev, { server })
    if (isDeleted) await agent.delete('dev')
    expect(await agent.outcome('GET /ns/dev/v1/agent/services')).toBe('dev without its store')
  },
)

test.each([
  ['GET /ns/dev/v1/kv/a', 'dev', 'namespace.unknown'],
  ['PUT /ns/dev/v1/agent/service/register', 'dev', 'namespace.unknown'],
  ['PUT /ns/dev/v1/agent/service/deregister/web', 'dev', 'dev'],
  ['GET /ns/prod/v1/kv/a', 'raft.no-leader', 'prod'],
  ['GET /ns/far/v1/kv/a?dc=west', 'uncached', 'uncached'],
])('%s gives %s without servers, and %s once dev is deleted', async (line, without, deleted) => {
  const agent = await agentWorld(inDev)
  agent.servers.areUp = false
  expect(await agent.outcome(line)).toBe(without)
  agent.servers.areUp = true
  await agent.delete('dev')
  expect(await agent.outcome(line)).toBe(deleted)
})

test('a first registration notices that a namespace which was only read is gone', async () => {
  const agent = await agentWorld()
  await agent.outcome('GET /ns/dev/v1/kv/a')
  agent.servers.names.delete('dev')
  expect(await agent.outcome('PUT /ns/dev/v1/agent/service/register')).toBe('namespace.unknown')
})

test.each([
  ['PUT /v1/agent/check/pass/disk', 'default'],
  ['PUT /v1/agent/check/pass/other', 'dev'],
  ['PUT /v1/agent/check/deregister/disk', 'dev'],
  ['PUT /ns/prod/v1/agent/check/pass/disk', 'prod'],
])("with a host's check on a dev host, %s goes to %s", async (line, expected) => {
  const agent = await agentWorld('default_namespace = "dev"\ncheck { name = "disk", ttl = "1m" }')
  expect(await agent.outcome(line)).toBe(expected)
})

test('an unknown name allocates nothing, and is logged once a minute', async () => {
  const agent = await agentWorld()
  for (const waitMs of [0, 59_000, 1_000]) {
    agent.clock.advance(waitMs)
    await agent.outcome('GET /ns/typo/v1/kv/a')
  }
  expect([agent.views.size, agent.warnings]).toMatchObject([
    0,
    [{ namespace: 'typo' }, { namespace: 'typo' }],
  ])
})

test("a session does not make the agent join where an external node has the agent's name", async () => {
  const reply = textReply(500, "apply failed: Missing check 'serfHealth' registration")
  const agent = await agentWorld(inDev, { reply })
  expect(await agent.outcome('PUT /ns/prod/v1/session/create')).toBe('api.bad-request')
  expect(agent.locals.names()).toEqual(['dev'])
})
