import { expect, test } from 'vitest'
import { Telemetry } from '../../src/agent/telemetry/telemetry.ts'
import { createAgentApi, joinApis, measured } from '../../src/api/index.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import { metricTable } from '../../src/features/features.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { routes } from '../support/routes.ts'

/** An agent of which only the metrics are there. */
function agentWith(prometheus: boolean) {
  const { api: registry, clock } = registryWorld()
  const telemetry = new Telemetry(
    { clock, wallNowMs: () => Date.UTC(2026, 0, 2, 3, 4, 5), table: metricTable },
    { prefix: 'consul' },
  )
  const parts = { routes, clock, log, telemetry: { prometheus, report: () => telemetry.report() } }
  const agent = createAgentApi(parts as object as Parameters<typeof createAgentApi>[0])
  return { telemetry, api: measured(joinApis({ agent, registry }), { clock, metrics: telemetry }) }
}

test('metrics have the format of Consul', async () => {
  const { api, telemetry } = agentWith(false)
  telemetry.gauge('server.isLeader', () => 1)
  const writes = telemetry.meter('raft.commitTime')
  writes.add(10)
  writes.add(30)
  const { json } = await ask(api, 'GET /v1/agent/metrics')
  const sample = { Name: 'consul.raft.commitTime', Count: 2, Rate: 4, Sum: 40, Min: 10, Max: 30, Mean: 20 }
  expect(json).toEqual({
    Timestamp: '2026-01-02 03:04:05 +0000 UTC',
    Gauges: [{ Name: 'consul.server.isLeader', Value: 1, Labels: {} }],
    Points: [],
    Counters: [],
    Samples: [{ ...sample, Stddev: expect.closeTo(14.14, 2), Labels: {} }],
  })
})

test('requests are measured by endpoint, not by their path', async () => {
  const { api } = agentWith(false)
  await ask(api, 'GET /v1/kv/a')
  await ask(api, 'GET /v1/kv/b/c')
  await ask(api, 'PUT /v1/kv/a?acquire=1')
  await ask(api, 'GET /v1/nonsense')
  const { json } = await ask(api, 'GET /v1/agent/metrics')
  const { Counters, Samples } = json as Record<string, { Name: string; Count: number; Labels: object }[]>
  expect(Samples?.map(({ Count, Labels }) => [Count, Labels])).toEqual([
    [2, { method: 'GET', path: 'v1_kv_' }],
    [1, { method: 'PUT', path: 'v1_kv_' }],
  ])
  expect(Counters?.map(({ Name, Count }) => [Name, Count])).toEqual([
    ['consul.client.rpc', 4],
    ['consul.client.rpc.failed', 1],
  ])
})

test('Prometheus receives its own format if it is enabled', async () => {
  const { api, telemetry } = agentWith(true)
  telemetry.gauge('runtime.sys_bytes', () => 7)
  telemetry.meter('raft.commitTime').add(10)
  const accept = 'application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5,*/*;q=0.1'
  const asked = await ask(api, 'GET /v1/agent/metrics', { accept })
  expect(asked.headers['Content-Type']).toBe('text/plain; version=0.0.4; charset=utf-8')
  const { text } = await ask(api, 'GET /v1/agent/metrics?format=prometheus')
  expect(text.replaceAll(/# HELP.*\n/g, '')).toContain(`# TYPE consul_runtime_sys_bytes gauge
consul_runtime_sys_bytes 7
# TYPE consul_api_http summary
consul_api_http{method="GET",path="v1_agent_metrics",quantile="0.5"} 0
consul_api_http{method="GET",path="v1_agent_metrics",quantile="0.9"} 0
consul_api_http{method="GET",path="v1_agent_metrics",quantile="0.99"} 0
consul_api_http_sum{method="GET",path="v1_agent_metrics"} 0
consul_api_http_count{method="GET",path="v1_agent_metrics"} 1
# TYPE consul_client_rpc counter
consul_client_rpc 0
`)
  expect(text).toContain('consul_raft_commitTime{quantile="0.99"} 10\nconsul_raft_commitTime_sum 10\n')
})

test('without a retention time, Prometheus receives only a comment with the reason', async () => {
  const { api } = agentWith(false)
  const { status, headers, text } = await ask(api, 'GET /v1/agent/metrics?format=prometheus')
  expect({ status, type: headers['Content-Type'] }).toEqual({
    status: 200,
    type: 'text/plain; version=0.0.4; charset=utf-8',
  })
  expect(text).toBe(
    '# Prometheus is not enabled since its retention time is not positive; see telemetry.prometheus_retention_time\n',
  )
})

test('a gauge with labels has one heading, and a sample for each of its values', async () => {
  const { api, telemetry } = agentWith(true)
  telemetry.labelledGauge('peering.healthy', () =>
    ['a', 'b'].map((peer_name, value) => ({ labels: { peer_name }, value })),
  )
  const { text } = await ask(api, 'GET /v1/agent/metrics?format=prometheus')
  expect(text).toContain(`# TYPE consul_peering_healthy gauge
consul_peering_healthy{peer_name="a"} 0
consul_peering_healthy{peer_name="b"} 1
`)
})
