/** How the leader reaches Vault: its settings, its tokens and its logins. */
import { execFileSync } from 'node:child_process'
import { createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { authorityIn } from '../../../../src/features/mesh/ca/authority.ts'
import { proofOf } from '../../../../src/features/mesh/ca/proof.ts'
import { configurationTable } from '../../../../src/features/mesh/ca/tables.ts'
import { VaultClient } from '../../../../src/features/mesh/ca/vault/client.ts'
import { aServer } from '../../../net/http/servers.ts'
import { HastyClock } from '../../acl/surroundings.ts'
import {
  checkedVaultConfig,
  shownVaultConfig,
  vaultSettingsIn,
} from '../../../../src/features/mesh/ca/vault-configuration.ts'
import { readSigningRequest } from '../../../../src/rpc/signing-request.ts'
import { ask } from '../../../support/api-world.ts'
import { FakeVault, useVault } from './fake-vault.ts'
import { CaWorld, hourMs } from './world.ts'

const place = { Address: 'https://vault.example.com', RootPKIPath: 'root', IntermediatePKIPath: 'dc1' }
const appRole = { Type: 'approle', Params: { role_id: 'role', secret_id: 'secret' } }

async function start(credentialDirs: readonly string[] = []): Promise<{ world: CaWorld; vault: FakeVault }> {
  const world = await CaWorld.founded({ credentialDirs })
  return { world, vault: await FakeVault.start(world.nowMs) }
}

/** Lets this time pass in steps, after each of which the leader has looked at Vault. */
async function live(world: CaWorld, vault: FakeVault, ms: number): Promise<void> {
  for (const untilMs = world.nowMs() + ms; world.nowMs() < untilMs;) {
    const before = vault.count('GET dc1/issuer/')
    world.clock.advance(hourMs / 12)
    await world.until(() => vault.count('GET dc1/issuer/') > before, 10)
  }
}

test.each<[object, string]>([
  [{ Token: '' }, 'needs a Token or an AuthMethod'],
  [{ AuthMethod: appRole }, 'remove one of them'],
  [{ Address: '' }, 'Address must be the URL'],
  [{ Address: 'vault:8200' }, 'Address must be the URL'],
  [{ Address: 'https://vault.example.com/#' }, 'Address must be the URL'],
  [{ RootPKIPath: 'a/../sys' }, 'RootPKIPath must be'],
  [{ IntermediatePKIPath: '/root/' }, 'must differ'],
  [{ CertFile: 'cert.pem' }, 'must be set together'],
  [{ Token: 7 }, 'Token: expected a string'],
  [{ TLSSkipVerify: 'perhaps' }, 'expected true or false'],
  [{ Token: 'hidden' }, 'none for this Address'],
  [{ PrivateKey: 'key' }, 'Vault has the keys'],
  [{ LeafCertTTL: '1s' }, 'LeafCertTTL is 1s'],
  [{ Adress: 'a' }, 'unknown field "Adress"; use Address'],
  [{ Token: '', AuthMethod: 'approle' }, 'expected an object'],
  [{ Token: '', AuthMethod: { Type: 'aws' } }, '"aws" is not supported'],
  [{ Token: '', AuthMethod: { Type: 'approle' } }, 'role_id or role_id_file_path'],
  [{ Token: '', AuthMethod: { Type: 'kubernetes' } }, 'needs role'],
])('%j is refused', (fields, words) => {
  expect(() => checkedVaultConfig({ ...place, Token: 's.secret', ...fields }, {})).toThrow(words)
})

test('blocks of HCL are read, secrets are hidden, and that word keeps them only for the same address', () => {
  const method = [{ type: 'approle', params: [{ role_id_file_path: '/run/id', secret_id: 'secret' }] }]
  const stored = checkedVaultConfig({ ...place, auth_method: method, tls_skip_verify: true }, {})
  const shown = shownVaultConfig(stored)
  const Params = { role_id_file_path: '/run/id', secret_id: 'hidden' }
  expect(shown).toEqual({
    ...place,
    TLSSkipVerify: true,
    AuthMethod: { Type: 'approle', MountPath: '', Params },
  })
  expect(checkedVaultConfig(shown, stored)).toEqual(stored)
  expect(() => checkedVaultConfig({ ...shown, Address: 'https://other.example.com' }, stored)).toThrow(
    'secret_id is "hidden"',
  )
})

test('neither the API nor snapshot decode shows the token', async () => {
  const { world, vault } = await start()
  await useVault(world, vault.config)
  const { json } = await ask(world.server, 'GET /v1/connect/ca/configuration')
  const decoded = configurationTable.decode?.(authorityIn(world.registry.state)?.configuration as never)
  for (const shown of [json, decoded])
    expect(shown).toMatchObject({ Config: { ...vault.config, Token: 'hidden' } })
})

test('a refusal of Vault that quotes a credential is passed on without it', async () => {
  const { world, vault } = await start()
  vault.forbidden = /login/
  const AuthMethod = { Type: 'approle', Params: { role_id: 'r-17', secret_id: 's-42' } }
  const { text } = await world.configure({ ...vault.config, Token: '', AuthMethod }, { Provider: 'vault' })
  expect(text).toContain('invalid secret_id "hidden"')
})

test('a proof that is not of the key never reaches Vault', async () => {
  const { world, vault } = await start()
  await useVault(world, vault.config)
  const newPair = (): { publicKey: KeyObject; privateKey: KeyObject } =>
    generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const PublicKey = newPair().publicKey.export({ type: 'spki', format: 'pem' })
  for (const Proof of ['garbled', proofOf(newPair().privateKey)]) {
    const body = { Service: 'web', PublicKey, Proof }
    const { status, text } = await ask(world.server, 'POST /v1/internal/connect/ca/sign', { body })
    expect([status, text]).toEqual([400, expect.stringContaining('Proof must be')])
  }
})

test('a token is renewed in time, and a condition warns before its last renewal ends', async () => {
  const { world, vault } = await start()
  vault.addToken('short', hourMs, 3 * hourMs)
  await useVault(world, { ...vault.config, Token: 'short' })
  await live(world, vault, 2 * hourMs)
  expect(world.conditions).toEqual([])
  await live(world, vault, 0.7 * hourMs)
  expect(world.conditions).toMatchObject([{ code: 'mesh-vault-token-expiring' }])
  expect((await world.askLeaf('web')).status).toBe(200)
})

test('a login is renewed as long as Vault allows, and repeated then or when its token is revoked', async () => {
  const { world, vault } = await start()
  await useVault(world, { ...vault.config, Token: '', AuthMethod: { ...appRole, MountPath: 'own/' } })
  expect(vault.seen[0]).toMatchObject({ line: 'POST auth/own/login', body: appRole.Params })
  await live(world, vault, 1.5 * hourMs)
  expect(vault.count('/login')).toBe(1)
  await live(world, vault, 2 * hourMs)
  expect([vault.count('/login'), world.conditions]).toEqual([2, []])
  vault.tokens.clear()
  expect((await world.askLeaf('web')).status).toBe(200)
  world.clock.advance(10_000)
  vault.forbidden = /\/sign\//
  expect((await world.askLeaf('db')).text).toContain('its policy allows this')
  expect(vault.count('/login')).toBe(3)
})

test('a login reads its file each time, and only within the folders for credentials', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-vault-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const { world, vault } = await start([join(folder, 'inner'), join(folder, 'jwt')])
  const open = await start([folder])
  const file = join(folder, 'jwt-file')
  writeFileSync(file, 'first\n')
  const login = (token_path: string): object => ({
    Token: '',
    AuthMethod: { Type: 'kubernetes', Params: { role: 'mesh', token_path } },
  })
  const config = { ...vault.config, ...login(`${folder}/inner/../jwt-file`) }
  expect((await world.configure(config, { Provider: 'vault' })).text).toContain('ca_credential_dirs')
  expect(vault.seen).toEqual([])
  await useVault(open.world, { ...open.vault.config, ...login(file) })
  writeFileSync(file, 'second')
  await live(open.world, open.vault, 3 * hourMs)
  const logins = open.vault.seen.filter(({ line }) => line === 'POST auth/kubernetes/login')
  expect(logins.map(({ body }) => body)).toEqual(['first', 'second'].map((jwt) => ({ role: 'mesh', jwt })))
})

test('requests follow a standby to the active node, each in its namespace', async () => {
  const { world, vault } = await start()
  const standby = await FakeVault.start(world.nowMs)
  standby.activeAddress = vault.address
  await useVault(world, { ...standby.config, Namespace: 'team', RootPKINamespace: 'company' })
  const namespaceOf = (part: string): unknown =>
    vault.seen.find(({ line }) => line.includes(part))?.headers['x-vault-namespace']
  const parts = ['lookup-self', 'mounts/root', 'sign-intermediate', 'mounts/dc1', '/sign/']
  expect(parts.map(namespaceOf)).toEqual(['team', 'company', 'company', 'team', 'team'])
})

test.each([
  [2, 200],
  [Infinity, 412],
])('a standby that is behind for %d requests leads to status %i', async (behind, status) => {
  const { url, heard } = await aServer((response) =>
    response.writeHead(heard.length > behind ? 200 : 412).end(),
  )
  const client = new VaultClient(vaultSettingsIn({ Address: url }), new HastyClock())
  expect(await client.send({ target: 'dc1/ca/pem' }, 's.secret')).toMatchObject({ status })
})

test.each([
  ['P-256', () => generateKeyPairSync('ec', { namedCurve: 'P-256' })],
  ['P-521', () => generateKeyPairSync('ec', { namedCurve: 'P-521' })],
  ['RSA', () => generateKeyPairSync('rsa', { modulusLength: 2048 })],
])('OpenSSL accepts the proof of a key with %s', (_, generate) => {
  const { privateKey } = generate()
  const options = { input: proofOf(privateKey), stdio: 'pipe' } as const
  const shown = execFileSync('openssl', ['req', '-verify', '-noout', '-pubkey'], options)
  expect(createPublicKey(shown).equals(createPublicKey(privateKey))).toBe(true)
})

test('a request with SHA-384 is read, as Vault makes it for P-384', () => {
  const line = 'req -newkey ec -pkeyopt ec_paramgen_curve:P-384 -sha384 -nodes -keyout /dev/null -subj /CN=a'
  const request = execFileSync('openssl', line.split(' '), { encoding: 'utf8', stdio: 'pipe' })
  expect(readSigningRequest(request).publicKey.asymmetricKeyDetails).toEqual({ namedCurve: 'secp384r1' })
})
