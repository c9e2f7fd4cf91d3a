import { describe, expect, test } from 'vitest'
import { pending, type Directory, type Instance } from '../../../src/dns/directory/directory.ts'
import { cachedDirectory, type DirectoryParts } from '../../../src/features/cache/client/directory.ts'
import { newNamesMax } from '../../../src/features/cache/client/flood-guard.ts'
import { Pins } from '../../../src/features/cache/client/pins.ts'
import { tokens } from '../../support/access-control.ts'
import { TestAgent } from './own-agent.ts'
import { TestHost } from './world.ts'

function dnsOf(host: TestHost, changes: Partial<DirectoryParts> = {}) {
  const fromServer = { key: '', topics: ['/'], run: () => ({ index: 1, value: 'from a server' }) }
  const directory = cachedDirectory({
    cache: host.cache,
    clock: host.clock,
    remote: { instances: () => fromServer } as unknown as Directory,
    secret: () => '',
    viewer: undefined,
    settings: () => ({ allowStale: true, maxStaleMs: 60_000, onlyPassing: false }),
    ownNode: host.ownNode,
    ...changes,
  })
  const describe = ({ node, checks: own }: Instance): string =>
    `${node.name} ${own.map(({ status }) => status).join()}`
  /** Asks, and looks again after a moment, as DNS does. */
  const find = async (name: string, datacenter?: string): Promise<unknown> => {
    directory.instances(name, datacenter)
    await host.pass(0)
    const { value } = directory.instances(name, datacenter).run()
    return Array.isArray(value) ? value.map(describe) : value
  }
  return { directory, find }
}

test('DNS and HTTP share an entry, and a change wakes the cached answer', async () => {
  const host = new TestHost()
  const { directory, find } = dnsOf(host)
  host.reached.register('Web')
  await host.get('/v1/health/service/web?cached')
  expect([await find('WEB'), host.cache.size]).toEqual([['n1 passing'], 1])
  let woken = 0
  directory.watch(directory.instances('web').topics, () => woken++)
  host.reached.register('Web', 'n1', 'critical')
  await host.pass()
  expect([woken, await find('web')]).toEqual([1, ['n1 critical']])
})

test('servers answer for other datacenters, without allow_stale, and for a token that they do not know', async () => {
  const strict = { settings: () => ({ allowStale: false, maxStaleMs: 1, onlyPassing: false }) }
  const found = [
    await dnsOf(new TestHost()).find('web', 'west'),
    await dnsOf(new TestHost(), strict).find('web'),
    await dnsOf(new TestHost({ access: tokens().access }), { secret: () => 'unknown' }).find('web'),
  ]
  expect(found).toEqual(['from a server', 'from a server', 'from a server'])
})

test('without servers, an entry answers until max_stale, and an unknown name never does', async () => {
  const host = new TestHost()
  const { find } = dnsOf(host)
  host.reached.register('web')
  await find('web')
  host.connect(undefined)
  await host.pass(58_000)
  expect([await find('web'), await find('other')]).toEqual([['n1 passing'], pending])
  await host.pass(3_000)
  expect(await find('web')).toBe(pending)
})

test('without servers, the instances of this agent are as it knows them', async () => {
  const host = new TestHost()
  const { find } = dnsOf(host)
  const agent = new TestAgent(host)
  host.reached.register('web')
  host.reached.register('web', 'here', 'critical')
  for (const id of ['web', 'new', 'ill'])
    agent.register({ id, name: id }, id === 'ill' ? 'critical' : 'passing')
  expect([await find('web'), await find('new')]).toEqual([['here critical', 'n1 passing'], []])
  host.connect(undefined)
  await host.pass(5_000)
  // Other hosts may have healthy instances of `ill`.
  const found = [await find('web'), await find('new'), await find('ill')]
  expect(found).toEqual([['here passing,passing', 'n1 passing'], ['here passing,passing'], pending])
})

test('the instances of this agent do not wait until a frozen server counts as lost', async () => {
  const host = new TestHost()
  const { find } = dnsOf(host)
  const agent = new TestAgent(host)
  await host.pass()
  host.isFrozen = true
  agent.register({ id: 'own', name: 'own' })
  expect(await find('own')).toBe(pending)
  await host.pass(1_000)
  expect([await find('own'), await find('other')]).toEqual([['here passing,passing'], pending])
})

test('without servers, a drained instance of this agent stays drained, although its name was never asked for', async () => {
  const host = new TestHost()
  const { find } = dnsOf(host)
  const agent = new TestAgent(host)
  for (const id of ['drained', 'other']) agent.register({ id, name: id })
  await agent.sync()
  await agent.override({ ServiceID: 'drained', Maintenance: 'repair' })
  host.connect(undefined)
  await host.pass(1_000)
  expect([await find('drained'), await find('other')]).toEqual([pending, ['here passing,passing']])
})

test('without servers, a token does not find an instance of this agent that it may not read', async () => {
  const rules = 'node_prefix "" { policy = "read" } service "open" { policy = "read" }'
  const { access } = tokens({ secret: rules })
  const { authorizer } = await access.callers.of('secret')
  const host = new TestHost({ access, ownSecrets: ['secret'] })
  const { find } = dnsOf(host, { secret: () => 'secret', viewer: () => authorizer })
  const agent = new TestAgent(host)
  await host.pass()
  host.connect(undefined)
  for (const id of ['open', 'closed']) agent.register({ id, name: id })
  expect([await find('open'), await find('closed')]).toEqual([['here passing,passing'], pending])
})

test('without servers, the node of a cached instance resolves', async () => {
  const host = new TestHost()
  const { directory, find } = dnsOf(host)
  host.reached.register('web', 'N1')
  await find('web')
  host.connect(undefined)
  const nodes = (): unknown[] => ['n1', 'n2'].map((name) => directory.node(name).run().value)
  nodes()
  await host.pass()
  expect(nodes()).toMatchObject([{ node: { name: 'N1' } }, pending])
  await host.pass(61_000)
  expect(nodes()).toEqual([pending, pending])
})

describe('in a flood of missing names', () => {
  async function flooded() {
    const host = new TestHost()
    const dns = dnsOf(host)
    host.reached.register('Web', 'N1')
    let count = 0
    /** Returns the different answers. */
    const flood = async (): Promise<readonly unknown[]> => {
      const values = Array.from({ length: 2 * newNamesMax }, () => [
        dns.directory.instances(`x${count++}`).run().value,
        dns.directory.node(`x${count++}`).run().value,
      ])
      await host.pass(500)
      return [...new Map(values.flat().map((value) => [JSON.stringify(value), value])).values()]
    }
    await flood()
    host.opened.length = 0
    return { host, flood, ...dns }
  }

  test('they are answered at once, without entries and without a server', async () => {
    const { host, flood } = await flooded()
    for (let round = 0; round < 30; round++) expect(await flood()).toEqual([[], undefined])
    expect([host.cache.size, host.opened.filter((body) => body.includes(':x'))]).toEqual([2, []])
  })

  test('names that exist are found, also those that were missing before', async () => {
    const { host, directory, find } = await flooded()
    directory.node('n1')
    expect(await find('WEB')).toEqual(['N1 passing'])
    expect(directory.node('n1').run().value).toMatchObject({ node: { name: 'N1' } })
    let woken = 0
    directory.watch(directory.instances('late').topics, () => woken++)
    host.reached.register('late', 'N1')
    await host.pass()
    expect([woken, await find('late')]).toEqual([1, ['N1 passing']])
  })

  test('without servers they are unknown, and the instances of this agent are found', async () => {
    const { host, flood, find } = await flooded()
    const agent = new TestAgent(host)
    await host.pass()
    host.connect(undefined)
    await host.pass(1_000)
    agent.register({ id: 'own', name: 'own' })
    expect([await flood(), await find('own'), host.cache.size]).toEqual([
      [pending],
      ['here passing,passing'],
      4,
    ])
  })

  test('a server is asked again when it is over', async () => {
    const { host, find } = await flooded()
    await host.pass(11_000)
    await find('gone')
    expect(host.opened.at(-1)).toContain('service:gone')
  })
})

test('the services of the configuration are in the cache without a reader, also those that appear later', async () => {
  const host = new TestHost()
  let patterns = ['DB', 'pay-*']
  const pins = new Pins({
    cache: host.cache,
    clock: host.clock,
    patterns: () => patterns,
    secrets: () => ['', ''],
  })
  const subjects = (): string[] => [...host.cache.held()].map(({ entry }) => entry.subject).toSorted()
  for (const name of ['pay-eu', 'payroll']) host.reached.register(name)
  pins.update()
  await host.pass()
  host.reached.register('Pay-US')
  await host.pass()
  const all = ['service:db', 'service:pay-eu', 'service:pay-us', 'services:']
  expect(subjects()).toEqual(all)
  patterns = ['db']
  await host.pass(605_000)
  expect(subjects()).toEqual(['service:db'])
})
