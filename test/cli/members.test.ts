import { afterAll, beforeAll, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const member = (name: string, tags: object): object => ({
  Name: name,
  Addr: '10.0.0.1',
  Port: 8301,
  Status: 1,
  Tags: { role: 'node', dc: 'dc1', vsn: '2', ...tags },
})
const members = [
  member('ours', { build: '1.22.0:', format: '3' }),
  member('old', { build: '1.8.7:d2adfc8b' }),
]
const agent = new RecordedAgent({ 'GET /v1/agent/members?segment=_all': [200, members] })
beforeAll(() => agent.start())
afterAll(() => agent.stop())

test('-product shows which agents still run Consul, behind the columns that programs read', async () => {
  const { stdout } = await runWith(['members', '-product'], {
    environment: { CONSUL_HTTP_ADDR: agent.address },
  })
  expect(stdout)
    .toBe(`Node  Address        Status  Type    Build   Protocol  DC   Partition  Segment    Product
old   10.0.0.1:8301  alive   client  1.8.7   2         dc1  default    <default>  consul
ours  10.0.0.1:8301  alive   client  1.22.0  2         dc1  default    <default>  proconsul
`)
})
