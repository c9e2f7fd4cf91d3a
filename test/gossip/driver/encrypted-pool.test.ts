/** Real sockets on loopback. Tests wait for events, never for time. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { systemClock } from '../../../src/agent/system-clock.ts'
import type { KeyReport, KeyTask } from '../../../src/domain/gossip-key.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { Secret } from '../../../src/base/secret.ts'
import { endangersKey, manageKeys } from '../../../src/gossip/driver/key-queries.ts'
import { encodeKeyRequest } from '../../../src/gossip/wire/key-messages.ts'
import {
  localTiming,
  openKeyring,
  startPool,
  type GossipPool,
  type Keyring,
  type PoolEncryption,
  type PoolSettings,
} from '../../../src/gossip/index.ts'
import { eventually, timeoutMs } from '../../support/eventually.ts'

const pools: GossipPool[] = []
const folders: string[] = []
afterEach(async () => {
  await Promise.all(pools.splice(0).map((pool) => pool.stop()))
  await Promise.all(folders.splice(0).map((folder) => rm(folder, { recursive: true })))
})

const key = (fill: number): string => Buffer.alloc(32, fill).toString('base64')
const encrypted = (fill: number): PoolEncryption => ({
  key: new Secret(key(fill)),
  keyringFile: undefined,
  verifyIncoming: true,
  verifyOutgoing: true,
})

async function start(host: string, settings: Partial<PoolSettings> = {}): Promise<GossipPool> {
  const pool = await startPool(
    { clock: systemClock, random: seededRandom(pools.length), log: silentLogger },
    {
      name: `at-${host}`,
      tags: {},
      bindHost: host,
      bindPort: 8301,
      advertiseHost: host,
      advertisePort: 8301,
      snapshotFile: undefined,
      rejoinAfterLeave: false,
      refuse: () => undefined,
      ...settings,
    },
  )
  pools.push(pool)
  return pool
}

async function see(count: number): Promise<void> {
  for (const pool of pools) {
    await eventually('all members know each other', () => {
      return pool.members().filter(({ status }) => status === 'alive').length === count
    })
  }
}

function manage(pool: GossipPool, kind: KeyTask['kind'], fill?: number): Promise<KeyReport> {
  return pool.manageKeys({ kind, key: fill === undefined ? '' : key(fill), relayFactor: 1 })
}

test('a key rotation interrupts neither gossip nor membership', async () => {
  const hosts = ['127.0.54.1', '127.0.54.2', '127.0.54.3']
  const [one, two, three] = (await Promise.all(
    hosts.map((host) => start(host, { encryption: encrypted(1) })),
  )) as [GossipPool, GossipPool, GossipPool]
  const lost: string[] = []
  for (const pool of pools) pool.onEvent(({ kind, member }) => kind === 'failed' && lost.push(member.name))
  await two.join([hosts[0] as string])
  await three.join([hosts[0] as string])
  await see(3)
  const steps = [
    [one, 'install', 2],
    [two, 'use', 2],
    [three, 'remove', 1],
  ] as const
  for (const [by, kind, fill] of steps) {
    expect(await manage(by, kind, fill)).toMatchObject({ members: 3, answered: 3, failed: 0 })
    by.setTags({ after: kind })
    for (const pool of pools) {
      await eventually(`${pool.self().name} receives it`, () =>
        pool.members().some(({ tags }) => tags['after'] === kind),
      )
    }
  }
  const report = await manage(one, 'list')
  expect(report.keys).toEqual(new Map([[key(2), 3]]))
  expect(report.primaryKeys).toEqual(new Map([[key(2), 3]]))
  expect(lost).toEqual([])
  expect(one.stats()['encrypted']).toBe('true')
})

test('a key is not used until every member has it, nor removed while one uses it', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rings-'))
  folders.push(folder)
  const ring = async (name: string, ...fills: number[]): Promise<PoolEncryption> => {
    const keyringFile = join(folder, name)
    await writeFile(keyringFile, JSON.stringify(fills.map(key)))
    return { key: undefined, keyringFile, verifyIncoming: true, verifyOutgoing: true }
  }
  const one = await start('127.0.54.4', { encryption: await ring('one', 1, 2) })
  const two = await start('127.0.54.5', { encryption: await ring('two', 1) })
  await two.join(['127.0.54.4'])
  await see(2)
  const used = await manage(one, 'use', 2)
  expect(used).toMatchObject({ members: 2, failed: 1 })
  expect(used.remarks).toEqual(
    new Map([['at-127.0.54.5', 'Requested key is not in the keyring; no member was changed']]),
  )
  const removed = await manage(two, 'remove', 1)
  expect(removed).toMatchObject({ members: 2, failed: 2 })
  const { keys, primaryKeys } = await manage(one, 'list')
  expect(keys).toEqual(
    new Map([
      [key(1), 2],
      [key(2), 1],
    ]),
  )
  expect(primaryKeys).toEqual(new Map([[key(1), 2]]))
})

describe('while a stolen key is replaced', () => {
  /** Members do not fail here, although some cannot read each other. */
  const timing = { probeIntervalMs: 600_000 }

  async function reloaded(host: string): Promise<{ pool: GossipPool; ring: Keyring }> {
    const ring = (await openKeyring(encrypted(1), silentLogger)) as Keyring
    await ring.configure(Buffer.alloc(32, 2))
    return { ring, pool: await start(host, { encryption: { ...encrypted(1), ring }, timing }) }
  }

  test('a member with the old key sees a fingerprint, also under a key that it installs itself', async () => {
    const { pool, ring } = await reloaded('127.0.54.21')
    const thief = await start('127.0.54.22', { encryption: encrypted(1), timing })
    await thief.join([pool.self().host])
    await see(2)
    await manage(thief, 'install', 3)
    await manage(thief, 'use', 3)
    await manage(thief, 'remove', 1)
    const { keys } = await manage(thief, 'list')
    expect([...keys.keys()].toSorted()).toEqual([key(3), ring.withheld().get(key(2))])
  })

  test('once the new key is in use, the old one changes no keyring, and its holder cannot prevent its removal', async () => {
    const { pool, ring } = await reloaded('127.0.54.23')
    const thief = await start('127.0.54.24', { encryption: encrypted(1), timing })
    await thief.join([pool.self().host])
    await see(2)
    await ring.use(Buffer.alloc(32, 2))
    const payload = encodeKeyRequest(Buffer.alloc(32, 3))
    let isHeard = false
    pool.onQuery('later', () => void (isHeard = true))
    for (const name of ['_serf_install-key', 'later'])
      await thief.query({ name, payload, timeoutMs: 300 }, { onAnswer: () => {} })
    await eventually('the later query arrives', () => isHeard)
    await ring.idle()
    expect(ring.texts()).toEqual([key(2), key(1)])
    const impatient: GossipPool['query'] = (query, listener) =>
      pool.query({ ...query, timeoutMs: 100 }, listener)
    await manageKeys(
      { members: () => pool.members(), query: impatient },
      { kind: 'remove', key: key(1), relayFactor: 0 },
      ring,
    )
    expect(ring.texts()).toEqual([key(2)])
  })

  test('no answer is relayed, because it would be encrypted again with another key', async () => {
    const { ring } = await reloaded('127.0.54.25')
    const relay = {
      kind: 'relay',
      body: { to: { host: '127.0.54.26', port: 8301 }, message: Buffer.alloc(1) },
    } as const
    expect(endangersKey(relay, ring, () => true)).toBe(true)
    await ring.use(Buffer.alloc(32, 2))
    await ring.remove(Buffer.alloc(32, 1))
    expect(endangersKey(relay, ring, () => true)).toBe(false)
  })
})

describe('a join fails with the reason', () => {
  test.each([
    ['no key there', undefined, encrypted(1), /Encryption is configured but remote state is not encrypted/],
    ['no key here', encrypted(1), undefined, /Remote state is encrypted and encryption is not configured/],
    ['another key', encrypted(1), encrypted(2), /No installed keys could decrypt the message/],
  ])('%s', async (_what, there, here, reason) => {
    await start('127.0.54.6', there && { encryption: there })
    const pool = await start('127.0.54.7', here && { encryption: here })
    await expect(pool.join(['127.0.54.6'])).rejects.toThrow(reason)
  })

  test('another label, or an address outside the allowed networks', async () => {
    await start('127.0.54.8', { label: 'blue' })
    const green = await start('127.0.54.9', { label: 'green' })
    await expect(green.join(['127.0.54.8'])).rejects.toThrow(/closed without an answer/)
    await start('127.0.54.10', { allowedNetworks: ['127.0.54.12/30'] })
    const stranger = await start('127.0.54.11')
    await expect(stranger.join(['127.0.54.10'])).rejects.toThrow(/127\.0\.54\.10: /)
    expect(pools.map((pool) => pool.members().length)).toEqual([1, 1, 1, 1])
    const neighbour = await start('127.0.54.13')
    expect(await neighbour.join(['127.0.54.10'])).toBe(1)
  })
})

test('a pool without encryption says so when asked for its keys', async () => {
  const pool = await start('127.0.54.12')
  const listed = await manage(pool, 'list')
  expect([...listed.remarks.values()]).toEqual(['Keyring is empty (encryption not enabled)'])
  const installed = await manage(pool, 'install', 1)
  expect([...installed.remarks.values()]).toEqual(['No keyring to modify (encryption not enabled)'])
})

test('members with the same label find each other, even on a single machine', async () => {
  // One second is not enough for a join on a busy machine.
  const timing = { ...localTiming, streamTimeoutMs: timeoutMs }
  const settings = { label: 'blue', encryption: encrypted(3), timing }
  await start('127.0.54.13', settings)
  const two = await start('127.0.54.14', settings)
  await two.join(['127.0.54.13'])
  await see(2)
})

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
)

test.skipIf(!hasIpv6)('IPv6 members, and IPv4 members of a dual-stack member', async () => {
  const free = { bindPort: 0, advertisePort: 0 }
  const six = await start('::1', free)
  const both = await start('::', { ...free, advertiseHost: '::1', name: 'both' })
  await six.join([`[::1]:${both.self().port}`])
  await see(2)
  expect(both.members().map(({ host }) => host)).toEqual(['::1', '::1'])
  await Promise.all(pools.splice(0).map((pool) => pool.stop()))
  const four = await start('127.0.54.15', free)
  const wide = await start('::', { ...free, advertiseHost: '127.0.0.1', name: 'wide' })
  await wide.join([`127.0.54.15:${four.self().port}`])
  await see(2)
})
