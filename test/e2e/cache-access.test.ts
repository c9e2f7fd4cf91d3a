/** No token reads from the cache what a server would refuse it, beyond what `token_ttl` and `down_policy` allow. */
import { hash } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-cache-access-'))
const secretOf = (number: number): string => `${number}`.repeat(8) + '-2222-4333-8444-555555555555'
const [management, reader, revoked, narrowed, expiring, unused, unknown] = [1, 2, 3, 4, 5, 6, 7].map(
  secretOf,
) as [string, string, string, string, string, string, string]
const acl = (more: string): string => `-hcl=acl { enabled = true default_policy = "deny" ${more} }`
const server = new AgentProcess(`${net}.1`, 'server', [
  '-dev',
  acl(`tokens { initial_management = "${management}" }`),
])
const downPolicies = ['extend-cache', 'async-cache', 'allow', 'deny']
const clients = downPolicies.map(
  (policy, at) =>
    new AgentProcess(`${net}.${at + 2}`, policy, [
      `-data-dir=${join(folder, policy)}`,
      `-retry-join=${server.host}`,
      '-hcl=performance { rpc_hold_timeout = "1s" }',
      acl(`token_ttl = "2s" down_policy = "${policy}" tokens { dns = "${reader}" agent = "${management}" }`),
    ]),
)
const [extending, , , denying] = clients as [AgentProcess, AgentProcess, AgentProcess, AgentProcess]
const admin = new ApiClient({ address: `${server.host}:8500`, token: management })

async function write(
  method: string,
  path: string,
  body: object = {},
): Promise<{ ID: string; AccessorID: string }> {
  const reply = await admin.request(method, path, { body: JSON.stringify(body) })
  expect(reply.status, `${path}: ${reply.body.toString()}`).toBe(200)
  return JSON.parse(reply.body.toString()) as { ID: string; AccessorID: string }
}

/** The nodes of `web`, or the status of an error. */
async function read(agent: AgentProcess, token: string, more = ''): Promise<string> {
  const api = new ApiClient({ address: `${agent.host}:8500`, token })
  const { status, body, headers } = await api.request('GET', '/v1/health/service/web', {
    query: `cached${more}`,
  })
  if (status !== 200) return String(status)
  const nodes = (JSON.parse(body.toString()) as { Node: { Node: string } }[]).map(({ Node }) => Node.Node)
  return nodes.join() + (headers['x-consul-results-filtered-by-acls'] ? ' filtered' : '')
}

const readAll = (token: string): Promise<string[]> =>
  Promise.all(clients.map((client) => read(client, token)))
const everywhere = (answer: string): string[] => clients.map(() => answer)
const untilAll = (token: string, answers: readonly string[]): Promise<unknown> =>
  eventually(`the agents answer ${answers.join(' | ')}`, async () => {
    expect(await readAll(token)).toEqual(answers)
    return true
  })

async function resolve({ host }: AgentProcess): Promise<number | string> {
  const { code, answers } = await new DnsClient(host).ask({ name: 'web.service.consul', type: 'A' })
  return code === 0 ? answers.length : `code ${code}`
}

const saved = ({ dataDir }: AgentProcess): string =>
  existsSync(join(dataDir, 'cache.jsonl')) ? readFileSync(join(dataDir, 'cache.jsonl'), 'utf8') : ''
const isSaved = (agent: AgentProcess, secret: string): boolean =>
  saved(agent).includes(hash('sha256', secret, 'base64'))

const rules = (node: string): string =>
  `service "web" { policy = "read" } node_prefix "${node}" { policy = "read" }`
const ids = { narrowedPolicy: '', revokedToken: '' }

beforeAll(async () => {
  await server.start()
  await eventually(
    'the server has its token',
    async () => (await admin.request('GET', '/v1/acl/tokens')).status === 200,
  )
  for (const [at, Node] of ['a', 'b'].entries()) {
    await write('PUT', '/v1/catalog/register', {
      Node,
      Address: `10.0.0.${at + 1}`,
      Service: { Service: 'web' },
    })
  }
  await write('PUT', '/v1/acl/policy', { Name: 'web', Rules: rules('') })
  ids.narrowedPolicy = (await write('PUT', '/v1/acl/policy', { Name: 'narrowed', Rules: rules('') })).ID
  const token = (SecretID: string, Name: string) =>
    write('PUT', '/v1/acl/token', { SecretID, Policies: [{ Name }] })
  await Promise.all([token(reader, 'web'), token(unused, 'web'), token(narrowed, 'narrowed')])
  ids.revokedToken = (await token(revoked, 'web')).AccessorID
  await Promise.all(clients.map((client) => client.start()))
  await untilAll(reader, everywhere('a,b'))
})
afterAll(async () => {
  await Promise.all([server, ...clients].map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})
beforeEach(() =>
  onTestFailed(() => console.log([server, ...clients].map(({ output }) => output).join('\n---\n'))),
)

test('what one token has read is not there for others', async () => {
  expect(await readAll('')).toEqual(everywhere(''))
  expect(await readAll(unknown)).toEqual(everywhere('403'))
  expect(await Promise.all(clients.map(resolve))).toEqual([2, 2, 2, 2])
})

test('a changed policy changes what its token reads', async () => {
  expect(await readAll(narrowed)).toEqual(everywhere('a,b'))
  await write('PUT', `/v1/acl/policy/${ids.narrowedPolicy}`, { Name: 'narrowed', Rules: rules('a') })
  await untilAll(narrowed, everywhere('a filtered'))
})

test('a revoked token loses its watchers, and its entries on disk', async () => {
  expect(await readAll(revoked)).toEqual(everywhere('a,b'))
  await eventually('its entries are on disk', async () => isSaved(extending, revoked))
  const watcher = read(extending, revoked, '&index=100000')
  await write('DELETE', `/v1/acl/token/${ids.revokedToken}`)
  expect(await watcher).toBe('403')
  await untilAll(revoked, everywhere('403'))
  await eventually('its entries have left the disk', async () => !isSaved(extending, revoked))
})

test('without servers, down_policy decides for known tokens, and all others get an error', async () => {
  // Tokens live for at least a minute, so the next test moves the expiry in the file.
  await write('PUT', '/v1/acl/token', {
    SecretID: expiring,
    Policies: [{ Name: 'web' }],
    ExpirationTTL: '1h',
  })
  expect(await readAll(expiring)).toEqual(everywhere('a,b'))
  await eventually('all have saved it', async () => clients.every((client) => isSaved(client, expiring)))
  await server.kill()
  await untilAll(reader, ['a,b', 'a,b', 'a,b', '500'])
  await untilAll(narrowed, ['a filtered', 'a filtered', 'a filtered', '500'])
  const others = await Promise.all([revoked, unused, unknown].map(readAll))
  expect(others).toEqual([everywhere('500'), everywhere('500'), everywhere('500')])
})

test('the same holds after a restart, and a token expires without servers', async () => {
  await Promise.all(clients.map((client) => client.kill('SIGKILL')))
  for (const client of clients) {
    for (const secret of [management, reader, narrowed, expiring]) expect(saved(client)).not.toContain(secret)
    expireIn(client)
  }
  await Promise.all(clients.map((client) => client.start()))
  const answers = await Promise.all([reader, narrowed, expiring, revoked].map(readAll))
  expect(answers).toEqual([
    ['a,b', 'a,b', 'a,b', '500'],
    ['a filtered', 'a filtered', 'a filtered', '500'],
    everywhere('500'),
    everywhere('500'),
  ])
  expect(await Promise.all([extending, denying].map(resolve))).toEqual([2, 'code 2'])
})

/** Rewrites the file of a stopped agent as if its expiring tokens had run out just now. */
function expireIn(agent: AgentProcess): void {
  const text = saved(agent).slice(0, saved(agent).lastIndexOf('\n') + 1)
  expect(text).toMatch(/"expiresAtMs":\d+/)
  const expired = text.replaceAll(/"expiresAtMs":\d+/g, `"expiresAtMs":${Date.now()}`)
  writeFileSync(join(agent.dataDir, 'cache.jsonl'), expired + hash('sha256', expired))
}
