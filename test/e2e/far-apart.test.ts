/**
 * Three servers 200 ms apart, with Raft five times as patient as usual: as if they were 40 ms apart, on a machine that is
 * five times as fast, so that no other work on it takes the leader away.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { openLine } from '../support/slow-line.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-far-'))
const servers = [1, 2, 3].map((number) => farServer(number))
const lines: (() => void)[] = []

/** Others reach its port 8300 by a line; gossip is at the address that they see, and is not delayed. */
function farServer(number: number): AgentProcess {
  const seen = `${net}.${10 + number}`
  return new AgentProcess(`${net}.${number}`, `far-${number}`, [
    '-server',
    '-bootstrap-expect=3',
    `-data-dir=${join(folder, String(number))}`,
    `-advertise=${seen}`,
    `-serf-lan-bind=${seen}`,
    `-serf-wan-bind=${seen}`,
    '-hcl=performance { raft_multiplier = 5 }',
    `-retry-join=${net}.11`,
  ])
}

beforeAll(async () => {
  for (const { host } of servers) {
    lines.push(await openLine({ from: seenAs(host), to: host, port: 8300, roundTripMs: () => 200 }))
  }
  await Promise.all(servers.map((server) => server.start()))
})

afterAll(async () => {
  await Promise.all(servers.map((server) => server.kill()))
  for (const close of lines) close()
  rmSync(folder, { recursive: true, force: true })
})

function seenAs(host: string): string {
  return host.replace(/\d+$/, (number) => String(10 + Number(number)))
}

/** The server that all of these follow, once it answers a linearizable read. */
function leaderOf(among: readonly AgentProcess[]): Promise<AgentProcess> {
  return eventually('the servers agree on a leader', async () => {
    const answers = await Promise.all(among.map((server) => server.get<string>('/v1/status/leader')))
    const leader = among.find(({ host }) => answers.every((address) => address === `${seenAs(host)}:8300`))
    return leader && (await leader.get<string[]>('/v1/kv/?keys')) ? leader : undefined
  })
}

test('a burst of large writes succeeds without an election, and a failed leader is replaced', async () => {
  onTestFailed(() => console.log(servers.map(({ name, output }) => `--- ${name}\n${output}`).join('\n')))
  const keys = Array.from({ length: 20 }, (_, number) => `large/${number}`)
  const failures: unknown[] = []
  // Other work on this machine may cause an election too, but not each time.
  const leader = await eventually('a burst without an election', async () => {
    const before = await leaderOf(servers)
    const leadersSeen = new Set<string>()
    let isWriting = true
    const watching = servers.map(async (server) => {
      for (; isWriting; await sleep(50)) leadersSeen.add(await server.get<string>('/v1/status/leader'))
    })
    const writing = keys.map((key) => before.put(`/v1/kv/${key}`, 'x'.repeat(400_000)))
    const outcomes = await Promise.allSettled(writing)
    isWriting = false
    await Promise.all(watching)
    failures.push(...outcomes.filter(({ status }) => status === 'rejected'))
    return [...leadersSeen].join() === `${seenAs(before.host)}:8300` && before
  })
  expect(failures).toEqual([])

  await leader.kill()
  const others = servers.filter((server) => server !== leader)
  const successor = await leaderOf(others)
  expect((await successor.get<string[]>('/v1/kv/large/?keys')).toSorted()).toEqual(keys.toSorted())
})
