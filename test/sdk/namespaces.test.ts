import { expect, onTestFinished, test, vi } from 'vitest'
import { ServicePools } from '../../sdk/src/http/pools.ts'
import { Client } from '../../sdk/src/index.ts'
import { RecordedAgent, type Answers } from '../cli/fake-environment.ts'

async function agentWith(answers: Answers): Promise<RecordedAgent> {
  const agent = new RecordedAgent(answers)
  await agent.start()
  onTestFinished(() => agent.stop())
  return agent
}

test('an option replaces the setting, and that replaces the address and the environment', async () => {
  const { address, asked } = await agentWith({})
  vi.stubEnv('CONSUL_NAMESPACE', 'a')
  onTestFinished(() => void vi.unstubAllEnvs())
  const client = new Client({ address: `${address}/ns/b`, namespace: 'c' })
  for (const read of [
    new Client({ address }).kv.get('k'),
    client.kv.get('k'),
    client.kv.get('k', { namespace: 'd' }),
  ])
    await expect(read).rejects.toThrow('not recorded')
  expect(asked).toEqual(['GET /v1/kv/k?ns=a', 'GET /ns/c/v1/kv/k', 'GET /ns/d/v1/kv/k'])
})

test('an agent of Consul serves only default, and its 404 is no missing key', async () => {
  const unknown = [404, 'Invalid URL path: not a recognized HTTP API endpoint'] as const
  const { address } = await agentWith({
    'GET /ns/dev/v1/kv/k': unknown,
    'PUT /ns/dev/v1/txn': unknown,
    'PUT /v1/kv/k?ns=default': [
      400,
      'Invalid query parameter: "ns" - Namespaces are a Consul Enterprise feature',
    ],
    'PUT /v1/kv/k': [200, true],
  })
  const refusal = { status: 400, code: 'namespace.unsupported' }
  await expect(new Client({ address: `${address}/ns/dev` }).kv.get('k')).rejects.toMatchObject(refusal)
  await expect(new Client({ address, namespace: 'dev' }).txn.run([])).rejects.toMatchObject(refusal)
  expect(await new Client({ address, namespace: 'default' }).kv.set('k', 'v')).toBe(true)
})

test('every request of a registration names its namespace', async () => {
  const answers: Answers = {
    'PUT /ns/dev/v1/agent/service/register?replace-existing-checks=true': [200, ''],
    'GET /ns/dev/v1/agent/checks': [200, {}],
    'PUT /ns/dev/v1/agent/service/deregister/w': [200, ''],
  }
  const { address, asked } = await agentWith(answers)
  const client = new Client({ address: `${address}/ns/prod`, onProblem: () => {} })
  const service = { name: 'web', id: 'w', address: '127.0.0.1', port: 80, check: () => {} }
  await (await client.register({ ...service, namespace: 'dev' })).close()
  expect(asked).toContain('PUT /ns/dev/v1/agent/service/deregister/w')
  expect(asked.filter((line) => !line.includes(' /ns/dev/'))).toEqual([])
})

test.each([
  ['web.service.dev.ns.consul', 'ns=dev'],
  ['web.service.dev.ns.east.dc.consul', 'dc=east&ns=dev'],
  ['web.service.ns.consul', 'dc=ns'],
  ['web.service.east.peer.consul', 'peer=east'],
  ['web.service.dev.ns.east.peer.consul', 'ns=dev&peer=east'],
  ['web.service.peer.consul', 'dc=peer'],
])('%s is looked up with %s', async (host, query) => {
  const { address } = await agentWith({ [`GET /v1/health/service/web?${query}`]: [400, 'as expected'] })
  const pools = new ServicePools(new Client({ address, onProblem: () => {} }))
  onTestFinished(() => pools.close())
  await expect(pools.find(host)?.next(new Set())).rejects.toThrow('as expected')
})
