import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { loadConfig, type Loaded } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { tagsOf } from '../../src/agent/membership/tags.ts'

const folder = mkdtempSync(join(tmpdir(), 'gossip-config-'))
afterAll(() => rmSync(folder, { recursive: true }))

const key = 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s='

function load(flags: readonly string[], content: Readonly<Record<string, unknown>> = {}): Loaded {
  const file = join(folder, 'gossip.json')
  writeFileSync(file, JSON.stringify(content))
  const argv = ['-data-dir=x', '-bind=127.0.0.1', `-config-file=${file}`, ...flags]
  return loadConfig(argv, { name: 'host-1', addresses: [] }, schema)
}

test('by default, gossip has standard timing and no encryption', () => {
  expect(load([]).config?.gossip).toEqual({
    lanTiming: {},
    wanTiming: {},
    lanNetworks: [],
    wanNetworks: [],
    encryptKey: undefined,
    encryptVerifyIncoming: true,
    encryptVerifyOutgoing: true,
    keepKeyring: true,
  })
})

test('every pace of Consul can be set, for each pool', () => {
  const { config, warnings } = load([], {
    gossip_lan: {
      gossip_interval: '50ms',
      gossip_nodes: 5,
      probe_interval: '2s',
      probe_timeout: '1s',
      retransmit_mult: 6,
      suspicion_mult: 8,
    },
    gossip_wan: { probe_timeout: '4s' },
  })
  expect(warnings).toEqual([])
  expect(config?.gossip.lanTiming).toEqual({
    gossipIntervalMs: 50,
    gossipNodes: 5,
    probeIntervalMs: 2_000,
    probeTimeoutMs: 1_000,
    retransmitMult: 6,
    suspicionMult: 8,
  })
  expect(config?.gossip.wanTiming).toEqual({ probeTimeoutMs: 4_000 })
  expect(load([], { gossip_lan: { probe_interval: '0s', gossip_nodes: -1 } }).problems).toEqual([
    'gossip_lan.gossip_nodes must be more than 0',
    'gossip_lan.probe_interval must be more than 0',
  ])
})

test('how long failed members are remembered can be set, also by themselves', () => {
  const { config, warnings } = load([], {
    reconnect_timeout: '12h',
    reconnect_timeout_wan: '24h',
    advertise_reconnect_timeout: '90m',
  })
  expect(warnings).toEqual([])
  expect(config?.gossip).toMatchObject({
    lanTiming: { reconnectTimeoutMs: 12 * 3_600_000 },
    wanTiming: { reconnectTimeoutMs: 24 * 3_600_000 },
    ownReconnectTimeoutMs: 90 * 60_000,
  })
  expect(config && tagsOf(config, 'id')).toMatchObject({ rc_tm: '1h30m0s' })
  expect(load([], { reconnect_timeout: '0s' }).problems).toEqual(['reconnect_timeout must be more than 0'])
})

test('the key is in force and shown nowhere', () => {
  const { config } = load([`-encrypt=${key}`], { encrypt_verify_incoming: false })
  expect(config?.gossip.encryptKey?.reveal()).toBe(key)
  expect(config?.gossip.encryptVerifyIncoming).toBe(false)
  for (const shown of [
    JSON.stringify(config),
    inspect(config, { depth: 9 }),
    `${config?.gossip.encryptKey}`,
  ]) {
    expect(shown).not.toContain(key)
  }
  expect(JSON.parse(JSON.stringify(config)).gossip.encryptKey).toBe('hidden')
})

test.each([
  ['-not/base64-', 'illegal base64 data at input byte 0'],
  ['abc', 'illegal base64 data at input byte 0'],
  ['YWJjZGVm!A==', 'illegal base64 data at input byte 8'],
  ['YWJj', 'key size must be 16, 24 or 32 bytes'],
])('the key %s is rejected without being repeated', (bad, reason) => {
  expect(load([`-encrypt=${bad}`]).problems).toEqual([
    `encrypt has invalid key: ${reason}; 'proconsul keygen' generates a valid one`,
  ])
})

test('networks are checked before anybody is kept out by them', () => {
  const flags = ['-serf-lan-allowed-cidrs=10.0.0.0/8', '-serf-lan-allowed-cidrs=fd00::/8']
  expect(load(flags).config?.gossip.lanNetworks).toEqual(['10.0.0.0/8', 'fd00::/8'])
  for (const bad of ['10.0.0.0', '10.0.0.0/33', '::/129', 'a/8', '10.0.0.0/8/8', '/8']) {
    expect(load([`-serf-wan-allowed-cidrs=${bad}`]).problems).toEqual([
      `serf_wan_allowed_cidrs: invalid CIDR address: ${bad}`,
    ])
  }
})
