/** User events and distances between real processes: a server and a client. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()

interface Event {
  readonly Name: string
  readonly Payload: string | null
}

const folder = mkdtempSync(join(tmpdir(), 'proconsul-events-'))
const server = new AgentProcess(`${net}.1`, 'far', ['-dev'])
const client = new AgentProcess(`${net}.2`, 'near', [
  `-data-dir=${folder}`,
  `-retry-join=${net}.1`,
  // The test says where it is.
  '-hcl=disable_coordinates = true',
])

beforeAll(async () => {
  await server.start()
  await client.start()
  await eventually(
    'the client has joined',
    async () => (await server.get<unknown[]>('/v1/catalog/nodes')).length === 2,
  )
})
afterAll(async () => {
  await Promise.all([server.kill(), client.kill()])
  rmSync(folder, { recursive: true })
})

const command = (name: string, ...args: string[]) => run([name, `-http-addr=${client.host}:8500`, ...args])
const heard = async (agent: AgentProcess): Promise<string[]> =>
  (await agent.get<Event[]>('/v1/event/list')).map(({ Name }) => Name)

test('all matching agents receive an event', async () => {
  onTestFailed(() => console.log(server.output, client.output))
  await client.put('/v1/agent/service/register', { Name: 'shop', Tags: ['blue'] })
  const fired = await command('event', '-name=restart', '-service=^shop$', '-tag=blue')
  expect(fired.stdout).toMatch(/^Event ID: [\da-f-]{36}\n$/)
  await server.put('/v1/event/fire/deploy', 'v2')
  await eventually('the client hears both', async () => (await heard(client)).length === 2)
  await eventually('the server hears one', async () => (await heard(server)).length === 1)
  expect((await heard(client)).toSorted()).toEqual(['deploy', 'restart'])
  const [deploy] = await client.get<Event[]>('/v1/event/list?name=deploy')
  expect(deploy).toMatchObject({ Name: 'deploy', Payload: Buffer.from('v2').toString('base64') })
})

test('an agent receives missed events as soon as it is back', async () => {
  onTestFailed(() => console.log(server.output, client.output))
  for (const name of ['missed', 'missed too']) {
    await client.kill()
    await server.put(`/v1/event/fire/${encodeURIComponent(name)}`)
    await client.start()
    await eventually(`the client hears ${name}`, async () => (await heard(client)).includes(name))
  }
})

test('instances near the receiving agent come first', async () => {
  onTestFailed(() => console.log(server.output, client.output))
  const names = async (query: string): Promise<string[]> =>
    (await client.get<{ Node: string }[]>(`/v1/catalog/nodes?${query}`)).map(({ Node }) => Node)
  // The server reports its own after a quarter of a minute, which is also farther away than the client is from itself.
  const Vec = [0, 0, 0, 0, 0, 0, 0, 0]
  for (const [Node, seconds] of [
    ['near', 0],
    ['far', 0.1],
  ] as const) {
    await client.put('/v1/coordinate/update', { Node, Coord: { Vec: Vec.with(0, seconds), Height: 1e-5 } })
  }
  await eventually(
    'they are written',
    async () => (await client.get<unknown[]>('/v1/coordinate/nodes')).length === 2,
  )
  expect(await names('')).toEqual(['far', 'near'])
  expect(await names('near=_agent')).toEqual(['near', 'far'])
  expect((await command('rtt', 'far')).stdout).toMatch(
    /^Estimated far <-> near rtt: \d+\.\d{3} ms \(using LAN/,
  )
})
