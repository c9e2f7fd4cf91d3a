import { generateKeyPairSync, sign } from 'node:crypto'
import { expect, test } from 'vitest'
import { ownerRoutes } from '../../../src/features/cluster-services/routes.ts'
import type { RouteFacts } from '../../../src/ports/route.ts'
import { routes } from '../../support/routes.ts'
import { Leader } from './leader.ts'

const nameOf = ({ method, pattern }: (typeof routes.all)[number]) => `${method} ${pattern}`

test('every write that servers handle declares whether agents may retry it', () => {
  const writes = routes.all.filter(({ isWrite, answeredBy }) => isWrite && answeredBy !== 'this-agent')
  expect(writes.filter(({ retry }) => retry === undefined).map(nameOf)).toEqual([])
})

test('only the status reports of agents can run twice after a lost connection', () => {
  expect(
    routes.all
      .filter(({ retry }) => retry === 'after-loss')
      .map(nameOf)
      .toSorted(),
  ).toEqual([
    'PUT /v1/internal/acl/denials',
    'PUT /v1/internal/acl/usage',
    'PUT /v1/internal/cluster-services/presence',
    'PUT /v1/internal/cluster-services/results',
    'PUT /v1/internal/conditions',
    'PUT /v1/internal/consumers/',
  ])
})

test('OIDC logins are not stamped, because the identity provider accepts a code only once', () => {
  expect(routes.find({ method: 'POST', path: '/v1/acl/oidc/callback' })?.retry).toBe('never')
})

type Twice = (
  line: string,
  body?: object | string,
  more?: { status?: number; secret?: string },
) => Promise<Record<string, string>>

const switches = [
  { path: '/v1/catalog/override', body: { Node: 'n', Maintenance: 'deployment' } },
  { path: '/v1/health/silence', body: { Node: 'n', Reason: 'deployment', TTL: '1h' } },
]

async function writeCore(twice: Twice): Promise<void> {
  await twice('PUT /v1/catalog/register', { Node: 'n', Address: '10.0.0.1' })
  for (const { path, body } of switches) {
    await twice(`PUT ${path}`, body)
    expect(await twice(`DELETE ${path}?node=n`)).toBe(true)
  }
  const session = await twice('PUT /v1/session/create', { Node: 'n', NodeChecks: [] })
  await twice('PUT /v1/session/create', { Node: 'missing' }, { status: 500 })
  expect(await twice('PUT /v1/kv/a?cas=0', 'x')).toBe(true)
  expect(await twice('PUT /v1/kv/a?cas=0', 'x')).toBe(false)
  await twice('PUT /v1/kv/brief?expire=1h', 'x')
  await twice(`PUT /v1/kv/a?acquire=${session['ID']}`)
  await twice(`PUT /v1/kv/a?release=${session['ID']}`)
  await twice(`PUT /v1/session/destroy/${session['ID']}`)
  await twice(`PUT /v1/kv/a?acquire=${session['ID']}`, '', { status: 500 })
  const operations = [{ KV: { Verb: 'cas', Key: 'b', Index: 0 } }, { KV: { Verb: 'get', Key: 'brief' } }]
  await twice('PUT /v1/txn', operations)
  await twice('PUT /v1/txn', operations, { status: 409 })
  await twice('DELETE /v1/kv/a')
  await twice('DELETE /v1/kv-purge/a')
  await twice('PUT /v1/catalog/deregister', { Node: 'n' })
  await twice('PUT /v1/operator/autopilot/configuration', {})
  await twice('PUT /v1/operator/adoption/9f3c41d2')
  await twice('DELETE /v1/operator/adoption/9f3c41d2')
  await twice('DELETE /v1/health/gone/web')
  await twice('PUT /v1/namespace', { Name: 'dev' })
  await twice('PUT /v1/namespace/dev', { Description: 'changed' })
  await twice('DELETE /v1/namespace/dev')
  await twice('PUT /v1/namespace/dev', {}, { status: 404 })
  const query = { Name: 'q', Service: { Service: 'web' } }
  const { ID } = await twice('POST /v1/query', query)
  await twice('POST /v1/query', query, { status: 500 })
  await twice(`PUT /v1/query/${ID}`, query)
  await twice(`DELETE /v1/query/${ID}`)
}

async function writeMesh(twice: Twice): Promise<void> {
  const entry = { Kind: 'service-defaults', Name: 'web' }
  await twice('PUT /v1/config?cas=0', entry)
  await twice('PUT /v1/config-batch', [{ Set: { ...entry, Protocol: 'http' } }])
  expect(await twice('DELETE /v1/config/service-defaults/web?cas=1')).toBe(false)
  expect(await twice('DELETE /v1/config/service-defaults/web')).toEqual({})
  await twice('PUT /v1/connect/intentions/exact?source=a&destination=b', { Action: 'deny' })
  await twice('DELETE /v1/connect/intentions/exact?source=a&destination=b')
  const intention = { SourceName: 'a', DestinationName: 'c', Action: 'allow' }
  const { ID } = await twice('POST /v1/connect/intentions', intention)
  await twice(`PUT /v1/connect/intentions/${ID}`, intention)
  await twice(`DELETE /v1/connect/intentions/${ID}`)
}

const encode = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url')

async function writeAcls(twice: Twice): Promise<void> {
  await twice('PUT /v1/acl/bootstrap')
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 })
  const Config = {
    JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' })],
    JWTSupportedAlgs: ['RS256'],
  }
  const name = 'M'.repeat(128)
  const bodies = {
    token: {},
    policy: { Name: 'p' },
    role: { Name: 'r' },
    'auth-method': { Name: name, Type: 'jwt', Config },
    'binding-rule': { AuthMethod: name, BindType: 'service', BindName: 'web' },
  }
  const paths: string[] = []
  for (const [kind, body] of Object.entries(bodies)) {
    const { AccessorID, ID, Name } = await twice(`PUT /v1/acl/${kind}`, body)
    paths.unshift(`/v1/acl/${kind}/${AccessorID ?? ID ?? Name}`)
    await twice(`PUT ${paths[0]}`, body)
  }
  await twice(`PUT ${paths.at(-1)}/clone`, {})
  await twice('PUT /v1/acl/policy', bodies.policy, { status: 500 })
  const signed = `${encode({ alg: 'RS256' })}.${encode({ nbf: 1, exp: 2 ** 33 })}`
  const BearerToken = `${signed}.${sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`
  const { SecretID = '' } = await twice(
    'POST /v1/acl/login',
    { AuthMethod: name, BearerToken },
    { secret: '' },
  )
  await twice('POST /v1/acl/logout', '', { secret: SecretID })
  for (const path of paths) await twice(`DELETE ${path}`)
}

test('the retry of every stamped write gets the first reply, and writes nothing', async () => {
  const leader = new Leader()
  // Cluster services need the leader's tasks, so the simulator covers them.
  const tried = new Set<RouteFacts | undefined>(ownerRoutes)
  const twice: Twice = async (line, body, { status = 200, secret } = {}) => {
    const [method = '', path = ''] = line.split(/[ ?]/)
    tried.add(routes.find({ method, path }))
    const write = leader.stamp(line, body, secret)
    const first = await write.first()
    const { lastIndex } = leader
    const expected = { line, status, text: first.text, hasReceipt: true, appliedIndex: lastIndex }
    expect({ line, ...first }).toMatchObject(expected)
    expect({ line, ...(await write.retry()) }).toMatchObject({ ...expected, json: first.json })
    expect(leader.lastIndex).toBe(lastIndex)
    return first.json as Record<string, string>
  }
  await writeCore(twice)
  await writeMesh(twice)
  // It has a token already.
  leader.world.resets.push(leader.world.registry.state.access.all('policies').run().index)
  await writeAcls(twice)
  expect(routes.all.filter((route) => route.retry === 'stamped' && !tried.has(route)).map(nameOf)).toEqual([])
})

test.each(switches)('a late first attempt at $path undoes no later call', async ({ path, body }) => {
  const leader = new Leader()
  await leader.stamp('PUT /v1/catalog/register', { Node: 'n', Address: '10.0.0.1' }).first()
  const [set, remove] = [() => leader.stamp(`PUT ${path}`, body), () => leader.stamp(`DELETE ${path}?node=n`)]
  for (const [late, answer, next, remains] of [
    [set(), true, remove(), false],
    [remove(), false, set(), true],
  ] as const) {
    expect((await late.retry()).json).toBe(answer)
    await next.first()
    expect((await late.first()).json).toBe(answer)
    expect((await remove().first()).json).toBe(remains)
  }
})
