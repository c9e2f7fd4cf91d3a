/** Real sockets on loopback. The members that a server names do not exist, and a clock that stands still keeps the newcomer waiting. */
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { shortJoinRules } from '../../../src/agent/membership/tags.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { Shutdown } from '../../../src/base/shutdown.ts'
import { startPool, type PoolSettings } from '../../../src/gossip/index.ts'
import { encodePushPull } from '../../../src/gossip/wire/frame.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { crowd } from '../support/crowd.ts'

const net = '127.0.18'
const port = 8301
let shutdown = new Shutdown()

afterEach(async () => {
  await shutdown.run()
  shutdown = new Shutdown()
})

async function start(name: string, at: number, settings: Partial<PoolSettings> = {}) {
  const [clock, host, warnings] = [new ManualClock(), `${net}.${at}`, [] as string[]]
  const isServer = name === 'server'
  const pool = await startPool(
    {
      clock,
      random: seededRandom(at),
      log: {
        ...silentLogger,
        warn: (message, fields) => void warnings.push(`${message}: ${fields?.['reason']}`),
      },
    },
    {
      name,
      tags: { role: isServer ? 'consul' : 'node' },
      bindHost: host,
      bindPort: port,
      advertiseHost: host,
      advertisePort: port,
      snapshotFile: undefined,
      rejoinAfterLeave: false,
      refuse: () => undefined,
      shortJoins: shortJoinRules(isServer),
      // No member fails meanwhile.
      timing: { probeIntervalMs: 3_600_000, pushPullIntervalMs: 1e9 },
      ...settings,
    },
  )
  shutdown.push(() => pool.stop())
  return { pool, clock, host, warnings }
}

async function startServer() {
  const server = await start('server', 1)
  const state = encodePushPull({ join: false, nodes: crowd(600), userState: Buffer.alloc(0) })
  await once(connect(port, server.host).end(state).resume(), 'close')
  return server
}

async function afterShortJoin() {
  const [server, newcomer] = [await startServer(), await start('new', 2)]
  await newcomer.pool.join([server.host])
  expect([newcomer.pool.whole.isKnown(), newcomer.pool.size()]).toEqual([false, 602])
  return { server, ...newcomer }
}

type Started = Awaited<ReturnType<typeof start>>

/** Three members refuse the connection. The clock stops once the server is asked. */
async function fetchFromServer({ pool, clock, warnings }: Omit<Started, 'host'>): Promise<void> {
  for (const failures of [1, 2, 3]) {
    await eventually('a member has failed', () => warnings.length === failures)
    clock.advance(1_000)
  }
  await eventually('the pool is whole', () => pool.whole.isKnown())
}

test('callers wait for the pool, which at last comes from the server', async () => {
  const newcomer = await afterShortJoin()
  const { pool, warnings } = newcomer
  const counted = pool.whole.wait().then(() => pool.members().length)
  await fetchFromServer(newcomer)
  expect(await counted).toBe(602)
  expect(warnings[0]).toMatch(/^could not fetch the list of members yet; retrying: .*ECONNREFUSED/)
})

test('without the pool, whatever needs all members fails after five seconds', async () => {
  const { pool, clock, server } = await afterShortJoin()
  await server.pool.stop()
  const outcomes = Promise.allSettled([
    pool.whole.wait(),
    pool.forceLeave('m7', false),
    pool.manageKeys({ kind: 'list', key: '', relayFactor: 0 }),
    pool.query({ name: 'load', payload: Buffer.alloc(0) }, { onAnswer() {} }),
  ])
  clock.advance(5_000)
  for (const outcome of await outcomes)
    expect(outcome).toMatchObject({ reason: { code: 'gossip.pool-incomplete' } })
})

const older = { shortJoins: undefined as never }

test('an older agent that joins through a newcomer gets the whole pool', async () => {
  const newcomer = await afterShortJoin()
  const { pool } = await start('older', 3, older)
  await eventually('the first member has failed', () => newcomer.warnings.length === 1)
  const timers = newcomer.clock.pending
  const joined = pool.join([newcomer.host])
  await eventually('the join and its stream have timers', () => newcomer.clock.pending >= timers + 2)
  await fetchFromServer(newcomer)
  expect([await joined, pool.members().length]).toEqual([1, 603])
})

test('or it is told why not', async () => {
  const { server, clock, host } = await afterShortJoin()
  await server.pool.stop()
  const { pool } = await start('older', 3, older)
  let reason = ''
  pool.join([host]).catch(({ message }: Error) => (reason = message))
  await clock.advanceUntil(() => reason !== '')
  expect([reason, pool.members().length]).toEqual([expect.stringMatching(/not received all its members/), 1])
})

test('after a restart, saved members that a short answer lacks are contacted only if the whole pool lacks them too', async () => {
  const [server, outsider] = [await startServer(), await start('outsider', 3)]
  const folder = await mkdtemp(join(tmpdir(), 'proconsul-'))
  shutdown.push(() => rm(folder, { recursive: true }))
  const snapshotFile = join(folder, 'local.snapshot')
  // With its seed, the newcomer asks the server first.
  await writeFile(
    snapshotFile,
    `alive: outsider ${outsider.host}:${port}\nalive: server ${server.host}:${port}\n`,
  )
  const newcomer = await start('new', 2, { snapshotFile })
  await eventually('the first member has failed', () => newcomer.warnings.length === 1)
  expect(outsider.pool.members()).toHaveLength(1)
  await fetchFromServer(newcomer)
  await eventually('the outsider has the pool', () => outsider.pool.members().length === 603)
})
