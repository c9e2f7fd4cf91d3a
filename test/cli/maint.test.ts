/** What commands say when they cannot steer another node, or meet an agent of Consul. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const agent = new RecordedAgent({
  'GET /v1/health/node/nope?dc=dc2&consistent': [200, []],
  'GET /v1/catalog/node/nope?dc=dc2': [200, null],
  'DELETE /v1/catalog/override?node=10.1.0.7&service-id=a&part=maintenance': [200, 'false'],
  'GET /v1/health/node/10.1.0.7?registered': [200, [{ CheckID: '_service_maintenance:a' }]],
  'PUT /v1/catalog/override': [404, 'Invalid URL path: not a recognized HTTP API endpoint'],
  'PUT /v1/kv/a?flags=expire-needs-proconsul-0.4.0&flags=0&expire=1m': [
    500,
    'parsing "expire-needs-proconsul-0.4.0"',
  ],
})
beforeAll(() => agent.start())
afterAll(() => agent.stop())

test.each([
  ['maint -enable -datacenter=dc2', '-datacenter may only be provided with -node'],
  ['maint -node=nope -datacenter=dc2', 'Unknown node "nope"'],
  ['maint -node=10.1.0.7 -service=a -disable', `run 'proconsul maint -disable -service=a' on a server`],
  ['maint -node=web -enable', 'may run Consul'],
  ['kv put -expire=1m a b', 'may run Consul'],
])('%s fails with the reason', async (line, reason) => {
  const outcome = await runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: agent.address } })
  expect(outcome).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(reason) })
})
