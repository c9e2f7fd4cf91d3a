/** Events, queries and coordinates over real sockets. Tests wait for events, never for time. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { systemClock } from '../../../src/agent/system-clock.ts'
import { roundTripMs } from '../../../src/domain/coordinate.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { startPool, type GossipPool } from '../../../src/gossip/index.ts'
import { eventually } from '../../support/eventually.ts'

const pools: GossipPool[] = []
const folders: string[] = []

afterEach(async () => {
  await Promise.all(pools.splice(0).map((pool) => pool.stop()))
  await Promise.all(folders.splice(0).map((folder) => rm(folder, { recursive: true })))
})

async function start(name: string, host: string, snapshotFile?: string): Promise<GossipPool> {
  const address = { bindHost: host, bindPort: 8301, advertiseHost: host, advertisePort: 8301 }
  const pool = await startPool(
    { clock: systemClock, random: seededRandom(pools.length), log: silentLogger },
    { name, tags: {}, snapshotFile, rejoinAfterLeave: false, refuse: () => undefined, ...address },
  )
  pools.push(pool)
  return pool
}

function hear(pool: GossipPool): string[] {
  const received: string[] = []
  pool.onUserEvent(({ name }) => received.push(name))
  return received
}

const event = (name: string) => ({ name, payload: Buffer.alloc(0), coalesce: false })

test('a restarted member receives the events that it missed, and none twice', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'events-'))
  folders.push(folder)
  const file = join(folder, 'local.snapshot')
  const one = await start('one', '127.0.56.11')
  const two = await start('two', '127.0.56.12', file)
  await two.join(['127.0.56.11'])
  const before = hear(two)
  one.fireEvent(event('before'))
  await eventually('two receives the first event', () => before.length > 0)
  await two.stop()
  one.fireEvent(event('meanwhile'))
  const after = hear(await start('two', '127.0.56.12', file))
  await eventually('two receives events again', () => after.length > 0)
  one.fireEvent(event('afterwards'))
  await eventually('two receives the last event', () => after.includes('afterwards'))
  expect(before).toEqual(['before'])
  expect(after).toEqual(['meanwhile', 'afterwards'])
})

test('members answer queries, and measure the distance between them', async () => {
  const one = await start('one', '127.0.56.13')
  const two = await start('two', '127.0.56.14')
  await two.join(['127.0.56.13'])
  await eventually('one knows two', () => one.members().length === 2)
  for (const pool of [one, two]) pool.onQuery('load', ({ payload }) => Buffer.from(`${payload.toString()}!`))
  const answers: string[] = []
  const onAnswer = ({ from, payload }: { from: string; payload: Buffer }): void =>
    void answers.push(`${from} ${payload.toString()}`)
  await one.query({ name: 'load', payload: Buffer.from('high'), timeoutMs: 60_000 }, { onAnswer })
  expect(answers.toSorted()).toEqual(['one high!', 'two high!'])
  await expect(one.query({ name: 'load', payload: Buffer.alloc(2_000) }, { onAnswer })).rejects.toThrow(
    /at most 1024/,
  )

  const coordinate = await eventually('one knows the coordinate of two', () => one.coordinateOf('two'))
  expect(roundTripMs(one.coordinate(), coordinate)).toBeGreaterThan(0)
})

test('a query ends when its pool is stopped', async () => {
  const one = await start('one', '127.0.56.15')
  const asked = one.query({ name: 'unknown', payload: Buffer.alloc(0) }, { onAnswer: () => {} })
  await one.stop()
  await asked
})
