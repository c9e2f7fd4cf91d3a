import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { diff, patch } from '../../../src/features/cache/edits.ts'
import type { Command } from '../../../src/state/index.ts'
import { anyCommand } from '../../state/any-command.ts'
import { tokens } from '../../support/access-control.ts'
import { ask } from '../../support/api-world.ts'
import { isFull } from '../../support/full.ts'
import { TestHost, type Answered } from './world.ts'

const seed = 33

test('edits turn any list into any other, and contain only its new rows', async () => {
  const lists = fc.uniqueArray(fc.nat(12))
  const property = fc.property(lists, lists, (before, after) => {
    const edits = diff(before, after)
    expect(patch(before, edits, (row) => row)).toEqual(after)
    const sent = edits.flatMap((edit) => ('row' in edit ? [edit.row] : []))
    expect(sent).toEqual(after.filter((row) => !before.includes(row)))
  })
  await fc.assert(property, { seed, numRuns: isFull ? 500 : 150 })
})

test('edits that do not fit the list are refused', () => {
  expect(() => patch([1], [[0, 2]], (row) => row)).toThrow('an edit keeps 2 rows from 0 of a list of 1')
})

const filter = (text: string): string => `filter=${encodeURIComponent(text)}`
const fromCache = [
  ...[
    '',
    'passing',
    'tag=v1&tag=V2',
    'node-meta=a:b',
    'passing=nonsense',
    filter('Service.Port == 81'),
    filter('('),
  ].map((query) => `/v1/health/service/WEB?${query}`),
  '/v1/health/service/db?dc=dc1',
  '/v1/health/service/never?',
  '/v1/health/checks/web?',
  `/v1/health/node/One?${filter('Status != passing')}`,
  '/v1/health/state/any?',
  '/v1/health/state/critical?',
  '/v1/catalog/service/web?tag=v1',
  '/v1/catalog/services?',
  '/v1/catalog/nodes?',
  '/v1/catalog/nodes?node-meta=a:b',
  '/v1/catalog/node/one?',
  `/v1/catalog/node-services/two?${filter('Port == 80')}`,
  '/v1/kv/a?',
  '/v1/kv/a?raw',
  '/v1/kv/a/?recurse',
  '/v1/kv/?recurse',
]
const fromServer = [
  '/v1/health/service/web?near=two',
  '/v1/health/checks/web?node-meta=a:b',
  '/v1/health/state/odd?',
  '/v1/catalog/node/one?registered',
  '/v1/catalog/services?node-meta=a:b',
  `/v1/catalog/services?${filter('ServicePort == 80')}`,
  '/v1/health/service/?',
  '/v1/health/service/web?ns=x',
  '/v1/health/service/web?peer=x',
  '/v1/health/service/web?consistent',
  '/v1/health/service/web?wait=soon',
  '/v1/kv/a?keys',
  '/v1/kv/a?history',
]

const all =
  'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } key_prefix "" { policy = "read" }'
const policies = [
  all,
  `${all} node "one" { policy = "deny" } key "a/b" { policy = "deny" }`,
  `${all} service "Web" { policy = "deny" } key_prefix "a/" { policy = "deny" }`,
  'key "a" { policy = "read" }',
]

type Step =
  | Command
  | { readonly type: 'reconnect' | 'save' | 'restore' }
  | { readonly type: 'policy'; rules: string }

const anyStep: fc.Arbitrary<Step> = fc.oneof(
  // Reaping raises the index of absent names without telling anybody, on servers too.
  { weight: 12, arbitrary: anyCommand.filter(({ type }) => type !== 'reap-tombstones') },
  fc.record({ type: fc.constantFrom('reconnect' as const, 'save' as const, 'restore' as const) }),
  fc.record({ type: fc.constant('policy' as const), rules: fc.constantFrom(...policies) }),
)

/** Only the age differs. */
function shown({ status, headers, text }: Answered): object {
  return { status, text, headers: { ...headers, 'X-Consul-Lastcontact': '' } }
}

async function expectSameAnswers(host: TestHost, secret: string): Promise<void> {
  const headers = secret === '' ? {} : { 'x-consul-token': secret }
  for (const targets of [fromCache, fromServer]) {
    host.forwarded.length = 0
    for (const target of targets.map((each) => `${each}&stale`)) {
      const expected = await ask(host.reached.api, `GET ${target}`, { headers })
      expect({ target, ...shown(await host.get(target, secret)) }).toEqual({ target, ...shown(expected) })
    }
    expect(host.forwarded).toHaveLength(targets === fromCache ? 0 : targets.length)
  }
}

test.each(['without access control', 'with a token', 'anonymous'])(
  'an answer from the cache equals that of a server byte for byte: %s',
  async (mode) => {
    const secret = mode === 'with a token' ? 'secret' : ''
    const rounds = fc.array(fc.array(anyStep, { minLength: 4, maxLength: 16 }), {
      minLength: 3,
      maxLength: 4,
    })
    const property = fc.property(rounds, fc.constantFrom(...policies), async (steps, rules) => {
      const { access, set } = tokens({ [secret]: rules })
      const host = new TestHost(mode === 'without access control' ? {} : { access })
      const { registry } = host.reached
      // Keys enter the cache when they are asked for again.
      for (const target of [...fromCache, ...fromCache]) await host.get(`${target}&stale`, secret)
      let snapshot = [...registry.state.snapshot()]
      for (const round of steps) {
        for (const step of round) {
          if (step.type === 'policy') set(secret, step.rules)
          else if (step.type === 'reconnect') host.connect(host.server)
          else if (step.type === 'save') snapshot = [...registry.state.snapshot()]
          else if (step.type === 'restore') await registry.restore(toAsync(snapshot))
          else registry.apply(step as Command)
          if (registry.index % 3 === 0) await host.pass()
        }
        await host.pass(1_500)
        await expectSameAnswers(host, secret)
      }
      host.cache.stop()
    })
    await fc.assert(property, { seed, numRuns: isFull ? 15 : 5 })
  },
  60_000,
)

async function* toAsync(chunks: readonly Buffer[]): AsyncGenerator<Buffer> {
  yield* chunks
}
