/** The authority in snapshots that real Consul wrote, and on the way back. */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { Conversion, inConsulFormat } from '../../../../src/archive/consul/index.ts'
import { openArchive } from '../../../../src/archive/read-archive.ts'
import {
  authorityIn,
  keyIdOf,
  versionIn,
  type StoredAuthority,
} from '../../../../src/features/mesh/ca/authority.ts'
import { settingsIn } from '../../../../src/features/mesh/ca/configuration.ts'
import { findings } from '../../../../src/features/mesh/ca/findings.ts'
import { configurationTable, keyTable } from '../../../../src/features/mesh/ca/tables.ts'
import { ask } from '../../../support/api-world.ts'
import { verdictOf } from '../../../support/mesh-certificates.ts'
import { allTables } from '../../../support/new-store.ts'
import { FakeVault, useVault } from './fake-vault.ts'
import { CaWorld, clusterId } from './world.ts'

async function restoredFrom(state: Buffer): Promise<CaWorld> {
  const world = await CaWorld.founded()
  const conversion = new Conversion(
    allTables,
    (text) => hash('sha256', text, 'base64'),
    () => {},
  )
  const restore = world.registry.state.restore()
  for (const chunk of [...conversion.add(state), ...conversion.end()]) restore.add(chunk)
  restore.finish((world.registry.index += 100_000))
  world.registry.apply({ type: 'set-metadata', key: 'cluster-id', value: clusterId })
  return world
}

const authorityOf = (world: CaWorld): StoredAuthority => authorityIn(world.registry.state) as StoredAuthority

async function consulState(release: string): Promise<Buffer> {
  const file = readFileSync(join(import.meta.dirname, `../../../releases/consul/${release}.snap`))
  return buffer((await openArchive([file])).state)
}

test.each(['1.8.7', '1.21.4'])(
  'after a snapshot of Consul %s, its root signs in its trust domain',
  async (release) => {
    const world = await restoredFrom(await consulState(release))
    await world.pass(Math.max(1, (world.root?.notBeforeMs ?? 0) - world.nowMs()))
    const web = await world.identity('web')
    expect(web.roots.roots).toMatchObject([{ name: expect.stringMatching(/^Consul CA/) }])
    expect(web.leaf.serviceUri).toContain(`//${authorityOf(world).configuration.clusterId}.consul/`)
    expect(web.roots.trustDomain).not.toContain(clusterId)
    expect(verdictOf(web, world.nowMs())).toBe('OK')
  },
)

test('our ID of a key is the one that old and new releases of Consul look for', async () => {
  const { keys, configuration } = authorityOf(await restoredFrom(await consulState('1.8.7')))
  expect(keys.map(({ id }) => id)).toEqual([keyIdOf(settingsIn(configuration.config), true)])
})

test('a rotated authority survives the way to Consul and back', async () => {
  const world = await CaWorld.founded()
  await world.configure({ PrivateKeyBits: 384, CSRMaxPerSecond: 2.5 })
  const back = await restoredFrom(
    Buffer.concat([...inConsulFormat(allTables, world.registry.state.snapshot(), 'dc1')]),
  )
  expect(authorityOf(back)).toEqual(authorityOf(world))
})

test('with a provider that is not supported, migrate reports it, no secret is shown, and the roots stay until an operator rotates', async () => {
  const world = await CaWorld.founded()
  const { roots, configuration, keys } = authorityOf(world)
  const config = {
    Token: 's.secret',
    AuthMethod: { Params: { password: 'secret' } },
    PrivateKey: 'secret',
    LeafCertTTL: '72h',
  }
  const foreign = { ...configuration, provider: 'aws-pca', config }
  world.registry.apply({
    type: 'set-authority',
    version: versionIn(world.registry.state),
    roots,
    keys: [],
    configuration: foreign,
  })
  expect(findings(() => [foreign] as never, [])).toMatchObject([{ importance: 'solve', names: ['aws-pca'] }])
  const shown = [configurationTable.decode?.(foreign), keyTable.decode?.(keys[0] as never)]
  const { text } = await ask(world.server, 'GET /v1/connect/ca/configuration')
  expect(JSON.stringify(shown) + text).not.toMatch(/secret|PRIVATE KEY/)
  expect((await world.askLeaf('web')).text).toContain('in the provider "aws-pca"')
  expect(world.conditions).toMatchObject([{ code: 'mesh-authority' }])
  expect((await world.configure({})).text).toContain('does not have its private key')
  await world.configure({}, { ForceWithoutCrossSigning: true })
  expect((await world.identity('web')).roots.roots).toHaveLength(2)
})

test("a snapshot in Consul's format brings Vault along, and its intermediate goes on signing", async () => {
  const world = await CaWorld.founded()
  const vault = await FakeVault.start(world.nowMs)
  await useVault(world, vault.config)
  const state = Buffer.concat([...inConsulFormat(allTables, world.registry.state.snapshot(), 'dc1')])
  const back = await restoredFrom(state)
  expect(verdictOf({ leaf: await back.leaf('web'), roots: await world.roots() })).toBe('OK')
  expect(authorityOf(back)).toEqual(authorityOf(world))
  expect(vault.count('intermediate/generate')).toBe(1)
})

test('Vault that 0.4.0 has stored stays without effect, until its configuration is sent again', async () => {
  const world = await CaWorld.founded()
  const vault = await FakeVault.start(world.nowMs)
  await useVault(world, vault.config)
  const { roots, configuration } = authorityOf(world)
  const { usesVault: _, ...stored } = configuration
  const version = versionIn(world.registry.state)
  world.registry.apply({ type: 'set-authority', version, roots, keys: [], configuration: stored })
  expect((await world.askLeaf('web')).text).toContain('to enable it')
  expect(world.conditions).toMatchObject([{ message: expect.stringContaining('to enable it') }])
  const { json } = await ask(world.server, 'GET /v1/connect/ca/configuration')
  await ask(world.server, 'PUT /v1/connect/ca/configuration', { body: json as object })
  expect(verdictOf(await world.identity('web'))).toBe('OK')
  expect(authorityOf(world).roots).toEqual(roots)
})

test('migrate names what servers need for Vault, and a login that they cannot do', () => {
  const about = (method: object) => {
    const paths = { RootPKIPath: 'root/', IntermediatePKIPath: 'dc1/' }
    const config = { Address: 'https://vault.example.com', CAFile: 'ca.pem', ...paths, auth_method: [method] }
    return findings(() => [{ provider: 'vault', config }] as never, [])
  }
  expect(about({ type: 'jwt', params: [{ role: 'mesh', path: 'jwt' }] })).toMatchObject([
    { importance: 'different', names: ['https://vault.example.com', 'ca.pem', 'jwt'] },
  ])
  expect(about({ type: 'aws' })).toMatchObject([
    { importance: 'solve', names: [expect.stringContaining('"aws" is not supported')] },
  ])
})
