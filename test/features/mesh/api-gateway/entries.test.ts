/** The entries of API gateways over HTTP: their checks, their status, and who sees their keys. */
import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { debugConfigOf } from '../../../../src/agent/debug-config.ts'
import { Conversion, type Omission } from '../../../../src/archive/consul/index.ts'
import { inConsulFormat } from '../../../../src/archive/consul/to-consul.ts'
import { silentLogger, type Logger } from '../../../../src/base/logger.ts'
import { usableEntries } from '../../../../src/features/mesh/config-api/bootstrap.ts'
import { entryFindings } from '../../../../src/features/mesh/config-api/consul/findings.ts'
import { UnusableEntries } from '../../../../src/features/mesh/config-api/unusable.ts'
import { replicatedEntries } from '../../../../src/features/mesh/config-api/replication.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { entryTable } from '../../../../src/features/mesh/entries/table.ts'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { load, write } from '../../../config/loading.ts'
import { tokens } from '../../../support/access-control.ts'
import { eventually } from '../../../support/eventually.ts'
import { allTables, newStore } from '../../../support/new-store.ts'
import { OpensslAuthority } from '../../../support/openssl.ts'
import { routes } from '../../../support/routes.ts'
import { replicationOf } from '../../../support/replication.ts'
import { contentOf, defaults, entryWorld } from '../entries/entry-world.ts'
import {
  allHttp,
  gateway,
  httpRoute,
  inFiles,
  inline,
  on,
  rule,
  secure,
  speaksTcp,
  sql,
  tcpRoute,
  web,
} from './written.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-api-gateway-'))
afterAll(() => rmSync(folder, { recursive: true }))
const authority = new OpensslAuthority(folder)
const pair = authority.issue('shop')
const certificate = inline('shop', pair)
const keyLine = certificate.PrivateKey.split('\n')[1] as string

interface WithStatus {
  readonly ModifyIndex: number
  readonly Status: { readonly Conditions: readonly Readonly<Record<string, string>>[] }
}

const statusLines = (json: unknown): string[] =>
  (json as WithStatus).Status.Conditions.map(
    ({ Type, Status, Reason, Message }) => `${Type} ${Status} ${Reason}: ${Message}`,
  )

async function statusOf(label: string, ...entries: readonly object[]): Promise<string> {
  const { put, send } = entryWorld()
  await put(...entries)
  return statusLines((await send(`GET /v1/config/${label}`)).json).join('\n')
}

test("a route reads back with Consul's empty values, and writing the answer changes nothing", async () => {
  const { put, send } = entryWorld()
  await put(
    allHttp,
    gateway(web()),
    httpRoute('shop', { Rules: [{ Matches: [{}], Services: [{ Name: 'a' }] }] }),
  )
  const { json } = await send('GET /v1/config/http-route/shop')
  const filters = {
    Filters: { Headers: null, URLRewrite: null, RetryFilter: null, TimeoutFilter: null, JWT: null },
    ResponseFilters: { Headers: null },
  }
  const parent = { Kind: 'api-gateway', Name: 'edge', SectionName: '' }
  expect(json).toEqual({
    Kind: 'http-route',
    Name: 'shop',
    Parents: [parent],
    Hostnames: null,
    Rules: [
      {
        ...filters,
        Matches: [{ Headers: null, Method: '', Path: { Match: 'prefix', Value: '/' }, Query: null }],
        Services: [{ Name: 'a', Weight: 1, ...filters }],
      },
    ],
    Status: {
      Conditions: [
        expect.objectContaining({ Type: 'Accepted', Status: 'True', Reason: 'Accepted' }),
        expect.objectContaining({ Type: 'Bound', Status: 'True', Reason: 'Bound', Resource: parent }),
      ],
    },
    CreateIndex: expect.any(Number),
    ModifyIndex: expect.any(Number),
  })
  await put(json as object)
  expect((await send('GET /v1/config/http-route/shop')).json).toEqual(json)
})

test("the empty fields that Consul's newest Go client sends are accepted", async () => {
  const { put, labels } = entryWorld()
  const Filters = { Headers: null, URLRewrite: { Path: 'abc' }, JWT: null, ExtProc: null, ExtAuthz: null }
  await put(
    {
      ...gateway(web({ TLS: { Certificates: null }, MaxRequestHeadersKB: 128 })),
      TLS: { Enabled: false },
      Defaults: { MaxConnections: 123, MaxPendingRequests: null },
      Status: { Conditions: null },
    },
    httpRoute('bare', { Parents: null, Rules: [{ Filters, Matches: null, Services: null }] }),
  )
  expect(labels()).toEqual(['api-gateway/edge', 'http-route/bare'])
})

const pem = { type: 'pkcs8', format: 'pem' } as const
const withRule = (fields: object): object => httpRoute('shop', { Rules: [rule('/', 'shop', fields)] })
const matching = (match: object): object => withRule({ Matches: [match] })
const JWT = { Providers: [{ Name: 'okta' }] }

function selfSigned(subject: string, ...more: readonly string[]): object {
  const own = { cert: join(folder, 'own.pem'), key: join(folder, 'own-key.pem') }
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', own.key]
  execFileSync('openssl', ['req', '-x509', ...key, '-out', own.cert, '-subj', subject, ...more], {
    stdio: 'pipe',
  })
  return inline('shop', own)
}

test.each([
  ['Listeners is empty', gateway()],
  ['has a byte order mark', { ...certificate, PrivateKey: `\uFEFF${certificate.PrivateKey}` }],
  [
    'each must start its own line',
    { ...certificate, Certificate: `${certificate.Certificate}\uFEFF${certificate.Certificate}` },
  ],
  [
    'without its -----END',
    { ...certificate, Certificate: `${certificate.Certificate}-----BEGIN DH PARAMETERS-----\nMIIB\n` },
  ],
  ['neither a common name nor', selfSigned('/O=shop')],
  ['explicit curve parameters', selfSigned('/CN=shop', '-pkeyopt', 'ec_param_enc:explicit')],
  ['may not sign', selfSigned('/CN=shop', '-addext', 'keyUsage=keyAgreement')],
  ['may not sign', selfSigned('/CN=shop', '-addext', 'keyUsage=critical,keyAgreement,decipherOnly')],
  ['without must-staple', selfSigned('/O=shop/CN=shop', '-addext', 'tlsfeature=status_request')],
  ['Listeners[0].Name "A b" is invalid', gateway(web({ Name: 'A b' }))],
  ['Listeners has "web" more than once', gateway(web(), web({ Port: 1 }))],
  ['Protocol "udp" is invalid', gateway(web({ Protocol: 'udp' }))],
  ['Hostname has no meaning', gateway({ ...sql, Hostname: 'a.example' })],
  ['Hostname "a.*.example" is not a DNS name', gateway(web({ Hostname: 'a.*.example' }))],
  ['share port 8443', gateway(secure('shop'), web({ Port: 8443 }))],
  ['TLS.MinVersion "odd" is invalid', gateway(web({ TLS: { MinVersion: 'odd' } }))],
  ['would stop all calls', gateway(web({ TLS: { MaxVersion: 'TLSv1_1' } }))],
  ['Listeners[0].Override = ', gateway(web({ Override: { JWT } }))],
  ['Rules[0].Filters.JWT = ', withRule({ Filters: { JWT } })],
  [
    'Parents[0].Kind "ingress-gateway"',
    httpRoute('a', { Parents: [{ Kind: 'ingress-gateway', Name: 'b' }] }),
  ],
  ['Hostnames has the wildcard', httpRoute('a', { Hostnames: ['*.example'] })],
  ['Path.Value "cart" must begin with "/"', matching({ Path: { Match: 'exact', Value: 'cart' } })],
  ['Path.Value "(?!a)" cannot be used', matching({ Path: { Match: 'regex', Value: '(?!a)' } })],
  ['Headers[0].Match " " is invalid', matching({ Headers: [{ Name: 'a' }] })],
  ['Filters.Headers cannot change "Host"', withRule({ Filters: { Headers: [{ Set: { Host: 'a' } }] } })],
  ['a tcp-route has one', tcpRoute('a', { Services: [{ Name: 'a' }, { Name: 'b' }] })],
  ['PrivateKey is "hidden"', { ...certificate, PrivateKey: 'hidden' }],
  ['Certificate is not a PEM-encoded certificate', { ...certificate, Certificate: 'none' }],
  ['does not begin with the certificate of', { ...certificate, Certificate: authority.pem }],
  [
    'cannot be used by Envoy',
    { ...certificate, PrivateKey: generateKeyPairSync('ed25519').privateKey.export(pem) },
  ],
  ['PrivateKey must be the path', { ...inFiles('a', pair), PrivateKey: certificate.PrivateKey }],
  ['PrivateKey: expected a string', { ...certificate, PrivateKey: [certificate.PrivateKey] }],
  ['servers bind routes automatically', { Kind: 'bound-api-gateway', Name: 'edge' }],
])('what no gateway could use is refused: %s', async (message, entry) => {
  const { send, labels } = entryWorld()
  const { text } = await send('PUT /v1/config', entry)
  expect(text).toContain(message)
  expect([text.includes(keyLine), labels()]).toEqual([false, []])
})

test('the contents of a certificate are also checked in a batch, at bootstrap, in a migration and once stored', async () => {
  const given = selfSigned('/CN=shop', '-addext', 'keyUsage=keyAgreement')
  const entry = decodeEntry(given)
  const { registry, send } = entryWorld()
  expect((await send('PUT /v1/config-batch', [{ Set: given }])).text).toContain('may not sign')
  expect(await usableEntries([given], silentLogger)).toEqual([])
  expect(JSON.stringify(entryFindings([entry]))).toContain('may not sign')
  await registry.write(changeEntries([{ put: entry }]))
  const unusable = new UnusableEntries(registry.state)
  await eventually('the condition begins', () => unusable.conditions()[0]?.message.includes('may not sign'))
})

test('a certificate that may sign is accepted', async () => {
  const entry = selfSigned('/CN=shop', '-addext', 'keyUsage=critical,digitalSignature,keyAgreement')
  expect((await entryWorld().send('PUT /v1/config', entry)).status).toBe(200)
})

describe('the status', () => {
  const shop = httpRoute('shop')

  test.each<[string, readonly object[]]>([
    ['Bound True', [allHttp, gateway(sql, web()), shop]],
    ['Bound False GatewayNotFound', [allHttp, shop]],
    ['Accepted False InvalidDiscoveryChain: the service "shop"', [gateway(web()), shop]],
    ['Accepted False NoUpstreamServicesTargeted', [gateway(web()), httpRoute('shop', { Rules: [] })]],
    ['has no listener "other"', [allHttp, gateway(web()), httpRoute('shop', on('other'))]],
    ['has the protocol "tcp"', [allHttp, gateway(sql, web()), httpRoute('shop', on('sql'))]],
    ['closed until inline-certificate/shop exists', [allHttp, gateway(secure('shop')), shop]],
    ['Bound True', [allHttp, certificate, gateway(secure('absent', 'shop')), shop]],
    [
      'none of the Hostnames',
      [allHttp, gateway(sql, web({ Hostname: '*.a.org' })), httpRoute('shop', { Hostnames: ['nota.org'] })],
    ],
  ])('of a route says: %s', async (expected, entries) => {
    expect(await statusOf('http-route/shop', ...entries)).toContain(expected)
  })

  test('of a gateway names the listeners with a missing certificate or several TCP routes', async () => {
    const entries = [gateway(sql, secure('shop')), tcpRoute('a'), tcpRoute('b')]
    const lines = (await statusOf('api-gateway/edge', ...entries)).split('\n')
    expect(lines.map((line) => line.split(':')[0])).toEqual([
      'Accepted False InvalidCertificates',
      'Conflicted True RouteConflict',
      'Conflicted False NoConflict',
      'ResolvedRefs True ResolvedRefs',
      'ResolvedRefs False InvalidCertificateRef',
    ])
    expect(await statusOf('tcp-route/a', ...entries)).toContain('has more than one tcp-route')
  })

  test.each(['/shop', ''])(
    'wakes a blocking read of http-route%s, and leaves the ModifyIndex',
    async (name) => {
      const { put, send } = entryWorld()
      await put(allHttp, gateway(web()), shop)
      const before = await send(`GET /v1/config/http-route${name}`)
      const waiting = send(`GET /v1/config/http-route${name}?index=${before.headers['X-Consul-Index']}`)
      await put(speaksTcp('shop'))
      const [old, now] = [before.json, (await waiting).json].flat() as WithStatus[]
      expect(statusLines(now)[0]).toContain('Accepted False')
      expect(now?.ModifyIndex).toBe(old?.ModifyIndex)
    },
  )

  test('that a new protocol spoils is a warning of that write', async () => {
    const { put, send } = entryWorld()
    await put(allHttp, gateway(web()), shop)
    const warningsOf = async (entry: object): Promise<unknown> =>
      (await send('PUT /v1/config', entry)).headers['X-Proconsul-Warnings']
    expect(await warningsOf(speaksTcp('shop'))).toContain('does not fit its http-route')
    expect(await warningsOf(speaksTcp('db'))).toBeUndefined()
  })

  test('is also in the list of all entries, and a write warns of it', async () => {
    const { send } = entryWorld()
    const { headers } = await send('PUT /v1/config', tcpRoute('db'))
    expect(headers['X-Proconsul-Warnings']).toContain('tcp-route/db: api-gateway/edge does not exist')
    expect((await send('GET /v1/config/')).text).toContain('GatewayNotFound')
  })
})

describe('a private key', () => {
  const reads = 'mesh = "read" service_prefix "" { policy = "read" intentions = "read" }'
  const rules = {
    root: 'mesh = "write" service_prefix "" { policy = "write" }',
    reader: reads,
    edge: `${reads} service "edge" { policy = "write" }`,
    registrar: 'service_prefix "" { policy = "write" }',
    other: `${reads} service "EDGE" { policy = "write" }`,
  }
  const combined = {
    ...certificate,
    Name: 'both',
    Certificate: certificate.Certificate + certificate.PrivateKey,
  }

  async function world(): Promise<ReturnType<typeof entryWorld>> {
    const created = entryWorld(tokens(rules).access)
    await created.put(certificate, combined, gateway(secure('shop', 'both')))
    return created
  }

  test.each([
    ['/v1/config/inline-certificate/shop', ['root']],
    ['/v1/config/inline-certificate/both', ['root']],
    ['/v1/config/inline-certificate', ['root']],
    ['/v1/config/', ['root']],
    ['/v1/config/inline-certificate/shop?stale', []],
    ['/v1/config/inline-certificate?cached', []],
    ['/v1/config/?stale', []],
    ['/v1/internal/config-changes', ['root']],
    ['/v1/internal/mesh/api-gateway/edge', []],
    ['/v1/internal/mesh/api-gateway/edge?keys', ['root', 'edge']],
    ['/v1/internal/mesh/api-gateway/EDGE?keys', ['root', 'edge']],
    ['/v1/internal/mesh/api-gateway/edge?links', []],
  ])('in %s is shown to %j', async (path, expected) => {
    const { send } = await world()
    const seeing: string[] = []
    for (const token of [...Object.keys(rules), ''])
      if ((await send(`GET ${path}`, '', token)).text.includes(keyLine)) seeing.push(token)
    expect(seeing).toEqual(expected)
  })

  test('cannot be guessed with a filter, and its absence is not taken for missing rows', async () => {
    const { send } = await world()
    const filter = encodeURIComponent('PrivateKey matches "BEGIN"')
    expect((await send(`GET /v1/config/inline-certificate?filter=${filter}`, '', 'reader')).json).toEqual([])
    const { json, headers } = await send('GET /v1/config/inline-certificate/shop', '', 'reader')
    expect(json).toMatchObject({ Certificate: certificate.Certificate, PrivateKey: 'hidden' })
    expect(headers['X-Consul-Results-Filtered-By-Acls']).toBeUndefined()
  })

  test('is neither in the copies of client agents nor in a decoded snapshot', () => {
    expect(routes.routeOf({ method: 'GET', path: '/v1/internal/mesh/api-gateway/edge' }).isCopied).toBeFalsy()
    const table = allTables.find(({ name }) => name === entryTable.name)
    expect(table?.decode?.(decodeEntry(certificate))).toMatchObject({ PrivateKey: 'hidden' })
  })

  test('in config_entries.bootstrap is not in the settings that an agent shows', () => {
    const { PrivateKey, ...others } = combined
    const bootstrap = [certificate, { ...others, private_key: PrivateKey }]
    const { config } = load(`-dev -config-file=${write('keys.json', { config_entries: { bootstrap } })}`)
    const shown = JSON.stringify(debugConfigOf(config ?? expect.unreachable(), 'id'))
    expect([shown.includes('inline-certificate'), shown.includes(keyLine)]).toEqual([true, false])
  })

  test('that cannot be copied holds up no other entry, and arrives once it can', async () => {
    const control = tokens(rules)
    const [primary, secondary] = [entryWorld(control.access), entryWorld()]
    const { registry, clock } = secondary
    const warnings: string[] = []
    const log: Logger = { ...silentLogger, warn: (_, details) => void warnings.push(JSON.stringify(details)) }
    const hasCopies = (...labels: readonly string[]) =>
      clock.advanceUntil(() => labels.every((label) => secondary.labels().includes(label)))
    await primary.put(certificate, defaults('a'))
    registry.others.set('west', primary.api)
    const { replication } = replicationOf({ registry, clock, log }, () => 'reader')
    replication.add(replicatedEntries(registry))
    onTestFinished(replication.whileLeader())
    await clock.advanceUntil(() => warnings.length > 0)
    expect([secondary.labels(), warnings]).toEqual([
      ['service-defaults/a'],
      [expect.stringContaining('was replicated without its key')],
    ])

    await primary.put(defaults('b'))
    await hasCopies('service-defaults/b')
    expect(secondary.labels()).not.toContain('inline-certificate/shop')

    control.set('reader', rules.root)
    await primary.put(defaults('c'))
    await hasCopies('service-defaults/c', 'inline-certificate/shop')
    expect(contentOf(registry.state)).toEqual(contentOf(primary.registry.state))
  })
})

test('every kind survives the way to Consul and back', async () => {
  const { put, registry } = entryWorld()
  const Filters = { TimeoutFilter: { RequestTimeout: '2s' }, Headers: [{ Add: { a: 'b' } }] }
  await put(
    certificate,
    inFiles('shop', pair),
    gateway(secure('shop'), sql),
    withRule({ Filters }),
    tcpRoute('db'),
  )
  const exported = inConsulFormat(allTables, registry.snapshot().content, 'dc1')
  const omissions: Omission[] = []
  const conversion = new Conversion(allTables, String, (omission) => omissions.push(omission))
  const state = newStore()
  const restore = state.restore()
  restore.add(Buffer.concat([...conversion.add(Buffer.concat([...exported])), ...conversion.end()]))
  restore.finish(1_000)
  expect([contentOf(state), omissions]).toEqual([contentOf(registry.state), []])
  expect(exported.needs()).toMatchObject({ 'http-route entries': 15, 'file-system-certificate entries': 19 })
})

test('a write warns of a weight of 0, which a client may have sent for an omitted one', async () => {
  const { send } = entryWorld()
  const warningsFor = async (Weight?: number): Promise<string> => {
    const Services = [
      { Name: 'a', Weight: 9 },
      { Name: 'b', Weight },
    ]
    return JSON.stringify(
      (await send('PUT /v1/config', httpRoute('shop', { Rules: [{ Services }] }))).headers,
    )
  }
  expect(await warningsFor(0)).toContain('has the Weight 0')
  expect(await warningsFor()).not.toContain('has the Weight 0')
})
