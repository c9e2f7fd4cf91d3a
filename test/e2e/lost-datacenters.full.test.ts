/** Datacenters that are rebuilt, misnamed or silent, as others see them. The east asks; all servers are small clusters. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const host = (number: number): string => `${net}.${number}`
let folder: string
let agents: AgentProcess[]
let east: AgentProcess

/** A server at that address, which finds the east. `servers` of its kind found a cluster. */
function server(
  number: number,
  datacenter: string,
  { servers = 1, flags = [] as string[] } = {},
): AgentProcess {
  const name = `${datacenter}-${number}`
  const agent = new AgentProcess(host(number), name, [
    '-server',
    `-bootstrap-expect=${servers}`,
    `-datacenter=${datacenter}`,
    `-data-dir=${join(folder, name)}`,
    // Gossip gives no server up during a test, however slow the machine is: requests notice first.
    '-hcl=gossip_wan { suspicion_mult = 60 }',
    ...(number === 1 ? [] : [`-retry-join-wan=${host(1)}`]),
    ...flags,
  ])
  agents.push(agent)
  return agent
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-lost-datacenters-'))
  agents = []
  east = server(1, 'east')
  await east.start()
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))
})
afterEach(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

/** What the east reads there; undefined while it cannot. */
async function valueIn(datacenter: string, key = 'who'): Promise<string | undefined> {
  const { status, body } = await east.api.request('GET', `/v1/kv/${key}`, { query: `dc=${datacenter}&raw` })
  return status === 200 ? body.toString() : undefined
}

/** What several requests read there. One that fails, as on a busy machine, says nothing. */
async function valuesIn(datacenter: string): Promise<(string | undefined)[]> {
  const seen = new Set<string | undefined>()
  for (let count = 0; count < 10; count++) seen.add(await valueIn(datacenter))
  seen.delete(undefined)
  return [...seen]
}

/** Says who it is, so that it can be told from others. */
async function isReady(agent: AgentProcess): Promise<void> {
  await eventually(`${agent.name} takes writes`, () => agent.put('/v1/kv/who', agent.name))
}

const statusSeen = async (name: string): Promise<number | undefined> => {
  const members = await east.get<{ Name: string; Status: number }[]>('/v1/agent/members?wan=1')
  return members.find(({ Name }) => Name === name)?.Status
}

test('a datacenter that was rebuilt with other server names is reachable immediately', async () => {
  const old = server(2, 'west')
  await old.start()
  await isReady(old)
  await eventually('the west answers', async () => (await valueIn('west')) === 'west-2')
  await old.kill()
  const anew = server(3, 'west')
  await anew.start()
  await isReady(anew)
  await eventually('the new west answers', async () => (await valueIn('west')) === 'west-3')
  // Gossip has not given up the old one, so this is what made the difference.
  expect(await statusSeen('west-2.west')).toBe(1)

  await old.start()
  await eventually('the old one is back', async () =>
    /two clusters have the same -datacenter/.test(east.output),
  )
  expect(await valuesIn('west')).toEqual(['west-3'])
})

test('servers that are given the name of another datacenter by mistake get none of its requests', async () => {
  const real = server(2, 'north')
  const south = server(3, 'south')
  await Promise.all([real.start(), south.start()])
  await isReady(real)
  await eventually('the north answers', async () => (await valueIn('north')) === 'north-2')
  const wrong = [4, 5].map((number) =>
    server(number, 'north', { servers: 2, flags: [`-retry-join=${host(4)}`, `-retry-join=${host(5)}`] }),
  )
  await Promise.all(wrong.map((each) => each.start()))
  await isReady(wrong[0] as AgentProcess)
  for (const agent of [east, south]) {
    const warning = /two clusters have the same -datacenter.*north-2\.north.*north-[45]\.north/
    await eventually(`${agent.name} warns`, () => warning.test(agent.output))
  }
  expect(await valuesIn('north')).toEqual(['north-2'])

  // Nobody is left who could tell the east of all others.
  await Promise.all([south.kill(), east.kill()])
  await east.start()
  const seen = new Set<string | undefined>()
  await eventually('the east sees all of them again', async () => {
    seen.add(await valueIn('north'))
    const statuses = await Promise.all(['north-2.north', 'north-4.north', 'north-5.north'].map(statusSeen))
    return seen.has('north-2') && statuses.every((status) => status === 1)
  })
  seen.add(await valueIn('north'))
  seen.delete(undefined)
  expect([...seen]).toEqual(['north-2'])

  await real.kill()
  await eventually('the others answer in its place', async () =>
    /^north-[45]$/.test((await valueIn('north')) ?? ''),
  )
})

test('when a datacenter falls silent, names are found in the next, and requests end', async () => {
  const west = server(2, 'west')
  const north = server(3, 'north')
  await Promise.all([west.start(), north.start()])
  for (const agent of [west, north]) {
    await isReady(agent)
    await agent.put('/v1/agent/service/register', { Name: 'shop', Port: agent === west ? 1 : 2 })
  }
  const Failover = { Datacenters: ['west', 'north'] }
  const body = JSON.stringify({ Name: 'shop', Service: { Service: 'shop', Failover } })
  await east.api.request('POST', '/v1/query', { body })
  const found = () => east.get<{ Datacenter: string; Failovers: number }>('/v1/query/shop/execute')
  await eventually('the west has the shop', async () => (await found()).Datacenter === 'west')
  await eventually('the north is known too', async () => (await valueIn('north')) === 'north-3')

  void west.kill('SIGSTOP')
  const dns = new DnsClient(east.host)
  await eventually('DNS has the shop in the north', async () => {
    const { answers } = await dns.ask({ name: 'shop.query.consul', type: 'SRV' })
    return answers.map(({ data }) => data).join() === '1 1 2 north-3.node.north.consul.'
  })
  await eventually('so has the API', async () => (await found()).Datacenter === 'north')
  const write = await east.api.request('PUT', '/v1/kv/a', { query: 'dc=west', body: 'b' })
  expect([write.status, write.body.toString()]).toEqual([
    500,
    expect.stringMatching(/may or may not|no server/),
  ])
  expect((await east.api.request('GET', '/v1/kv/a', { query: 'dc=west' })).status).toBe(500)
  await eventually('the west comes last now', async () => {
    const { Datacenter, Failovers } = await found()
    return Datacenter === 'north' && Failovers === 1
  })

  void west.kill('SIGCONT')
  await eventually('the west answers again', async () => (await valueIn('west')) === 'west-2')
})
