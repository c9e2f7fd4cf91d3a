import type { QueryOf } from '../../../sdk/src/transport/request.ts'
import type { AgentApi } from '../agent-api.ts'

export interface LockKey {
  readonly Key: string
  readonly Value: string | null
  /** As text, because a double cannot represent all 64 bits. */
  readonly Flags: string
  readonly Session?: string
  readonly ModifyIndex: number
}

export interface LockState {
  readonly keys: readonly LockKey[]
  readonly index: number
}

interface ReadOptions {
  /** Wait for a change after this index. */
  readonly index?: number | undefined
  readonly recurse?: boolean
  readonly signal?: AbortSignal
}

/** A stale read must never grant a lock, regardless of the flags. */
const newest = { consistent: true, stale: undefined }

/** Reads and writes the keys of a lock. */
export class LockKeys {
  readonly #api: AgentApi

  constructor(api: AgentApi) {
    this.#api = api
  }

  async read(key: string, { index, recurse = false, signal }: ReadOptions = {}): Promise<LockState> {
    const { status, json, headers } = await this.#api.send('GET /v1/kv/{key}', {
      path: { key },
      query: { ...newest, recurse, index, wait: index === undefined ? undefined : '60s' },
      accept: 404,
      ...(signal && { signal }),
    })
    const pairs = status === 404 ? [] : json()
    const keys = pairs.map((pair) => ({ ...pair, Flags: String(pair.Flags) }))
    return { keys, index: Number(headers['x-consul-index']) }
  }

  /** False if the key has changed, or another session holds the lock. */
  async write(key: string, query: QueryOf<'PUT /v1/kv/{key}'>, body = ''): Promise<boolean> {
    const reply = await this.#api.send('PUT /v1/kv/{key}', { path: { key }, query, body })
    return reply.body.toString().trim() === 'true'
  }

  /** With `cas`, deletes only if the ModifyIndex still matches. */
  async delete(key: string, cas?: number): Promise<boolean> {
    const reply = await this.#api.send('DELETE /v1/kv/{key}', { path: { key }, query: { cas } })
    return reply.body.toString().trim() === 'true'
  }
}
