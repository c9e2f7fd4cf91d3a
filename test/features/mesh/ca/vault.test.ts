/** Vault as authority: changes to it and back, its outages, its intermediates, and other datacenters. */
import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { authorityIn } from '../../../../src/features/mesh/ca/authority.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { ask } from '../../../support/api-world.ts'
import { handshake, verdictOf, type Identity } from '../../../support/mesh-certificates.ts'
import { FakeVault, useVault } from './fake-vault.ts'
import { CaWorld, clusterId, hourMs } from './world.ts'

async function withVault(more: object = {}): Promise<{ world: CaWorld; vault: FakeVault }> {
  const world = await CaWorld.founded()
  const vault = await FakeVault.start(world.nowMs)
  await useVault(world, { ...vault.config, ...more })
  return { world, vault }
}

async function expectCallsBetween(all: readonly Identity[]): Promise<void> {
  for (const caller of all)
    for (const receiver of all) expect(await handshake(caller, receiver)).toContain(caller.leaf.serviceUri)
}

const issuerOf = ({ leaf }: Identity): string => new X509Certificate(leaf.certPem).issuer
const codesOf = (world: CaWorld): string[] => world.conditions.map(({ code }) => code)

test('Vault signs the leaves, and the cluster keeps no key', async () => {
  const { world, vault } = await withVault()
  const web = await world.identity('web')
  expect(verdictOf(web)).toBe('OK')
  expect(new X509Certificate(web.leaf.certPem).subjectAltName).toBe(
    `URI:spiffe://${clusterId}.consul/ns/default/dc/dc1/svc/web`,
  )
  expect(vault.seen.some(({ body }) => String(body['uri_sans']).endsWith('/svc/web'))).toBe(true)
  expect(authorityIn(world.registry.state)?.keys).toEqual([])
  expect(world.conditions).toEqual([])
})

test('no handshake is refused on the way to Vault, to another root there, and back', async () => {
  const world = await CaWorld.founded()
  const vault = await FakeVault.start(world.nowMs)
  const all = [await world.identity('first')]
  await useVault(world, vault.config)
  all.push(await world.identity('second'))
  await useVault(world, { ...vault.config, RootPKIPath: 'other' })
  all.push(await world.identity('third'))
  expect((await world.configure({})).status).toBe(200)
  all.push(await world.identity('fourth'))
  expect(new Set(all.map(issuerOf)).size).toBe(4)
  await expectCallsBetween(all)
})

test('the way back needs the right to cross-sign, or force', async () => {
  const { world, vault } = await withVault()
  vault.forbidden = /sign-self-issued/
  expect((await world.configure({})).text).toMatch(
    /sign-self-issued with status 403.*ForceWithoutCrossSigning/,
  )
  expect(issuerOf(await world.identity('web'))).toContain('Vault')
  await world.configure({}, { ForceWithoutCrossSigning: true })
  expect(issuerOf(await world.identity('db'))).not.toContain('Vault')
})

test("at Vault's rate limit, the agent backs off, and the leader keeps its issuer and role", async () => {
  const { world, vault } = await withVault()
  await world.leaf('web')
  const [roles, signed] = [vault.count('roles/'), vault.count('/sign/')]
  vault.isRateLimited = true
  const waiting = world.leaf('db')
  await world.until(() => vault.count('/sign/') > signed)
  vault.isRateLimited = false
  expect((await world.waitFor(waiting, 10)).service).toBe('db')
  expect(vault.count('roles/')).toBe(roles)
})

test('while Vault is sealed, agents serve their leaves, and the leader warns long before they expire', async () => {
  const { world, vault } = await withVault()
  const web = await world.leaf('web')
  vault.isSealed = true
  await world.until(() => world.conditions.length > 0, 100)
  expect(world.conditions).toEqual([
    { code: 'mesh-authority', message: expect.stringContaining('is sealed') },
  ])
  expect(web.validBeforeMs - world.nowMs()).toBeGreaterThan(60 * hourMs)
  expect(await world.leaf('web')).toEqual(web)
  expect(await world.askLeaf('db')).toMatchObject({ status: 500, text: expect.stringContaining('is sealed') })
  vault.isSealed = false
  await world.until(() => world.conditions.length === 0, 100)
  expect(verdictOf(await world.identity('db'), world.nowMs())).toBe('OK')
})

test('the intermediate is renewed after half of its life, and replaced when Vault loses it', async () => {
  const { world, vault } = await withVault({ LeafCertTTL: '1h', IntermediateCertTTL: '1000h' })
  const { id, signingKeyId: first } = world.root ?? {}
  world.clock.advance(501 * hourMs)
  await world.until(() => world.root?.signingKeyId !== first, 100)
  const second = world.root?.signingKeyId
  vault.engines.delete('dc1')
  await world.until(() => world.root?.signingKeyId !== second && world.conditions.length === 0, 100)
  expect(world.root?.id).toBe(id)
  expect(verdictOf(await world.identity('web'), world.nowMs())).toBe('OK')
})

test('an intermediate that was revoked in Vault is replaced', async () => {
  const { world, vault } = await withVault()
  const first = world.root?.signingKeyId
  for (const id of vault.engines.get('dc1')?.issuers.keys() ?? []) vault.revoked.add(id)
  await world.until(() => world.root?.signingKeyId !== first, 100)
  expect(verdictOf(await world.identity('web'), world.nowMs())).toBe('OK')
})

test.each(['issuer', 'engine'])(
  'the leader misses a root whose %s was deleted, and goes on signing',
  async (lost) => {
    const { world, vault } = await withVault()
    const engine = vault.engines.get('root')
    if (lost === 'engine') vault.engines.delete('root')
    else vault.engines.set('root', { issuers: new Map(), keys: new Map() })
    await world.until(() => world.conditions.length > 0, 100)
    expect(world.conditions).toEqual([
      { code: 'mesh-authority', message: expect.stringContaining('cannot be renewed') },
    ])
    expect(verdictOf(await world.identity('web'), world.nowMs())).toBe('OK')
    if (engine) vault.engines.set('root', engine)
    await world.until(() => world.conditions.length === 0, 100)
  },
)

test('a new default root in Vault counts only after set-config', async () => {
  const { world, vault } = await withVault()
  const [old, { id, signingKeyId }] = [await world.identity('web'), { ...world.root }]
  vault.addRoot('root')
  vault.engines.delete('dc1')
  await useVault(world, { ...vault.config, RootPKIPath: 'root/', IntermediatePKIPath: 'next' })
  expect(world.root?.id).not.toBe(id)
  expect(world.root?.signingKeyId).not.toBe(signingKeyId)
  await expectCallsBetween([old, await world.identity('db')])
  const active = world.root
  vault.addRoot('root')
  vault.engines.delete('next')
  await world.until(() => world.root?.signingKeyId !== active?.signingKeyId, 100)
  expect(world.root?.id).toBe(active?.id)
})

test('a refused intermediate changes nothing, and leaves no key in Vault', async () => {
  const world = await CaWorld.founded()
  const vault = await FakeVault.start(world.nowMs)
  const { index } = world.registry
  vault.forbidden = /sign-intermediate/
  const { text } = await world.configure(vault.config, { Provider: 'vault' })
  expect(text).toContain('POST root/root/sign-intermediate with status 403')
  expect([world.registry.index, vault.engines.get('dc1')?.keys.size]).toEqual([index, 0])
})

test('the primary datacenter needs the path of a root', async () => {
  const { world, vault } = await withVault()
  const { text } = await world.configure({ ...vault.config, RootPKIPath: '' }, { Provider: 'vault' })
  expect(text).toContain('RootPKIPath must be')
})

test('a gateway gets its hosts, and a leaf with further names is not handed out', async () => {
  const { world, vault } = await withVault()
  const Listeners = [
    { Port: 443, Protocol: 'http', Services: [{ Name: 'shop', Hosts: ['shop.example.com'] }] },
  ]
  const put = decodeEntry({ Kind: 'ingress-gateway', Name: 'edge', Listeners })
  await world.registry.write({ ...changeEntries([{ put }]), isReplicated: true })
  const { certPem } = await world.leaf('edge?dns-san=shop.example.com&dns-san=*.ingress.consul')
  expect(new X509Certificate(certPem).subjectAltName).toContain('DNS:*.ingress.consul, DNS:shop.example.com')
  vault.foreignUris = [`spiffe://${clusterId}.consul/ns/default/dc/dc1/svc/db`]
  expect((await world.askLeaf('web')).text).toContain('a different key or different names')
})

test('a host that Vault does not accept is left out, so the gateway still gets a leaf', async () => {
  const { world } = await withVault()
  const Hosts = ['a_b.example.com', '-a.example.com', 'a-.example.com', 'a-b.example.com']
  const Listeners = [{ Port: 443, Protocol: 'http', Services: [{ Name: 'shop', Hosts }] }]
  const put = decodeEntry({ Kind: 'ingress-gateway', Name: 'edge', Listeners })
  await world.registry.write({ ...changeEntries([{ put }]), isReplicated: true })
  const { certPem } = await world.leaf(`edge?dns-san=${Hosts.join('&dns-san=')}`)
  expect(new X509Certificate(certPem).subjectAltName?.match(/DNS:[^,]+/g)).toEqual(['DNS:a-b.example.com'])
})

test('Vault signs no public key without a proof', async () => {
  const world = await CaWorld.founded()
  const vault = await FakeVault.start(world.nowMs)
  await world.leaf('web')
  await useVault(world, vault.config)
  const reply = await ask(world.server, 'POST /v1/internal/connect/ca/sign', {
    body: world.sent[0]?.body ?? '',
  })
  expect(reply).toMatchObject({ status: 400, text: expect.stringContaining('prove possession') })
})

test('a secondary datacenter stores only a configuration with which it can sign', async () => {
  const primary = await CaWorld.founded()
  const secondary = await CaWorld.founded({ primary })
  const vault = await FakeVault.start(primary.nowMs)
  const refusal = async (IntermediatePKIPath: string): Promise<string> =>
    (await secondary.configure({ ...vault.config, IntermediatePKIPath }, { Provider: 'vault' })).text
  vault.forbidden = /typo/
  expect(await refusal('typo')).toContain('status 403')
  expect(verdictOf(await secondary.identity('first'))).toBe('OK')
  await useVault(secondary, vault.config)
  const inVault = issuerOf(await secondary.identity('second'))
  expect(await refusal('typo')).toContain('status 403')

  // A new token needs no primary datacenter, but a new intermediate does.
  secondary.registry.others.delete('dc1')
  vault.addToken('next', Infinity)
  await useVault(secondary, { ...vault.config, Token: 'next' })
  expect((await secondary.configure({})).text).toContain('primary datacenter dc1')
  expect(issuerOf(await secondary.identity('third'))).toBe(inVault)
  secondary.registry.others.set('dc1', primary.server)
  expect((await secondary.configure({})).status).toBe(200)
  expect(issuerOf(await secondary.identity('fourth'))).not.toBe(inVault)
})

test.each([
  [true, true],
  [true, false],
  [false, true],
])(
  'two datacenters call each other, with Vault in the primary: %s, and in the other: %s',
  async (...inVault) => {
    const primary = await CaWorld.founded()
    const secondary = await CaWorld.founded({ primary })
    const vault = await FakeVault.start(primary.nowMs)
    const old = await secondary.identity('old')
    if (inVault[0]) await useVault(primary, vault.config)
    await secondary.until(() => secondary.root?.id === primary.root?.id)
    const own = secondary.root?.signingKeyId
    if (inVault[1]) {
      await useVault(secondary, { ...vault.config, RootPKIPath: '', IntermediatePKIPath: 'dc2' })
      await secondary.until(() => secondary.root?.signingKeyId !== own)
    }
    await expectCallsBetween([old, await primary.identity('web'), await secondary.identity('db')])
    expect(authorityIn(secondary.registry.state)?.keys).toHaveLength(inVault[1] ? 0 : 1)
  },
)

test('a file makes Vault the authority of a new cluster, as soon as it is unsealed', async () => {
  let nowMs = Date.now
  const vault = await FakeVault.start(() => nowMs())
  vault.isSealed = true
  const config = { address: vault.address, token: 's.secret', root_pki_path: 'a', intermediate_pki_path: 'b' }
  const world = new CaWorld({ isNew: true, initial: { provider: 'vault', config } })
  nowMs = world.nowMs
  await world.until(() => world.conditions.length > 0)
  expect((await world.askLeaf('web')).text).toContain('is sealed')
  vault.isSealed = false
  await world.until(() => vault.count('POST sys/mounts/a') > 0, 10)
  await world.until(() => world.root !== undefined && world.conditions.length === 0)
  expect((await world.roots()).roots).toMatchObject([{ name: 'Vault CA Primary Cert' }])
})

test('in a cluster that exists, that file has no effect, and a condition says how to switch it on', async () => {
  const vault = await FakeVault.start(Date.now)
  const world = new CaWorld({ initial: { provider: 'vault', config: vault.config } })
  await world.until(() => world.conditions.length > 0)
  expect(world.conditions).toMatchObject([{ message: expect.stringContaining('to enable it') }])
  await world.configure({})
  await world.until(() => codesOf(world).join() === 'mesh-vault-unused', 10)
  expect(vault.seen).toEqual([])
  await useVault(world, vault.config)
  expect(world.conditions).toEqual([])
})
