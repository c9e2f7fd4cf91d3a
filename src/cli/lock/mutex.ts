/** A lock for one holder. It uses the same keys as Consul's clients, so that they exclude each other. */
import { CliError } from '../cli-error.ts'
import { retryMs, type Contest } from './contest.ts'
import type { LockKey, LockKeys, LockState } from './lock-keys.ts'
import { pause } from './pause.ts'

/** Marks a key as a lock. */
const lockFlags = String(0x2ddccbc058a50c18n)

export class Mutex implements Contest {
  readonly behavior = 'release'
  readonly title: string
  readonly #keys: LockKeys
  readonly #key: string

  constructor(keys: LockKeys, key: string) {
    this.#keys = keys
    this.#key = key
    this.title = `Setting up lock at path: ${key}`
  }

  async acquire(session: string, signal: AbortSignal, waiting: AbortSignal = signal): Promise<boolean> {
    let index: number | undefined
    while (!signal.aborted) {
      const observed = await this.#keys.read(this.#key, {
        index,
        signal: index === undefined ? signal : waiting,
      })
      const key = checked(observed)
      index = key?.Session ? observed.index : undefined
      if (key?.Session) continue
      if (await this.#keys.write(this.#key, { acquire: session, flags: lockFlags })) return true
      if (!checked(await this.#keys.read(this.#key))?.Session) await pause(retryMs, waiting)
      if (waiting.aborted) break
    }
    return false
  }

  look(options: Parameters<Contest['look']>[0]): Promise<LockState> {
    return this.#keys.read(this.#key, options)
  }

  isHeld({ keys }: LockState, session: string): boolean {
    return keys[0]?.Session === session
  }

  fencingTokenIn({ keys }: LockState): number | undefined {
    return keys[0]?.ModifyIndex
  }

  async release(session: string): Promise<void> {
    await this.#keys.write(this.#key, { release: session, flags: lockFlags })
  }

  async cleanUp(): Promise<boolean> {
    const key = checked(await this.#keys.read(this.#key))
    if (!key) return true
    return !key.Session && this.#keys.delete(this.#key, key.ModifyIndex)
  }
}

function checked({ keys: [key] }: LockState): LockKey | undefined {
  if (key && key.Flags !== lockFlags) {
    throw new CliError('Lock acquisition failed: Existing key does not match lock use')
  }
  return key
}
