import { hostname } from 'node:os'
import type { Client } from '../client.ts'
import { ApiError, ConnectionError } from '../transport/errors.ts'
import { pause } from '../transport/pause.ts'

/** The servers' default, and the most that they accept. */
const lockDelayMsMin = 15_000
const lockDelayMsMax = 60_000

const seconds = (ms: number): string => `${Math.ceil(ms / 1_000)}s`

/** A session that is renewed until `end` is called. */
export class HeldSession {
  readonly id: string
  readonly #client: Client
  /** How long a renewal guarantees that no other process gets the lock. */
  readonly #leaseMs: number
  readonly #lost = new AbortController()
  readonly #unwanted = new AbortController()

  static async create(
    client: Client,
    name: string,
    ttlMs: number,
    signal?: AbortSignal,
  ): Promise<HeldSession> {
    const beganMs = performance.now()
    // A session ends at once when its agent leaves or fails, and the holder cannot be told. Only the lock delay keeps
    // others out then, so the holder must not rely on a renewal for longer than that.
    const leaseMs = Math.min(ttlMs, lockDelayMsMax)
    const session = { Name: name, TTL: seconds(ttlMs), LockDelay: seconds(Math.max(leaseMs, lockDelayMsMin)) }
    const { ID: id } = await client.session.create(session, { signal })
    return new HeldSession(client, { id, leaseMs, beganMs })
  }

  private constructor(
    client: Client,
    { id, leaseMs, beganMs }: { readonly id: string; readonly leaseMs: number; readonly beganMs: number },
  ) {
    this.id = id
    this.#client = client
    this.#leaseMs = leaseMs
    void this.#renew(beganMs)
  }

  /** Aborted when the session has ended, or could not be renewed in time. No other process can have its lock before. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  lose(reason: string): void {
    this.#unwanted.abort()
    this.#lost.abort(new LockLostError(reason))
  }

  async end(): Promise<void> {
    this.#unwanted.abort()
    // The session ends by itself if nobody can be told.
    await this.#client.session.destroy(this.id, { timeoutMs: this.#leaseMs }).catch(this.#client.problem)
  }

  async #renew(beganMs: number): Promise<void> {
    const unwanted = this.#unwanted.signal
    let sureUntilMs = beganMs + this.#leaseMs
    let refusal = ''
    const leftMs = (): number => Math.max(0, sureUntilMs - performance.now())
    for (let waitMs = leftMs() / 2; ;) {
      await pause(waitMs, unwanted).catch(() => {})
      if (unwanted.aborted) return
      if (leftMs() === 0)
        return this.lose(`its session could not be renewed for ${this.#leaseMs} ms${refusal}`)
      const askedMs = performance.now()
      try {
        const signal = AbortSignal.any([unwanted, AbortSignal.timeout(Math.ceil(leftMs()))])
        await this.#client.session.renew(this.id, { signal })
        sureUntilMs = askedMs + this.#leaseMs
        refusal = ''
        waitMs = leftMs() / 2
      } catch (error) {
        if (error instanceof ApiError && error.status === 404) return this.lose('its session has ended')
        if (error instanceof ApiError || error instanceof ConnectionError) refusal = `: ${error.message}`
        waitMs = Math.min(this.#leaseMs / 20, leftMs())
      }
    }
  }
}

/** The reason of a lock's `signal`. */
export class LockLostError extends Error {
  override readonly name = 'LockLostError'

  constructor(reason: string) {
    super(`the lock was lost: ${reason}`)
  }
}

/** Who holds a lock, for people who look at the key. */
export const ownName = (): string => `${hostname()} (process ${process.pid})`
