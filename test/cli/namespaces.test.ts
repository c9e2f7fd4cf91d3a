/** How commands name a namespace, at agents of Consul and at one whose default is `dev`. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { jsonReply } from '../../src/api/replies.ts'
import { AgentApi } from '../../src/cli/agent-api.ts'
import { listClusterServices } from '../../src/cli/backup/cluster-services.ts'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { inDefaultNamespace, namespaceVariables } from '../../src/cli/namespaces.ts'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'
import { directoryOf, keyWorld, saying } from './kv/world.ts'

const inDev = { 'X-Proconsul-Namespace': 'dev' }

async function agentWith(answers: Answers, headers = {}) {
  const agent = new RecordedAgent(answers, headers)
  await agent.start()
  onTestFinished(() => agent.stop())
  const run = (line: string, { path = '', CONSUL_NAMESPACE = '' } = {}) =>
    runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: agent.address + path, CONSUL_NAMESPACE } })
  return { run, asked: agent.asked, address: agent.address }
}

test.each([
  ['kv put -namespace=a -partition=p k', '', 'b', 'PUT /v1/kv/k?ns=a&partition=p'],
  ['kv put -namespace=a k', '/proxy/ns/b/', 'c', 'PUT /proxy/ns/a/v1/kv/k'],
  ['kv put -namespace= k', '/ns/b', 'b', 'PUT /ns/b/v1/kv/k'],
  ['kv put k', '/ns/b', 'c', 'PUT /ns/b/v1/kv/k?ns=c'],
  ['event -name=e', '', 'b', 'PUT /ns/b/v1/event/fire/e'],
  ['event -name=e', '', '..', 'PUT /ns/%252E%252E/v1/event/fire/e'],
  ['leave', '', 'Stray!', 'PUT /v1/agent/leave?ns=Stray!'],
])('%s, with the path "%s" and CONSUL_NAMESPACE=%s, sends %s', async (line, path, CONSUL_NAMESPACE, sent) => {
  const { run, asked } = await agentWith({})
  await run(line, { path, CONSUL_NAMESPACE })
  expect(asked).toEqual([sent])
})

test('an agent of Consul serves the name default, and its 404 for a prefix is no missing key', async () => {
  const refused = [400, 'Invalid query parameter: "ns" - Namespaces are a Consul Enterprise feature'] as const
  const unknown = [404, 'Invalid URL path: not a recognized HTTP API endpoint'] as const
  const { run } = await agentWith({
    'PUT /v1/kv/k?ns=default': refused,
    'PUT /v1/kv/k?ns=dev': refused,
    'PUT /v1/kv/k': [200, true],
    'GET /v1/kv-changes/p/?ns=default': refused,
    'GET /v1/kv-changes/p/': [200, []],
    'GET /ns/dev/v1/kv/p?recurse': unknown,
    'GET /ns/dev/v1/kv-changes/p/': unknown,
  })
  expect(await run('kv put -namespace=default k')).toMatchObject({ code: 0 })
  expect(await run('kv changes -namespace=default p')).toMatchObject({ code: 0 })
  expect(await run('kv put -namespace=dev k')).toMatchObject(saying(1, 'may run Consul'))
  for (const line of ['kv export p', 'kv changes p'])
    expect(await run(line, { path: '/ns/dev' })).toMatchObject(saying(1, 'does not serve /ns/dev'))
})

test("many keys are not changed in a namespace that only the agent's default chose", async () => {
  const world = await keyWorld({ a: '1' })
  world.intercept = async (_, pass) => {
    const reply = await pass()
    return { ...reply, headers: { ...reply.headers, ...inDev } }
  }
  const files = directoryOf({ a: '2' })
  const lines = ['delete -recurse', 'delete -recurse p', 'import [{"key":"p/b"}]', `sync ${files} p`]
  for (const line of [...lines, `revert -keys=1 p ${world.registry.index}`])
    expect(await world.kv(line), line).toMatchObject(saying(1, 'confirm it with -namespace=dev'))
  expect(world.keys()).toEqual({ a: '1' })
  expect(JSON.parse((await world.kv(`diff -format=json ${files} p`)).stdout)).toMatchObject({
    Namespace: 'dev',
    ExitCode: 2,
  })
})

test("a gateway's own JSON in place of the namespaces stops no command", async () => {
  const world = await keyWorld()
  world.intercept = ({ path }) => jsonReply(path.endsWith('/namespaces') ? { code: 404 } : [])
  const environment = { CONSUL_HTTP_ADDR: world.address }
  expect(await runWith(['health', 'services'], { environment })).toMatchObject({ code: 0 })
  expect(await listClusterServices(new AgentApi({ flags: {}, environment, errorPrefix: '' }))).toEqual([])
})

test('a file that names another namespace is refused', async () => {
  const world = await keyWorld()
  const entries =
    '[{"key":"p/a","value":"","namespace":"default"},{"Key":"p/b","Value":"","Namespace":"beta"}]'
  const file = join(directoryOf({ entries }), 'entries')
  for (const line of [`import @${file}`, `sync @${file} p`])
    expect(await world.kv(line)).toMatchObject(saying(1, 'names the namespace "beta"'))
  expect(world.keys()).toEqual({})
})

test.each([
  'exec uptime',
  'connect proxy -service=a',
  'connect envoy -gateway=mesh -register',
  'connect grpc-bootstrap',
])('%s is refused outside default before it writes', async (line) => {
  const { run, asked } = await agentWith({ 'GET /v1/agent/checks': [200, {}] }, inDev)
  expect(await run(line)).toMatchObject(saying(1, 'default_namespace is "dev"'))
  expect(await run(line, { CONSUL_NAMESPACE: 'beta' })).toMatchObject(saying(1, '-namespace=default'))
  expect(asked).toEqual(['GET /v1/agent/checks'])
})

test("the agent's default is passed on neither to programs nor to work for the whole cluster", async () => {
  const { address } = await agentWith({}, inDev)
  const api = new AgentApi({ flags: { 'http-addr': address }, environment: {}, errorPrefix: '' })
  expect((await inDefaultNamespace(api)).namedNamespace).toBe('default')
  const environment: CliEnvironment['environment'] = { CONSUL_HTTP_ADDR: 's1:8500/ns/dev' }
  expect(namespaceVariables(api, { environment })).toEqual({})
  expect(namespaceVariables(api.withNamespace('beta'), { environment })).toEqual({
    CONSUL_NAMESPACE: 'beta',
    CONSUL_HTTP_ADDR: 's1:8500/ns/beta',
  })
})

test.each(['maint -enable -node=n', 'notifications silence -node=n -ttl=1h -reason=r'])(
  '%s says that it covers one namespace',
  async (line) => {
    const { run } = await agentWith(
      { 'PUT /v1/catalog/override': [200, true], 'PUT /v1/health/silence': [200, true] },
      inDev,
    )
    expect(await run(line)).toMatchObject(saying(0, 'only in namespace dev'))
  },
)

test('maint shows the drain of the whole host, and the namespace in which to end each drain', async () => {
  const record = { Node: 'n', ServiceID: '', Maintenance: 'load test', HostMaintenance: 'kernel' }
  const { run } = await agentWith(
    {
      'GET /v1/agent/self': [200, { Config: { NodeName: 'n' } }],
      'GET /v1/agent/checks': [200, {}],
      'GET /v1/catalog/overrides?stale&node=n': [200, [record]],
      'PUT /v1/agent/maintenance?enable=false': [200, ''],
    },
    inDev,
  )
  const both = /load test.*-namespace=dev -node=n.*kernel.*-namespace=default -node=n/s
  expect((await run('maint')).stdout).toMatch(both)
  expect((await run('maint -disable')).stderr).toMatch(both)
})

test('ending the drain of a host names the namespaces that still drain it', async () => {
  const drain = { Node: 'n', ServiceID: '', Maintenance: 'load test' }
  const { run } = await agentWith({
    'DELETE /v1/catalog/override?node=n&part=maintenance': [200, true],
    'GET /v1/health/node/n?registered': [200, []],
    'GET /v1/namespaces?stale': [200, ['default', 'dev', 'prod', 'test'].map((Name) => ({ Name }))],
    'GET /v1/catalog/overrides?ns=dev&node=n': [200, [drain]],
    'GET /v1/catalog/overrides?ns=prod&node=n': [200, [{ ...drain, ServiceID: 'web' }]],
  })
  const { code, stderr } = await run('maint -node=n -disable')
  expect(code).toBe(0)
  expect(stderr.trim().split('\n')).toEqual([
    '"n" is still drained in namespace dev: load test. To end it, run: proconsul maint -disable -namespace=dev -node=n',
    expect.stringContaining('may still be drained in namespace test'),
  ])
})

test('a service is registered and deregistered in the namespace that its file names', async () => {
  const [add, remove] = [
    'PUT /v1/agent/service/register?ns=dev',
    'PUT /v1/agent/service/deregister/web?ns=dev',
  ]
  const { run, asked } = await agentWith({ [add]: [200, ''], [remove]: [200, ''] })
  const file = join(directoryOf({ 'web.hcl': 'service {\nname = "web"\nnamespace = "dev"\n}' }), 'web.hcl')
  expect(await run(`services register -namespace=prod ${file}`)).toMatchObject(saying(1, 'names "prod"'))
  expect((await run(`services register ${file}`)).stdout).toBe('Registered service in namespace dev: web\n')
  await run(`services deregister ${file}`)
  expect(asked).toEqual([`${add} {"name":"web"}`, remove])
})

test.each([
  ['namespace create', 'Missing -name'],
  ['namespace create -name=a -max-bytes=lots', 'Invalid size "lots"'],
  ['namespace create -name=a -format=xml', 'Invalid -format'],
  ['namespace create -name=a b -max-bytes=1', 'Flags must come before'],
  ['namespace delete a -force', 'Flags must come before'],
  ['namespace delete ../kv/a', 'Invalid namespace'],
  ['namespace write -', 'Failed to decode the namespace in standard input'],
  ['kv sync -source-namespace=a kv:p p', 'also name the target'],
  ['kv sync -source-namespace= -namespace=a kv:p q', 'Invalid namespace ""'],
  ['kv sync -source-namespace=a -namespace=a kv:p p', 'overlap'],
  ['kv sync -source-namespace=a ./p p', 'needs a source such as'],
])('%s is refused without a request', async (line, text) => {
  const { run, asked } = await agentWith({})
  expect(await run(line)).toMatchObject(saying(1, text))
  expect(asked).toEqual([])
})
