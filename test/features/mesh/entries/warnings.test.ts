/** What a write finds that a proxy or the authority would meet later. */
import { expect, test } from 'vitest'
import { warningsHeader, warningsHeaders, warningsIn } from '../../../../src/domain/warnings-header.ts'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { UnusableEntries } from '../../../../src/features/mesh/config-api/unusable.ts'
import { tokens } from '../../../support/access-control.ts'
import { eventually } from '../../../support/eventually.ts'
import { defaults, entryWorld } from './entry-world.ts'

const intentions = (source: object): object => ({ Kind: 'service-intentions', Name: 'db', Sources: [source] })
const denying = (HTTP: object): object =>
  intentions({
    Name: 'web',
    Permissions: [HTTP, { PathPrefix: '/' }].map((each) => ({ Action: 'deny', HTTP: each })),
  })
const resolver = (fields: object): object => ({ Kind: 'service-resolver', Name: 'db', ...fields })
const mesh = (Incoming: object, Outgoing: object = {}): object => ({
  Kind: 'mesh',
  TLS: { Incoming, Outgoing },
})
const ingress = (TLS: object, Hosts: readonly string[] = [], own?: object): object => ({
  Kind: 'ingress-gateway',
  Name: 'edge',
  TLS,
  Listeners: [{ Port: 443, Protocol: 'http', TLS: own, Services: [{ Name: 'db', Hosts }] }],
})
const terminating = (link: object): object => ({
  Kind: 'terminating-gateway',
  Name: 'exit',
  Services: [link],
})
const upstream = (Defaults: object): object => ({ ...defaults('web'), UpstreamConfig: { Defaults } })
const rsaOnly = { CipherSuites: ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'] }
const chinese = String.raw`/users/[\x{4e00}-\x{9fa5}]+`

async function world(access?: Parameters<typeof entryWorld>[0]) {
  const made = entryWorld(access)
  await made.put(defaults('db'))
  const register = (Service: object): Promise<unknown> =>
    made.send('PUT /v1/catalog/register', { Node: 'n', Address: '127.0.0.1', Service })
  const warningsOf = async (...request: Parameters<typeof made.send>): Promise<readonly string[]> => {
    const { status, text, headers } = await made.send(...request)
    expect(status, text).toBe(200)
    return warningsIn(headers[warningsHeader])
  }
  return { ...made, register, warningsOf }
}

test.each<[string, object]>([
  [String.raw`\x{4e00} is out of range`, denying({ PathRegex: chinese })],
  [String.raw`\400 is out of range`, denying({ Header: [{ Name: 'a', Regex: String.raw`\400` }] })],
  [String.raw`does not know the class \p{Emoji}`, denying({ PathRegex: String.raw`\p{Emoji}` })],
  ['reads it as bytes', denying({ PathRegex: String.raw`[\xe9-é]` })],
  ['PathExact of a deny has 4097 bytes', denying({ PathExact: '/'.repeat(4_097) })],
  [
    'Routes[0].Match.HTTP.PathRegex',
    { Kind: 'service-router', Name: 'db', Routes: [{ Match: { HTTP: { PathRegex: chinese } } }] },
  ],
  ['HashPolicies[0].Field is empty', resolver({ LoadBalancer: { Policy: 'maglev', HashPolicies: [{}] } })],
  ['does not fit the rows', resolver({ Subsets: { a: { Filter: 'Service.Nope == 1' } } })],
  ['no suite for TLSv1_2 and the ECDSA keys', mesh(rsaOnly)],
  ['Incoming allows versions from TLSv1_2 to TLSv1_1', mesh({ TLSMaxVersion: 'TLSv1_1' })],
  ['so that they share one', mesh({ TLSMinVersion: 'TLSv1_3' }, { TLSMaxVersion: 'TLSv1_2' })],
  ['stop all calls to port 443', ingress({ Enabled: true, TLSMaxVersion: 'TLSv1_2', ...rsaOnly })],
  [
    'stop all calls to port 443',
    ingress({ Enabled: true, TLSMinVersion: 'TLSv1_3' }, [], { TLSMaxVersion: 'TLSv1_2' }),
  ],
  [
    'Hosts cannot have "*" with TLS.SDS',
    {
      Kind: 'ingress-gateway',
      Name: 'edge',
      Listeners: [
        {
          Port: 443,
          Protocol: 'http',
          Services: [{ Name: 'db', Hosts: ['*'], TLS: { SDS: { ClusterName: 'a', CertResource: 'b' } } }],
        },
      ],
    },
  ],
  ['MaxRequestHeadersKB is not supported', { ...defaults('web'), MaxRequestHeadersKB: 96 }],
  ['consecutive_5xx is not supported', upstream({ passive_health_check: { consecutive_5xx: 3 } })],
  ['Kind = "rate-limit" is not supported', { Kind: 'rate-limit', Name: 'global' }],
])('refused: %s', async (reason, entry) => {
  const { send, labels } = await world()
  expect((await send('PUT /v1/config', entry)).text).toContain(reason)
  expect(labels()).toEqual(['service-defaults/db'])
})

test.each<[string, object]>([
  [String.raw`\p{Han} matches nothing`, denying({ PathRegex: String.raw`/\p{Han}+` })],
  ['not the characters outside ASCII', denying({ PathRegex: '/[一-龥]+' })],
  ['are ALLOWED', intentions({ Name: 'web', Permissions: [{ Action: 'allow', HTTP: { PathExact: '/' } }] })],
  ['Limits has 0 for MaxConnections,', upstream({ Limits: { MaxConnections: 0, MaxPendingRequests: 5 } })],
  ['KEEP CALLING', resolver({ Redirect: { Datacenter: 'nowhere' } })],
  ['Failover names "nowhere"', resolver({ Failover: { '*': { Datacenters: ['dc1', 'nowhere'] } } })],
  ['"*.service.consul" is left out', ingress({ Enabled: true }, ['a.example.com', '*.service.consul'])],
  ['"[::1]:8081" is left out', ingress({}, ['[::1]:8081'], { Enabled: true })],
  ['accepts only TLS 1.3', ingress({ Enabled: true, ...rsaOnly })],
  ['also links the services that have a sidecar', terminating({ Name: '*' })],
  ['the last hop is plain text', terminating({ Name: 'pay', SNI: 'pay.example.com' })],
  ['not an IP address', { Kind: 'proxy-defaults', Config: { bind_address: 'example.com' } }],
])('written with a warning: %s', async (warning, entry) => {
  const { warningsOf } = await world()
  expect(await warningsOf('PUT /v1/config', entry)).toEqual([expect.stringContaining(warning)])
  expect(await warningsOf('PUT /v1/config-batch', [{ Set: entry }])).toHaveLength(1)
  expect(await warningsOf('PUT /v1/config?cas=0', entry)).toEqual([])
})

test.each<object>([
  denying({ PathRegex: String.raw`/\\x{4e00}|\Q\x{4e00}\E|\xff|\p{Lu}\p{^Latin}` }),
  ingress({}, ['*.service.consul']),
  ingress({ SDS: { ClusterName: 'a', CertResource: 'b' }, ...rsaOnly }, ['*.service.consul']),
  mesh(rsaOnly, { TLSMinVersion: 'TLSv1_3' }),
  { ...defaults('web'), MaxRequestHeadersKB: null },
  terminating({ Name: 'db' }),
])('written without a warning: %j', async (entry) => {
  expect(await (await world()).warningsOf('PUT /v1/config', entry)).toEqual([])
})

test('a failover behind a terminating gateway warns, whichever entry comes last', async () => {
  const { put, warningsOf } = await world()
  const failover = resolver({ Failover: { '*': { Datacenters: ['dc1'] } } })
  await put(failover)
  for (const entry of [terminating({ Name: 'db' }), failover])
    expect(await warningsOf('PUT /v1/config', entry)).toEqual([expect.stringContaining('fails over when')])
})

test('what gRPC cannot do without a proxy warns for a service that speaks gRPC', async () => {
  const { put, warningsOf } = await world()
  const Routes = [{ Destination: { RequestHeaders: { Set: { a: 'b' } } } }]
  const entries = [
    { Kind: 'service-router', Name: 'db', Routes },
    denying({ Header: [{ Name: 'key-bin', Present: true }] }),
  ]
  const batch = entries.map((entry) => ({ Set: entry }))
  expect(await warningsOf('PUT /v1/config-batch', batch)).toEqual([])
  await put(defaults('db', 'grpc'))
  expect(await warningsOf('PUT /v1/config-batch', batch)).toEqual([
    expect.stringContaining('ignores them'),
    expect.stringContaining('cannot see the header "key-bin"'),
  ])
})

test('each way to write an intention warns of a source in another case, if the author may read that service', async () => {
  const own = 'service "db" { policy = "write" intentions = "write" }'
  const root =
    'service_prefix "" { policy = "write" intentions = "write" } node_prefix "" { policy = "write" }'
  const { register, warningsOf, send } = await world(tokens({ root, own }).access)
  await register({ Service: 'web' })
  const warned = [expect.stringContaining('"Web" has NO EFFECT on the registered service "web"')]
  const intention = { SourceName: 'Web', DestinationName: 'db', Action: 'deny' }
  const created = await send('POST /v1/connect/intentions', intention)
  expect(warningsIn(created.headers[warningsHeader])).toEqual(warned)
  const { ID } = created.json as { ID: string }
  expect(await warningsOf(`PUT /v1/connect/intentions/${ID}`, intention)).toEqual(warned)
  expect(await warningsOf('PUT /v1/connect/intentions/exact?source=Web&destination=db', intention)).toEqual(
    warned,
  )
  const entry = intentions({ Name: 'Web', Action: 'deny' })
  expect(await warningsOf('PUT /v1/config', entry)).toEqual(warned)
  expect(await warningsOf('PUT /v1/config', entry, 'own')).toEqual([])
  await register({ ID: 'other', Service: 'Web' })
  expect(await warningsOf('PUT /v1/config', entry)).toEqual([])
})

test('the header is short ASCII, and counts what it leaves out', () => {
  const all = Array.from({ length: 500 }, (_, at) => `${at} 名\n${'x'.repeat(50)}`)
  const value = warningsHeaders(all)[warningsHeader]
  expect(value).toMatch(/^[ -~]{2000,3000}$/)
  const shown = warningsIn(value)
  expect(shown).toEqual([...all.slice(0, shown.length - 1), `and ${501 - shown.length} more warnings`])
})

test('a stored entry that cannot work has a condition until it is corrected, and still takes a deny', async () => {
  const { registry, send, put } = await world()
  const unusable = new UnusableEntries(registry.state)
  expect(unusable.conditions()).toEqual([])
  await registry.write(changeEntries([{ put: decodeEntry(denying({ PathRegex: chinese })) }]))
  expect(
    (await send('PUT /v1/connect/intentions/exact?source=a&destination=db', { Action: 'deny' })).text,
  ).toBe('true')
  await eventually('the condition begins', () => unusable.conditions().length > 0)
  expect(unusable.conditions()).toEqual([
    {
      code: 'unusable-config-entries',
      message: expect.stringMatching(/service-intentions\/db: .*PathRegex/),
    },
  ])
  await put(denying({ PathRegex: '/users/.+' }))
  await eventually('the condition ends', () => unusable.conditions().length === 0)
})

const key =
  '-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIsecretAoGCCqGSM49\nsecret+/=\n-----END EC PRIVATE KEY-----\n'

test.each<[string, object]>([
  ['PUT /v1/connect/ca/configuration', { Provider: 'consul', Config: key }],
  ['PUT /v1/connect/ca/configuration', { Provider: key }],
  ['PUT /v1/config', terminating({ Name: 'db', CAFile: 'a', CertFile: 'b', KeyFile: key })],
  ['PUT /v1/config', defaults('db', key)],
])('a key in the wrong field is refused, and does not come back: %s %j', async (line, body) => {
  const { status, text } = await (await world()).send(line, body)
  expect(status).not.toBe(200)
  expect(text).not.toMatch(/secret/i)
})
