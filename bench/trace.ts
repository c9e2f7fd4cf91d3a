/**
 * Shows where a write spends its time, at the leader and through a follower: the median time of each stage of single
 * puts, then what each server does per put under load. Linux only; system calls need `strace`.
 *
 *     node bench/trace.ts [--seconds=2]
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { load } from './load.ts'
import { products, type Product } from './products.ts'
import type { Counts, Mark, Recorded } from './trace/recorded.ts'

const given = process.argv.find((argument) => argument.startsWith('--seconds='))
const seconds = Number(given?.slice('--seconds='.length) ?? 2)
const puts = 1_000
const folder = mkdtempSync(join(tmpdir(), 'proconsul-trace-'))
const agent = new Agent({ keepAlive: true })

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN

const nowUs = (): number => Number(process.hrtime.bigint()) / 1_000

/** Sends one request after another. Returns when each began and ended. */
async function putInTurn(url: string): Promise<readonly (readonly [number, number])[]> {
  const times: [number, number][] = []
  for (let put = 0; put < puts; put++) {
    const beganUs = nowUs()
    const asked = request(`${url}/v1/kv/traced/${put % 100}`, { method: 'PUT', agent })
    asked.end('x'.repeat(128))
    const [reply] = await once(asked, 'response')
    await once(reply.resume(), 'end')
    times.push([beganUs, nowUs()])
  }
  return times
}

async function recordedBy({ process: child }: BenchAgent): Promise<Recorded> {
  const file = join(folder, `${child?.pid}.json`)
  rmSync(file, { force: true })
  child?.kill('SIGWINCH')
  while (!existsSync(file)) await sleep(5)
  return JSON.parse(readFileSync(file, 'utf8'))
}

/** A stage ends with this mark of the leader, of the follower that acknowledged first, or of the one that was asked. */
type Stage = readonly [title: string, server: 'leader' | 'first' | 'asked', mark: string]

const inTheGroup: readonly Stage[] = [
  ['Routing, checks', 'leader', 'command'],
  ['Proposal', 'leader', 'append'],
  ['Turn of the event loop', 'leader', 'send append'],
  ['To a follower', 'first', 'append'],
  ['Turn of the event loop', 'first', 'write'],
  ['Disk of the follower', 'first', 'written'],
  ['Acknowledgement', 'first', 'send append-reply'],
  ['To the leader, commit', 'leader', 'commit'],
  ['Turn of the event loop', 'leader', 'apply'],
]
const atLeader: readonly Stage[] = [
  ['Socket, HTTP', 'leader', 'request'],
  ...inTheGroup,
  ['Response', 'leader', 'response'],
]
const throughFollower: readonly Stage[] = [
  ['Socket, HTTP', 'asked', 'request'],
  ['Routing', 'asked', 'link send'],
  ['To the leader', 'leader', 'link receive'],
  ...inTheGroup,
  ['Reply', 'leader', 'link send'],
  ['To the follower', 'asked', 'link receive'],
  ['Applied there too, response', 'asked', 'response'],
]

type Marks = Readonly<Record<Stage[1], readonly Mark[]>>

/** How long each stage of one put took. Undefined if something is missing, for example because a heartbeat came first. */
function stagesOf(
  stages: readonly Stage[],
  marks: Marks,
  [beganUs, endedUs]: readonly [number, number],
): readonly (readonly number[])[] | undefined {
  let atUs = beganUs
  const times: number[] = []
  for (const [, server, name] of stages) {
    const next = marks[server].find(([each, when]) => each === name && when >= atUs && when <= endedUs)
    if (!next) return undefined
    times.push(next[1] - atUs)
    atUs = next[1]
  }
  return [[...times, endedUs - atUs]]
}

/** The marks of all servers during one put. */
function during(
  recorded: readonly Recorded[],
  [beganUs, endedUs]: readonly [number, number],
): readonly Mark[][] {
  return recorded.map(({ marks }) => marks.filter(([, atUs]) => atUs >= beganUs && atUs <= endedUs))
}

async function traceStages(cluster: BenchCluster, at: 'leader' | 'follower'): Promise<void> {
  const leader = await cluster.leader()
  const followers = cluster.servers.filter((server) => server !== leader)
  const asked = at === 'leader' ? leader : (followers[0] as BenchAgent)
  const all = [leader, ...followers]
  await putInTurn(asked.url)
  for (const server of all) await recordedBy(server)
  const times = await putInTurn(asked.url)
  const recorded: Recorded[] = []
  for (const server of all) recorded.push(await recordedBy(server))
  const stages = at === 'leader' ? atLeader : throughFollower
  const found = times.flatMap((time) => {
    const [ofLeader = [], ...ofFollowers] = during(recorded, time)
    const acknowledged = (marks: readonly Mark[]): number =>
      marks.find(([name]) => name === 'send append-reply')?.[1] ?? Infinity
    const [first = []] = ofFollowers.toSorted((a, b) => acknowledged(a) - acknowledged(b))
    return stagesOf(stages, { leader: ofLeader, first, asked: ofFollowers[0] ?? [] }, time) ?? []
  })
  console.log(`\n| A single put, ${at} | µs |\n| --- | --- |`)
  for (const [which, title] of [...stages.map(([each]) => each), 'To the client'].entries()) {
    console.log(`| ${title} | ${Math.round(median(found.map((each) => each[which] as number)))} |`)
  }
  console.log(`| Total | ${Math.round(median(times.map(([from, to]) => to - from)))} |`)
}

/** How many system calls all threads of a process make meanwhile. */
async function systemCalls({ process: child }: BenchAgent, run: () => Promise<number>): Promise<string> {
  const strace = spawn('strace', ['-f', '-c', '-p', String(child?.pid)], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let output = ''
  strace.stderr.on('data', (chunk) => (output += String(chunk)))
  const isThere = await Promise.race([once(strace, 'error').then(() => false), sleep(300, true)])
  if (!isThere) return '?'
  const count = await run()
  strace.kill('SIGINT')
  await once(strace, 'close')
  return (Number(/^100\.00 +\S+ +\S+ +(\d+)/m.exec(output)?.[1]) / count).toFixed(1)
}

async function countWork(
  cluster: BenchCluster,
  at: 'leader' | 'follower',
  connections: number,
): Promise<void> {
  const leader = await cluster.leader()
  const [follower] = cluster.servers.filter((server) => server !== leader) as [BenchAgent]
  const { url } = at === 'leader' ? leader : follower
  const run = async (): Promise<number> =>
    (await load({ url, connections, seconds, script: 'put.lua' })).perSecond * seconds
  await run()
  for (const server of [leader, follower]) await recordedBy(server)
  const count = await run()
  const work = [await recordedBy(leader), await recordedBy(follower)]
  for (const [which, { before, counts }] of work.entries()) {
    const per = (name: keyof Counts): number => (counts[name] - before[name]) / count
    const cells = [`${connections}, ${at}`, which === 0 ? 'leader' : 'follower', per('cpuUs').toFixed(0)]
    cells.push(per('turns').toFixed(2), per('waits').toFixed(2), per('messages').toFixed(2))
    cells.push(
      (per('allocatedBytes') / 1_024).toFixed(1),
      await systemCalls(which === 0 ? leader : follower, run),
    )
    console.log(`| ${cells.join(' | ')} |`)
  }
}

const probe = join(import.meta.dirname, 'trace/probe.ts')
const [product] = products() as [Product]
const cluster = new BenchCluster(product, 47)
try {
  Object.assign(process.env, { PROCONSUL_NODE_OPTIONS: `--import=${probe}`, PROCONSUL_TRACE: folder })
  await cluster.start()
  delete process.env['PROCONSUL_NODE_OPTIONS']
  for (const at of ['leader', 'follower'] as const) await traceStages(cluster, at)
  console.log(
    '\n| Connections | Server | CPU, µs | Turns | Sleeps | Messages | Allocated, KiB | System calls |',
  )
  console.log(`|${' --- |'.repeat(8)}`)
  for (const connections of [1, 64, 256]) {
    for (const at of ['leader', 'follower'] as const) await countWork(cluster, at, connections)
  }
} finally {
  await cluster.stop()
  rmSync(folder, { recursive: true })
  agent.destroy()
}
