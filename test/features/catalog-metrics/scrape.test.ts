import { expect, test } from 'vitest'
import type { AgentContext } from '../../../src/api/agent-context.ts'
import type { Call } from '../../../src/api/call.ts'
import { QueryString } from '../../../src/api/query-string.ts'
import { openOnServer, scrapesMax } from '../../../src/features/catalog-metrics/on-server.ts'
import type { Authorizer } from '../../../src/ports/access.ts'
import { aNode, aService } from '../../state/builders.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { check, crash, instance, limitTo } from '../history/world.ts'

function server(seriesMax = 1_000) {
  const registry = new LocalRegistry()
  registry.apply(instance('web-1', 'passing'))
  registry.apply(instance('web-2', 'passing', { node: 'n2' }))
  registry.apply(instance('db-1', 'warning'))
  registry.apply(check({ id: 'serfHealth', status: 'critical' }, 'n2'))
  const feature = openOnServer(registry, seriesMax)
  const resign = feature.whileLeader?.(() => () => {})
  const members = () => [
    { name: 'n1', status: 'alive' },
    { name: 'n2', status: 'failed' },
  ]
  const context = { telemetry: { prometheus: false }, membership: { members } } as unknown as AgentContext
  const [[, answer] = []] = feature.agentHandlers?.(context) ?? []
  const scrape = async (authorizer?: Authorizer): Promise<string[]> => {
    const call = {
      query: new QueryString('format=prometheus'),
      request: { headers: {} },
      rights: { authorizer },
    }
    const reply = await answer?.(call as unknown as Call)
    return String(reply?.body)
      .split('\n')
      .filter((line) => /^\w/.test(line))
  }
  return { registry, scrape, resign }
}

test('the leader reports instances, checks and members under the names of consul_exporter', async () => {
  const lines = await server().scrape()
  expect(lines.filter((line) => !/status=.* 0$/.test(line))).toEqual([
    'consul_up 1',
    'consul_raft_leader 1',
    'consul_raft_peers 1',
    'consul_serf_lan_members 2',
    'consul_catalog_services 2',
    'consul_catalog_service_node_healthy{node="n1",service_id="db-1",service_name="db"} 0',
    'consul_catalog_service_node_healthy{node="n1",service_id="web-1",service_name="web"} 1',
    'consul_catalog_service_node_healthy{node="n2",service_id="web-2",service_name="web"} 0',
    'consul_health_node_status{check="serfHealth",node="n2",status="critical"} 1',
    'consul_serf_lan_member_status{member="n1"} 1',
    'consul_serf_lan_member_status{member="n2"} 4',
    'consul_health_service_status{check="db-1:http",node="n1",service_id="db-1",service_name="db",status="warning"} 1',
    'consul_health_service_status{check="web-1:http",node="n1",service_id="web-1",service_name="web",status="passing"} 1',
    'consul_health_service_status{check="web-2:http",node="n2",service_id="web-2",service_name="web",status="passing"} 1',
    'consul_service_checks{check_id="db-1:http",check_name="is it alive",node="n1",service_id="db-1",service_name="db"} 1',
    'consul_service_checks{check_id="web-1:http",check_name="is it alive",node="n1",service_id="web-1",service_name="web"} 1',
    'consul_service_checks{check_id="web-2:http",check_name="is it alive",node="n2",service_id="web-2",service_name="web"} 1',
    'consul_catalog_metrics_omitted 0',
  ])
  expect(lines.filter((line) => line.includes('status="'))).toHaveLength(16)
})

test('a follower reports nothing about the catalog', async () => {
  const { scrape, resign } = server()
  resign?.()
  expect(await scrape()).toEqual([
    'consul_up 1',
    'consul_raft_leader 1',
    'consul_raft_peers 1',
    'consul_catalog_metrics_omitted 0',
  ])
})

test('a token gets only the series of the nodes and services that it may read', async () => {
  const allows = (_resource: string, _access: string, name: string): boolean =>
    name === 'n1' || name === 'web'
  const lines = await server().scrape({ id: 'limited', allows, allowsAllBelow: () => false })
  expect(lines.filter((line) => /n2|db/.test(line))).toEqual([])
  expect(lines).toEqual(
    expect.arrayContaining([
      'consul_catalog_services 1',
      'consul_serf_lan_members 1',
      expect.stringContaining('web-1'),
    ]),
  )
})

test('each service has its state and its counts, also when it is gone', async () => {
  const { registry, scrape } = server()
  registry.apply({ type: 'limit-key-versions', limits: { perKey: 1, bytes: 1_000 } })
  registry.apply(limitTo(1_000_000))
  for (let round = 0; round < 3; round++)
    for (const command of [instance('shop-1', 'passing'), crash('shop-1')]) registry.apply(command)
  const ofServices = async (authorizer?: Authorizer): Promise<string[]> =>
    (await scrape(authorizer)).filter((line) => /^consul_service_(state|\w*instances)/.test(line))
  expect(await ofServices()).toEqual([
    'consul_service_state{service_name="db",state="degraded"} 1',
    'consul_service_state{service_name="web",state="degraded"} 1',
    'consul_service_state{service_name="shop",state="gone"} 1',
    'consul_service_state{service_name="shop",state="flapping"} 1',
    'consul_service_instances{service_name="db"} 1',
    'consul_service_instances{service_name="web"} 2',
    'consul_service_instances{service_name="shop"} 0',
    'consul_service_healthy_instances{service_name="db"} 1',
    'consul_service_healthy_instances{service_name="web"} 1',
    'consul_service_healthy_instances{service_name="shop"} 0',
  ])
  const allows = (resource: string, _access: string, name: string): boolean =>
    resource === 'node' || name === 'web'
  expect(await ofServices({ id: 'one-node', allows, allowsAllBelow: () => false })).toEqual([])
  const ofWeb = await ofServices({ id: 'web', allows, allowsAllBelow: (resource) => resource === 'node' })
  expect(ofWeb).toEqual(Array(3).fill(expect.stringContaining('"web"')))
})

test('a tag stays text, and appears once', async () => {
  const { registry, scrape } = server()
  const service = aService({ tags: ['a"} 1\n\\\t', 'a"} 1\n\\\t'] })
  registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks: [] })
  expect((await scrape()).filter((line) => line.startsWith('consul_service_tag'))).toEqual([
    'consul_service_tag{node="host-1",service_id="web-1",tag="a\\"} 1\\n\\\\\t"} 1',
  ])
})

test('a metric that exceeds the limit is left out as a whole, and counted', async () => {
  const lines = await server(20).scrape()
  expect(lines.filter((line) => line.startsWith('consul_health_service_status'))).toEqual([])
  expect(lines.filter((line) => line.startsWith('consul_catalog_service_node_healthy'))).toHaveLength(3)
  expect(lines.at(-1)).toBe('consul_catalog_metrics_omitted 1')
})

test('scrapes beyond the limit are refused until others end', async () => {
  const { scrape } = server()
  const running = Array.from({ length: scrapesMax }, () => scrape())
  await expect(scrape()).rejects.toThrow('8 scrapes are already running')
  await Promise.all(running)
  expect(await scrape()).toContain('consul_up 1')
})
