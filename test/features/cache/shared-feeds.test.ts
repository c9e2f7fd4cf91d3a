/** Tokens that read the same share a feed, and still get exactly what each may see. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Authorizers } from '../../../src/access/authorizers.ts'
import { readPolicy } from '../../../src/access/read-policy.ts'
import { Usage } from '../../../src/access/usage.ts'
import type { AccessControl } from '../../../src/api/rights.ts'
import { authorizerIn, readerIdOf, type Caller } from '../../../src/ports/access.ts'
import { tokens } from '../../support/access-control.ts'
import { ask } from '../../support/api-world.ts'
import { isFull } from '../../support/full.ts'
import { nodesIn, TestHost } from './world.ts'

const seed = 141
const rule = (kind: string, name: string, level: string): string =>
  `${kind} "${name}" { policy = "${level}" }`
const readsApps = `${rule('node_prefix', 'app-', 'read')} ${rule('service_prefix', '', 'read')}`
const hostOf = (node: string): string => `${readsApps} ${rule('node', node, 'write')}`
const feedsOf = ({ reached }: TestHost): number | undefined => reached.gauges.get('cache.feeds')?.()

test.each([
  ['node identities below the prefix', hostOf('app-1'), hostOf('app-2'), 1],
  ['a longer prefix that grants more', readsApps, `${readsApps} ${rule('node_prefix', 'app-1', 'write')}`, 1],
  ['rules for other resources', readsApps, `${readsApps} operator = "write" ${rule('key', 'a', 'read')}`, 1],
  ['a deny for what is hidden anyway', readsApps, `${readsApps} ${rule('node', 'db-1', 'deny')}`, 1],
  ['a node identity outside the prefix, although its node does not exist', readsApps, hostOf('db-1'), 2],
  ['a deny for a node that does not exist', readsApps, `${readsApps} ${rule('node', 'app-9', 'deny')}`, 2],
  [
    'a deny for another spelling of the service',
    readsApps,
    `${readsApps} ${rule('service', 'Web', 'deny')}`,
    2,
  ],
])('the feeds of two tokens that differ in %s', async (_, one, other, feeds) => {
  const host = new TestHost({ access: tokens({ one, other }).access })
  for (const node of ['app-1', 'app-2', 'vault']) host.reached.register('web', node)
  for (const secret of ['one', 'other'])
    expect(nodesIn(await host.get('/v1/health/service/web?stale', secret))).toEqual(['app-1', 'app-2'])
  expect(feedsOf(host)).toBe(feeds)
  host.cache.stop()
})

test('a reply is not shared by tokens that read the same catalog, because its handler may check other rules', async () => {
  const host = new TestHost({ access: tokens({ one: readsApps, other: `${readsApps} acl = "read"` }).access })
  for (const secret of ['one', 'other', 'one', 'other']) await host.get('/v1/catalog/overrides?stale', secret)
  expect(feedsOf(host)).toBe(2)
  host.cache.stop()
})

const anyRule = (resources: readonly string[], names: readonly string[]): fc.Arbitrary<string> =>
  fc
    .tuple(
      fc.constantFrom(...resources.flatMap((resource) => [resource, `${resource}_prefix`])),
      fc.constantFrom(...names),
      fc.constantFrom('read', 'write', 'deny'),
    )
    .map((parts) => rule(...parts))

test.each(['allow', 'deny'] as const)(
  'tokens have one reader ID exactly if they read the same names: default policy %s',
  async (defaultPolicy) => {
    const inRules = ['', 'a', 'aa', 'ab']
    // A name below each prefix that no rule mentions.
    const names = inRules.flatMap((name) => [name, `${name}z`])
    const policies = fc.array(anyRule(['node'], inRules), { maxLength: 4 })
    const authorizers = new Authorizers({ defaultPolicy, hash: (text) => text })
    const property = fc.property(policies, policies, fc.constantFrom('default', 'dev'), (...drawn) => {
      const namespace = drawn[2]
      const [one, other] = [drawn[0], drawn[1]].map((rules) => {
        const texts = rules.map((each) => (namespace === 'dev' ? `namespace "dev" { ${each} }` : each))
        const token = authorizerIn(authorizers.of(texts.map((text) => readPolicy(text, 'state'))), namespace)
        return {
          id: readerIdOf(token, ['node']),
          reads: names.map((name) => token.allows('node', 'read', name)).join(),
        }
      })
      expect(one?.id === other?.id).toBe(one?.reads === other?.reads)
    })
    await fc.assert(property, { seed, numRuns: isFull ? 10_000 : 1_000 })
  },
)

const [secrets, nodes, services, keys] = [
  ['one', 'two', 'three'],
  ['app-1', 'app-2', 'db-1'],
  ['web', 'Web', 'db'],
  ['a/1', 'a/2', 'b'],
]
const targets = [
  '/v1/health/service/web?',
  '/v1/health/checks/web?',
  '/v1/health/node/app-1?',
  '/v1/health/state/any?',
  '/v1/catalog/services?',
  '/v1/catalog/nodes?',
  '/v1/catalog/node/app-2?',
  '/v1/catalog/overrides?node=app-1',
  '/v1/kv/a/?recurse',
].map((target) => `${target}&stale`)

/** Most tokens have the same base, so that they often share a feed, and differ from it in a rule or two. */
const anyPolicy = fc
  .uniqueArray(
    fc.oneof(
      anyRule(['node'], ['app-', 'app-1', 'db-1']),
      anyRule(['service'], ['Web', 'web']),
      anyRule(['key'], ['a/1', 'a/2']),
    ),
    { maxLength: 2, selector: (text) => text.slice(0, text.indexOf('{')) },
  )
  .map((more) =>
    [
      rule('node_prefix', 'app', 'read'),
      rule('service_prefix', 'w', 'read'),
      rule('key_prefix', 'a/', 'read'),
      ...more,
    ].join(' '),
  )

const oneOf = (all: readonly string[]): fc.Arbitrary<string> => fc.constantFrom(...all)
const anyStep = fc.oneof(
  fc.record({ secret: oneOf(secrets), rules: anyPolicy }),
  fc.record({
    service: oneOf(services),
    node: oneOf(nodes),
    status: fc.constantFrom('passing' as const, 'critical' as const),
  }),
  fc.record({ key: oneOf(keys), value: oneOf(['x', 'y']) }),
)

function inTrial(access: AccessControl, usage: Usage): AccessControl {
  return { ...access, callers: { of: (secret) => usage.observed(access.callers.of(secret) as Caller) } }
}

test.each(['enforced', 'trial'])(
  'each token gets from its feeds what a server answers it, also after policies change: %s',
  async (mode) => {
    const rounds = fc.array(fc.array(anyStep, { minLength: 2, maxLength: 6 }), { minLength: 3, maxLength: 3 })
    const property = fc.property(fc.tuple(anyPolicy, anyPolicy, anyPolicy), rounds, async (first, steps) => {
      const { access, set } = tokens(
        Object.fromEntries(secrets.map((secret, at) => [secret, first[at] as string])),
      )
      const host = new TestHost({
        access: mode === 'trial' ? inTrial(access, new Usage(() => {})) : access,
      })
      const server = host.reached
      for (const node of nodes) server.register('web', node)
      for (const key of keys) server.setKey(key, '')
      // Keys enter the cache when they are asked for again.
      for (const secret of [...secrets, ...secrets])
        for (const target of targets) await host.get(target, secret)
      for (const round of steps) {
        for (const step of round) {
          if ('secret' in step) set(step.secret, step.rules)
          else if ('key' in step) server.setKey(step.key, step.value)
          else server.register(step.service, step.node, step.status)
        }
        await host.pass(1_500)
        host.forwarded.length = 0
        for (const secret of secrets) {
          for (const target of targets) {
            const expected = await ask(server.api, `GET ${target}`, {
              headers: { 'x-consul-token': secret },
            })
            const { text, headers } = await host.get(target, secret)
            const filtered = 'X-Consul-Results-Filtered-By-Acls'
            expect([secret, target, text, headers[filtered]]).toEqual([
              secret,
              target,
              expected.text,
              expected.headers[filtered],
            ])
          }
        }
        expect(host.forwarded).toEqual([])
      }
      host.cache.stop()
    })
    await fc.assert(property, { seed, numRuns: (mode === 'trial' ? 2 : 10) * (isFull ? 5 : 1) })
  },
  60_000,
)

test('in trial mode, the denials of tokens with equal rules are recorded for each', async () => {
  const denials = new Set<string>()
  const usage = new Usage(({ accessorId, right }) => denials.add(`${accessorId} ${right?.name}`))
  const host = new TestHost({ access: inTrial(tokens({ one: readsApps, other: readsApps }).access, usage) })
  host.reached.register('web', 'app-1')
  for (const secret of ['one', 'other']) await host.get('/v1/health/service/web?stale', secret)
  host.reached.register('web', 'db-1')
  await host.pass()
  expect([...denials]).toEqual(['one db-1', 'other db-1'])
  host.cache.stop()
})
