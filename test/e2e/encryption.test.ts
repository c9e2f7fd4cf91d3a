/** The key of gossip is changed as docs/encryption.md has it, in two datacenters, while everything runs. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-encryption-'))
const oldKey = Buffer.alloc(32, 1).toString('base64')

const agent = (number: number, name: string, ...args: string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, name, [
    `-data-dir=${join(folder, name)}`,
    `-encrypt=${oldKey}`,
    ...args,
  ])
const west = agent(101, 'west-1', '-server', '-bootstrap-expect=1', '-datacenter=west')
const east = agent(102, 'east-1', '-server', '-bootstrap-expect=1', '-datacenter=east')
const web = agent(103, 'web-1', '-datacenter=west', `-join=${west.host}`)
const agents = [west, east, web]

beforeAll(async () => {
  await Promise.all([west.start(), east.start()])
  await web.start()
  await eventually('they join', async () => (await command(east, 'join', '-wan', west.host)).code === 0)
})
afterAll(async () => {
  await Promise.all(agents.map((each) => each.kill()))
  rmSync(folder, { recursive: true })
})

const command = (to: AgentProcess, ...words: string[]): Promise<Outcome> =>
  run([words[0] as string, `-http-addr=${to.host}:8500`, ...words.slice(1)])

const sees = (from: AgentProcess, count: number, ...flags: string[]): Promise<boolean> =>
  eventually(`${from.name} sees ${count} members`, async () => {
    const { stdout } = await command(from, 'members', ...flags)
    return stdout.match(/ alive /g)?.length === count
  })

test('from any agent, for all agents of all datacenters, without losing one', async () => {
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))
  await Promise.all([sees(west, 2), sees(west, 2, '-wan'), sees(east, 2, '-wan')])
  const newKey = (await run(['keygen'])).stdout.trim()
  for (const change of [`-install=${newKey}`, `-use=${newKey}`, `-remove=${oldKey}`]) {
    // An agent that has no time to answer is named, and asked again, as operators would.
    const done = await eventually(`all agents do ${change}`, async () => {
      const outcome = await command(web, 'keyring', change)
      return outcome.code === 0 && outcome
    })
    expect(done.stderr).toBe('WAN: 2/2 nodes\nwest (LAN): 2/2 nodes\neast (LAN): 1/1 nodes\n')
  }
  await eventually('all agents have the new key and no other', async () => {
    const { stdout } = await command(web, 'keyring', '-list')
    expect(stdout).toBe(
      '==> Gathering installed encryption keys...\n' +
        `\nWAN:\n  ${newKey} [2/2]\n\nwest (LAN):\n  ${newKey} [2/2]\n\neast (LAN):\n  ${newKey} [1/1]\n`,
    )
    return true
  })

  // Its flag still names the old key, but it remembers the new one.
  await web.kill()
  await web.start()
  await sees(web, 2)

  for (const each of agents) {
    const self = (await each.api.request('GET', '/v1/agent/self')).body.toString()
    expect(JSON.parse(self).Stats.serf_lan.encrypted).toBe('true')
    for (const key of [oldKey, newKey]) expect(each.output + self).not.toContain(key)
  }
})

test('a key that was wrong at the first start is corrected in the configuration', async () => {
  const server = agent(104, 'north-1', '-server', '-bootstrap-expect=1', '-datacenter=north')
  const late = (key: string): AgentProcess =>
    new AgentProcess(`${net}.105`, 'late', [
      `-data-dir=${join(folder, 'late')}`,
      '-datacenter=north',
      `-join=${server.host}`,
      `-encrypt=${key}`,
    ])
  const [wrong, corrected] = [late(Buffer.alloc(32, 9).toString('base64')), late(oldKey)]
  agents.push(server, wrong, corrected)
  onTestFailed(() => console.log(server.output, wrong.output, corrected.output))
  await server.start()
  await wrong.start()
  await eventually('it is refused', () =>
    wrong.output.includes('No installed keys could decrypt the message'),
  )
  await wrong.kill()
  await corrected.start()
  await sees(corrected, 2)
})
