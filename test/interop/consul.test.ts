/** Real Consul and our agents in the same pools: each is to the other what it is to its own kind. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'
import { outputOf } from './program.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-consul-'))
const [oldKey, newKey] = [1, 2].map((fill) => Buffer.alloc(32, fill).toString('base64')) as [string, string]
const args = (name: string, datacenter: string): string[] => [
  `-data-dir=${join(folder, name)}`,
  `-datacenter=${datacenter}`,
  `-encrypt=${oldKey}`,
]
const west = new AgentProcess(`${net}.1`, 'west-1', [
  '-server',
  '-bootstrap-expect=1',
  ...args('west-1', 'west'),
])
const westWeb = new ConsulProcess(`${net}.2`, 'west-web', args('west-web', 'west'))
const east = new ConsulProcess(`${net}.3`, 'east-1', [
  '-server',
  '-bootstrap-expect=1',
  ...args('east-1', 'east'),
])
const eastWeb = new AgentProcess(`${net}.4`, 'east-web', args('east-web', 'east'))
const agents = [west, westWeb, east, eastWeb]

beforeAll(() => Promise.all(agents.map((agent) => agent.start())))
afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})
const showOutput = (): void =>
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))

/** What its own command prints. */
async function say(agent: AgentProcess, command: string, ...words: readonly string[]): Promise<string> {
  const all = [command, `-http-addr=${agent.host}:8500`, ...words]
  if (agent instanceof ConsulProcess) return outputOf('consul', all)
  const { stdout, stderr } = await run(all)
  return stdout + stderr
}

/** Resolves once the agent's list of members has such a line. */
const lists = (agent: AgentProcess, line: RegExp, ...flags: string[]): Promise<boolean> =>
  eventually(`${agent.name} lists ${String(line)}`, async () =>
    line.test(await say(agent, 'members', ...flags)),
  )

/** The status of the check that a server keeps about its node; undefined if the catalog has no such node. */
async function health(server: AgentProcess, node: string): Promise<string | undefined> {
  const checks = await server.get<{ CheckID: string; Status: string }[]>(`/v1/health/node/${node}`)
  return checks.find(({ CheckID }) => CheckID === 'serfHealth')?.Status
}

test("a client of Consul joins our server, and each lists the other's kind, version and datacenter", async () => {
  showOutput()
  await westWeb.put(`/v1/agent/join/${west.host}`)
  await lists(
    west,
    new RegExp(String.raw`^west-web +${net}\.2:8301 +alive +client +1\.8\.7\S* +2 +west `, 'm'),
  )
  await lists(
    westWeb,
    new RegExp(String.raw`^west-1 +${net}\.1:8301 +alive +server +1\.22\.\d+ +2 +west `, 'm'),
  )
  await eventually('our catalog has it', async () => (await health(west, 'west-web')) === 'passing')
})

test('our client joins a server of Consul, which has it in its catalog', async () => {
  showOutput()
  await eastWeb.put(`/v1/agent/join/${east.host}`)
  await lists(
    east,
    new RegExp(String.raw`^east-web +${net}\.4:8301 +alive +client +1\.22\.\d+ +2 +east `, 'm'),
  )
  await lists(
    eastWeb,
    new RegExp(String.raw`^east-1 +${net}\.3:8301 +alive +server +1\.8\.7\S* +2 +east `, 'm'),
  )
  await eventually('its catalog has us', async () => (await health(east, 'east-web')) === 'passing')
})

test('events pass both ways', async () => {
  showOutput()
  const hears = (agent: AgentProcess, name: string): Promise<boolean> =>
    eventually(`${agent.name} hears ${name}`, async () => {
      const events = await agent.get<{ Name: string; Payload: string }[]>('/v1/event/list')
      const payload = Buffer.from('1.4.2').toString('base64')
      return events.some((event) => event.Name === name && event.Payload === payload)
    })
  await say(east, 'event', '-name=deploy', '-node=^east-web$', '1.4.2')
  await hears(eastWeb, 'deploy')
  await say(west, 'event', '-name=restart', '-node=^west-web$', '1.4.2')
  await hears(westWeb, 'restart')
})

test('either can change the key of gossip', async () => {
  showOutput()
  for (const server of [west, east]) {
    for (const change of [`-install=${newKey}`, `-use=${newKey}`, `-remove=${oldKey}`]) {
      await eventually(`${server.name} does ${change}`, async () => {
        return !/error|fail/i.test(await say(server, 'keyring', change))
      })
    }
    await eventually(`${server.name} finds only the new key`, async () => {
      const listed = await say(server, 'keyring', '-list')
      return listed.includes(`${newKey} [2/2]`) && !listed.includes(oldKey)
    })
  }
})

test('servers of both are one pool across datacenters', async () => {
  showOutput()
  await say(east, 'join', '-wan', west.host)
  await lists(
    east,
    new RegExp(String.raw`^west-1\.west +${net}\.1:8302 +alive +server +1\.22\.\d+ +2 +west `, 'm'),
    '-wan',
  )
  await lists(
    west,
    new RegExp(String.raw`^east-1\.east +${net}\.3:8302 +alive +server +1\.8\.7\S* +2 +east `, 'm'),
    '-wan',
  )
  for (const server of [west, east]) {
    await eventually(`${server.name} knows both datacenters`, async () => {
      return (await server.get<string[]>('/v1/catalog/datacenters')).toSorted().join() === 'east,west'
    })
  }
})

test('an agent that leaves is removed from the catalog, and a killed one is critical', async () => {
  showOutput()
  await say(westWeb, 'leave')
  await lists(west, /^west-web .* left /m)
  await eventually('our catalog has forgotten it', async () => (await health(west, 'west-web')) === undefined)
  await eastWeb.kill()
  await lists(east, /^east-web .* failed /m)
  await eventually('we are critical there', async () => (await health(east, 'east-web')) === 'critical')
  await eastWeb.start()
  await eastWeb.put(`/v1/agent/join/${east.host}`)
  await eventually('we are back', async () => (await health(east, 'east-web')) === 'passing')
  await say(eastWeb, 'leave')
  await lists(east, /^east-web .* left /m)
  await eventually('it has forgotten us', async () => (await health(east, 'east-web')) === undefined)
})
