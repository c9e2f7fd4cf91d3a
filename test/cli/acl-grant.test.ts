/** `acl grant` and `acl denials`, against the API of a server. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { aclWorld, management, type AclWorld } from '../support/acl-world.ts'
import { runWith, type Outcome } from './fake-environment.ts'

let world: AclWorld
let folder: string
let defaultPolicy: 'allow' | 'deny'
const agent = createServer(async (request, response) => {
  const [line, secret] = [`${request.method} ${request.url}`, request.headers['x-consul-token'] as string]
  const { status, headers, body } = await world.ask(line, (await buffer(request)).toString(), secret)
  response.writeHead(status, { ...headers, 'X-Consul-Default-Acl-Policy': defaultPolicy }).end(body)
})

beforeAll(() => new Promise<void>((resolve) => void agent.listen(0, '127.0.0.1', resolve)))
afterAll(() => agent.close().closeAllConnections())
beforeEach(() => {
  defaultPolicy = 'deny'
  world = aclWorld()
  world.nowMs = Date.now()
  folder = mkdtempSync(join(tmpdir(), 'proconsul-grant-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

function acl(words: string | readonly string[]): Promise<Outcome> {
  const CONSUL_HTTP_ADDR = `127.0.0.1:${(agent.address() as AddressInfo).port}`
  const argv = typeof words === 'string' ? words.split(' ') : words
  return runWith(['acl', ...argv], { environment: { CONSUL_HTTP_ADDR, CONSUL_HTTP_TOKEN: management } })
}

const secretFor = async (words: string): Promise<string> => (await acl(`grant ${words} -out=-`)).stdout.trim()
const policy = async (name = 'app-shop') =>
  (await world.ask(`GET /v1/acl/policy/name/${name}`)).json as Record<'ID' | 'Rules', string>
const edit = async (change: (rules: string) => string) => {
  const before = await policy()
  await world.ask(`PUT /v1/acl/policy/${before.ID}`, {
    ...before,
    Rules: change(before.Rules),
    Datacenters: ['dc1'],
  })
}
const tokenCount = async () => ((await world.ask('GET /v1/acl/tokens')).json as unknown[]).length
const statusOf = async (secret: string, line: string, body?: object) =>
  (await world.ask(line, body, secret)).status

test('one grant says what it allows, and writes a private token file', async () => {
  const file = join(folder, 'shop.token')
  expect(await acl(`grant shop -lock=locks/shop/ -out=${file}`)).toEqual({
    code: 0,
    stderr: '',
    stdout: `Created the policy app-shop. It may:
  register               shop, shop-sidecar-proxy
  discover               all services and nodes
  read keys              config/shop/  config/shop,
  lock                   locks/shop/
  use sessions on nodes  all
Locks need sessions, so its tokens can also end other sessions on every node.
To limit that, use -lock-nodes=PREFIX.
Wrote token aaaaaaaa to ${file} (mode 0600).\n`,
  })
  expect(statSync(file).mode & 0o777).toBe(0o600)
  const secret = readFileSync(file, 'utf8').trim()
  const keys = ['config/shop/a', 'config/shop,dev/a', 'config/shop-admin/a', 'config/application/a']
  expect(await Promise.all(keys.map((key) => statusOf(secret, `GET /v1/kv/${key}`)))).toEqual([
    404, 404, 403, 403,
  ])
  expect((await acl('grant shop -spring')).stdout).toContain('Updated the policy app-shop. It may now also:')
  expect(await statusOf(secret, 'GET /v1/kv/config/application/a')).toBe(404)
})

test('repeated and parallel grants duplicate no rule, and lose none', async () => {
  const prefixes = Array.from({ length: 12 }, (_, at) => `team-${at % 6}/`)
  const outcomes = await Promise.all(prefixes.map((prefix) => acl(`grant shop -read-keys=${prefix}`)))
  expect(outcomes.filter(({ code }) => code !== 0)).toEqual([])
  const lines = (await policy()).Rules.trimEnd().split('\n')
  expect([lines.length, new Set(lines).size]).toEqual([12, 12])
  expect((await acl('grant shop')).stdout).toBe('The policy app-shop is unchanged.\n')
})

test('a grant keeps what was added or removed by hand', async () => {
  await acl('grant shop')
  await edit((rules) => `# reviewed\n${rules.replace(/service_prefix.*\n/, '')}`)
  const { Rules } = await policy()
  const expected = `${Rules}event "deploy" { policy = "write" }\n`
  expect((await acl('grant -dry-run shop -allow=event:write:deploy')).stdout).toBe(expected)
  expect(await policy()).toMatchObject({ Rules })
  await acl('grant shop -allow=event:write:deploy')
  expect(await policy()).toMatchObject({ Rules: expected, Datacenters: ['dc1'] })
})

test('a rule that overrides a right is named, also in another policy of a token', async () => {
  await acl('grant shop')
  await world.ask('PUT /v1/acl/policy', {
    Name: 'guard',
    Rules: 'key_prefix "pay/card/" { policy = "deny" }',
  })
  await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'guard' }, { Name: 'app-shop' }] })
  const { code, stderr } = await acl('grant shop -read-keys=pay/ -write-keys=config/')
  expect(code).toBe(1)
  expect(stderr).toContain('of the policy guard: key_prefix "pay/card/" { policy = "deny" }')
  expect(stderr).toContain('of the policy app-shop: key_prefix "config/shop," { policy = "read" }')
})

test('a grant to a token adds one policy, and no rule that would narrow its rights', async () => {
  const rules = 'key_prefix "a/" { policy = "write" } namespace_prefix "" { key "b" { policy = "read" } }'
  await world.ask('PUT /v1/acl/policy', { Name: 'own', Rules: rules })
  const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'own' }] })
  const { AccessorID, SecretID } = json as Record<'AccessorID' | 'SecretID', string>
  const grant = (flags: string) => acl(`grant -accessor-id=${AccessorID} ${flags}`)
  expect((await grant('-read-keys=a/b/')).stdout).toContain('already has a rule')
  for (const key of ['b', 'c']) await grant(`-allow=key:write:${key}`)
  expect(
    await Promise.all(['a/b/c', 'b', 'c', 'd'].map((key) => statusOf(SecretID, `PUT /v1/kv/${key}`))),
  ).toEqual([200, 200, 200, 403])
  expect((await policy(`token-${AccessorID}`)).Rules.trimEnd().split('\n')).toHaveLength(2)
})

test.each([
  ['key_prefix "flags/" { policy = "write" }', 'key:read:flags/beta', 'Policies', 1],
  ['key_prefix "flags/" { policy = "write" }', 'key_prefix:read:flags/b', 'Roles', 1],
  ['key_prefix "flags/" { policy = "write" }', 'key:write:flags/beta', 'Policies', 0],
  ['key_prefix "flags/" { policy = "write" }', 'key_prefix:read:flags/', 'Policies', 0],
  ['service_prefix "" { policy = "read" intentions = "write" }', 'service:write:a', 'Policies', 1],
  ['operator = "write"', 'mesh:read', 'Policies', 1],
])('if a token also has %s, a grant of %s through its %s exits with %i', async (Rules, right, link, code) => {
  await acl('grant shop')
  const before = await policy()
  const links = { Policies: [{ Name: 'app-shop' }, { Name: 'ops' }], Roles: [{ Name: 'both' }] }
  await world.ask('PUT /v1/acl/policy', { Name: 'ops', Rules })
  await world.ask('PUT /v1/acl/role', { Name: 'both', Policies: links.Policies })
  await world.ask('PUT /v1/acl/token', { [link]: links[link as keyof typeof links] })
  const stderr = code === 0 ? '' : expect.stringContaining('would take rights from the token')
  expect(await acl(`grant shop -allow=${right}`)).toMatchObject({ code, stderr })
  expect((await policy()).Rules === before.Rules).toBe(code === 1)
})

test('a grant adds no block that would displace the one for a prefix of namespaces', async () => {
  const Rules = 'namespace_prefix "d" { key "a" { policy = "read" } }'
  await world.ask('PUT /v1/acl/policy', { Name: 'own', Rules })
  const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'own' }] })
  const { AccessorID } = json as Record<string, string>
  const { stderr } = await acl(`grant -accessor-id=${AccessorID} -namespace=dev -spring`)
  expect(stderr).toContain('would take away the rights of the block namespace_prefix "d"')
})

test('a grant in a secondary datacenter does not write an old replica of the token back', async () => {
  const { json } = await world.ask('PUT /v1/acl/token', { Description: 'old' })
  const path = `/v1/acl/token/${(json as Record<string, string>)['AccessorID']}`
  const { ask } = world
  const replica = await ask(`GET ${path}`)
  await ask(`PUT ${path}`, { Description: 'edited' })
  const replies: Record<string, typeof replica> = {
    [`GET ${path}`]: replica,
    'GET /v1/acl/replication': { ...replica, body: Buffer.from('{"SourceDatacenter":"dc1"}') },
  }
  world.ask = async (line, ...rest) => replies[line] ?? ask(line, ...rest)
  expect(await acl(`grant -accessor-id=${path.slice(-36)} -spring`)).toMatchObject({ code: 0 })
  expect((await ask(`GET ${path}`)).json).toMatchObject({ Description: 'edited', Policies: [{}] })
})

test.each([
  ['grant', 'Give either the name'],
  ['grant shop -accessor-id=anonymous', 'Give either the name'],
  ['grant shop/eu', 'Invalid name "shop/eu"'],
  ['grant -accessor-id=anonymous', 'Name a right'],
  ['grant -accessor-id=anonymous -spring -out=-', '-out creates a token'],
  ['grant shop -allow=key', 'expected RESOURCE:ACCESS:NAME'],
  ['grant shop -allow=keys:read:a', 'the resource must be one of'],
  ['grant shop -allow=service:list:a', 'the access must be one of read, write'],
  ['grant shop -allow=key:read', 'add a name'],
  ['grant shop -allow=mesh:read:a', 'mesh has no names'],
  ['grant shop -allow=key:read:"a', 'must be a JSON string'],
  ['grant shop -lock-nodes=web-', 'pass that too'],
  ['grant shop -out=/', '/ already exists'],
  ['grant hand -out=-', 'The policy app-hand exists, but'],
  ['grant a_b -out=-', 'The policy app-a_b exists, but'],
])('%s is refused, and changes nothing', async (words, message) => {
  await world.ask('PUT /v1/acl/policy', { Name: 'app-hand' })
  await acl('grant a.b')
  const { applied } = world.registry.state
  expect(await acl(words)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
  expect(world.registry.state.applied).toBe(applied)
})

test('a prefix without a slash gets a warning, and a token whose file fails is deleted', async () => {
  const before = await tokenCount()
  const { code, stderr } = await acl(`grant shop -read-keys=flags -out=${join(folder, 'absent', 'token')}`)
  expect([code, await tokenCount()]).toEqual([1, before])
  expect(stderr).toMatch(/^Warning: "flags" does not end in \/.*\nError writing/)
})

test('denials prints each row with the command that repairs it', async () => {
  const secret = await secretFor('shop')
  await world.ask('GET /v1/kv/flags/beta', '', secret)
  await world.ask('GET /v1/health/service/billing', '', '')
  await world.ask('GET /v1/kv/a', '', 'stale')
  expect((await acl('denials')).stdout.replaceAll(/\b\d+[hms]\b */g, '0s    ')).toBe(
    `Last  Count  Token            Host  Result   Missing
0s    1      aaaaaaaa (shop)  n1    refused  key:read "flags/beta"
  proconsul acl grant shop -allow=key:read:flags/beta
0s    1      anonymous        n1    empty    service:read "billing"
  proconsul acl grant -accessor-id=anonymous -allow=service:read:billing -allow=node_prefix:read:
0s    1      unknown token    n1    refused
1 of 1 servers answered. Records begin 0s    ago.\n`,
  )
  const { stdout, stderr } = await acl('denials -accessor-id=unknown -format=json')
  expect([JSON.parse(stdout), stderr]).toMatchObject([
    [{ AccessorID: 'unknown' }],
    expect.stringContaining('1 of 1'),
  ])
})

test.each([
  'flags/beta',
  '配置/开关',
  'a b',
  'config/application,dev/a',
  '%{if}\b\f\u007f',
  `it's "$(touch pwned)" \`touch pwned\`; touch pwned & \\`,
  '"quoted"',
  'a\ntouch pwned\u001b[2J\u009b\u202e',
  '${a}*?~!#<>|😀',
])('the printed command for the key %j runs nothing else, and allows the request', async (Key) => {
  const secret = await secretFor('shop')
  const write = () => statusOf(secret, 'PUT /v1/txn', [{ KV: { Verb: 'set', Key } }])
  expect(await write()).toBe(409)
  const { stdout } = await acl('denials')
  expect(stdout.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u)
  const script = `proconsul() { printf '%s\\n' "$@"; }\n${stdout.split('\n')[2]}`
  const words = execFileSync('sh', ['-c', script], { cwd: folder, encoding: 'utf8' }).trimEnd().split('\n')
  expect([words.length, readdirSync(folder)]).toEqual([4, []])
  expect(await acl(words.slice(1))).toMatchObject({ code: 0 })
  expect(await write()).toBe(200)
})

test('where the default policy allows a write, granting a read does not take it away', async () => {
  defaultPolicy = 'allow'
  world = aclWorld({ defaultPolicy })
  const secret = await secretFor('shop')
  const bare = (await world.ask('PUT /v1/acl/token', {})).json as Record<'AccessorID' | 'SecretID', string>
  for (const target of ['shop', `-accessor-id=${bare.AccessorID}`]) {
    expect(await acl(`grant ${target} -read-keys=flags/`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('may already write there, and the rule key_prefix "flags/"'),
    })
    expect((await acl(`grant ${target} -write-keys=carts/`)).code).toBe(0)
  }
  for (const each of [secret, bare.SecretID]) expect(await statusOf(each, 'PUT /v1/kv/flags/a', {})).toBe(200)
  await edit((rules) => `${rules}key_prefix "vault/" { policy = "deny" }\n`)
  expect((await acl('grant shop -read-keys=vault/shop/')).code).toBe(0)
})
