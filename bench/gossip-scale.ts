/**
 * Simulates large pools in memory, with their own clock: how long it takes until all members know of a change, the
 * traffic of idle members, false alarms, and the memory for each known member.
 *
 *     node bench/gossip-scale.ts [--members=1000,5000] [--seed=1]
 *
 * The same seed gives the same results. 5,000 members need 12 GB of memory, 1,000 members need 1 GB.
 */
import { spawnSync } from 'node:child_process'
import { silentLogger } from '../src/base/logger.ts'
import { seededRandom } from '../src/base/random.ts'
import { ownVersions } from '../src/gossip/core/admission.ts'
import { PoolCore } from '../src/gossip/core/pool-core.ts'
import { encodePushPull, FrameReader } from '../src/gossip/wire/frame.ts'
import { encodeTags } from '../src/gossip/wire/serf-messages.ts'
import { expected, falseAlarms, LargePool, type Spread } from '../test/gossip/support/scale.ts'

const option = (name: string, usual: string): string =>
  process.argv.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3) ?? usual
const seed = Number(option('seed', '1'))
const sizes = option('members', '1000,5000').split(',').map(Number)

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
const row = (...cells: readonly unknown[]): void => console.log(`| ${cells.join(' | ')} |`)

/** Memory that a member uses for each other member, with tags like those of a client agent. */
function knowledgeBytes(): number {
  const count = 5_000
  const tags = {
    role: 'node',
    dc: 'dc1',
    segment: '',
    vsn: '2',
    vsn_min: '2',
    vsn_max: '3',
    build: '1.22.0:',
  }
  const nodes = Array.from({ length: count }, (_, at) => ({
    name: `node-${at}.example.org`,
    addr: Buffer.of(10, 1, at >> 8, at & 0xff),
    port: 8301,
    meta: encodeTags({ ...tags, id: `a6f551c7-cd27-097f-b6df-${String(at).padStart(12, '0')}` }),
    incarnation: 1,
    state: 0,
    vsn: Buffer.from(ownVersions),
  }))
  const state = encodePushPull({ join: false, nodes, userState: Buffer.alloc(0) })
  const core = new PoolCore({
    settings: { name: 'watcher', tags: {}, refuse: () => undefined },
    address: { host: '10.0.0.1', port: 8301 },
    random: seededRandom(seed),
    log: silentLogger,
  })
  const beforeBytes = heldBytes()
  const frame = new FrameReader().push(state)
  if (frame?.kind === 'pushPull') core.merge(frame.body, true)
  core.takeEffects()
  const bytes = heldBytes() - beforeBytes
  if (core.serf.members().length !== count)
    throw new Error(`only ${core.serf.members().length} members are known`)
  return Math.round(bytes / count)
}

function heldBytes(): number {
  globalThis.gc?.()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

function printSpread(what: string, { halfMs, allMs, packetsPerMember }: Spread): void {
  row(what, seconds(halfMs), seconds(allMs), packetsPerMember.toFixed(1))
}

function measure(count: number): void {
  const bytesEach = knowledgeBytes()
  const pool = new LargePool(count, seed)
  const { packets, packetBytes, exchangeBytes } = pool.rest(10_000)
  const { suspicionMs, exchangeEveryMs } = expected(count)
  console.log(`\n${count} members, seed ${seed}. When idle, each sends ${packets.toFixed(2)} packets/s with`)
  console.log(
    `${packetBytes.toFixed(0)} bytes/s, and ${exchangeBytes.toFixed(0)} bytes/s of whole states, one`,
  )
  console.log(
    `every ${seconds(exchangeEveryMs)}. A member stores ${bytesEach} bytes for each other member.\n`,
  )
  row('News', 'Half know', 'All know', 'Packets per member')
  row('---', '---', '---', '---')
  printSpread('A member joins', pool.join())
  printSpread('An event', pool.event())
  printSpread('A member leaves', pool.leave())
  printSpread(`A member dies; suspected for at least ${seconds(suspicionMs)}`, pool.failure())
}

/** Uses a process for each size, because memory left by the last one would slow down the next. */
function measureApart(count: number): void {
  const flags = ['--max-old-space-size=16000', '--max-semi-space-size=128', '--expose-gc']
  const args = [...flags, import.meta.filename, `--inside=${count}`, `--seed=${seed}`]
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' })
  if (status !== 0) console.log(`\n${count} members: exited with code ${status}; is there enough memory?`)
}

const inside = Number(option('inside', '0'))
if (inside > 0) measure(inside)
else {
  for (const count of sizes) measureApart(count)
  const { healthy, slow } = falseAlarms(100, { seed, minutes: 10 })
  console.log(
    `\n100 members, 3 of them stopped half of the time, for 10 minutes: ${healthy} of the others and`,
  )
  console.log(`${slow} of the three were marked as failed.`)
}
