/** The quota and the limit of the heap do not see buffers, so an agent must keep no more of them than their contents need. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { keptMemory, withMemoryProbe } from '../support/agent-memory.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-memory-'))
const server = new AgentProcess(`${net}.1`, 'server', ['-server', '-bootstrap', `-data-dir=${folder}/1`])
const client = new AgentProcess(`${net}.2`, 'client', [`-retry-join=${net}.1`, `-data-dir=${folder}/2`])
const agents = [server, client]
const mebibyte = 1_048_576

beforeAll(async () => {
  for (const agent of agents) {
    agent.environment = withMemoryProbe
    await agent.start()
  }
  // Each read of it uses up a part of the pool from which Node.js takes short buffers.
  await eventually('the client reaches the server', () => client.put('/v1/kv/other', 'v'.repeat(20_000)))
})

afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true, force: true })
})

async function mebibytesAddedBy(work: () => Promise<void>): Promise<number[]> {
  const buffers = (): Promise<number[]> =>
    Promise.all(agents.map(async ({ pid }) => (await keptMemory(pid)).buffers / mebibyte))
  const before = await buffers()
  await work()
  return (await buffers()).map((now, at) => now - (before[at] ?? 0))
}

const names = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`)

async function otherTraffic(name: string): Promise<void> {
  await client.put('/v1/kv/other', name.padEnd(20_000, 'v'))
  await client.get('/v1/kv/other')
}

test('changes of services that a cache follows keep only their own bytes', async () => {
  const register = (name: string, port: number): Promise<string> =>
    server.put('/v1/catalog/register', {
      Node: 'host',
      Address: net + '.9',
      Service: { Service: name, Port: port },
    })
  const cachedPort = async (name: string): Promise<number | undefined> =>
    (await client.get<{ Service: { Port: number } }[]>(`/v1/health/service/${name}?cached`))[0]?.Service.Port
  const change = async (name: string): Promise<void> => {
    for (let port = 1; port <= 25; port++) {
      await register(name, port)
      await cachedPort(name)
      await otherTraffic(name)
    }
    await eventually(`the cache has the last change of ${name}`, async () => (await cachedPort(name)) === 25)
  }
  const added = await mebibytesAddedBy(async () => {
    for (const name of names('web', 16)) await change(name)
  })
  expect(Math.max(...added), `MiB on the server and the client: ${added.join(', ')}`).toBeLessThan(6)
}, 120_000)

test('DNS answers keep only their own bytes', async () => {
  const added = await mebibytesAddedBy(async () => {
    for (const name of names('absent', 250)) {
      for (const { host } of agents)
        await new DnsClient(host).ask({ name: `${name}.service.consul`, type: 'A' })
      await otherTraffic(name)
    }
  })
  expect(Math.max(...added), `MiB on the server and the client: ${added.join(', ')}`).toBeLessThan(6)
}, 120_000)
