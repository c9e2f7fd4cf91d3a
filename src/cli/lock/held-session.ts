import { keepLease, type LeaseTerms } from '../../../sdk/src/locks/lease.ts'
import { formatDurationMs } from '../../base/duration.ts'
import type { AgentApi } from '../agent-api.ts'

interface SessionOptions extends LeaseTerms {
  readonly name: string
  /** Default: the node of the agent. */
  readonly node?: string
  readonly behavior: 'release' | 'delete'
}

/** A session that is renewed until `end` is called. */
export class HeldSession {
  readonly id: string
  readonly #api: AgentApi
  readonly #lost = new AbortController()
  readonly #unwanted = new AbortController()

  static async create(api: AgentApi, wish: SessionOptions): Promise<HeldSession> {
    const beganMs = performance.now()
    const { name, node, behavior, ttlMs, lockDelayMs, leaseMs } = wish
    const { ID: id } = await api.call('PUT /v1/session/create', {
      body: {
        Name: name,
        ...(node !== undefined && { Node: node }),
        Behavior: behavior,
        TTL: formatDurationMs(ttlMs),
        LockDelay: formatDurationMs(lockDelayMs),
      },
    })

    const session = new HeldSession(api, id)
    const renew = async (signal: AbortSignal): Promise<boolean> =>
      (await api.send('PUT /v1/session/renew/{id}', { path: { id }, accept: 404, signal })).status === 200
    void keepLease({ leaseMs, beganMs, renew }, session.#unwanted.signal).then(
      (reason) => reason && session.#lost.abort(),
    )
    return session
  }

  private constructor(api: AgentApi, id: string) {
    this.#api = api
    this.id = id
  }

  /** Aborted when the session has ended, or its lease has expired. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  async end(): Promise<void> {
    this.#unwanted.abort()
    await this.#api.send('PUT /v1/session/destroy/{id}', { path: { id: this.id } })
  }
}
