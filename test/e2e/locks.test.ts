/** Two hosts want one lock. The holder dies, then the Raft leader, then the next holder. */
import { spawn, type ChildProcess } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = new TestCluster(net, ['-hcl=session_ttl_min = "1s"'])
const agent = cluster.client(5, 'app-1')
const folder = mkdtempSync(join(tmpdir(), 'proconsul-locks-'))
const journal = join(folder, 'journal')
const contenders = new Map<number | undefined, ChildProcess>()
let isOver = false

beforeAll(async () => {
  writeFileSync(journal, '')
  await cluster.start(agent)
})
afterAll(async () => {
  isOver = true
  for (const contender of contenders.values()) contender.kill('SIGKILL')
  for (const { group } of holders()) endGroup(group)
  await cluster.stop()
  rmSync(folder, { recursive: true, force: true })
})

/** Its program writes down who it is, and then works for ever. Whoever dies, or loses the lock, begins again. */
function contend(): void {
  const work = `echo $PPID $$ $PROCONSUL_FENCING_TOKEN >> ${journal}; while :; do sleep 1; done`
  const flags = ['-session-ttl=4s', '-lock-delay=1s', `-http-addr=${agent.host}:8500`]
  const contender = spawn(proconsul, ['lock', ...flags, 'jobs/one', work], { stdio: 'ignore' })
  contenders.set(contender.pid, contender)
  contender.on('exit', () => {
    contenders.delete(contender.pid)
    if (!isOver) contend()
  })
}

interface Holder {
  /** The process of the command. */
  readonly pid: number
  /** The group of processes that it started. */
  readonly group: number
  readonly token: number
}

function holders(): readonly Holder[] {
  const lines = readFileSync(journal, 'utf8').split('\n').filter(Boolean)
  return lines.map((line) => {
    const [pid = 0, group = 0, token = 0] = line.split(' ').map(Number)
    return { pid, group, token }
  })
}

function endGroup(group: number): void {
  try {
    process.kill(-group, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** As if its host lost power. */
function loseHost({ pid, group }: Holder): void {
  contenders.get(pid)?.kill('SIGKILL')
  endGroup(group)
}

interface Lock {
  readonly LockIndex: number
  readonly ModifyIndex: number
  readonly Session?: string
}

/** Resolves when somebody works under the lock who came after this one. */
function holderAfter(last: number): Promise<Holder & Lock> {
  return eventually(`somebody holds the lock after ${last}`, async () => {
    const [lock] = await agent.get<[Lock]>('/v1/kv/jobs/one/.lock')
    // Nobody but its holders writes the key, so its index is the token of the last one.
    const holder = holders().find(({ token }) => token === lock.ModifyIndex)
    const isNew = holder !== undefined && holder.token > last && lock.Session !== undefined
    return isNew ? { ...holder, ...lock } : undefined
  })
}

test('each holder has a larger LockIndex and fencing token than all earlier ones, whatever fails', async () => {
  onTestFailed(() => console.log(readFileSync(journal, 'utf8'), cluster.output()))
  contend()
  contend()
  const first = await holderAfter(0)
  loseHost(first)
  const second = await holderAfter(first.token)

  const leader = await cluster.leader()
  await leader.kill()
  await cluster.leader(cluster.servers.filter((server) => server !== leader))
  loseHost(second)
  const third = await holderAfter(second.token)

  expect(second.LockIndex).toBeGreaterThan(first.LockIndex)
  expect(third.LockIndex).toBeGreaterThan(second.LockIndex)
  const tokens = holders().map(({ token }) => token)
  expect(new Set(tokens).size).toBe(tokens.length)
})
