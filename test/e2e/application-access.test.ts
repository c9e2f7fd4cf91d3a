/** `acl grant` and `acl denials` with real agents, as the guide to access control begins. */
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const management = '11111111-2222-3333-4444-555555555555'
const tokens = `tokens { initial_management = "${management}" agent = "${management}" }`
const flags = [`-hcl=acl { enabled = true default_policy = "deny" token_ttl = "1s" ${tokens} }`]
const cluster = new TestCluster(await claimNet(), flags)
const client = cluster.client(4, 'web-1', flags)

beforeAll(async () => {
  await Promise.all([...cluster.servers, client].map((agent) => agent.start()))
  await eventually('all agents are in the catalog', async () => {
    return (
      (JSON.parse((await ask(client, management, 'GET /v1/catalog/nodes')).text) as unknown[]).length === 4
    )
  })
})
beforeEach(() => onTestFailed(() => console.log(cluster.output())))
afterAll(() => cluster.stop())

async function ask({ host }: AgentProcess, token: string, line: string, json?: object) {
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const api = new ApiClient({ address: `${host}:8500`, token })
  const { status, body } = await api.request(method, path, {
    query,
    ...(json && { body: JSON.stringify(json) }),
  })
  return { status, text: body.toString() }
}

async function proconsul(line: string, token = management): Promise<string> {
  const environment = { CONSUL_HTTP_ADDR: `${client.host}:8500`, CONSUL_HTTP_TOKEN: token }
  const { code, stdout, stderr } = await run(line.split(' '), environment)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout.trim()
}

interface Denial {
  readonly Segment: string
  readonly Hosts: readonly string[]
  readonly Command: string
}

test.each([
  ['shop', 'default', 'dev'],
  ['OrderService', 'dev', 'default'],
])(
  'after one grant, %s registers, discovers, reads and locks in %s, and not in %s',
  async (Name, ns, other) => {
    await ask(client, management, 'PUT /v1/namespace', { Name: 'dev' })
    const token = await proconsul(`acl grant ${Name} -namespace=${ns} -lock=locks/${Name}/ -out=-`)
    const statusOf = async (line: string, json?: object) => (await ask(client, token, line, json)).status
    await eventually(
      'it registers',
      async () => (await statusOf(`PUT /v1/agent/service/register?ns=${ns}`, { Name })) === 200,
    )
    await eventually('it is discovered', async () => {
      return (await ask(client, token, `GET /v1/health/service/${Name}?ns=${ns}`)).text.includes('web-1')
    })
    expect(await proconsul(`lock -namespace=${ns} locks/${Name}/report echo locked`, token)).toBe('locked')
    expect([
      await statusOf(`GET /v1/kv/config/${Name}/a?ns=${ns}`),
      await statusOf(`GET /v1/kv/config/${Name}-admin/a?ns=${ns}`),
      await statusOf(`GET /v1/kv/config/${Name}/a?ns=${other}`),
      await statusOf(`PUT /v1/agent/service/register?ns=${other}`, { Name }),
    ]).toEqual([404, 403, 403, 403])
  },
)

test('each denial is listed once with its host, and its command repairs it', async () => {
  const token = await proconsul('acl grant cart -out=-')
  const leader = await cluster.leader()
  const follower = cluster.servers.find((each) => each !== leader) as AgentProcess
  for (const Service of ['cached', 'by-dns', 'Server-DNS'])
    await ask(client, management, 'PUT /v1/catalog/register', {
      Node: 'db',
      Address: '10.0.0.1',
      Service: { Service },
    })
  const isOk = (agent: AgentProcess, line: string, json?: object) => async () =>
    (await ask(agent, token, line, json)).status === 200
  const resolves =
    ({ host }: AgentProcess, name: string) =>
    async () =>
      (await new DnsClient(host).ask({ name: `${name}.consul`, type: 'A' })).answers.length > 0
  const cases: readonly (readonly [name: string, host: AgentProcess, works: () => Promise<boolean>])[] = [
    ['local', client, isOk(client, 'PUT /v1/agent/service/register', { Name: 'local' })],
    ['forwarded', client, isOk(client, 'PUT /v1/kv/forwarded')],
    ['at-follower', follower, isOk(follower, 'PUT /v1/kv/at-follower')],
    ['in-dev', client, isOk(client, 'PUT /v1/kv/in-dev?ns=dev')],
    [
      'cached',
      client,
      async () => (await ask(client, '', 'GET /v1/health/service/cached?stale')).text !== '[]',
    ],
    ['by-dns', client, resolves(client, 'by-dns.service')],
    ['db', follower, resolves(follower, 'db.node')],
    ['Server-DNS', leader, resolves(leader, 'server-dns.service')],
  ]
  for (const [name, , works] of cases) expect(await works(), name).toBe(false)
  const rows = await eventually('all are listed', async () => {
    const all = JSON.parse((await ask(follower, management, 'GET /v1/internal/acl/denials')).text) as Denial[]
    const found = cases.map(([name]) => all.filter(({ Segment }) => Segment === name))
    expect(found).toMatchObject(cases.map(([, host]) => [{ Hosts: [host.name] }]))
    return found.flat()
  })
  for (const { Command } of rows) await proconsul(Command.replace('proconsul ', ''))
  for (const [name, , works] of cases) await eventually(`${name} works`, works)
})

test('the list names a server that is down', async () => {
  const leader = await cluster.leader()
  const down = cluster.servers.find((each) => each !== leader) as AgentProcess
  await down.kill()
  expect(await proconsul(`acl denials -http-addr=${leader.host}:8500`)).toContain(
    `2 of 3 servers answered. The denials of ${down.name} are missing`,
  )
})
