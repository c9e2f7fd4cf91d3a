import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { allowedNames } from '../../../../src/features/mesh/envoy/callers.ts'
import { intentionResources, revocationMetadata } from '../../../../src/features/mesh/envoy/inbound.ts'
import { connectionRules, requestRules } from '../../../../src/features/mesh/envoy/rbac.ts'
import { serverListener } from '../../../../src/features/mesh/grpc/server-listener.ts'
import { decideConnection, decideRequest } from '../../../../src/features/mesh/intentions/decision.ts'
import { uriSegment } from '../../../../src/features/mesh/names.ts'
import type { Intentions } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import { allows, matches, type StringMatcher } from './evaluate.ts'
import { intentionOf, rootsWith, trustDomain, uriOf } from './states.ts'

const options = { seed: 20_261_226, numRuns: 300 }
const roots = rootsWith('root')

const oddNames = [
  'web',
  'we',
  'web2',
  'Web',
  'w.b',
  'w-b',
  'w+b',
  '.*',
  'web$',
  'a|web',
  '[a-z]',
  'x/svc/web',
  'w b',
  '%77eb',
  'wéb',
  '\\',
]
const name = fc.oneof(
  { arbitrary: fc.constantFrom(...oddNames), weight: 5 },
  fc.string({ unit: 'grapheme', minLength: 1, maxLength: 3 }),
)
const paths = ['/', '/a', '/a/', '/ab', '/a/b', '/a.b', '/aXb', '/b', '/a+b', '/a(b']
const path = fc.constantFrom(...paths)
const requestedPath = fc.oneof(path, fc.constantFrom('/a/.', '//a', '/a;x', '/a/b/', '/b%2F..%2Fa', '/a%2Fb'))
const value = fc.constantFrom('x', 'X', 'xy', 'yx', 'x.')

const header = fc
  .tuple(
    fc.record({ Name: fc.constantFrom('one', 'Two'), Invert: fc.boolean() }),
    fc.oneof(
      fc.constantFrom<object>({ Present: true }, { Regex: 'x.?' }),
      fc
        .tuple(fc.constantFrom('Exact', 'Prefix', 'Suffix', 'Contains'), value, fc.boolean())
        .map(([kind, text, IgnoreCase]) => ({ [kind]: text, IgnoreCase })),
    ),
  )
  .map(([base, condition]) => ({ ...base, ...condition }))

const action = fc.constantFrom('allow', 'deny')
const permission = fc
  .tuple(
    action,
    fc.oneof(
      fc.constantFrom<object>({}, { PathRegex: '/a.*' }, { PathRegex: '/a|/b' }),
      fc.tuple(fc.constantFrom('PathExact', 'PathPrefix'), path).map(([kind, text]) => ({ [kind]: text })),
    ),
    fc.record({ Header: fc.array(header, { maxLength: 2 }), Methods: fc.subarray(['GET', 'PUT']) }),
  )
  .map(([Action, where, rest]) => ({ Action, HTTP: { ...where, ...rest } }))

const source = fc.oneof({ arbitrary: name, weight: 4 }, fc.constant('*'))
const intention = fc.oneof(
  fc.tuple(source, fc.constantFrom('db', '*'), action).map((parts) => intentionOf(...parts)),
  fc
    .tuple(source, fc.array(permission, { minLength: 1, maxLength: 7 }))
    .map(([from, list]) => intentionOf(from, 'db', list)),
  fc
    .tuple(source, action)
    .map(([from, effect]) => ({ ...intentionOf(from, 'db', effect), sourcePeer: 'other' })),
)
const intentions = fc.record({
  list: fc.uniqueArray(intention, {
    maxLength: 10,
    selector: (each) => [each.sourcePeer, each.sourceName, each.destinationName].join('\n'),
  }),
  defaultAllow: fc.boolean(),
})

const policyOf = ({ defaultAllow }: Intentions): 'allow' | 'deny' => (defaultAllow ? 'allow' : 'deny')
const callersOf = ({ list }: Intentions): string[] => [
  ...new Set([...oddNames, ...list.map((each) => each.sourceName)]),
]

function passesHandshake(given: Intentions, uri: string): boolean {
  const secret = intentionResources(given, roots, 'db').find(({ type }) => type === 'secret')
  const context = secret?.json['validation_context'] as {
    match_typed_subject_alt_names: { matcher: StringMatcher }[]
  }
  const names = context.match_typed_subject_alt_names
  return names.length === 0 || names.some(({ matcher }) => matches(matcher, uri))
}

function isRevoked(given: Intentions, uri: string): boolean {
  const metadata = revocationMetadata(given, trustDomain, 'dc1')['filter_metadata']
  const { prefix, open, exceptions } = (
    metadata as { intentions: { prefix: string; open: boolean; exceptions: object } }
  ).intentions
  return uri.startsWith(prefix) && uri in exceptions === open
}

test.each([true, false])(
  'a long list of callers becomes small patterns that decide alike (open: %s)',
  async (isOpen) => {
    const names = await fc.sample(
      fc.string({ unit: fc.constantFrom('a', 'b', '-', '.'), minLength: 1, maxLength: 9 }),
      {
        seed: 1,
        numRuns: 3_000,
      },
    )
    const listed = new Set(names.slice(0, 1_500).filter((each) => each.length > 2))
    const patterns = allowedNames({ isOpen, exceptions: [...listed] }).map(
      (each) => new RegExp(`^(?:${each})$`),
    )
    const passes = (caller: string): boolean => patterns.some((pattern) => pattern.test(caller))
    expect(patterns.length).toBeGreaterThan(10)
    expect(names.filter((each) => passes(each) !== (listed.has(each) !== isOpen))).toEqual([])
  },
)

test('the patterns for denied callers tell each character from its neighbours, in few bytes', () => {
  const characters = Array.from({ length: 94 }, (_, at) => String.fromCharCode(33 + at))
  const names = characters.flatMap((each) => [each, `x${each}`, `x${each}y`, `x${each}yz`])
  for (const denied of characters.map((each) => `x${each}y`)) {
    const pattern = new RegExp(`^(?:${allowedNames({ isOpen: true, exceptions: [denied] }).join('|')})$`)
    expect(names.filter((each) => !pattern.test(uriSegment(each)))).toEqual([denied])
  }
  expect(allowedNames({ isOpen: true, exceptions: ['billing'.repeat(70)] }).join('').length).toBeLessThan(
    10_000,
  )
})

test('a gRPC server gets only the patterns that the user wrote', async () => {
  await fc.assert(
    fc.property(intentions, (given) => {
      const { json } = serverListener(
        'l',
        { host: '::', port: 1 },
        { service: 'db', intentions: given, trustDomain },
      )
      const patterns = [...JSON.stringify(json).matchAll(/"regex":"\(\?:(.*?)\)"/g)].map(
        ([, pattern]) => pattern,
      )
      expect(['/a.*', '/a|/b', 'x.?']).toEqual(expect.arrayContaining([...new Set(patterns)]))
    }),
    { ...options, numRuns: 100 },
  )
})

test('the handshake, the rules and the revocation of connections decide like the plain intentions', async () => {
  await fc.assert(
    fc.property(intentions, (given) => {
      const rules = connectionRules(given, trustDomain)
      for (const caller of callersOf(given)) {
        const { isAllowed } = decideConnection(
          { source: caller, destination: 'db' },
          given.list,
          policyOf(given),
        )
        const uris = [uriOf(caller), uriOf(caller, 'svc')]
        const decisions = uris.flatMap((uri) => [allows(rules, { uri }), passesHandshake(given, uri)])
        expect(new Set([...decisions, !isRevoked(given, uriOf(caller))]), caller).toEqual(
          new Set([isAllowed]),
        )
      }
    }),
    options,
  )
})

test('the rules for requests decide like the plain intentions, and encode', async () => {
  const headers = fc.record({ one: value, two: value }, { requiredKeys: [] })
  const requests = fc.array(
    fc.record({ path: requestedPath, method: fc.constantFrom('GET', 'PUT', 'GETS'), headers }),
    {
      minLength: 8,
    },
  )
  await fc.assert(
    fc.property(intentions, requests, (given, sent) => {
      const rules = requestRules(given, trustDomain)
      for (const each of intentionResources(given, roots, 'db')) encodeResource(each)
      const wrong = callersOf(given).flatMap((caller) =>
        sent.filter((request) => {
          const plain = decideRequest(
            { ...request, source: caller, destination: 'db' },
            given.list,
            policyOf(given),
          )
          const call = {
            uri: uriOf(caller, 'dc2'),
            path: request.path,
            headers: { ...request.headers, ':method': request.method },
          }
          return allows(rules, call) !== plain.isAllowed
        }),
      )
      expect(wrong).toEqual([])
    }),
    options,
  )
})

test.each([
  `spiffe://${trustDomain}/agent/client/dc/dc1/id/svc/web`,
  `spiffe://${trustDomain.replace('.', 'x')}/ns/default/dc/dc1/svc/web`,
  'spiffe://other.consul/ns/default/dc/dc1/svc/web',
])('%s is no service of the mesh, and never passes', (uri) => {
  for (const given of [
    { list: [], defaultAllow: true },
    { list: [intentionOf('web', 'db', 'allow')], defaultAllow: false },
  ]) {
    const rules = [connectionRules(given, trustDomain), requestRules(given, trustDomain)]
    expect([...rules.map((each) => allows(each, { uri })), passesHandshake(given, uri)]).toEqual([
      false,
      false,
      false,
    ])
  }
})

function passing(permissions: readonly object[], defaultAllow: boolean, tried: readonly string[]): string[] {
  const rules = requestRules({ list: [intentionOf('web', 'db', permissions)], defaultAllow }, trustDomain)
  return tried.filter((each) => allows(rules, { uri: uriOf('web'), path: each }))
}

const disguised = [
  '/admin/x',
  '//admin/x',
  '/admin//x',
  '/%2Fadmin%2fx',
  '/y%2F..%2Fadmin/x',
  '/y/..;/admin/x',
  '/;a/admin;b/x',
  '/admin/x;a',
  '/.%2Fadmin\\x',
  '/y%5c%2e%2e%5cadmin/x',
]

test.each([{ PathPrefix: '/admin/' }, { PathExact: '/admin/x' }, { PathRegex: '/admin/.*' }])(
  'a deny for %j covers the other spellings of its path',
  (HTTP) => {
    expect(passing([{ Action: 'deny', HTTP }], true, [...disguised, '/adm', '/y/admin/x'])).toEqual([
      '/adm',
      '/y/admin/x',
    ])
  },
)

test.each(['/secret', '/secret/'])(
  'a deny for exactly %s holds with and without a final slash',
  (PathExact) => {
    const tried = ['/secret', '/secret/', '/secret/.', '/secret/%2e', '/secret//', '/secret/;a', '/secret/./']
    const others = ['/secret/a', '/secrets', '/secret.', '/secret/.a', '/']
    expect(passing([{ Action: 'deny', HTTP: { PathExact } }], true, [...tried, ...others])).toEqual(others)
  },
)

test('a deny leaves escaped and double slashes alone on other paths', () => {
  const harmless = ['/queues/%2F/jobs', '/fetch/http://admin', '/a;b', '/a..b/..c']
  expect(passing([{ Action: 'deny', HTTP: { PathPrefix: '/admin' } }], true, harmless)).toEqual(harmless)
})

test('a deny covers escaped punctuation, in both directions', () => {
  const permissions = ['/a:b', '/c%3Ad', '/é'].map((PathExact) => ({ Action: 'deny', HTTP: { PathExact } }))
  expect(passing(permissions, true, ['/a%3ab', '/c:d', '/c%3ad', '/%C3%A9', '/a%3Bb'])).toEqual(['/a%3Bb'])
})

test('a hidden parent segment does not lead out of an allowed prefix', () => {
  const tried = ['/public/a%2Fb', '/public/..%2Fadmin', '/public/..;/admin']
  expect(passing([{ Action: 'allow', HTTP: { PathPrefix: '/public/' } }], false, tried)).toEqual([
    '/public/a%2Fb',
  ])
})

test('the rule for a thousand permissions is small and shallow', () => {
  const permissions = Array.from({ length: 1000 }, (_, index) => ({
    Action: index % 2 ? 'allow' : 'deny',
    HTTP: { PathExact: `/${index}` },
  }))
  const json = JSON.stringify(
    requestRules({ list: [intentionOf('web', 'db', permissions)], defaultAllow: true }, trustDomain),
    undefined,
    1,
  )
  expect(json.match(/url_path/g)?.length).toBeLessThan(4000)
  expect(json).not.toMatch(/^ {80}/m)
})
