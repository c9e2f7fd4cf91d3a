/** The commands of access control, Consul's and ours, against one agent of ours: they print the same. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { need } from './program.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" default = "${management}" } }`
const agent = new AgentProcess(`${net}.1`, 'n1', ['-dev', `-hcl=${acl}`])

beforeAll(async () => {
  await agent.start()
  const headers = { 'x-consul-token': management }
  await eventually('there are tokens', async () => {
    const { status } = await agent.api.request('GET', '/v1/acl/tokens', { headers })
    return status === 200
  })
})
afterAll(() => agent.kill())

const rules = 'key_prefix "shop/" { policy = "write" }'

/** In this order: later lines see what earlier ones wrote. `WHO` is another word for each of the two programs. */
const lines: readonly (readonly string[])[] = [
  ['acl', 'policy', 'create', '-name=shop-WHO', '-description=d', `-rules=${rules}`],
  ['acl', 'policy', 'create', '-name=shop-WHO'],
  ['acl', 'policy', 'create'],
  ['acl', 'policy', 'read', '-name=shop-WHO'],
  ['acl', 'policy', 'read', '-name=shop-WHO', '-format=json'],
  ['acl', 'policy', 'read', '-name=absent'],
  ['acl', 'policy', 'update', '-name=shop-WHO', '-description=e'],
  ['acl', 'policy', 'list', '-format=json'],
  ['acl', 'role', 'create', '-name=team-WHO', '-policy-name=shop-WHO', '-service-identity=web:dc1'],
  ['acl', 'role', 'create', '-name=team-WHO'],
  ['acl', 'role', 'read', '-name=team-WHO'],
  ['acl', 'role', 'read', '-name=team-WHO', '-format=json'],
  ['acl', 'role', 'update', '-name=team-WHO', '-node-identity=n1:dc1'],
  ['acl', 'token', 'create', '-description=WHO', '-policy-name=shop-WHO', '-role-name=team-WHO'],
  ['acl', 'token', 'create', '-service-identity=web', '-format=json'],
  ['acl', 'token', 'create', '-policy-name=absent'],
  ['acl', 'token', 'read', '-self'],
  ['acl', 'token', 'read', '-id=anonymous'],
  ['acl', 'token', 'update', '-id=anonymous', '-policy-name=shop-WHO', '-description=Anonymous Token'],
  ['acl', 'token', 'delete', '-id=anonymous'],
  ['acl', 'set-agent-token', 'default', management],
  ['acl', 'set-agent-token', 'nope', management],
  ['acl', 'bootstrap'],
  ['acl', 'auth-method', 'list'],
  ['acl', 'auth-method', 'read', '-name=absent'],
  ['acl', 'binding-rule', 'list'],
  ['acl', 'binding-rule', 'create', '-method=absent', '-bind-type=service', '-bind-name=web'],
  ['acl', 'role', 'delete', '-name=team-WHO'],
  ['acl', 'policy', 'delete', '-name=shop-WHO'],
  ['acl', 'policy', 'delete', '-name=absent'],
  ['login', '-method=absent', '-bearer-token-file=/dev/null', '-token-sink-file=/dev/null'],
  ['logout'],
]

/** Without what is random, and without empty cells at the ends of lines. */
const plain = ({ code, stdout }: Outcome) => ({
  code,
  stdout: stdout
    .replaceAll('them', 'ours')
    .replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'UUID')
    .replace(/\d{4}-\d\d-\d\d[T ][\d:.]+(Z| \+0000 UTC)/g, 'TIME')
    .replace(/(?<="Hash": "|Hash: +)[\w+/=]+/g, 'HASH')
    .replace(/(?<=Index": )\d+/g, 'N')
    .replace(/ +$/gm, ''),
})

/** JSON may have its members in another order, and without those that are null. */
const parsed = (outcome: Outcome) => ({
  code: outcome.code,
  json: JSON.parse(
    plain(outcome).stdout.replace(/: N\b/g, ': 1'),
    (_, value: unknown) => value ?? undefined,
  ) as unknown,
})

test.each(lines.map((line) => ({ line, name: line.join(' ') })))('$name', async ({ line }) => {
  onTestFailed(() => console.log(agent.output))
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: management }
  const as = (who: string): string[] => line.map((word) => word.replaceAll('WHO', who))
  const [theirs, ours] = await Promise.all([
    run(as('them'), environment, need('consul')),
    run(as('ours'), environment),
  ])
  const compared = line.includes('-format=json') ? parsed : plain
  expect(compared(ours)).toEqual(compared(theirs))
  expect(ours.stderr === '').toBe(theirs.stderr === '')
})

test('acl role update changes the role that its ID names', async () => {
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: management }
  const role = (...args: string[]) => run(['acl', 'role', ...args, '-format=json'], environment)
  const { ID } = JSON.parse((await role('create', '-name=old', '-service-identity=web')).stdout)
  const { stdout, stderr } = await role('update', `-id=${ID}`, '-name=new')
  expect(stderr).toBe('')
  expect(JSON.parse(stdout)).toMatchObject({ ID, Name: 'new', ServiceIdentities: [{ ServiceName: 'web' }] })
})
