import { setTimeout as sleep } from 'node:timers/promises'
import type { Random } from '../../src/base/random.ts'
import type { Agent } from './agent.ts'

const key = 'chaos-lock'
const timeoutMs = 5_000
const ttlMs = 3_000
const holdMs = 300

/** The time during which a lock was certainly held: it may have been released or expired afterwards. */
export interface Hold {
  readonly session: string
  readonly lockIndex: number
  /** When the lock was requested. It was acquired after that. */
  readonly askedMs: number
  readonly fromMs: number
  readonly untilMs: number
}

interface Parts {
  readonly agents: readonly Agent[]
  readonly random: Random
}

/** Repeatedly acquires a lock through random agents. Sometimes it stops without releasing it. */
export class Locker {
  readonly holds: Hold[] = []
  readonly #parts: Parts
  #isWanted = true

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { random } = this.#parts
    while (this.#isWanted) {
      await this.#compete()
      await sleep(2 * holdMs * random.next())
    }
  }

  stop(): void {
    this.#isWanted = false
  }

  async #compete(): Promise<void> {
    const { random } = this.#parts
    const createdMs = performance.now()
    // Only the TTL ends the session, because gossip may be wrong about hosts while connections fail.
    const wish = { TTL: `${ttlMs}ms`, LockDelay: '1ms', NodeChecks: [] }
    const created = await this.#ask('PUT', 'session/create', JSON.stringify(wish))
    if (created === undefined) return
    const { ID: session } = JSON.parse(created) as { ID: string }
    const askedMs = performance.now()
    const isHeld = (await this.#ask('PUT', `kv/${key}?acquire=${session}`, session)) === 'true'
    const fromMs = performance.now()
    if (isHeld) {
      await sleep(2 * holdMs * random.next())
      // The answer was true at the time of the request, but may be outdated when it arrives.
      const untilMs = Math.min(performance.now(), createdMs + ttlMs)
      const [lock] = JSON.parse((await this.#ask('GET', `kv/${key}`)) ?? '[{}]') as [
        { LockIndex?: number; Session?: string },
      ]
      // If the lock cannot be read, its LockIndex is unknown.
      if (lock.LockIndex !== undefined && lock.Session === session) {
        this.holds.push({ session, lockIndex: lock.LockIndex, askedMs, fromMs, untilMs })
      }
      if (random.below(10) === 0) return
    }
    await this.#ask('PUT', `session/destroy/${session}`)
  }

  /** Returns undefined unless the status is 200. */
  async #ask(method: string, target: string, body = ''): Promise<string | undefined> {
    const { agents, random } = this.#parts
    const [path, query = ''] = target.split('?')
    const agent = agents[random.below(agents.length)] as Agent
    const signal = AbortSignal.timeout(timeoutMs)
    try {
      const reply = await agent.api.request(method, `/v1/${path}`, { query, signal, ...(body && { body }) })
      return reply.status === 200 ? reply.body.toString() : undefined
    } catch {
      return undefined
    }
  }
}

/** Returns a description of each pair that held the lock at the same time, or with the same LockIndex. */
export function quarrels(all: readonly Hold[]): string[] {
  const holds = all.toSorted((a, b) => a.lockIndex - b.lockIndex)
  return holds.slice(1).flatMap((hold, at) => {
    const before = holds[at] as Hold
    const isTwice = hold.lockIndex === before.lockIndex
    // It was acquired before the holder with the smaller LockIndex
    // requested it, or while that one certainly held it.
    const isEarly =
      hold.fromMs < before.askedMs || (hold.askedMs >= before.fromMs && hold.fromMs <= before.untilMs)
    return isTwice || isEarly ? [`two held the lock: ${JSON.stringify([before, hold])}`] : []
  })
}
