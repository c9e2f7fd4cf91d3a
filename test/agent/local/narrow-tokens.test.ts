/** What reaches the catalog when the agent's token reads no services, or is missing. */
import { describe, expect, test } from 'vitest'
import { withToken } from '../../../src/api/with-token.ts'
import type { ApiRequest } from '../../../src/ports/request.ts'
import { aNode } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { registryWorld } from '../../support/api-world.ts'
import { aCheck, aDefinition, aService, aWorld, ttl } from './builders.ts'
import { aDataDir, started } from './lifecycle.ts'

const ofNode = 'node "web-1" { policy = "write" }'
const ofWeb = 'service "web" { policy = "write" }'
const beat = (id: string) => aDefinition(ttl(30_000), { id, serviceId: 'web', status: 'passing' })

/** An agent with the passing service `web`. */
async function aHost(ofAgent: string) {
  const control = tokens({ agent: ofAgent, web: ofWeb, operator: ofNode })
  const { registry, api } = registryWorld({}, control.access)
  const requests: ApiRequest[] = []
  const catalog = withToken(
    (request: ApiRequest) => (requests.push(request), api(request)),
    () => 'agent',
  )
  const dataDir = await aDataDir()
  const start = async () => (await started(aWorld(dataDir, { catalog }))).agent
  const agent = await start()
  await agent.registerService(aService('web'), [beat('a'), beat('b')], false, 'web')
  const setRules = (token: string, rules?: string): void => {
    control.set(token, rules)
    // In a cluster, a change of a token is a log entry.
    registry.apply({ type: 'set-metadata', key: 'cluster-id', value: String(registry.index) })
  }
  const statusOf = (id: string) => registry.state.catalog.check('web-1', id)?.status
  return { agent, start, registry, requests, setRules, statusOf }
}

describe.each([
  ['reads services', `${ofNode} service_prefix "" { policy = "read" }`],
  ['reads none', ofNode],
])("if a service's token is deleted, and that of the agent %s", (_, ofAgent) => {
  async function withDeletedToken() {
    const host = await aHost(ofAgent)
    host.setRules('web')
    await host.agent.syncAll()
    return host
  }

  test('results arrive, also beside a check that the catalog lacks', async () => {
    const { agent, statusOf } = await withDeletedToken()
    await agent.registerCheck({ ...beat('new'), status: 'critical' }, 'web')
    for (const status of ['critical', 'passing', 'critical'] as const) {
      agent.updateCheck('b', status, '')
      await agent.settled()
      expect(['a', 'b', 'new'].map(statusOf)).toEqual(['passing', status, undefined])
    }
  })

  test('maintenance starts and ends', async () => {
    const { agent, statusOf } = await withDeletedToken()
    for (const reason of ['first', undefined, 'second']) {
      await agent.setMaintenance('web', reason)
      expect(statusOf('_service_maintenance:web')).toBe(reason && 'critical')
    }
  })

  test('a failed host returns with masked checks', async () => {
    const { agent, start, registry, statusOf } = await withDeletedToken()
    await agent.stop()
    const checks = [aCheck('serfHealth', { status: 'critical' })]
    registry.apply({
      type: 'register',
      node: aNode({ name: 'web-1' }),
      skipNodeUpdate: true,
      service: undefined,
      checks,
    })
    await start()
    expect(['a', 'b'].map(statusOf)).toEqual(['critical', 'critical'])
  })

  test('a refused service costs other changes nothing, and later arrives with its check', async () => {
    const { agent, requests, setRules, statusOf } = await withDeletedToken()
    const register = (token: string) =>
      agent.registerService(aService('web-2', { name: 'web' }), [aDefinition(ttl(30_000))], false, token)
    await register('web')
    requests.length = 0
    await agent.setMaintenance(undefined, 'repair')
    expect([requests.length, agent.denials().has('service web-2')]).toEqual([1, true])
    setRules('renewed', ofWeb)
    await register('renewed')
    expect(statusOf('service:web-2')).toBe('critical')
  })

  test('a removal takes the service together with its checks', async () => {
    const { agent, requests, statusOf } = await withDeletedToken()
    requests.length = 0
    await agent.deregisterService('web')
    expect([requests.length, statusOf('a')]).toEqual([1, undefined])
  })
})

test.each([
  ['is valid', ofNode, false],
  ['has no rights', '', true],
  ['is deleted', undefined, true],
])("node maintenance starts and ends if the agent's token %s", async (_, rules, needsCaller) => {
  const { agent, requests, setRules, statusOf } = await aHost(ofNode)
  setRules('agent', rules)
  await agent.registerCheck(aDefinition(ttl(30_000), { id: 'disk' }))
  await agent.syncAll()
  // As after a restart, which forgets the caller's token.
  await agent.setMaintenance(undefined, 'repair')
  for (const reason of ['repair', undefined, 'again']) {
    await agent.setMaintenance(undefined, reason, 'operator')
    expect(statusOf('_node_maintenance')).toBe(reason && 'critical')
  }
  const borrowed = requests.filter(({ headers }) => headers['x-consul-token'] === 'operator')
  expect(borrowed.map(({ body }) => body.includes('disk'))).toEqual(needsCaller ? [false, false, false] : [])
  expect(agent.tokens.saved('check', '_node_maintenance')).toBeUndefined()
})

test.each([
  ['has no rights', ''],
  ['is deleted', undefined],
])(
  "node maintenance ends after a restart and a failed attempt, if the agent's token %s",
  async (_, rules) => {
    const { agent, start, setRules, statusOf } = await aHost(ofNode)
    await agent.setMaintenance(undefined, 'repair', 'operator')
    await agent.stop()
    const restarted = await start()
    setRules('agent', rules)
    await restarted.syncAll()
    await restarted.setMaintenance(undefined, undefined, 'web')
    expect(statusOf('_node_maintenance')).toBe('critical')
    await restarted.setMaintenance(undefined, undefined, 'operator')
    expect(statusOf('_node_maintenance')).toBeUndefined()
  },
)

test('a hidden failure is sent before a hidden recovery, so that the instance is never healthy', async () => {
  const { agent, requests, setRules } = await aHost(ofNode)
  agent.updateCheck('a', 'critical', '')
  setRules('web')
  await agent.syncAll()
  requests.length = 0
  agent.updateCheck('a', 'passing', '')
  agent.updateCheck('b', 'critical', '')
  await agent.settled()
  const results = requests.filter(({ headers }) => headers['x-consul-token'] === 'agent')
  expect(results.map(({ body }) => body.includes('critical'))).toEqual([true, false])
})
