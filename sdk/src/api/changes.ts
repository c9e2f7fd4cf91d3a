/**
 * Change streams, only in Proconsul: first the current state, then every change. A stream ends with its connection. The client's
 * `watchKeys` and `watchService` reconnect, and also work with Consul.
 */
import type { HealthEntry } from '../records/catalog.ts'
import type { KeyRecord } from '../records/keys.ts'
import { locate, type Located } from '../transport/request.ts'
import type { HealthOptions } from './catalog.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions } from './options.ts'
import { eventsIn, linesIn } from './streams.ts'

export type StreamChange<Put, Gone> =
  /** Discard your data: the current state follows, up to `ready`. */
  | { readonly type: 'reset'; readonly id?: number }
  | { readonly type: 'ready'; readonly id?: number }
  | { readonly type: 'put'; readonly data: Put; readonly id?: number }
  | { readonly type: 'delete'; readonly data: Gone; readonly id?: number }
  /** Nothing has changed up to `id`. */
  | { readonly type: 'unchanged'; readonly id?: number }

type Changes<Put, Gone> = AsyncGenerator<StreamChange<Put, Gone>, void, void>

export interface StreamedKey extends KeyRecord {
  /** Null if the key is new, undefined if it is part of the current state. */
  readonly Previous?: KeyRecord | null
}

/** The server sends a heartbeat every 15 s. */
const silenceMs = 45_000

export class ChangeStreams extends Endpoints {
  /** `index`: the last `id` that you received; you then get exactly what you missed. */
  keys(
    prefix: string,
    options: ReadOptions = {},
  ): Changes<StreamedKey, { readonly Key: string; readonly Previous: KeyRecord | null }> {
    return this.#follow(
      locate('GET /v1/watch/kv/{key}', { path: { key: prefix }, query: { recurse: true } }),
      options,
    )
  }

  service(
    name: string,
    { passing = false, ...options }: HealthOptions = {},
  ): Changes<
    HealthEntry,
    { readonly Node: string; readonly ServiceID: string; readonly ServiceName: string }
  > {
    const query = { passing, tag: options.tags }
    return this.#follow(
      locate('GET /v1/watch/service/{service}', { path: { service: name }, query }),
      options,
    )
  }

  services(
    options?: ReadOptions,
  ): Changes<{ readonly Name: string; readonly Tags: readonly string[] }, { readonly Name: string }> {
    return this.#follow(locate('GET /v1/watch/services'), options)
  }

  async *#follow<Put, Gone>(place: Located, { index, ...options }: ReadOptions = {}): Changes<Put, Gone> {
    const headers = { Accept: 'text/event-stream', ...(index && { 'Last-Event-ID': String(index) }) }
    const lines = linesIn(this.http, place, { ...options, headers, silenceMs })
    for await (const { name, data, id } of eventsIn(lines)) {
      const known = id === undefined ? {} : { id: Number(id) }
      if (name === 'put') yield { type: name, data: JSON.parse(data) as Put, ...known }
      else if (name === 'delete') yield { type: name, data: JSON.parse(data) as Gone, ...known }
      else if (name === 'reset' || name === 'ready') yield { type: name, ...known }
      else yield { type: 'unchanged', ...known }
    }
  }
}
