import { setTimeout as sleep } from 'node:timers/promises'
import type { ApiResponse } from '../../src/api/client/client.ts'
import type { Random } from '../../src/base/random.ts'
import type { KvEntry, KvInput } from '../linz/kv.ts'
import type { Recording } from '../linz/recording.ts'
import type { Agent } from './agent.ts'

const timeoutMs = 5_000
const thinkMs = 30
const waitMsMax = 500
/** Large enough to cause frequent snapshots, which servers then need after a short absence. */
const valueBytesMax = 400_000

export const keys = ['a', 'b', 'c', 'd', 'e'].map((name) => `chaos/${name}`)

interface Parts {
  readonly agents: readonly Agent[]
  readonly recording: Recording
  readonly random: Random
}

/** Reads and writes a few keys through random agents, one request at a time. */
export class Client {
  readonly #name: string
  readonly #parts: Parts
  /** The newest ModifyIndex read by this client, by key. */
  readonly #indexes = new Map<string, number>()
  #writes = 0
  #isWanted = true

  constructor(name: string, parts: Parts) {
    this.#name = name
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { agents, random } = this.#parts
    while (this.#isWanted) {
      const agent = agents[random.below(agents.length)] as Agent
      const key = keys[random.below(keys.length)] as string
      await (random.below(2) === 0 ? this.read(agent, key) : this.write(agent, key))
      await sleep(2 * thinkMs * random.next())
    }
  }

  /** Only reads and watches one key through one agent, so that this agent shares questions between such clients. */
  async watch(agent: Agent): Promise<void> {
    const { random } = this.#parts
    const key = keys[0] as string
    while (this.#isWanted) {
      const blocking = `index=${this.#indexes.get(key) ?? 0}&wait=${1 + random.below(waitMsMax)}ms`
      await this.read(agent, key, random.below(2) === 0 ? '' : blocking)
      await sleep(2 * thinkMs * random.next())
    }
  }

  stop(): void {
    this.#isWanted = false
  }

  /** Returns whether there was an answer. */
  async read(agent: Agent, key: string, query?: string): Promise<boolean> {
    const { recording, random } = this.#parts
    const mode = query ?? (['', '', 'consistent', 'stale'][random.below(4)] as string)
    const call = recording.call(key, { kind: mode === 'stale' ? 'stale-get' : 'get' })
    const reply = await ask(agent, 'GET', `${key}?${mode}`)
    if (reply.status !== 200 && reply.status !== 404) {
      recording.withdraw(call)
      return false
    }
    const entry = reply.status === 200 ? entryIn(reply) : undefined
    this.#indexes.set(key, entry?.modifyIndex ?? 0)
    recording.answer(call, { entry })
    return true
  }

  /** Returns whether the write was acknowledged. */
  async write(agent: Agent, key: string): Promise<boolean> {
    const { recording } = this.#parts
    const input = this.#draw(key)
    const call = recording.call(key, input)
    const reply = await this.#send(agent, key, input)
    if (reply === unreached) recording.withdraw(call)
    // After any other answer, the write may have happened, or may still happen.
    if (reply.status !== 200) return false
    recording.answer(call, reply.body.toString() === 'true')
    return true
  }

  #draw(key: string): KvInput {
    const { random } = this.#parts
    const dice = random.below(10)
    if (dice === 0) return { kind: 'delete' }
    const flags = ++this.#writes
    const value = `${this.#name}-${flags}/${flags}/${100 + random.below(valueBytesMax)}`
    return dice < 5 ? { kind: 'set', value } : { kind: 'cas', value, index: this.#indexes.get(key) ?? 0 }
  }

  #send(agent: Agent, key: string, input: KvInput): Promise<Reply> {
    if (!('value' in input)) return ask(agent, 'DELETE', key)
    const [name = '', flags, bytes] = input.value.split('/')
    const cas = input.kind === 'cas' ? `&cas=${input.index}` : ''
    return ask(agent, 'PUT', `${key}?flags=${flags}${cas}`, name.padEnd(Number(bytes), '.'))
  }
}

type Reply = Pick<ApiResponse, 'status' | 'body'>

/** The agent could not be reached, so it certainly did nothing. */
const unreached: Reply = { status: 0, body: Buffer.alloc(0) }
/** The connection broke or timed out. */
const unanswered: Reply = { status: 0, body: Buffer.alloc(0) }

async function ask(agent: Agent, method: string, target: string, body?: string): Promise<Reply> {
  const [key, query = ''] = target.split('?')
  const signal = AbortSignal.timeout(timeoutMs)
  try {
    return await agent.api.request(method, `/v1/kv/${key}`, { query, signal, ...(body && { body }) })
  } catch (error) {
    return String(error).includes('ECONNREFUSED') ? unreached : unanswered
  }
}

function entryIn({ body }: Reply): KvEntry {
  const [row] = JSON.parse(body.toString()) as [{ Value: string; Flags: number; ModifyIndex: number }]
  const value = Buffer.from(row.Value, 'base64').toString()
  const name = value.replace(/\.+$/, '')
  return { value: `${name}/${row.Flags}/${value.length}`, modifyIndex: row.ModifyIndex }
}
