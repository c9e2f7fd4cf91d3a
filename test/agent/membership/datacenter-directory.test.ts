import { describe, expect, test } from 'vitest'
import { DatacenterDirectory } from '../../../src/agent/membership/datacenter-directory.ts'
import { silentLogger, type Fields, type Logger } from '../../../src/base/logger.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

/** In seconds. The later in the alphabet, the younger. */
const foundedAt = (id: string) => 1_000_000 + id.charCodeAt(0)
const cluster = (id: string) => ({ tags: { cluster: id, founded: String(foundedAt(id)) } })
/** All clusters of `cluster` have just been founded. */
const wallNowMs = () => foundedAt('z') * 1_000
const all = [
  serverMember('a.dc1', 'dc1'),
  serverMember('b.dc2', 'dc2', cluster('x')),
  serverMember('c.dc2', 'dc2', cluster('x')),
  serverMember('d.dc2', 'dc2', { status: 'failed' }),
  serverMember('e.dc3', 'dc3'),
  serverMember('f.dc4', 'dc4', { status: 'left' }),
]

function directoryOf(wan: FakePool, log = silentLogger): DatacenterDirectory {
  const directory = new DatacenterDirectory('dc1')
  const clock = new ManualClock()
  directory.follow({ pool: wan.pool, clock, wallNowMs, log })
  clock.advance(60_000)
  return directory
}
/** The names of the servers, by cluster. */
const nodes = (directory: DatacenterDirectory, datacenter: string) =>
  directory.clusters(datacenter)?.map(({ servers }) => servers.map(({ node }) => node))

test('without a pool of all datacenters there is only this one', () => {
  const directory = new DatacenterDirectory('dc1')
  expect(directory.names()).toEqual(['dc1'])
  expect(directory.clusters('dc2')).toBeUndefined()
})

test('datacenters and their servers go by name until distances are known, then the nearest come first', () => {
  const wan = new FakePool(...all)
  const directory = directoryOf(wan)
  expect(directory.names()).toEqual(['dc1', 'dc2', 'dc3'])
  expect(nodes(directory, 'dc2')).toEqual([['b.dc2', 'c.dc2']])

  wan.places.set('b.dc2', 80).set('c.dc2', 70).set('d.dc2', 90).set('e.dc3', 20)
  expect(directory.names()).toEqual(['dc1', 'dc3', 'dc2'])
  expect(nodes(directory, 'dc2')).toEqual([['c.dc2', 'b.dc2']])
})

test('a datacenter is known as long as one server has not left it', () => {
  const wan = new FakePool(...all)
  const directory = directoryOf(wan)
  wan.tell('failed', serverMember('e.dc3', 'dc3', { status: 'failed' }))
  expect(nodes(directory, 'dc3')).toEqual([])
  wan.tell('leave', serverMember('e.dc3', 'dc3', { status: 'left' }))
  expect(directory.clusters('dc3')).toBeUndefined()
})

describe('when two clusters have the same name', () => {
  const old = serverMember('old.dc2', 'dc2', cluster('m'))
  const others = ['x', 'y'].map((name) => serverMember(`${name}.dc2`, 'dc2', cluster('p')))
  const here = serverMember('a.dc1', 'dc1')
  const neighbour = serverMember('b.dc1', 'dc1')

  /** One of two servers of dc1, which has known `members` from the start. */
  const started = (...members: PoolMember[]) => {
    const pool = new FakePool(here, neighbour, ...members)
    return { pool, directory: directoryOf(pool) }
  }
  /** What one of our servers has told the others. */
  const hear = ({ pool }: { readonly pool: FakePool }, from: FakePool) =>
    pool.tell('update', { ...neighbour, tags: from.pool.self().tags })

  test('the oldest cluster comes first, however small, and servers without data are never used', () => {
    const { directory } = started(...others, old, serverMember('k.dc2', 'dc2'))
    expect(nodes(directory, 'dc2')).toEqual([['old.dc2'], ['x.dc2', 'y.dc2']])
  })

  test('the cluster that responded last stays in use, even if an older one appears', () => {
    const { pool, directory } = started(...others)
    directory.noteAnswer('dc2', 'p', 'p')
    pool.tell('join', old)
    expect(nodes(directory, 'dc2')).toEqual([['x.dc2', 'y.dc2'], ['old.dc2']])
  })

  test('a cluster that replaces another stays in use when the first one is back', () => {
    const { pool, directory } = started(old, ...others)
    directory.noteAnswer('dc2', 'm', 'm')
    pool.tell('failed', { ...old, status: 'failed' })
    expect(nodes(directory, 'dc2')).toEqual([[], ['x.dc2', 'y.dc2']])
    directory.noteAnswer('dc2', 'p', 'm')
    pool.tell('join', old)
    expect(nodes(directory, 'dc2')).toEqual([['x.dc2', 'y.dc2'], ['old.dc2']])
    // It had the request since before.
    directory.noteAnswer('dc2', 'm', 'm')
    expect(nodes(directory, 'dc2')).toEqual([['x.dc2', 'y.dc2'], ['old.dc2']])
  })

  const gossipOnOld = ['alive', 'failed', 'left'] as const
  test.each([
    // A restart or a firewall must not send writes to a cluster that has been running beside it.
    { ageS: 301, usedIf: ['failed', 'left'] },
    // It may be a rebuild, and gossip needs a minute or more to notice that the old servers are gone.
    { ageS: 299, usedIf: ['alive', 'failed', 'left'] },
    { ageS: -1, usedIf: ['alive', 'failed', 'left'] },
    // Its clock is wrong, so its age is unknown.
    { ageS: -86_400, usedIf: ['failed', 'left'] },
  ])('a cluster that is $ageS s old can replace one whose server is $usedIf', ({ ageS, usedIf }) => {
    const isUsed = (status: PoolMember['status']): boolean => {
      const pool = new FakePool(here, { ...old, status }, ...others)
      const directory = new DatacenterDirectory('dc1')
      const nowMs = (foundedAt('p') + ageS) * 1_000
      directory.follow({
        pool: pool.pool,
        clock: new ManualClock(),
        wallNowMs: () => nowMs,
        log: silentLogger,
      })
      return nodes(directory, 'dc2')?.flat().includes('x.dc2') ?? false
    }
    expect(gossipOnOld.filter(isUsed)).toEqual(usedIf)
  })

  test('force-leave gives up a server at once, although gossip reports no event for that', () => {
    const established = serverMember('x.dc2', 'dc2', { tags: { cluster: 'second', founded: '2000' } })
    const { pool, directory } = started(old)
    directory.noteAnswer('dc2', 'm', 'm')
    pool.tell('join', established)
    expect(nodes(directory, 'dc2')).toEqual([['old.dc2']])
    pool.members = pool.members.map((each) => (each === old ? { ...old, status: 'leaving' } : each))
    expect(nodes(directory, 'dc2')?.at(-1)).toEqual(['x.dc2'])
  })

  test('one live server keeps a cluster in use, and only the next cluster replaces it', () => {
    const established = (name: string, id: string, founded: number) =>
      serverMember(`${name}.dc2`, 'dc2', { tags: { cluster: id, founded: String(founded) } })
    const [a, b] = [established('a', 'first', 1_000), established('b', 'first', 1_000)]
    const { pool, directory } = started(
      a,
      b,
      established('c', 'second', 2_000),
      established('d', 'third', 3_000),
    )
    pool.tell('failed', { ...a, status: 'failed' })
    expect(nodes(directory, 'dc2')).toEqual([['b.dc2']])
    pool.tell('failed', { ...b, status: 'failed' })
    expect(nodes(directory, 'dc2')).toEqual([[], ['c.dc2']])
    directory.noteAnswer('dc2', 'second', 'first')
    pool.tell('join', a)
    expect(nodes(directory, 'dc2')).toEqual([['c.dc2']])
    for (const server of pool.members.filter(({ tags }) => tags['dc'] === 'dc2'))
      pool.tell('failed', { ...server, status: 'failed' })
    expect(directory.clusters('dc2')?.[0]).toEqual({ id: 'second', servers: [] })
  })

  test('all servers of a datacenter use the same cluster, also after restarts', () => {
    const first = started(old, ...others)
    const second = started(old, ...others)
    second.directory.noteAnswer('dc2', 'm', 'm')
    first.directory.noteAnswer('dc2', 'p', 'm')
    hear(second, first.pool)
    expect(nodes(second.directory, 'dc2')).toEqual([['x.dc2', 'y.dc2'], ['old.dc2']])

    const restarted = started(old, ...others)
    expect(nodes(restarted.directory, 'dc2')).toEqual([['old.dc2'], ['x.dc2', 'y.dc2']])
    hear(restarted, second.pool)
    expect(nodes(restarted.directory, 'dc2')).toEqual([['x.dc2', 'y.dc2'], ['old.dc2']])
  })

  test('a server that has just started waits for the oldest to turn up', () => {
    const pool = new FakePool(here, ...others)
    const directory = new DatacenterDirectory('dc1')
    directory.follow({ pool: pool.pool, clock: new ManualClock(), wallNowMs, log: silentLogger })
    directory.noteAnswer('dc2', 'p', 'p')
    pool.tell('join', old)
    expect(nodes(directory, 'dc2')).toEqual([['old.dc2'], ['x.dc2', 'y.dc2']])
  })

  test('there is no warning after one of them has left', () => {
    const { pool, directory } = started(old, ...others)
    const before = pool.pool.self().tags
    directory.noteAnswer('dc2', 'm', 'm')
    expect(pool.pool.self().tags).toEqual({ ...before, 'asks:dc2': '1:m' })
    pool.tell('leave', { ...old, status: 'left' })
    expect(pool.pool.self().tags).toEqual(before)
    expect(nodes(directory, 'dc2')).toEqual([['x.dc2', 'y.dc2']])
  })

  test.each([
    ['new', others],
    ['established', others.map((each) => ({ ...each, tags: { ...each.tags, founded: '2000' } }))],
  ])('a warning names both, once, if the second is %s', (_age, joining) => {
    const warnings: [string, Fields | undefined][] = []
    const log: Logger = {
      ...silentLogger,
      warn: (sentence, fields) => void warnings.push([sentence, fields]),
    }
    const pool = new FakePool(here, old)
    directoryOf(pool, log).noteAnswer('dc2', 'm', 'm')
    for (const other of joining) pool.tell('join', other)
    pool.tell('update', joining[0] as PoolMember)
    pool.tell('failed', { ...old, status: 'failed' })
    const sentence = expect.stringContaining('two clusters have the same -datacenter')
    expect(warnings).toEqual([[sentence, { datacenter: 'dc2', asked: 'm (old.dc2)', ignored: 'p (x.dc2)' }]])
  })
})

test('a datacenter that only other servers know is unreachable until its last server is removed', () => {
  const wan = new FakePool(serverMember('a.dc1', 'dc1'))
  wan.rumors.set('b.dc2', 'present').set('c.dc2', 'present')
  const directory = directoryOf(wan)
  wan.rumors.set('c.dc2', 'left')
  expect(directory.clusters('dc2')).toEqual([])
  wan.rumors.set('b.dc2', 'left').set('d.dc3', 'present')
  expect(directory.clusters('dc2')).toBeUndefined()
  expect(directory.clusters('dc3')).toEqual([])
})
