import { afterAll, beforeAll, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const counts = (services: number, instances: number, proxies: number, nodes: number): object => ({
  Services: services,
  ServiceInstances: instances + proxies,
  ConnectServiceInstances: { 'connect-native': 0, 'terminating-gateway': proxies },
  BillableServiceInstances: instances,
  Nodes: nodes,
})
const agent = new RecordedAgent({
  'GET /v1/operator/usage': [200, { Usage: { dc1: counts(2, 3, 1, 1) } }],
  'GET /v1/operator/usage?global': [200, { Usage: { dc2: counts(1, 1, 0, 2), dc1: counts(2, 3, 1, 1) } }],
})
beforeAll(() => agent.start())
afterAll(() => agent.stop())

const run = (...flags: string[]) =>
  runWith(['operator', 'usage', 'instances', ...flags], { environment: { CONSUL_HTTP_ADDR: agent.address } })

test('the tables are those of Consul', async () => {
  expect((await run()).stdout).toBe(`Billable Service Instances Total: 3
dc1 Billable Service Instances: 3

Billable Services
Services      Service instances
2             3


Nodes
Datacenter      Count
dc1             1

Total           1


Connect Services
Type                     Service instances
connect-native           0
terminating-gateway      1
`)
})

test('with several datacenters there are totals', async () => {
  expect((await run('-all-datacenters', '-billable')).stdout).toBe(`Billable Service Instances Total: 4
dc1 Billable Service Instances: 3
dc2 Billable Service Instances: 1

Billable Services
Datacenter      Services      Service instances
dc1             2             3
dc2             1             1

Total           3             4


Nodes
Datacenter      Count
dc1             1
dc2             2

Total           3


`)
  expect((await run('-all-datacenters', '-connect')).stdout).toBe(`Connect Services
Datacenter      Type                     Service instances
dc1             connect-native           0
dc1             terminating-gateway      1
dc2             connect-native           0
dc2             terminating-gateway      0

Total                                    1
`)
})

test('one or the other', async () => {
  expect(await run('-billable', '-connect')).toMatchObject({
    code: 1,
    stderr: 'Cannot specify both -billable and -connect flags\n',
  })
})
