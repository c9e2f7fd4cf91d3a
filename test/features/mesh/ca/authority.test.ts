import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { expect, onTestFinished, test } from 'vitest'
import { createClientAuthority } from '../../../../src/agent/tls/client-authority.ts'
import { roots } from '../../../../src/features/mesh/ca/records.ts'
import { createMeshRoot } from '../../../../src/server/leader/mesh-root.ts'
import { Folder } from '../../../interop/program.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask } from '../../../support/api-world.ts'
import { handshake, verdictOf } from '../../../support/mesh-certificates.ts'
import { CaWorld, clusterId, hourMs } from './world.ts'

const configuration = 'GET /v1/connect/ca/configuration'
const refusal = (words: string): object => ({ status: 500, text: expect.stringContaining(words) })

function ownRoot(constraints = 'CA:TRUE'): { PrivateKey: string; RootCert: string } {
  const key =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /O=Shop/CN=Own -days 900'
  const line = `${key} -addext basicConstraints=critical,${constraints} -addext keyUsage=keyCertSign -config /dev/null -addext subjectKeyIdentifier=hash`
  const both = execFileSync('openssl', line.split(' '), { encoding: 'utf8', stdio: 'pipe' })
  const at = both.indexOf('-----BEGIN CERTIFICATE')
  return { PrivateKey: both.slice(0, at), RootCert: both.slice(at) }
}

/** OpenSSL has dated its certificate by the real clock. */
const catchUp = (world: CaWorld): Promise<void> => world.pass(Date.now() - world.nowMs() + 1)

test('the real root replaces the placeholder of old data, in the same trust domain', async () => {
  const value = await createMeshRoot(clusterId, Date.now())
  const world = new CaWorld()
  world.registry.apply({ type: 'set-metadata', key: 'mesh-root', value })
  const before = await world.roots()
  expect(world.root).toBeUndefined()
  const waiting = ask(world.server, 'GET /v1/connect/ca/roots?index=1')
  const after = roots.fromJson((await waiting).json)
  expect(after).toMatchObject({
    trustDomain: before.trustDomain,
    roots: [{ id: world.root?.id, active: true }],
  })
  expect(after.activeRootId).not.toBe(before.activeRootId)
})

test('the authority of auto_encrypt is listed for programs, but not for proxies', async () => {
  const world = await CaWorld.founded()
  const value = await createClientAuthority()
  world.registry.apply({ type: 'set-metadata', key: 'client-authority', value })
  const { text } = await ask(world.server, 'GET /v1/connect/ca/roots?pem=true')
  expect(text).toBe(`${world.root?.rootCert}${new X509Certificate(value).toString()}`)
  expect((await ask(world.server, 'GET /v1/connect/ca/roots')).json).toMatchObject({
    Roots: [{ Active: true }, { Active: false }],
  })
  expect((await world.roots()).roots).toHaveLength(1)
})

test.each([{ PrivateKeyBits: 384 }, { PrivateKeyType: 'rsa', PrivateKeyBits: 2048 }, ownRoot()])(
  'during a rotation, proxies in every stage accept each other (%#)',
  async (config) => {
    const world = await CaWorld.founded()
    const old = await world.identity('web')
    expect((await world.configure(config)).status).toBe(200)
    const fresh = await world.identity('db')
    expect(fresh.roots.roots).toHaveLength(2)
    const stages = [old, { ...old, roots: fresh.roots }, { ...fresh, roots: old.roots }, fresh]
    for (const caller of stages) {
      expect(verdictOf(caller)).toBe('OK')
      for (const receiver of stages)
        expect(await handshake(caller, receiver)).toContain(caller.leaf.serviceUri)
    }
  },
)

test('a proxy with only the first root accepts a root that was renewed, or that has returned', async () => {
  const own = ownRoot()
  const world = await CaWorld.founded()
  const old = await world.identity('old')
  const folder = new Folder()
  onTestFinished(() => folder.remove())
  const again = [
    'x509',
    '-in',
    folder.write('own.pem', own.RootCert),
    '-days',
    '1000',
    '-key',
    folder.write('key.pem', own.PrivateKey),
  ]
  const renewed = { ...own, RootCert: execFileSync('openssl', again, { encoding: 'utf8', stdio: 'pipe' }) }
  await catchUp(world)
  for (const [round, config] of [own, {}, own, renewed].entries()) {
    expect((await world.configure(config)).status).toBe(200)
    const fresh = await world.identity(`web-${round}`)
    expect(await handshake(fresh, old)).toContain(fresh.leaf.serviceUri)
  }
})

test('an old root goes when its leaves have expired, also if their lifetime was shortened meanwhile', async () => {
  const world = await CaWorld.founded()
  await world.configure({ LeafCertTTL: '1h' })
  expect((await world.roots()).roots).toHaveLength(1)
  await world.configure({ LeafCertTTL: '1h', PrivateKeyBits: 384 })
  await world.pass(71 * hourMs, hourMs)
  expect((await world.roots()).roots).toHaveLength(2)
  await world.pass(2 * hourMs, hourMs)
  expect((await world.roots()).roots).toMatchObject([
    { active: true, privateKeyBits: 384, intermediateCerts: [] },
  ])
  expect(verdictOf(await world.identity('web'), world.nowMs())).toBe('OK')
})

test('a root that cannot cross-sign is only replaced by force', async () => {
  const world = await CaWorld.founded()
  const own = ownRoot('CA:TRUE,pathlen:0')
  await catchUp(world)
  await world.configure(own)
  expect(await world.configure({})).toMatchObject(refusal('its path length is 0'))
  expect((await world.configure({}, { ForceWithoutCrossSigning: true })).status).toBe(200)
  expect(world.root).toMatchObject({
    intermediateCerts: [],
    rootCert: expect.not.stringContaining(own.RootCert),
  })
  const { json } = await ask(world.server, 'GET /v1/connect/ca/configuration')
  expect(json).toMatchObject({ ForceWithoutCrossSigning: false })
})

test('an own key is never shown, and writing back what was shown keeps it', async () => {
  const own = ownRoot()
  const world = await CaWorld.founded({
    initial: { provider: 'consul', config: { private_key: own.PrivateKey, root_cert: own.RootCert } },
  })
  const { json, text } = await ask(world.server, configuration)
  expect(json).toMatchObject({ Provider: 'consul', Config: { PrivateKey: 'hidden', RootCert: own.RootCert } })
  const body = text.replace('"72h"', '"24h"')
  expect((await ask(world.server, 'PUT /v1/connect/ca/configuration', { body })).status).toBe(200)
  const { leaf, roots: known } = await world.identity('web')
  expect(known.roots).toMatchObject([{ rootCert: own.RootCert }])
  expect(leaf.validBeforeMs - leaf.validAfterMs).toBe(24 * hourMs)
})

test('an invalid configuration names the field, shows no key, and changes nothing', async () => {
  const [own, other, noAuthority] = [ownRoot(), ownRoot(), ownRoot('CA:FALSE')]
  const world = await CaWorld.founded()
  const { index } = world.registry
  const cases: readonly (readonly [object, string])[] = [
    [{ LeafCertTTL: '5m' }, 'LeafCertTTL is 5m'],
    [{ LeafCertTTL: 'soon' }, 'LeafCertTTL: expected a duration such as "72h", got "soon"'],
    [{ LeafCertTTL: '4000h' }, 'three times LeafCertTTL'],
    [{ RootCertTTL: '100h' }, 'at least IntermediateCertTTL'],
    [{ PrivateKeyType: 'rsa' }, 'one of 2048, 4096'],
    [{ CSRMaxPerSecond: -1 }, 'at least 0'],
    [{ LeafTTL: '2h' }, 'unknown field "LeafTTL"'],
    [{ PrivateKey: 'hidden' }, 'there is none'],
    [{ PrivateKey: [own.PrivateKey] }, 'PrivateKey: expected a string'],
    [{ PrivateKey: own.PrivateKey.slice(0, 90) }, 'not a private key'],
    [{ RootCert: own.RootCert }, 'needs its PrivateKey'],
    [{ ...own, RootCert: other.RootCert }, 'does not match PrivateKey'],
    [{ ...own, RootCert: own.RootCert + own.PrivateKey }, 'contains a private key'],
    [noAuthority, 'CA:TRUE'],
  ]
  for (const [config, words] of cases) {
    const reply = await world.configure(config)
    expect(reply).toMatchObject(refusal(words))
    expect(reply.text).not.toContain('BEGIN')
  }
  expect(await world.configure({}, { Provider: 'aws-pca' })).toMatchObject(
    refusal('"aws-pca" is not supported'),
  )
  expect(await world.configure({}, { State: { a: 'b' } })).toMatchObject(refusal('read-only'))
  expect(world.registry.index).toBe(index)
})

test("durations may be nanoseconds, as Consul's Go client sends them", async () => {
  const world = await CaWorld.founded()
  const body = '{"Provider":"consul","Config":{"RootCertTTL":346896000000000000,"PrivateKey":""}}'
  await ask(world.server, 'PUT /v1/connect/ca/configuration', { body })
  expect((await ask(world.server, configuration)).json).toMatchObject({
    Config: { RootCertTTL: '96360h0m0s' },
  })
})

test.each([
  [{ provider: 'aws-pca', config: {} }, '"aws-pca" is not supported'],
  [{ provider: 'consul', config: { private_key: 'garbled' } }, 'not a private key'],
])(
  'with %j in a file, no other authority takes its place until an operator says so',
  async (initial, words) => {
    const world = new CaWorld({ initial })
    await world.until(() => world.conditions.length > 0)
    expect(world.conditions).toEqual([{ code: 'mesh-authority', message: expect.stringContaining(words) }])
    expect(await world.askLeaf('web')).toMatchObject(refusal(words))
    await world.configure({})
    expect(verdictOf(await world.identity('web'))).toBe('OK')
    await world.until(() => world.conditions.length === 0, 50)
  },
)

test('the configuration needs operator:write, also to read it', async () => {
  const world = await CaWorld.founded({
    access: tokens({ reader: 'operator = "read"', writer: 'operator = "write"' }).access,
  })
  const statusOf = async (token: string) =>
    (await ask(world.server, configuration, { headers: { 'x-consul-token': token } })).status
  expect([await statusOf('reader'), await statusOf('writer'), (await world.configure({})).status]).toEqual([
    403, 200, 403,
  ])
})

test('a disabled mesh says so', async () => {
  const world = new CaWorld({ isEnabled: false })
  const replies = [
    ask(world.server, 'GET /v1/connect/ca/roots'),
    ask(world.server, configuration),
    world.askLeaf('web'),
  ]
  for (const reply of replies) expect(await reply).toMatchObject(refusal('Connect must be enabled'))
})

test('servers warn 90 days before the root ends, and no leaf outlives it', async () => {
  const world = await CaWorld.founded({ initial: { provider: 'consul', config: { root_cert_ttl: '8760h' } } })
  await world.pass((365 - 91) * 24 * hourMs)
  expect(world.conditions).toEqual([])
  await world.pass(2 * 24 * hourMs)
  expect(world.conditions).toMatchObject([{ code: 'mesh-root-expiring' }])
  await world.pass(88 * 24 * hourMs)
  expect((await world.leaf('web')).validBeforeMs).toBe(world.root?.notAfterMs)
  world.certificates.stop()
  await world.pass(2 * 24 * hourMs)
  expect(await world.askLeaf('db')).toMatchObject(refusal('expired at'))
  expect((await world.configure({ PrivateKeyBits: 384 })).status).toBe(200)
  expect(world.conditions).toEqual([])
})
