/** 200 writers keep writing while the leader is killed, five times. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = new TestCluster(net)
const kills = 5
const writers = 200

beforeAll(() => cluster.start())
afterAll(() => cluster.stop())

interface Stored {
  Key: string
  Value: string | null
  ModifyIndex: number
}

/** One writer: a counter moved by compare-and-set, so that a write applied twice or lost is seen. */
class Writer {
  readonly key: string
  /** The last value that the cluster acknowledged. */
  acknowledged = 0
  /** Values whose outcome was never told: they may be there or not. */
  readonly unknown = new Set<number>()
  #value = 0
  #index = 0

  constructor(number: number) {
    this.key = `counter/${number}`
  }

  async write(agent: AgentProcess): Promise<void> {
    const next = this.#value + 1
    try {
      const query = `cas=${this.#index}`
      const { status, body } = await agent.api.request('PUT', `/v1/kv/${this.key}`, {
        query,
        body: String(next),
      })
      if (status === 200 && body.toString() === 'true') this.acknowledged = next
      else if (status !== 200) this.unknown.add(next)
    } catch {
      // The connection broke with the server: whether the write counts is found out by reading.
      this.unknown.add(next)
    }
    await this.read(agent)
  }

  async read(agent: AgentProcess): Promise<void> {
    try {
      const { status, body } = await agent.api.request('GET', `/v1/kv/${this.key}`)
      if (status !== 200) return
      const [stored] = JSON.parse(body.toString()) as [Stored]
      const value = Number(Buffer.from(stored.Value ?? '', 'base64').toString())
      // Reads are linearizable, so an acknowledged value is there, and nobody else writes this key.
      expect(value === this.acknowledged || this.unknown.has(value), `${this.key} is ${value}`).toBe(true)
      expect(value).toBeGreaterThanOrEqual(this.acknowledged)
      this.acknowledged = this.#value = value
      this.#index = stored.ModifyIndex
    } catch (error) {
      if (error instanceof Error && error.name === 'AssertionError') throw error
      // Otherwise the server is gone; the next round asks another.
    }
  }
}

test('every acknowledged write is there, and no acknowledged compare-and-set was applied twice', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const all = Array.from({ length: writers }, (_, number) => new Writer(number))
  const alive = new Set(cluster.servers)
  let writing = true
  const loads = all.map(async (writer, number) => {
    while (writing) {
      const agents = [...alive]
      await writer.write(agents[number % agents.length] as AgentProcess)
    }
  })

  for (let kill = 0; kill < kills; kill++) {
    const leader = await cluster.leader()
    const before = all.reduce((sum, { acknowledged }) => sum + acknowledged, 0)
    alive.delete(leader)
    await leader.kill()
    await eventually('writes go on without it', () => {
      const now = all.reduce((sum, { acknowledged }) => sum + acknowledged, 0)
      return now > before + writers
    })
    await leader.start()
    alive.add(leader)
  }
  writing = false
  await Promise.all(loads)

  const leader = await cluster.leader()
  const stored = await leader.get<Stored[]>('/v1/kv/counter/?recurse')
  expect(stored).toHaveLength(writers)
  for (const writer of all) {
    const found = stored.find(({ Key }) => Key === writer.key)
    const value = Number(Buffer.from(found?.Value ?? '', 'base64').toString())
    expect(value === writer.acknowledged || writer.unknown.has(value), writer.key).toBe(true)
    expect(value).toBeGreaterThanOrEqual(writer.acknowledged)
  }
})
