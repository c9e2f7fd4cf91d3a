/** `operator adopt` and `join -move`, as docs/recovery.md shows them. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { runWith } from '../cli/fake-environment.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-move-'))
const [blue, green] = [1, 2].map((at) => new AgentProcess(`${net}.${at}`, `s${at}`, ['-dev'])) as [
  AgentProcess,
  AgentProcess,
]
const app = new AgentProcess(`${net}.3`, 'app', [
  `-data-dir=${folder}`,
  `-retry-join=${green.host}`,
  '-retry-interval=1s',
])

afterAll(async () => {
  await Promise.all([blue, green, app].map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

const run = (agent: AgentProcess, line: string) =>
  runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: `${agent.host}:8500` } })
const reads = (colour: string) =>
  eventually(
    `the client reads ${colour}`,
    async () => (await run(app, 'kv get colour')).stdout === `${colour}\n`,
  )

test('one command moves a host, and another all hosts that have lost their servers', async () => {
  await Promise.all([blue, green, app].map((agent) => agent.start()))
  for (const [server, colour] of [
    [blue, 'blue'],
    [green, 'green'],
  ] as const)
    await eventually('it has a leader', async () => (await run(server, `kv put colour ${colour}`)).code === 0)
  await reads('green')
  await eventually('it refuses the other cluster', async () =>
    (await run(app, `join ${blue.host}`)).stderr.includes('proconsul join -move'),
  )
  expect((await run(app, `join -move ${blue.host}`)).stdout).toMatch(
    /This agent has left cluster \w{8}, and dropped/,
  )
  await reads('blue')

  await eventually('green is clearly older than that reply', async () => {
    const { Member } = await green.get<{ Member: { Tags: { founded: string } } }>('/v1/agent/self')
    return Date.now() / 1_000 - Number(Member.Tags.founded) > 2
  })
  await reads('blue')
  await blue.kill()
  const command = await eventually(
    'green names the command',
    async () => /"proconsul (operator adopt \w+)"/.exec((await run(green, 'info')).stdout)?.[1],
  )
  expect((await run(green, command)).stdout).toMatch(/^For 24 hours, agents of cluster \w{8} move here/)
  await reads('green')
  expect((await run(green, 'operator adopt')).stdout).toContain('may move here until')
  const end = command.replace('adopt', 'adopt -end')
  expect([(await run(green, end)).code, (await run(green, end)).code]).toEqual([0, 1])
})
