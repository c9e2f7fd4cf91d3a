import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { awaitHost } from '../../src/boot/host-wait.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { Host, HostAddress } from '../../src/config/host.ts'
import { isHostUnready } from '../../src/config/config.ts'
import { configLoader } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { encodeConfiguration } from '../../src/raft/core/membership.ts'
import { EntryType } from '../../src/raft/core/types.ts'
import { DiskLog } from '../../src/raft/index.ts'
import { ManualClock } from '../support/manual-clock.ts'

const lo = [
  { on: 'lo', ip: '127.0.0.1', bits: 8 },
  { on: 'lo', ip: '::1', bits: 128 },
]
const eth0 = { on: 'eth0', ip: '10.0.0.4', bits: 24 }
const docker0 = { on: 'docker0', ip: '172.17.0.1', bits: 16 }
const ownId = '00000000-0000-4000-8000-000000000001'

interface Case {
  readonly settings?: object
  readonly addresses?: readonly HostAddress[]
  readonly host?: Partial<Host>
  /** By their path in the data directory. */
  readonly files?: Readonly<Record<string, string>>
  /** The addresses of a Raft group, beginning with this server's. */
  readonly group?: readonly string[]
}

async function writeGroup(dataDir: string, addresses: readonly string[]): Promise<void> {
  writeFileSync(join(dataDir, 'node-id'), ownId)
  const servers = addresses.map((address, at) => ({ id: at === 0 ? ownId : `s${at}`, address, voter: true }))
  const log = new DiskLog(join(dataDir, 'raft'), { node: ownId, cluster: 'dc1' })
  const { hard } = await log.open()
  const entries = [
    { index: 1, term: 1, type: EntryType.configuration, data: encodeConfiguration({ servers }) },
  ]
  await log.persist({ hard: { ...hard, term: 1 }, truncateFrom: undefined, entries, commit: 1 })
  await log.close()
}

async function boot({ settings = {}, addresses = [], host: more, files = {}, group }: Case) {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-address-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  mkdirSync(join(dataDir, 'serf'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dataDir, name), text)
  if (group) await writeGroup(dataDir, group)
  const machine = { host: { name: 'web-1', addresses: [...lo, ...addresses], ...more } as Host }
  const argv = [`-hcl=${JSON.stringify({ data_dir: dataDir, server: group !== undefined, ...settings })}`]
  const load = configLoader(argv, schema)
  const first = load(machine.host)
  expect(first.problems).toEqual([])
  const clock = new ManualClock()
  const waiting = Promise.withResolvers<string>()
  const warnings: string[] = []
  const warn = (sentence: string, fields = {}) => {
    warnings.push(sentence)
    expect(isHostUnready(first.config!)).toBe(true)
    waiting.resolve(JSON.stringify(fields))
  }
  const log = { ...silentLogger, warn }
  const lookup = async (name: string) => {
    if (name === 'localhost' || name === 'alias.test') return ['127.0.1.1'] as const
    if (name === 'db.test') return ['127.0.0.1', '10.0.0.9'] as const
    if (name === 'silent.test') {
      setImmediate(() => clock.advance(3_000))
      await new Promise(() => {})
    }
    throw new Error('getaddrinfo EAI_AGAIN')
  }
  const ending = awaitHost(first, { log, load, clock, lookup, readHost: () => machine.host })
  const outcome = await Promise.race([waiting.promise, ending.then(({ config }) => config?.advertiseHost)])
  const end = async () => {
    let hasEnded = false
    const settled = ending.finally(() => (hasEnded = true))
    settled.catch(() => {})
    await clock.advanceUntil(() => hasEnded, 500)
    return settled
  }
  return { outcome, machine, clock, end, warnings }
}

const members = (...lines: string[]) => ({ 'serf/local.snapshot': lines.map((line) => `${line}\n`).join('') })
const joins = (...retry_join: string[]) => ({ settings: { retry_join } })

describe('an agent waits for an address', () => {
  test.each<[string, Case, string]>([
    ['with a join address', joins('127.0.0.1', '10.0.0.9:8301'), '10.0.0.9 (in retry_join)'],
    ['with a join address that names its node', joins('s1/10.0.0.9:8301'), '10.0.0.9 (in'],
    ['with a name that does not resolve', joins('consul.test'), 'consul.test (in'],
    ['with a name whose resolver is silent', joins('silent.test'), 'silent.test (in'],
    ['with a name that resolves to another host too', joins('db.test'), 'db.test (in'],
    [
      'with a cloud provider, whose secrets it does not log',
      joins('provider=aws tag_key=a tag_value=b access_key_id=a secret_access_key=s3cret'),
      'which the hosts of a cloud provider (in retry_join) cannot',
    ],
    [
      'with another datacenter',
      { settings: { server: true, retry_join_wan: ['10.1.0.4'] } },
      'retry_join_wan',
    ],
    [
      'with saved members',
      { files: members('alive: web-1 10.0.0.4:8301', 'alive: s1 10.0.0.9:8301') },
      '10.0.0.9 (in the saved members)',
    ],
    [
      'with saved members of other datacenters',
      { group: ['10.0.0.4:8300'], files: { 'serf/remote.snapshot': 'alive: s1.dc2 10.1.0.4:8302\n' } },
      '10.1.0.4 (in the saved members)',
    ],
    [
      'with members that it rejoins after a leave',
      { settings: { rejoin_after_leave: true }, files: members('alive: s1 10.0.0.9:8301', 'leave') },
      '10.0.0.9',
    ],
    ['with only a Raft group', { group: ['10.0.0.4:8300', '10.0.0.9:8300'] }, '10.0.0.9 (in the Raft group)'],
    [
      'as the only server, whose client agents went down first',
      {
        group: ['10.0.0.4:8300'],
        files: members('alive: web-1 10.0.0.4:8301', 'alive: c1 10.0.0.9:8301', 'not-alive: c1'),
      },
      '10.0.0.9 (in the former members)',
    ],
    ['beside running containers', { ...joins('10.0.0.9'), addresses: [docker0] }, 'such as 172.17.0.1'],
    [
      'beside a link-local address',
      { ...joins('10.0.0.9'), addresses: [{ on: 'eth0', ip: '169.254.3.3' }] },
      'IPv4',
    ],
    ['while its interface has no carrier', { ...joins('10.0.0.9'), host: { idleAddresses: [eth0] } }, 'IPv4'],
    ['of IPv6', { settings: { bind_addr: '::', retry_join: ['[fd00::9]:8301'] }, addresses: [eth0] }, 'IPv6'],
  ])('%s', async (_, given, reason) => {
    expect((await boot(given)).outcome).toContain(reason)
  })
})

describe('an agent starts at once', () => {
  const origin = JSON.stringify({ id: ownId, node: 'first', address: '192.168.1.5:8300' })
  test.each<[string, Case, string?]>([
    ['on a laptop without a network', {}],
    ['in a cluster on loopback', joins('127.0.0.2:9301', '[::1]:8301', '0.0.0.0')],
    ['with names that resolve to loopback', joins('localhost:9301', 'alias.test')],
    ['with the name of its own host', joins('WEB-1')],
    ['with saved members on loopback', { files: members('alive: s1 127.0.0.1:9301') }],
    ['with only its own record', { files: members('alive: web-1 10.0.0.4:8301') }],
    [
      'with other agents of its own host',
      { ...joins('10.0.0.4'), files: members('alive: web-1 10.0.0.4:8301', 'alive: s1 10.0.0.4:9301') },
    ],
    ['after it has left its cluster', { files: members('alive: s1 10.0.0.9:8301', 'leave') }],
    [
      'as a single server that has had other names and networks',
      {
        group: ['10.0.0.4:8300'],
        files: {
          ...members('alive: first 192.168.1.5:8301', 'alive: second 10.0.0.4:8301'),
          'serf/remote.snapshot': 'alive: first.dc1 192.168.1.5:8302\n',
          'server-origin.json': origin,
        },
      },
    ],
    [
      'as a single server whose former client agent ran beside it, in another network',
      {
        group: ['10.0.0.4:8300'],
        files: members(
          'alive: web-1 192.168.1.5:8301',
          'alive: c1 192.168.1.5:9301',
          'not-alive: c1',
          'alive: web-1 10.0.0.4:8301',
        ),
      },
    ],
    [
      'with its own WAN record at another address',
      { group: ['10.0.0.4:8300'], files: { 'serf/remote.snapshot': 'alive: web-1.dc1 8.8.4.4:8302\n' } },
    ],
    [
      'with its own IPv6 address',
      { ...joins('[fd00::4]'), addresses: [{ on: 'eth0', ip: 'fd00::4', bits: 64 }] },
    ],
    [
      'with agents in containers that do not run yet',
      { ...joins('172.17.0.2'), host: { idleAddresses: [docker0] } },
    ],
    ['with bind_addr on loopback', { settings: { bind_addr: '127.0.0.1', retry_join: ['10.0.0.9'] } }],
    [
      'with advertise_addr',
      { settings: { advertise_addr: '10.0.0.4', retry_join: ['10.0.0.9'] } },
      '10.0.0.4',
    ],
    ['with an address', { ...joins('10.0.0.9'), addresses: [eth0, docker0] }, '10.0.0.4'],
    ['with agents in its own containers', { ...joins('172.17.0.2'), addresses: [docker0] }, '172.17.0.1'],
    [
      'on a bridge that has the default route',
      { ...joins('10.0.0.9'), addresses: [docker0], host: { defaultRoute: 'docker0' } },
      '172.17.0.1',
    ],
  ])('%s', async (_, given, address = '127.0.0.1') => {
    expect((await boot(given)).outcome).toBe(address)
  })
})

test('the wait ends with the address, and with the name that the host has by then', async () => {
  const { machine, clock, end } = await boot(joins('10.0.0.9'))
  machine.host = { name: 'real-name', addresses: [...lo, eth0] }
  const { config } = await end()
  expect(config).toMatchObject({
    advertiseHost: '10.0.0.4',
    advertiseWanHost: '10.0.0.4',
    nodeName: 'real-name',
  })
  expect(clock.nowMs()).toBeLessThan(2_000)
})

test('addresses that leave a choice end the wait with the usual error', async () => {
  const { machine, end } = await boot(joins('10.0.0.9'))
  machine.host = { name: 'web-1', addresses: [...lo, eth0, { on: 'eth1', ip: '10.1.0.4' }] }
  expect((await end()).problems).toEqual([expect.stringMatching(/^Multiple private IPv4 addresses found/)])
})

test('after two minutes it fails with the cause and the remedy', async () => {
  const { clock, end, warnings } = await boot(joins('10.0.0.9'))
  await expect(end()).rejects.toThrow(
    'no address after two minutes: this host has only local IPv4 addresses, such as 127.0.0.1, at which 10.0.0.9 ' +
      '(in retry_join) cannot reach it; start the agent when the network is up, or set bind_addr or advertise_addr to a specific address',
  )
  expect(clock.nowMs()).toBeGreaterThanOrEqual(120_000)
  expect(clock.nowMs()).toBeLessThan(122_000)
  expect(warnings).toEqual(['waiting for an address, for up to two minutes'])
})

describe('on a host named localhost, an agent', () => {
  const unnamed = { addresses: [eth0], host: { name: 'localhost' } }
  const known = ['alive: web-1 10.0.0.4:8301', 'alive: s1 10.0.0.9:8301']

  test.each<[string, Case]>([
    ['that lost its power', { files: members(...known) }],
    ['with a domain', { files: members(...known), host: { name: 'localhost.localdomain' } }],
    ['that has left', { ...joins('10.0.0.9'), files: members(...known, 'leave') }],
  ])('%s waits for its real name', async (_, given) => {
    const { outcome, machine, end } = await boot({ ...unnamed, ...given })
    expect(outcome).toContain('had another name than localhost')
    machine.host = { ...machine.host, name: 'web-1' }
    expect((await end()).config?.nodeName).toBe('web-1')
  })

  test('goes on waiting if the address comes first', async () => {
    const { machine, clock, end } = await boot({ ...unnamed, addresses: [], files: members(...known) })
    machine.host = { ...machine.host, addresses: [...lo, eth0] }
    clock.after(30_000, () => (machine.host = { ...machine.host, name: 'web-1' }))
    expect((await end()).config).toMatchObject({ nodeName: 'web-1', advertiseHost: '10.0.0.4' })
  })

  test('takes that name after two minutes', async () => {
    const { clock, end } = await boot({ ...unnamed, files: members(...known) })
    expect((await end()).config?.nodeName).toBe('localhost')
    expect(clock.nowMs()).toBeGreaterThanOrEqual(120_000)
  })

  test.each<[string, Case]>([
    ['at its first start', joins('10.0.0.9')],
    ['that had this name before', { files: members('alive: localhost 10.0.0.4:8301', known[1]!) }],
    ['without other hosts', { group: ['10.0.0.4:8300'], files: members(known[0]!) }],
    ['with node_name', { settings: { node_name: 'localhost' }, files: members(...known) }],
  ])('%s starts at once', async (_, given) => {
    expect((await boot({ ...unnamed, ...given })).outcome).toBe('10.0.0.4')
  })
})

test.skipIf(process.platform === 'win32')(
  'loading again keeps the settings from a pipe, and reads files anew',
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-pipe-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const [pipe, file] = [join(folder, 'pipe.hcl'), join(folder, 'file.hcl')]
    execFileSync('mkfifo', [pipe])
    // The second writer has nothing to say, as the end of a process substitution.
    const writer = spawn('sh', ['-c', `echo 'datacenter = "prod"' >${pipe}; sleep 1; : >${pipe}`], {
      detached: true,
    })
    onTestFinished(() => void process.kill(-writer.pid!))
    const load = configLoader(['-data-dir=/data', `-config-file=${pipe}`, `-config-file=${file}`], schema)
    for (const nodeName of ['first', 'second']) {
      writeFileSync(file, `node_name = "${nodeName}"`)
      expect(load({ name: 'web-1', addresses: lo }).config).toMatchObject({ datacenter: 'prod', nodeName })
    }
  },
)
