import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ConfiguredKey, firstKeyTag, keyTagOf } from '../../../src/agent/membership/new-key.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { Secret } from '../../../src/base/secret.ts'
import { openKeyring } from '../../../src/gossip/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

const [oldKey, newKey] = [1, 2].map((fill) => Buffer.alloc(32, fill).toString('base64')) as [string, string]

async function reloadedWith(key: string) {
  const encryption = { key: new Secret(oldKey), keyringFile: undefined }
  const ring = await openKeyring({ ...encryption, verifyIncoming: true, verifyOutgoing: true }, silentLogger)
  if (!ring) throw new Error('there is no keyring')
  const tags = keyTagOf(new Secret(oldKey))
  const [self, other] = [serverMember('a', 'dc1', { tags }), serverMember('b', 'dc1', { tags })] as const
  const pool = new FakePool(self, other)
  const clock = new ManualClock()
  const parts = {
    pools: { lan: pool.pool, wan: undefined },
    keyrings: { lan: ring, wan: undefined },
    clock,
    log: silentLogger,
  }
  const configured = new ConfiguredKey(new Secret(oldKey), parts)
  await configured.change(new Secret(key))
  const readBy = (key: string): void =>
    pool.tell('update', { ...other, tags: { ...other.tags, ...keyTagOf(new Secret(key)) } })
  return { ring, clock, configured, readBy, parts, pool, other }
}

test('a new key in the configuration is used as soon as all members have it', async () => {
  const { ring, readBy } = await reloadedWith(newKey)
  expect(ring.texts()).toEqual([oldKey, newKey])
  readBy(newKey)
  await ring.idle()
  expect(ring.texts()).toEqual([newKey, oldKey])
})

test('a member that never gets it does not keep the others from using it', async () => {
  const { ring, clock } = await reloadedWith(newKey)
  clock.advance(599_000)
  await ring.idle()
  expect(ring.texts()).toEqual([oldKey, newKey])
  clock.advance(1_000)
  await ring.idle()
  expect(ring.texts()).toEqual([newKey, oldKey])
})

test('a key that has not changed there leaves the one that keyring chose', async () => {
  const { ring, configured } = await reloadedWith(oldKey)
  await ring.install(Buffer.from(newKey, 'base64'))
  await ring.use(Buffer.from(newKey, 'base64'))
  await configured.change(new Secret(oldKey))
  expect(ring.texts()).toEqual([newKey, oldKey])
})

test('the key that keyring chose can be written to the configuration, and nothing waits for it', async () => {
  const { ring, clock, configured } = await reloadedWith(oldKey)
  await ring.install(Buffer.from(newKey, 'base64'))
  await ring.use(Buffer.from(newKey, 'base64'))
  await configured.change(new Secret(newKey))
  expect(ring.texts()).toEqual([newKey, oldKey])
  expect(clock.pending).toBe(0)
})

test('an agent whose keyring on disk lacks the configured key does not claim to have it', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'proconsul-'))
  const keyringFile = join(folder, 'local.keyring')
  await writeFile(keyringFile, JSON.stringify([oldKey]))
  const encryption = { keyringFile, verifyIncoming: true, verifyOutgoing: true }
  const ring = await openKeyring({ ...encryption, key: new Secret(newKey) }, silentLogger)
  await rm(folder, { recursive: true })
  expect(firstKeyTag(new Secret(newKey), ring)).toEqual({})
  expect(firstKeyTag(new Secret(oldKey), ring)).toEqual(keyTagOf(new Secret(oldKey)))
})

test('an agent that restarts goes on waiting, and does not take an empty pool for agreement', async () => {
  const { ring, configured, readBy, parts, pool, other } = await reloadedWith(newKey)
  configured.stop()
  pool.tell('reap', other)
  const restarted = new ConfiguredKey(new Secret(newKey), parts)
  pool.tell('join', other)
  await ring.idle()
  expect(ring.texts()).toEqual([oldKey, newKey])
  readBy(newKey)
  await ring.idle()
  expect(ring.texts()).toEqual([newKey, oldKey])
  restarted.stop()
})

test('the members of a short answer are not taken for all', async () => {
  const { ring, readBy, pool } = await reloadedWith(newKey)
  pool.hasWholePool = false
  readBy(newKey)
  await ring.idle()
  expect(ring.texts()).toEqual([oldKey, newKey])
  pool.hasWholePool = true
  pool.fetched.notify()
  await ring.idle()
  expect(ring.texts()).toEqual([newKey, oldKey])
})

test('the wait ends when the operator uses the fingerprint', async () => {
  const { ring, clock } = await reloadedWith(newKey)
  await ring.use(Buffer.from(ring.withheld().get(newKey) ?? ''))
  expect(ring.texts()).toEqual([newKey, oldKey])
  expect(clock.pending).toBe(0)
})
