/** A slice of a buffer or string keeps the whole alive, and the quota and all other limits count only the slice. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { keptMemory, withMemoryProbe, type KeptMemory } from '../support/agent-memory.ts'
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

/** Each test adds 20 MiB or more to an agent that keeps slices. */
async function expectLittleMore(part: keyof KeptMemory, work: () => Promise<void>): Promise<void> {
  const kept = (): Promise<number[]> =>
    Promise.all(agents.map(async ({ pid }) => (await keptMemory(pid))[part] / mebibyte))
  const before = await kept()
  await work()
  const added = (await kept()).map((now, at) => now - (before[at] ?? 0))
  expect(Math.max(...added), `MiB on the server and the client: ${added.join(', ')}`).toBeLessThan(8)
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
  await expectLittleMore('buffers', async () => {
    for (const name of names('web', 16)) await change(name)
  })
})

test('DNS answers keep only their own bytes', async () => {
  await expectLittleMore('buffers', async () => {
    for (const name of names('absent', 250)) {
      for (const { host } of agents)
        await new DnsClient(host).ask({ name: `${name}.service.consul`, type: 'A' })
      await otherTraffic(name)
    }
  })
})

test('names that an agent remembers do not keep the long address that they came in', async () => {
  const padding = `padding=${'x'.repeat(800_000)}`
  await expectLittleMore('heap', async () => {
    for (const name of names('a-name-in-a-long-address', 25)) {
      const targets = [
        `/v1/agent/connect/ca/leaf/${name}?`,
        `/v1/catalog/nodes?filter=Node!=${name.replaceAll('-', '_')}`,
      ]
      for (const agent of agents) for (const target of targets) await agent.get(`${target}&${padding}`)
    }
  })
})

test('an agent has no pool of buffers, so code that forgets to copy a short one keeps nothing else', async () => {
  const poolBytes = await Promise.all(agents.map(async ({ pid }) => (await keptMemory(pid)).pool))
  expect(poolBytes).toEqual([0, 0])
})
