/** What users are told about real clusters of Consul, whose snapshots are in test/releases/consul. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { AgentSelf } from '../../../src/cli/migrate/agent-status.ts'
import { readArchive } from '../../../src/cli/migrate/archive.ts'
import { findingsOf, type Facts, type Finding } from '../../../src/cli/migrate/findings.ts'
import { reportJson, reportText } from '../../../src/cli/migrate/report.ts'
import { newSurvey } from '../../../src/cli/migrate/inspect.ts'
import { authMethods, bindingRules, policies } from '../../../src/features/acl/tables.ts'
import { serviceProxy } from '../../../src/records/proxy.ts'
import { aService } from '../../state/builders.ts'
import type { ListedRecord, Table } from '../../../src/state/index.ts'

const samples = join(import.meta.dirname, '../../releases/consul')
const selfOf = (Version: string, DebugConfig: object = {}): AgentSelf => ({
  Config: { Datacenter: 'dc1', NodeID: '1', Version },
  Stats: {},
  DebugConfig: { ...DebugConfig },
})
const member = (Name: string, role: string) => ({ Name, Tags: { role } })

const listed = (type: string | Table, record: object): ListedRecord =>
  ({
    ...(typeof type === 'string' ? { type } : { type: 'declared', table: type }),
    bytes: 0,
    record,
  }) as ListedRecord

async function factsOf(release: string, more: Partial<Facts> = {}): Promise<Facts> {
  const survey = await newSurvey(0)
  const archive = readFileSync(join(samples, `${release}.snap`))
  const omissions = await readArchive(archive, (record) => survey.add(record))
  survey.end()
  const members = [member('old-1', 'consul'), member('web-1', 'node')]
  const consul = selfOf(release)
  return {
    consul,
    datacenters: ['dc1'],
    members,
    authMethods: [],
    survey,
    omissions,
    ours: undefined,
    ...more,
  }
}

const texts = (findings: readonly Finding[]): string[] =>
  findings.map(({ importance, text, names }) => `${importance}: ${text}: ${names.join(', ')}`)

test('the report says what stays behind, what is different, and what to type next', async () => {
  const facts = await factsOf('1.21.4')
  const report = {
    address: 'http://old:8500',
    facts,
    findings: findingsOf(facts),
    next: 'proconsul migrate …',
  }
  const text = reportText(report)
  expect(text).toMatch(
    /^Consul 1\.21\.4 at http:\/\/old:8500: datacenter dc1, 1 server, 1 client\n\nStays behind:\n/,
  )
  expect(text).toMatch(
    / {2}\* There is no 'connect redirect-traffic' .*: invented-db-proxy on invented-external-1\n/,
  )
  expect(text).toContain('  * jwt-provider: invented-provider\n')
  expect(text).not.toContain('  * service-defaults')
  expect(text).toMatch(/\n\nWill be copied:\n {2}14 keys, 3 locks, 8 services, /)
  expect(text).toMatch(/\n {2}proconsul migrate …\n$/)
  expect(JSON.parse(reportJson(report))).toMatchObject({
    Consul: { Version: '1.21.4', Servers: 1, Clients: 1 },
    Records: { key: 14, lock: 3, role: 1 },
    Findings: expect.arrayContaining([{ Importance: 'lost', Text: 'peering', Names: ['invented-peer'] }]),
    Next: 'proconsul migrate …',
  })
})

test('what must be solved first comes first', async () => {
  const consul = selfOf('1.8.7', {
    LeaveOnTerm: true,
    DNSDomain: 'consul.',
    ACLsEnabled: true,
    ACLDefaultPolicy: 'deny',
  })
  const ours = selfOf('1.22.0', {
    DNSDomain: 'corp.',
    ACLResolverSettings: { ACLsEnabled: true, ACLDefaultPolicy: 'allow' },
  })
  const facts = await factsOf('1.8.7', { consul, ours, authMethods: ['gone'], datacenters: ['dc1', 'dc2'] })
  const found = texts(findingsOf(facts))
  expect(found.slice(0, 5)).toEqual([
    expect.stringContaining('Consul 1.8.7 only saves the first auth method') as unknown,
    expect.stringContaining('must move together') as unknown,
    expect.stringContaining('Stop them with SIGKILL') as unknown,
    'solve: domain is consul. in Consul and corp. in the new cluster: make them equal: ',
    'solve: acl.default_policy is deny in Consul and allow in the new cluster: make them equal: ',
  ])
  expect(found.slice(5).join('\n')).not.toMatch(/^solve/m)
})

const denying = { ACLsEnabled: true, ACLDefaultPolicy: 'deny' }

test.each([
  [{ DefaultIntentionPolicy: 'deny' }, {}, ['default_intention_policy is deny in Consul and allow']],
  [
    denying,
    { ...denying, DefaultIntentionPolicy: 'allow' },
    ['default_intention_policy is deny in Consul and allow'],
  ],
  [{ ...denying, DefaultIntentionPolicy: 'deny' }, denying, []],
  [
    { ...denying, ACLEnableKeyListPolicy: true },
    { ...denying, ACLEnableKeyListPolicy: false },
    ['acl.enable_key_list_policy is true in Consul and false'],
  ],
])('with %j in Consul and %j here, it stops for %j', async (theirs, own, expected) => {
  const facts = await factsOf('1.8.7', { consul: selfOf('1.21.4', theirs), ours: selfOf('1.22.0', own) })
  expect(texts(findingsOf(facts)).filter((text) => text.startsWith('solve'))).toEqual(
    expected.map((part) => expect.stringContaining(part)),
  )
})

test.each([
  ['1.7.4', 'solve: Consul 1.7.4 is too old'],
  ['2.0.0', 'different: Consul 2.0.0 is newer'],
])('Consul %s is outside the known releases', async (release, says) => {
  const facts = await factsOf('1.8.7', { consul: selfOf(release) })
  expect(texts(findingsOf(facts)).join('\n')).toContain(says)
})

test('records that would be refused here are named with the reason', async () => {
  const survey = await newSurvey(0)
  const stamp = { createIndex: 1, modifyIndex: 1 }
  const service = { node: 'n', id: 's', name: 's', kind: '', tags: [], address: '', port: 1, ...stamp }
  const weights = { passing: 1, warning: 1 }
  const add = (type: string | Table, record: object): void => survey.add(listed(type, record))
  add('service', {
    ...service,
    weights,
    enableTagOverride: false,
    meta: { 'bad key': '1' },
    taggedAddresses: undefined,
  })
  add(policies, { id: 'p', name: 'misspelt', rules: 'kye "a" { policy = "read" }', ...stamp })
  add('key', { key: 'large', value: Buffer.alloc(600_000), flags: 0, ...stamp })
  add(authMethods, { name: 'aws', type: 'aws-iam', ...stamp })
  add(authMethods, { name: 'sso', type: 'oidc', maxTokenTtlMs: 0, ...stamp })
  const OIDCDiscoveryURL = 'https://issuer.test'
  const configs = {
    open: { OIDCDiscoveryURL },
    empty: { oidcdiscoveryurl: OIDCDiscoveryURL, BoundAudiences: [] },
    bound: { OIDCDiscoveryURL, BoundAudiences: ['consul'] },
    keys: { OIDCDiscoveryURL: '', JWKSURL: OIDCDiscoveryURL },
  }
  for (const [name, config] of Object.entries(configs))
    add(authMethods, { name, type: 'jwt', config, ...stamp })
  expect(texts(survey.end().findings())).toEqual([
    expect.stringMatching(/^different: Agents reject .*: s on n: Invalid Service Meta/) as unknown,
    expect.stringMatching(/^lost: auth methods of types .*: aws \(aws-iam\)$/) as unknown,
    expect.stringMatching(/^different: New tokens .* 8 hours.*: sso$/) as unknown,
    expect.stringMatching(/^different: .* add BoundAudiences: open\W+empty$/) as unknown,
    expect.stringMatching(/^different: These policies .*: misspelt: .*kye/) as unknown,
    expect.stringMatching(/^different: These values .*: large$/) as unknown,
  ])
})

test("the nodes of Consul's sync with Kubernetes are named, with its replacement", async () => {
  const survey = await newSurvey(0)
  const meta = { 'external-source': 'kubernetes', 'external-k8s-ns': 'shop' }
  for (const id of ['web-1', 'web-2'])
    survey.add(
      listed('service', { ...aService({ id, meta }), node: 'k8s-sync', createIndex: 1, modifyIndex: 1 }),
    )
  expect(texts(survey.end().findings())).toEqual([
    expect.stringMatching(/^different: .*stops working.*kubernetes\.register.*: k8s-sync$/) as unknown,
  ])
})

test('binding rules that would select other logins are named before the move', async () => {
  const survey = await newSurvey(0)
  const add = (type: string | Table, record: object): void => survey.add(listed(type, record))
  const rules = [
    ['service', 'nomad', '"nomad_service" in value'],
    ['task', 'nomad', '"nomad_service" not in value'],
    ['all', 'nomad', ''],
    ['pattern', 'nomad', 'value.job matches "^web"'],
    ['pod', 'k8s', 'serviceaccount.name matches "^web"'],
    ['wrong', 'k8s', 'value.job == web'],
    ['lost', 'aws', 'entity_name == web'],
  ]
  for (const [id, authMethod, selector] of rules) add(bindingRules, { id, authMethod, selector })
  const types = { nomad: 'jwt', k8s: 'kubernetes', aws: 'aws-iam' }
  for (const [name, type] of Object.entries(types)) add(authMethods, { name, type, config: {} })
  const found = texts(findingsOf(await factsOf('1.21.4', { survey: survey.end() })))
  expect(found.filter((text) => text.includes('binding rules'))).toEqual([
    expect.stringMatching(/^solve: .*: wrong of k8s: Selector "value" is not valid$/),
    expect.stringMatching(/^different: .*: pattern of nomad$/),
  ])
})

test('what a cluster imported from a peer stays behind, and is not counted', async () => {
  const facts = await factsOf('1.21.4-peered', { consul: selfOf('1.21.4') })
  const findings = findingsOf(facts)
  expect(texts(findings)).toEqual(
    expect.arrayContaining(['lost: imported service: db on app-1 from stage, db on db-9 from stage']),
  )
  expect(reportText({ address: '', facts, findings, next: '' })).toContain(
    ' 2 services, 2 checks, 2 external nodes',
  )
})

test('each peer is named, with the step and the stricter rights, and does not block', async () => {
  const found = texts(findingsOf(await factsOf('1.21.4-peered', { consul: selfOf('1.21.4') })))
  expect(found).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^different: .*before you admit agents.*: stage$/),
      expect.stringMatching(/^different: .*service:read and node:read/),
    ]),
  )
  expect(found.filter((text) => text.startsWith('solve'))).toEqual([])
})

test('a config entry that uses a peer blocks, and one that uses a namespace does not', async () => {
  const source = 'source in a peer or namespace of service-intentions'
  const omissions = [
    { type: 'reference to a peer in config entry', name: 'service-resolver/db', data: {} },
    { type: source, name: 'web', data: { Sources: [{ Name: 'a' }, { Name: 'b', Peer: 'stage' }] } },
    { type: source, name: 'shop', data: { Sources: [{ Name: 'a', Namespace: 'team', Peer: '' }] } },
  ]
  expect(
    texts(findingsOf(await factsOf('1.21.4-peered', { consul: selfOf('1.21.4'), omissions }))),
  ).toContainEqual(
    expect.stringMatching(
      /^solve: The mesh does not cross .*: service-resolver\/db, service-intentions\/web$/,
    ),
  )
})

test.each([
  ['connect-proxy', { Mode: 'transparent' }, 'different: Until their agents run Proconsul'],
  ['api-gateway', {}, 'solve: API gateways get listeners and routes only from'],
  [
    'connect-proxy',
    { Upstreams: [{ DestinationName: 'db', DestinationPeer: 'stage' }] },
    'solve: Upstreams in a peer',
  ],
  ['mesh-gateway', {}, 'different: Mesh gateways do not route to peers'],
  [
    'connect-proxy',
    { EnvoyExtensions: [{ Name: 'builtin/ext-authz' }] },
    "solve: Proconsul's agents cannot apply",
  ],
  ['api-gateway', { EnvoyExtensions: [{ Name: 'builtin/lua' }] }, "solve: Proconsul's agents cannot apply"],
  ['connect-proxy', { EnvoyExtensions: [{ Name: 'builtin/otel-access-logging' }] }, 'lost: On Proconsul'],
  [
    'connect-proxy',
    { Config: { envoy_public_listener_json: '{}' } },
    "solve: Proconsul's agents cannot apply",
  ],
  ['connect-proxy', { Config: { envoy_local_cluster_json: '{}' } }, 'instead of their raw Envoy JSON'],
  ['connect-proxy', { MutualTLSMode: 'permissive' }, 'reject callers without mutual TLS'],
])('a %s with %j is named with the consequence, and a plain sidecar is not', async (kind, settings, says) => {
  const survey = await newSurvey(0)
  const add = (id: string, of: string, more: object): void => {
    const proxy = serviceProxy.fromJson({ DestinationServiceName: 'web', ...more })
    survey.add(listed('service', { ...aService({ id, kind: of, proxy }), node: 'n' }))
  }
  add('plain', 'connect-proxy', {})
  add('special', kind, settings)
  const found = texts(survey.end().findings())
  expect(found.filter((text) => text.includes(says))).toEqual([expect.stringMatching(/: special on n$/)])
  expect(found.join()).not.toContain('plain on n')
})

test('a mesh gateway that carries the traffic of servers must be replaced first', async () => {
  const survey = await newSurvey(0)
  const meta = { 'consul-wan-federation': '1' }
  survey.add(listed('service', { ...aService({ id: 'edge', kind: 'mesh-gateway', meta }), node: 'n' }))
  expect(texts(survey.end().findings())).toContainEqual(
    expect.stringMatching(/^solve: Servers cannot talk through mesh gateways.*: edge on n$/),
  )
})

test('entries and the authority are copied and compared', async () => {
  const counts = Object.fromEntries((await factsOf('1.21.4')).survey.content.counts)
  expect(counts).toMatchObject({ 'CA root': 1, 'CA configuration': 1, 'config entry': expect.any(Number) })
})

test.each([
  [
    'a secondary with ACLs, even if it is cut off',
    { PrimaryDatacenter: 'dc0', ACLsEnabled: true },
    ['dc1'],
    ['solve'],
  ],
  ['a secondary that shares nothing', { PrimaryDatacenter: 'dc0' }, ['dc0', 'dc1'], ['different']],
  ['a primary with ACLs', { PrimaryDatacenter: 'dc1', ACLsEnabled: true }, ['dc1', 'dc2'], ['solve']],
  ['datacenters that share nothing', { PrimaryDatacenter: 'dc1' }, ['dc1', 'dc2'], ['different']],
  ['a single datacenter', { ACLsEnabled: true }, ['dc1'], []],
])('a shared primary is a blocker: %s', async (_, settings, datacenters, expected) => {
  const survey = (await newSurvey(0)).end()
  const facts = await factsOf('1.21.4', {
    consul: selfOf('1.21.4', settings),
    datacenters,
    survey,
    omissions: [],
  })
  const findings = findingsOf(facts)
  expect(findings.map(({ importance }) => importance)).toEqual(expected)
  const report = { address: '', facts, findings, next: 'migrate -copy' }
  const isBlocked = expected[0] === 'solve'
  expect(reportText(report).includes('Move a federation')).toBe(isBlocked)
  expect(JSON.parse(reportJson(report))).toMatchObject({ Next: isBlocked ? '' : report.next })
})

test('the report names ports that lose IPv6, and what an old Consul cannot show', async () => {
  const consul = selfOf('1.1.0', {
    HTTPAddrs: ['tcp://10.0.0.0:8500'],
    HTTPSAddrs: null,
    DNSAddrs: ['udp://0.0.0.0:53'],
  })
  const report = texts(findingsOf(await factsOf('1.8.7', { consul }))).join('\n')
  expect(report).toMatch(/IPv6 .*addresses: udp:..0.0.0.0:53$/m)
  expect(report).toMatch(/Not inspected.*: auth methods/)
})

test('a secondary whose mesh has only native services cannot move alone', async () => {
  const survey = await newSurvey(0)
  await readArchive(readFileSync(join(samples, '1.21.4.snap')), ({ type, record }) => {
    if (type === 'service' && record.kind === '')
      survey.add(listed(type, { ...record, connect: { native: true } }))
  })
  const consul = selfOf('1.21.4', { PrimaryDatacenter: 'dc0' })
  const facts = await factsOf('1.21.4', { consul, survey: survey.end() })
  expect(texts(findingsOf(facts))).toContainEqual(expect.stringMatching(/^solve: .*must move together/))
})
