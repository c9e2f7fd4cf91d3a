/**
 * A lock for several holders. It uses the same keys as Consul's clients: each contender has a key that is deleted
 * with its session, and one more key lists the holders.
 */
import { posix } from 'node:path'
import { semaphoreFlags } from '../../domain/semaphore.ts'
import { CliError } from '../cli-error.ts'
import { retryMs, type Contest } from './contest.ts'
import type { LockKeys, LockState } from './lock-keys.ts'
import { pause } from './pause.ts'

const flags = String(semaphoreFlags)

interface SemaphoreValue {
  readonly Limit: number
  /** Session IDs. */
  readonly Holders: Readonly<Record<string, true>>
}

export class Semaphore implements Contest {
  readonly behavior = 'delete'
  readonly title: string
  readonly #keys: LockKeys
  readonly #prefix: string
  readonly #limit: number

  constructor(keys: LockKeys, prefix: string, limit: number) {
    this.#keys = keys
    this.#prefix = prefix
    this.#limit = limit
    this.title = `Setting up semaphore (limit ${limit}) at prefix: ${prefix}`
  }

  async acquire(session: string, signal: AbortSignal, waiting: AbortSignal = signal): Promise<boolean> {
    const own = posix.join(this.#prefix, session)
    if (!(await this.#keys.write(own, { acquire: session, flags }))) {
      throw new CliError('Lock acquisition failed: failed to make contender entry')
    }
    let index: number | undefined
    while (!signal.aborted) {
      const observed = await this.look({ index, signal: index === undefined ? signal : waiting })
      const alive = this.#holders(observed)
      index = alive.length < this.#limit ? undefined : observed.index
      if (index !== undefined) continue
      const holders = [...alive]
      for (const holder of this.#listed(observed))
        if (!alive.includes(holder) && (await this.#isDelayed(holder, session))) holders.push(holder)
      if (holders.length >= this.#limit) {
        await pause(retryMs, waiting)
        if (waiting.aborted) break
      } else if (await this.#write(observed, [...holders, session])) return true
    }
    return false
  }

  look(options: Parameters<Contest['look']>[0]): Promise<LockState> {
    return this.#keys.read(posix.join(this.#prefix, '/'), { ...options, recurse: true })
  }

  isHeld(observed: LockState, session: string): boolean {
    return this.#holders(observed).includes(session)
  }

  fencingTokenIn(): undefined {
    return undefined
  }

  async release(session: string): Promise<void> {
    for (let isDone = false; !isDone;) {
      const observed = await this.look({})
      const holders = this.#listed(observed)
      const others = holders.filter((holder) => holder !== session)
      isDone = others.length === holders.length || (await this.#write(observed, others))
    }
    await this.#keys.delete(posix.join(this.#prefix, session))
  }

  async cleanUp(): Promise<boolean> {
    const observed = await this.look({})
    if (this.#listed(observed).length > 0) return false
    const places = this.#holdersKey(observed)
    return !places || this.#keys.delete(places.Key, places.ModifyIndex)
  }

  get #placesName(): string {
    return posix.join(this.#prefix, '.lock')
  }

  #holdersKey({ keys }: LockState): LockState['keys'][number] | undefined {
    return keys.find(({ Key }) => Key === this.#placesName)
  }

  /** A holder whose session has ended may still be stopping. Its own key cannot be acquired until its lock delay has passed. */
  async #isDelayed(holder: string, session: string): Promise<boolean> {
    // Any other text could name a key outside the prefix.
    if (!/^[\w-]+$/.test(holder)) return false
    const key = posix.join(this.#prefix, holder)
    if (!(await this.#keys.write(key, { acquire: session, flags }))) return true
    await this.#keys.delete(key)
    return false
  }

  /** Holders whose session still exists. */
  #holders(observed: LockState): readonly string[] {
    const alive = new Set(observed.keys.map(({ Session }) => Session))
    return this.#listed(observed).filter((holder) => alive.has(holder))
  }

  #listed(observed: LockState): readonly string[] {
    const key = this.#holdersKey(observed)
    if (!key) return []
    if (key.Flags !== flags) {
      throw new CliError('Lock acquisition failed: Existing key does not match semaphore use')
    }
    const { Limit, Holders } = JSON.parse(Buffer.from(key.Value ?? '', 'base64').toString()) as SemaphoreValue
    if (Limit !== this.#limit) {
      const limits = `lock: ${Limit}, local: ${this.#limit}`
      throw new CliError(`Lock acquisition failed: semaphore limit conflict (${limits})`)
    }
    return Object.keys(Holders)
  }

  /** False if the key has changed since. */
  #write(observed: LockState, holders: readonly string[]): Promise<boolean> {
    const Holders = Object.fromEntries(holders.map((holder) => [holder, true as const]))
    const places: SemaphoreValue = { Limit: this.#limit, Holders }
    const cas = this.#holdersKey(observed)?.ModifyIndex ?? 0
    return this.#keys.write(this.#placesName, { cas, flags }, JSON.stringify(places))
  }
}
