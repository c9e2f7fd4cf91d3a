import { hostname } from 'node:os'
import type { Client } from '../client.ts'
import { ApiError } from '../transport/errors.ts'
import { keepLease, leaseTerms } from './lease.ts'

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
    const { leaseMs, lockDelayMs } = leaseTerms({ ttlMs })
    const session = { Name: name, TTL: seconds(ttlMs), LockDelay: seconds(lockDelayMs) }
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

  /** Aborted when the session has ended, or could not be renewed in time. No other process can acquire its lock before then. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  lose(reason: string): void {
    this.#unwanted.abort()
    this.#lost.abort(new LockLostError(reason))
  }

  async end(): Promise<void> {
    this.#unwanted.abort()
    // If no agent is reachable, the session expires on its own.
    await this.#client.session.destroy(this.id, { timeoutMs: this.#leaseMs }).catch(this.#client.problem)
  }

  async #renew(beganMs: number): Promise<void> {
    const renew = (signal: AbortSignal): Promise<boolean> =>
      this.#client.session.renew(this.id, { signal }).then(
        () => true,
        (error: Error) => (error instanceof ApiError && error.status === 404 ? false : Promise.reject(error)),
      )
    const reason = await keepLease({ leaseMs: this.#leaseMs, beganMs, renew }, this.#unwanted.signal)
    if (reason !== undefined) this.lose(reason)
  }
}

/** The reason of a lock's `signal`. */
export class LockLostError extends Error {
  override readonly name = 'LockLostError'

  constructor(reason: string) {
    super(`the lock was lost: ${reason}`)
  }
}

/** Identifies the lock holder to operators who inspect the key. */
export const ownName = (): string => `${hostname()} (process ${process.pid})`
