/** What the ACL endpoints and trial mode say about namespaces. */
import { expect, test } from 'vitest'
import { managementPolicyId } from '../../../src/access/built-in.ts'
import { suggestPolicy } from '../../../src/access/suggest.ts'
import { Usage } from '../../../src/access/usage.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { RemoteCallers } from '../../../src/features/acl/tokens/remote-token-resolver.ts'
import { UsageReporter } from '../../../src/features/acl/tokens/usage-reports.ts'
import { authorizerIn, hasRightIn } from '../../../src/ports/access.ts'
import type { ApiHandler } from '../../../src/ports/request.ts'
import { tokens } from '../../support/access-control.ts'
import { aclWorld, management, managementId, type AclWorld } from '../../support/acl-world.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const inDev = 'namespace "dev" { key_prefix "a" { policy = "write" } }'
const json = async (reply: ReturnType<AclWorld['ask']>) => JSON.parse((await reply).text)
const linkTo =
  (world: AclWorld): ApiHandler =>
  ({ method, path, query, body, headers }) =>
    world.ask(`${method} ${path}?${query}`, body.toString(), headers['x-consul-token'])

async function tokenWith(world: AclWorld, Rules: string, Name = 'team'): Promise<string> {
  await world.ask('PUT /v1/acl/policy', { Name, Rules })
  return (await json(world.ask('PUT /v1/acl/token', { Policies: [{ Name }] }))).SecretID
}

function clientOf(ask: ApiHandler, downPolicy: 'allow' | 'deny' = 'deny'): RemoteCallers {
  const acl = { defaultPolicy: 'deny', downPolicy, cacheMs: 1_000 } as const
  return new RemoteCallers(
    { ask, log, clock: new ManualClock(), wallNowMs: () => 0 },
    { datacenter: 'dc1', acl },
  )
}

test('each question names its namespace', async () => {
  const world = aclWorld()
  const secret = await tokenWith(world, inDev)
  const ask = (Access: string, ...names: string[]) =>
    world.ask(
      'POST /v1/internal/acl/authorize',
      names.map((Namespace) => ({ Resource: 'key', Segment: 'a', Access, Namespace })),
      secret,
    )
  for (const access of ['read', 'write-prefix']) {
    expect(await json(ask(access, 'dev', 'prod', ''))).toMatchObject([
      { Namespace: 'dev', Allow: true },
      { Namespace: 'prod', Allow: false },
      { Allow: false },
    ])
    expect(await ask(access, '*')).toMatchObject({
      status: 400,
      text: expect.stringContaining('Invalid namespace "*"'),
    })
  }
})

test('an explanation names the block', async () => {
  const world = aclWorld()
  const secret = await tokenWith(world, `${inDev} namespace_prefix "p" { key "b" {} }`)
  const explained = (Namespace: string, token = secret) =>
    json(
      world.ask(
        'POST /v1/internal/acl/explain',
        { Resource: 'key', Segment: 'a', Access: 'read', Namespace },
        token,
      ),
    )
  expect(await explained('dev')).toEqual({ Allow: true, Policy: 'team', Rule: inDev })
  expect(await explained('')).toEqual({ Allow: false })
  expect(await explained('prod')).toMatchObject({
    Allow: false,
    Rule: expect.stringContaining('it cannot be read: namespace_prefix "p": key "b" has no policy'),
  })
  expect(await explained('prod', management)).toMatchObject({ Allow: true, Policy: 'global-management' })
})

test('a client agent knows the built-in policy by its ID, not by its name or rules', async () => {
  const world = aclWorld()
  const path = `/v1/acl/policy/${managementPolicyId}`
  const { Rules } = await json(world.ask(`GET ${path}`))
  await world.ask(`PUT ${path}`, { Name: 'renamed', Rules })
  const client = clientOf(linkTo(world))
  const secrets = [
    management,
    await tokenWith(world, Rules, 'global-management'),
    await tokenWith(world, inDev),
  ]
  const callers = await Promise.all(secrets.map(async (secret) => client.of(secret)))
  const reach = callers.map(({ authorizer }) =>
    ['default', 'dev'].filter((name) => hasRightIn(authorizer, name)),
  )
  expect(reach).toEqual([['default', 'dev'], ['default'], ['dev']])
})

test.for(['allow', 'deny'] as const)('the down policy %s applies in each namespace', async (policy) => {
  const { authorizer } = await clientOf(() => Promise.reject(new Error('no server')), policy).of('secret')
  const there = authorizerIn(authorizer, 'dev')
  expect([there.allows('key', 'write', 'a'), there.allows('acl', 'read', '')]).toEqual([
    policy === 'allow',
    false,
  ])
})

test("trial mode suggests blocks for a client agent's requests, and names the namespace of a denial", async () => {
  const world = aclWorld({ usage: new Usage(() => {}) })
  const [usage, clock] = [new Usage((denial) => world.denials.note(denial)), new ManualClock()]
  const reporter = new UsageReporter({ usage, clock, log, ask: linkTo(world) })
  const stop = reporter.start()
  const { authorizer } = usage.observed(
    await reporter.around(tokens({ [management]: inDev }).access.callers).of(management),
  )
  for (const name of ['prod', 'dev', 'default'])
    expect(authorizerIn(authorizer, name).allows('key', 'read', 'a')).toBe(true)
  const dev = authorizerIn(authorizer, 'dev')
  dev.noteRead?.({ resource: 'node', name: '', isBelow: true })
  expect([
    dev.allows('operator', 'read', ''),
    dev.allows('acl', 'read', ''),
    hasRightIn(dev, 'prod'),
  ]).toEqual([true, false, true])
  clock.advance(10_000)
  await eventually('the report is sent', () => clock.pending === 1)
  stop()
  const { Rules } = await json(world.ask(`GET /v1/internal/acl/suggest/${managementId}`))
  const key = 'key "a" { policy = "read" }'
  expect(Rules.replaceAll(/\s+/g, ' ')).toBe(
    `${key} operator = "read" namespace "dev" { ${key} node_prefix "" { policy = "read" } } namespace "prod" { ${key} } `,
  )
  const denials: Record<string, string>[] = await json(world.ask('GET /v1/internal/acl/denials'))
  expect(denials.map(({ Resource, Namespace }) => [Resource, Namespace])).toEqual([
    ['key', 'prod'],
    ['key', undefined],
    ['operator', undefined],
  ])
})

test('many uses are condensed within their namespace, and the namespaces are limited', () => {
  const usage = new Usage(() => {})
  for (let at = 0; at < 1_100; at++) {
    usage.note('busy', { resource: 'key', access: 'read', name: `a/${at}`, namespace: 'dev' })
    usage.note('wide', { resource: 'key', access: 'read', name: 'a', namespace: `n${at}` })
  }
  expect(suggestPolicy(usage.usesOf('busy'))).toBe(
    'namespace "dev" {\n  key_prefix "a/" {\n    policy = "read"\n  }\n}\n',
  )
  expect([usage.usesOf('busy').length, usage.usesOf('wide').length]).toEqual([100, 65])
})

test('trial mode does not record the summary that commands and pages read in the background', async () => {
  const usage = new Usage(() => {})
  const { json: summary } = await aclWorld({ usage }, usage).ask('GET /v1/internal/ui/namespaces', '', '')
  expect([summary, usage.take()]).toMatchObject([[{ Name: 'default', OpenAlerts: 0 }], []])
})

test.each([
  [{ 'x-proconsul-observer': 'true' }, 0],
  [{}, 1],
])("trial mode records a list of namespaces only if it is no page's poll: %j", async (headers, count) => {
  const usage = new Usage(() => {})
  await aclWorld({ usage }, usage).ask('GET /v1/namespaces', '', '', { headers })
  expect(usage.take()).toHaveLength(count)
})
