/** Roots that users bring: the forms that are taken, those that are refused, and those that earlier releases stored. */
import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { selfIssuedPem } from '../../../../src/features/mesh/ca/anchors.ts'
import { authorityIn, versionIn } from '../../../../src/features/mesh/ca/authority.ts'
import { hostFilterOf } from '../../../../src/features/mesh/ca/constraints.ts'
import type { Authority } from '../../../../src/features/mesh/ca/tables.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { warningsAbout } from '../../../../src/features/mesh/writes/warnings.ts'
import { ask } from '../../../support/api-world.ts'
import { Company, ecKey, type OwnRoot, type Wishes } from '../../../support/company-authority.ts'
import { handshake, verdictOf, type Identity } from '../../../support/mesh-certificates.ts'
import { CaWorld, clusterId } from './world.ts'

const company = new Company()
const issuing = company.issuingAuthority()

/** OpenSSL has dated its certificates by the real clock. */
const catchUp = (world: CaWorld): Promise<void> => world.pass(Date.now() - world.nowMs() + 1)
const startingWith = (config: OwnRoot): CaWorld =>
  new CaWorld({ initial: { provider: 'consul', config: { ...config } } })

/** As the files for gRPC have it. The checks of these tests need a self-signed root too. */
async function identityOf(world: CaWorld, service: string): Promise<Identity> {
  const { leaf, roots } = await world.identity(service)
  const rootCert = await selfIssuedPem(roots)
  return { leaf, roots: { ...roots, roots: roots.roots.slice(0, 1).map((root) => ({ ...root, rootCert })) } }
}

const forms: Readonly<Record<string, string>> = {
  'a byte order mark': `\uFEFF${issuing.RootCert}`,
  'the label TRUSTED CERTIFICATE': issuing.RootCert.replaceAll(' CERTIFICATE', ' TRUSTED CERTIFICATE'),
  'carriage returns': issuing.RootCert.replaceAll('\n', '\r\n'),
  'text around it': `Bag Attributes\n  friendlyName: issuing-ca\n${issuing.RootCert}# the end`,
  'one long line': issuing.RootCert.replaceAll(/(?<!-)\n(?!-)/g, '').trimEnd(),
}

test.each(Object.keys(forms))('a root with %s is stored in the normal form', async (form) => {
  const world = await CaWorld.founded()
  expect((await world.configure({ ...issuing, RootCert: forms[form] })).status).toBe(200)
  expect(world.root?.rootCert).toBe(issuing.RootCert)
})

/** Writes what a release without trials and normal forms wrote. */
function storeUnchecked(world: CaWorld, { PrivateKey, RootCert }: OwnRoot): void {
  const { state } = world.registry
  const { configuration, roots, keys } = authorityIn(state) as Authority
  const id = new X509Certificate(RootCert).fingerprint.toLowerCase()
  world.registry.apply({
    type: 'set-authority',
    version: versionIn(state),
    configuration: { ...configuration, config: { PrivateKey, RootCert } },
    roots: roots.map((root) => ({ ...root, id, rootCert: RootCert })),
    keys: keys.map((key) => ({ ...key, privateKey: PrivateKey, rootCert: RootCert })),
  })
}

test.each(Object.keys(forms))('a stored root with %s is handed out in the normal form', async (form) => {
  const world = await CaWorld.founded()
  const RootCert = forms[form] as string
  storeUnchecked(world, { ...issuing, RootCert })
  expect((await world.roots()).roots).toMatchObject([{ rootCert: issuing.RootCert }])
  expect((await ask(world.server, 'GET /v1/connect/ca/roots?pem=true')).text).toBe(issuing.RootCert)
  expect(world.root?.rootCert).toBe(RootCert)
  expect(verdictOf(await identityOf(world, 'web'))).toBe('OK')
})

test('the same root in another form, or with its chain, is no rotation and still signs', async () => {
  const world = await CaWorld.founded()
  storeUnchecked(world, { ...issuing, RootCert: forms['carriage returns'] as string })
  const chain = issuing.RootCert + company.root.RootCert
  expect((await world.configure({ ...issuing, RootCert: `\uFEFF${chain}` })).status).toBe(200)
  const web = await world.identity('web')
  expect(web.roots.roots).toMatchObject([{ rootCert: chain }])
  expect(verdictOf(web)).toBe('OK')
})

const unusable: readonly (readonly [string, Wishes])[] = [
  ['explicit curve parameters', { key: `${ecKey} -pkeyopt ec_param_enc:explicit` }],
  ['serial number is negative', { serial: '-5' }],
  ['rejected as client (INVALID_PURPOSE)', { extensions: { extendedKeyUsage: 'serverAuth' } }],
  ['rejected as server (INVALID_PURPOSE)', { extensions: { extendedKeyUsage: 'clientAuth' } }],
  [
    `permit URIs with the host ${clusterId}.consul`,
    { extensions: { nameConstraints: 'permitted;URI:.shop.example' } },
  ],
  ['unusual critical extension', { extensions: { '1.3.6.1.4.1.32473.1': 'critical,ASN1:NULL' } }],
  [
    'critical name constraints',
    { extensions: { nameConstraints: 'critical,permitted;dirName:shop' }, sections: '[shop]\nO=Shop' },
  ],
]

test.each(unusable)(
  'a root that proxies cannot use is refused, also as the first one: %s',
  async (words, wishes) => {
    const own = company.issuingAuthority(wishes)
    const world = await CaWorld.founded()
    const { index } = world.registry
    for (const ForceWithoutCrossSigning of [false, true])
      expect(await world.configure(own, { ForceWithoutCrossSigning })).toMatchObject({
        status: 500,
        text: expect.stringContaining(words),
      })
    expect(world.registry.index).toBe(index)
    const fresh = startingWith(own)
    await fresh.until(() => fresh.conditions.length > 0)
    expect(fresh.conditions).toEqual([{ code: 'mesh-authority', message: expect.stringContaining(words) }])
  },
)

test('a key with explicit parameters is refused without a certificate too, and so is a damaged chain', async () => {
  const { PrivateKey } = company.issuingAuthority({ key: `${ecKey} -pkeyopt ec_param_enc:explicit` })
  const world = await CaWorld.founded()
  expect((await world.configure({ PrivateKey })).text).toContain('-param_enc named_curve')
  const RootCert = issuing.RootCert + company.root.RootCert.slice(0, 300)
  expect((await world.configure({ ...issuing, RootCert })).text).toContain('certificate 2 in RootCert')
})

test.each<Wishes>([
  {
    extensions: { basicConstraints: 'critical,CA:TRUE,pathlen:0', extendedKeyUsage: 'serverAuth,clientAuth' },
  },
  { key: '-algorithm RSA', extensions: { nameConstraints: 'critical,permitted;URI:.consul' } },
])(
  'an issuing authority signs leaves that its company accepts, and trusts no sibling (%#)',
  async (wishes) => {
    const own = company.issuingAuthority(wishes)
    const [world, sibling] = [startingWith(own), startingWith(issuing)]
    await world.until(() => world.root !== undefined && sibling.root !== undefined)
    const [web, stranger] = [await identityOf(world, 'web'), await identityOf(sibling, 'web')]
    expect(await handshake(web, web)).toContain(web.leaf.serviceUri)
    expect(verdictOf({ ...stranger, roots: web.roots })).not.toBe('OK')
    const atCompany = web.roots.roots.map((root) => ({
      ...root,
      rootCert: company.root.RootCert + own.RootCert,
    }))
    expect(verdictOf({ ...web, roots: { ...web.roots, roots: atCompany } })).toBe('OK')
    expect(world.conditions).toEqual([])
  },
)

test('the leaf of an ingress gateway leaves out the hosts that the root forbids, and stays valid', async () => {
  const nameConstraints =
    'critical,permitted;DNS:example.com,permitted;DNS:.below.test,excluded;DNS:pay.eu.example.com'
  const own = company.issuingAuthority({ extensions: { nameConstraints } })
  const world = startingWith(own)
  await world.until(() => world.root !== undefined)
  const permitted = ['*.example.com', 'a.below.test', 'example.com', 'shop.eu.example.com']
  const forbidden = ['below.test', 'myexample.com', 'a.pay.eu.example.com', '*.eu.example.com']
  const Hosts = [...permitted, ...forbidden]
  const Listeners = [{ Port: 443, Protocol: 'http', Services: [{ Name: 'shop', Hosts }] }]
  const put = decodeEntry({ Kind: 'ingress-gateway', Name: 'door', TLS: { Enabled: true }, Listeners })
  await world.registry.write({ ...changeEntries([{ put }]), isReplicated: true })
  const door = await identityOf(world, `door?dns-san=${[...Hosts, '*.ingress.consul'].join('&dns-san=')}`)
  expect(new X509Certificate(door.leaf.certPem).subjectAltName?.match(/(?<=DNS:)[^,]+/g)?.toSorted()).toEqual(
    permitted,
  )
  expect(verdictOf(door)).toBe('OK')
  const around = { state: world.registry.state, datacenters: [], domain: 'consul', mayRead: () => true }
  const rootPermits = hostFilterOf(own.RootCert)
  expect([...warningsAbout(put, { ...around, defaultPolicy: 'deny', rootPermits })]).toEqual(
    forbidden.map((host) => expect.stringContaining(`"${host}" is left out`)),
  )
})

test('a rotation warns of a root that cannot sign for other datacenters, or for all hosts', async () => {
  const world = await CaWorld.founded()
  const warningsOf = async (extensions: Readonly<Record<string, string>>): Promise<unknown> => {
    const own = company.issuingAuthority({ extensions })
    await catchUp(world)
    const { status, headers } = await world.configure(own, { ForceWithoutCrossSigning: true })
    expect(status).toBe(200)
    return headers['X-Proconsul-Warnings']
  }
  const basicConstraints = 'critical,CA:TRUE,pathlen:0'
  expect(await warningsOf({ basicConstraints })).toBeUndefined()
  world.registry.others.set('dc2', world.server)
  expect(await warningsOf({ basicConstraints })).toContain('path length of 0')
  expect(await warningsOf({ basicConstraints: 'critical,CA:TRUE,pathlen:1' })).toBeUndefined()
  expect(await warningsOf({ nameConstraints: 'permitted;DNS:example.com' })).toContain('name constraints')
})

test('a stored root that proxies cannot use raises a condition, and can sign its successor', async () => {
  const own = company.issuingAuthority({ extensions: { extendedKeyUsage: 'serverAuth' } })
  const world = await CaWorld.founded()
  await catchUp(world)
  storeUnchecked(world, own)
  await world.until(() => world.conditions.length > 0)
  expect(world.conditions).toEqual([
    { code: 'mesh-root-unusable', message: expect.stringContaining('clientAuth') },
  ])
  expect((await world.configure({})).status).toBe(200)
  expect(world.root?.intermediateCerts).toHaveLength(1)
  await world.until(() => world.conditions.length === 0)
})
