/** `connect explain` and `connect expose` with a server and a client agent, which have access control. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWith, type Outcome } from '../../cli/fake-environment.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-explain-'))
const root = 'aaaaaaaa-0000-4000-8000-000000000001'
const acl = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${root}", agent = "${root}" } }`
const agent = (number: number, name: string, ...flags: readonly string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, name, [`-data-dir=${join(folder, name)}`, acl, ...flags])
const server = agent(1, 'server', '-server', '-bootstrap-expect=1')
const here = agent(2, 'here', `-retry-join=${net}.1`, '-hcl=performance { rpc_hold_timeout = "100ms" }')
let proxy: ProxyProcess | undefined

const signed = (path: string): string => `${path}?token=${root}`
const put = (path: string, body: object | string = ''): Promise<string> => here.put(signed(path), body)
const entry = (Kind: string, Name: string, fields: object): Promise<string> =>
  put('/v1/config', { Kind, Name, ...fields })
const allow = (Name: string, source: object = { Action: 'allow' }): Promise<string> =>
  entry('service-intentions', Name, { Sources: [{ Name: 'web', ...source }] })

const proconsul = (line: string, token = root): Promise<Outcome> =>
  runWith(line.split(' '), {
    environment: { CONSUL_HTTP_ADDR: `${here.host}:8500`, CONSUL_HTTP_TOKEN: token },
  })

/** The exit code, followed by the output with single spaces. */
async function explain(args: string, token = root): Promise<string> {
  const { code, stdout, stderr } = await proconsul(`connect explain ${args}`, token)
  return `${code} ${stdout}${stderr}`.replaceAll(/ +/g, ' ')
}

function onOtherHost(Service: object, Checks: readonly object[] = []): Promise<string> {
  return put('/v1/catalog/register', {
    Node: 'other',
    Address: `${net}.9`,
    Service: { Port: 21_000, ...Service },
    Checks,
  })
}

function sidecar(name: string, check: object = { Status: 'passing' }, Meta: object = {}): Promise<string> {
  const ID = `${name}-proxy`
  return onOtherHost(
    {
      ID,
      Service: ID,
      Kind: 'connect-proxy',
      Meta,
      Proxy: { DestinationServiceName: name, LocalServicePort: 80, Config: { protocol: 'http' } },
    },
    [{ CheckID: ID, Name: 'up', ServiceID: ID, ...check }],
  )
}

beforeAll(async () => {
  await Promise.all([server.start(), here.start()])
  await eventually('the authority is ready', () => here.get(signed('/v1/connect/ca/configuration')))
  await entry('service-defaults', 'shop', { Protocol: 'http' })
  const Upstreams = ['db', 'shop', 'old', 'bare', 'ghost', 'mail', 'bank'].map((DestinationName, at) => ({
    DestinationName,
    LocalBindAddress: here.host,
    LocalBindPort: 9_000 + at,
  }))
  const Checks = [{ TTL: '1h', Status: 'passing' }]
  await put('/v1/agent/service/register', {
    Name: 'web',
    Address: here.host,
    Port: 80,
    Connect: { SidecarService: { Checks, Proxy: { Upstreams } } },
  })
  await Promise.all([sidecar('db'), sidecar('shop'), onOtherHost({ Service: 'bare' })])
  await eventually('web is in the catalog', async () => (await explain('web db')).includes('exposes db'))
})

afterAll(async () => {
  await Promise.all([server.kill(), here.kill(), proxy?.kill()])
  rmSync(folder, { recursive: true })
})

test('it names the default and its origin, and signs no leaf', async () => {
  const text = await explain('web db')
  expect(text).toMatch(/^2 Unknown: whether web can reach db/)
  expect(text).toContain(
    'none matches web => db, so the default denies it (acl.default_policy of this agent), but it is unknown whether db-proxy on other has that rule',
  )
  expect(text).toContain('UNKNOWN certificates this agent holds no leaf certificate for web')
  expect(await here.get(signed('/v1/agent/connect/ca/leaves'))).toEqual([])
})

test('its remedy works, and it says what only another host knows', async () => {
  proxy = new ProxyProcess(here.host, ['-sidecar-for=web', `-token=${root}`])
  await eventually('the proxy reports', async () =>
    (await explain('web db')).includes('ok proxy the built-in'),
  )
  const [, remedy = ''] = /-> proconsul (intention .*)/.exec(await explain('web db')) ?? []
  expect(await proconsul(remedy)).toMatchObject({ code: 0 })
  const text = await explain('web db')
  expect(text).toMatch(/^0 Yes: web can reach db, as far as this agent knows\./)
  expect(text).toContain('the leaf certificate of web is valid for 71 hours')
  expect(text).toContain('unchecked elsewhere db on other: nothing is known about what runs there')
  const json = JSON.parse((await proconsul('connect explain -format=json web db')).stdout) as Record<
    string,
    unknown
  >
  expect(json).toMatchObject({ Source: 'web', Destination: 'db', Verdict: 'yes' })
  expect(await here.get(`${signed('/v1/agent/connect/explain')}&source=web&destination=db`)).toEqual(json)
  expect(json.Findings).toContainEqual({
    Topic: 'intention',
    Status: 'ok',
    Message: 'web => db allows it',
    Remedy: '',
  })
})

test('the list of leaves has no keys, and only the services that a token may read', async () => {
  const [leaf] = await here.get<object[]>(signed('/v1/agent/connect/ca/leaves'))
  expect(Object.keys(leaf ?? {})).toEqual(['Service', 'SerialNumber', 'ValidAfter', 'ValidBefore', 'Problem'])
  expect(await here.get('/v1/agent/connect/ca/leaves')).toEqual([])
})

test.each([
  [
    'web nothing',
    'FAILED caller no upstream nothing in web-sidecar-proxy on here, only db, shop, old and 4 more',
  ],
  ['bare db', 'UNKNOWN caller bare has no sidecar'],
  ['ghost db', 'UNKNOWN caller ghost is not in the catalog'],
  ['web bare', 'FAILED instances bare in dc1 is registered without a sidecar'],
  ['web ghost', 'FAILED instances ghost in dc1 is not in the catalog'],
])('%s: %s', async (args, line) => {
  expect(await explain(args)).toMatch(
    new RegExp(`^${line.startsWith('FAILED') ? '1 No' : '2 Unknown'}[^]*${line}\n`),
  )
})

test('it names the failing check, without passing on its control characters', async () => {
  await allow('mail')
  await sidecar('mail', {
    Name: 'Connect Sidecar Listening',
    Status: 'critical',
    Output: 'refused\n\u001b[2J',
  })
  expect(await explain('web mail')).toContain(
    '0 of 1 healthy; mail-proxy on other is not listening (refused \\u001b[2J)',
  )
})

test('it follows a redirect to the intentions of its target, and a subset to its failover', async () => {
  await entry('service-resolver', 'old', { Redirect: { Service: 'db' }, ConnectTimeout: '2s' })
  expect(await explain('web old')).toMatch(/^0 [^]*tcp, redirected to db in dc1[^]*web => db allows it/)
  await sidecar('mail')
  const subset = { DefaultSubset: 'v2', Subsets: { v2: { Filter: 'Service.Meta.version == 2' } } }
  await entry('service-resolver', 'mail', subset)
  expect(await explain('web mail')).toMatch(/^1 [^]*the filter Service.Meta.version == 2 matches no instance/)
  await entry('service-resolver', 'mail', { ...subset, Failover: { '*': { Service: 'db' } } })
  expect(await explain('web mail')).toMatch(/^0 [^]*WARNING route calls fail over to db in dc1/)
  await entry('service-resolver', 'mail', { ...subset, Failover: { '*': { Datacenters: ['dc9'] } } })
  expect(await explain('web mail')).toMatch(/^2 Unknown[^]*UNKNOWN instances mail \(subset v2\) in dc9: /)
})

test('an intention with permissions needs a request', async () => {
  await allow('shop', {
    Permissions: [
      { Action: 'allow', HTTP: { PathPrefix: '/cart', Header: [{ Name: 'X-User', Present: true }] } },
    ],
  })
  expect(await explain('web shop')).toMatch(/^2 [^]*web => shop is evaluated per HTTP request/)
  const allowed = await explain('-path=/cart/1?a=b -header=x-user:ann web shop')
  expect(allowed).toMatch(
    /^2 [^]*15s for a request \(Envoy's default\)[^]*permission 1 of web => shop allows GET \/cart\/1/,
  )
  expect(allowed).toContain('it depends on what runs as shop-proxy on other')
  expect(await explain('-method=put -path=/cart web shop')).toMatch(
    /^2 [^]*no permission of web => shop matches PUT \/cart/,
  )
})

test('a service behind a terminating gateway needs instances of its own', async () => {
  await onOtherHost({ Service: 'exit', Kind: 'terminating-gateway' })
  await Promise.all([entry('terminating-gateway', 'exit', { Services: [{ Name: 'bank' }] }), allow('bank')])
  expect(await explain('web bank')).toMatch(/^1 [^]*behind a terminating gateway: 0 of 0 healthy/)
  await onOtherHost({ Service: 'bank' })
  expect(await explain('web bank')).toMatch(/^0 [^]*behind a terminating gateway: 1 of 1 healthy/)
})

test('expose adds a listener and an intention, and keeps what is there', async () => {
  await onOtherHost({ Service: 'edge', Kind: 'ingress-gateway' })
  expect(await explain('edge db')).toContain(
    '-> proconsul connect expose -ingress-gateway=edge -service=db -port=PORT',
  )
  const expose = (flags: string): Promise<Outcome> =>
    proconsul(`connect expose -ingress-gateway=edge ${flags}`)
  expect((await expose('-service=db -port=8888')).stdout).toBe(
    'Successfully updated config entry for ingress service "edge"\nSuccessfully set up intention for "edge" -> "db"\n',
  )
  expect(await explain('edge db')).toMatch(/^0 [^]*the ingress gateway edge exposes db on port 8888/)
  expect(await expose('-service=shop -port=8888 -protocol=http')).toMatchObject({
    code: 1,
    stderr: 'Listener on port 8888 already configured with conflicting protocol "tcp"\n',
  })
  const Permissions = [{ Action: 'allow', HTTP: { PathExact: '/' } }]
  await allow('shop', { Name: 'edge', Permissions })
  await expose('-service=shop -port=80 -protocol=http -host=a.example')
  expect((await expose('-service=default/shop -port=80 -protocol=http -host=b.example')).stdout).toMatch(
    /^Updating service definition for "shop" on listener with port 80\n.*\nIntention already exists/,
  )
  expect(await here.get(signed('/v1/config/ingress-gateway/edge'))).toMatchObject({
    Listeners: [
      { Port: 8_888, Services: [{ Name: 'db' }] },
      { Port: 80, Services: [{ Name: 'shop', Hosts: ['b.example'] }] },
    ],
  })
  expect(await here.get(signed('/v1/config/service-intentions/shop'))).toMatchObject({
    Sources: [{ Permissions }],
  })
})

test('what a token may not read is unknown', async () => {
  const tokenWith = async (Name: string, Rules: string): Promise<string> => {
    await put('/v1/acl/policy', { Name, Rules })
    return (JSON.parse(await put('/v1/acl/token', { Policies: [{ Name }] })) as { SecretID: string }).SecretID
  }
  const services = 'service_prefix "" { policy = "read" }'
  expect(
    await explain('web db', await tokenWith('reader', `${services} node_prefix "" { policy = "read" }`)),
  ).toMatch(/^0 [^]*leaf certificate of web is valid/)
  const narrow = [
    await tokenWith('no-nodes', services),
    await tokenWith('web', 'service_prefix "web" { policy = "read" } node_prefix "" { policy = "read" }'),
  ]
  for (const token of [...narrow, '']) {
    const text = await explain('web db', token)
    expect(text).toMatch(/^2 Unknown/)
    expect(text).not.toMatch(/FAILED|not in the catalog/)
  }
  expect(await explain('web db', 'aaaaaaaa-0000-4000-8000-00000000dead')).toMatch(/^2 Error.*ACL not found/)
})

test.each([
  ['connect explain web', 2, 'two services'],
  ['connect explain web db -path=/', 2, 'give the flags and then two services'],
  ['connect explain -path=cart web db', 2, '-path=cart: expected a path that begins with /'],
  ['connect explain -header=x web db', 2, '-header=x: expected NAME:VALUE'],
  ['connect explain -format=xml web db', 2, '-format=xml: expected pretty or json'],
  ['connect expose -service=db -port=1', 1, '-ingress-gateway flag'],
  ['connect expose -ingress-gateway=a/edge -service=db -port=1', 1, 'no namespaces'],
  ['connect redirect-traffic -proxy-uid=1234 -proxy-id=web', 1, 'the one rule in docs/mesh/transparent.md'],
])('%s is refused', async (line, code, text) => {
  expect(await proconsul(line)).toEqual({ code, stdout: '', stderr: expect.stringContaining(text) })
})

test('the remedy for maintenance ends an override', async () => {
  await put('/v1/catalog/override', { Node: 'other', ServiceID: 'db-proxy', Maintenance: 'moving' })
  const [, remedy = ''] = /^1 [^]*'proconsul (maint .*?)'/.exec(await explain('web db')) ?? []
  expect(await proconsul(remedy)).toMatchObject({ code: 0 })
  expect(await explain('web db')).toMatch(/^0 /)
})

test.each([
  ['source=web', 'destination=: expected the name of a service'],
  ['source=*&destination=db', '* is not a service'],
  [`source=web&destination=db&path=/${'a'.repeat(5_000)}`, 'may have 4096 characters'],
])('the endpoint refuses a bad question: %#', async (query, text) => {
  const { status, body } = await here.api.request('GET', '/v1/agent/connect/explain', { query })
  expect([status, body.toString()]).toEqual([400, expect.stringContaining(text)])
})

test('without servers the answer is unknown, and without the agent an error', async () => {
  await server.kill()
  const text = await eventually('the cache is unconfirmed', async () => {
    const answer = await explain('web db')
    return answer.includes('WARNING servers') && answer
  })
  expect(text).toMatch(/^2 Unknown[^]*the leaf certificate of web is valid[^]*runs as web-sidecar-proxy/)
  expect(text).not.toContain('FAILED')
  await here.kill()
  expect(await explain('web db')).toMatch(/^2 Error explaining the connection: no answer from an agent/)
})
