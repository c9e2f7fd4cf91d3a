import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { ingressGateway } from '../../../../src/features/mesh/entries/kinds/ingress-gateway.ts'
import { refusalOfNames, whyNotInLeaf } from '../../../../src/features/mesh/ca/api/dns-names.ts'
import { checkedConfig } from '../../../../src/features/mesh/ca/configuration.ts'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import type { Entries } from '../../../../src/features/mesh/entries/entry.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask } from '../../../support/api-world.ts'
import { CaWorld, clusterId } from './world.ts'

const own = `URI:spiffe://${clusterId}.consul/ns/default/dc/dc1/svc`

function requestFor(names: string, key = 'ec -pkeyopt ec_paramgen_curve:P-256'): string {
  const line = `req -newkey ${key} -nodes -keyout /dev/null -subj /CN=admin -addext basicConstraints=CA:TRUE -addext subjectAltName=${names}`
  return execFileSync('openssl', line.split(' '), { encoding: 'utf8', stdio: 'pipe' })
}

const sign = (world: CaWorld, CSR: string, token = ''): ReturnType<typeof ask> =>
  ask(world.server, 'POST /v1/internal/connect/ca/sign', {
    body: { CSR },
    headers: { 'x-consul-token': token },
  })

test('a leaf takes only the key and the service from a request, and spells the URI in the one usual way', async () => {
  const { json } = await sign(await CaWorld.founded(), requestFor(`${own}/%77eb`))
  const { subject, subjectAltName, ca } = new X509Certificate((json as { CertPEM: string }).CertPEM)
  expect({ subject, subjectAltName, ca }).toEqual({
    subject: '',
    subjectAltName: `${own}/web`,
    ca: false,
  })
  expect(json).not.toHaveProperty('PrivateKeyPEM')
})

test.each([
  [`${own}/web,${own}/db`, 'exactly one URI'],
  ['DNS:web', 'exactly one URI'],
  ['URI:spiffe://other.consul/ns/default/dc/dc1/svc/web', `of ${clusterId}.consul`],
  [`${own.replace('dc1', 'dc2')}/web`, 'this is datacenter dc1'],
  [`URI:spiffe://${clusterId}.consul`, 'not a service URI'],
  [`${own}/*`, 'name of one service'],
  [`${own}/web,IP:10.0.0.1`, 'cannot have IP addresses'],
  [`${own}/web,DNS:example.com`, 'only ingress gateways'],
])('a request for %s is refused', async (names, reason) => {
  const reply = await sign(await CaWorld.founded(), requestFor(names))
  expect(reply).toMatchObject({ status: 400, text: expect.stringContaining(reason) })
})

test('so are a weak key and text that is no request', async () => {
  const world = await CaWorld.founded()
  expect((await sign(world, requestFor(`${own}/web`, 'rsa:1024'))).text).toContain('2048 to 8192 bits')
  for (const text of ['', 'hello']) expect(await sign(world, text)).toMatchObject({ status: 400 })
})

test('the token must write the service, and the intermediate needs operator:write', async () => {
  const world = await CaWorld.founded({
    access: tokens({ web: 'service "web" { policy = "write" }' }).access,
  })
  expect((await sign(world, requestFor(`${own}/web`), 'web')).status).toBe(200)
  expect((await sign(world, requestFor(`${own}/db`), 'web')).status).toBe(403)
  const headers = { 'x-consul-token': 'web' }
  expect(
    (await ask(world.server, 'POST /v1/internal/connect/ca/sign-intermediate', { headers })).status,
  ).toBe(403)
})

test("beyond the rate, the error has the text that Consul's agents know", async () => {
  const world = await CaWorld.founded()
  await world.configure({ CSRMaxPerSecond: 1 })
  const request = requestFor(`${own}/web`)
  expect((await sign(world, request)).status).toBe(200)
  expect(await sign(world, request)).toMatchObject({
    status: 429,
    text: 'Rate limit reached, try again later',
  })
  await world.pass(1_000)
  expect((await sign(world, request)).status).toBe(200)
})

test('a host that no leaf may have is left out, and the gateway gets a leaf for the others', async () => {
  const world = await CaWorld.founded()
  const Hosts = ['shop.example.com', '*.service.consul', 'server.dc1.consul']
  const Listeners = [{ Port: 443, Protocol: 'http', Services: [{ Name: 'shop', Hosts }] }]
  const put = decodeEntry({ Kind: 'ingress-gateway', Name: 'edge', Listeners })
  await world.registry.write({ ...changeEntries([{ put }]), isReplicated: true })
  const { json } = await sign(world, requestFor([`${own}/edge`, ...Hosts].join(',DNS:')))
  const { subjectAltName = '' } = new X509Certificate((json as { CertPEM: string }).CertPEM)
  expect(subjectAltName.split(', ').toSorted()).toEqual(['DNS:shop.example.com', `${own}/edge`])
})

test('a key in the wrong field of the configuration does not come back', () => {
  const key = '-----BEGIN EC PRIVATE KEY-----\nMHcCsecret\n-----END EC PRIVATE KEY-----'
  expect(() => checkedConfig({ LeafCertTTL: key })).toThrow(/^(?!.*secret).*LeafCertTTL/s)
})

test('an ingress gateway gets the hosts of its entry and its own DNS names, and never those of servers', () => {
  const Hosts = ['Shop.example.com:8443', 'server.dc1.consul', '*.dc1.consul']
  const gateway = ingressGateway.fromJson({
    Name: 'edge',
    Listeners: [{ Services: [{ Name: 'shop', Hosts }] }],
  })
  const entries = { get: (_: string, name: string) => (name === 'edge' ? gateway : undefined) } as Entries
  const refusal = (service: string, ...names: string[]) =>
    refusalOfNames(service, names, { entries, domain: 'consul' })
  expect(refusal('edge', 'shop.example.com', '*.ingress.consul', '*.ingress.dc1.consul')).toBeUndefined()
  expect(refusal('edge', 'shop.example.com', 'bank.example.com')).toMatch(
    /"bank.example.com": add it to Hosts/,
  )
  for (const name of ['server.dc1.consul', '*.dc1.consul'])
    expect(whyNotInLeaf(name, 'consul')).toMatch(/pose as a server/)
  expect(refusal('edge', '*.ingress.a/svc/db')).toMatch(/not a host name/)
  expect(refusal('web', '*.ingress.consul')).toMatch(/only ingress gateways/)
})
