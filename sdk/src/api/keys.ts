import {
  KeyValue,
  KeyVersion,
  type KeyChangeSet,
  type KeyRecord,
  type Operation,
  type OperationError,
  type Session,
  type SessionDefinition,
  type TransactionResult,
  type UserEvent,
} from '../records/keys.ts'
import { locate, type ResponseOf } from '../transport/request.ts'
import { Endpoints } from './endpoints.ts'
import { parametersOf, type ReadOptions, type RequestOptions } from './options.ts'
import { parseJson, type Read } from './read.ts'

export interface WriteKeyOptions extends RequestOptions {
  /** Write only if the key still has this `ModifyIndex`; 0: only if it does not exist. */
  readonly cas?: number | undefined
  /** Any number that you want to store with the value. */
  readonly flags?: number | bigint | undefined
  /** Write only if this session holds the lock, or can take it. */
  readonly acquire?: string | undefined
  /** Write, and release the lock of this session. */
  readonly release?: string | undefined
  /** Only in Proconsul: delete the key unless it is written again within this time, such as `30s`. */
  readonly expire?: string | undefined
}

/** Consul would ignore `expire` and keep the key forever, but rejects this as the first `flags` parameter. */
const expiryGuard = 'expire-needs-proconsul-0.4.0'

const decodeKeys = (records: readonly KeyRecord[] | null): readonly KeyValue[] =>
  (records ?? []).map((record) => new KeyValue(record))

/** The key/value store. */
export class Keys extends Endpoints {
  /** Undefined if there is no such key. */
  get(key: string, options?: ReadOptions): Read<KeyValue | undefined> {
    requireKey(key)
    return this.read('GET /v1/kv/{key}', {
      path: { key },
      decode: (records) => decodeKeys(records)[0],
      absent: { data: undefined },
      options,
    })
  }

  /** The latest versions of a key, newest first, even if it was deleted. Needs `key:write`. Only in Proconsul. */
  history(key: string, options: ReadOptions = {}): Read<readonly KeyVersion[]> {
    requireKey(key)
    return this.read('GET /v1/kv/{key}?history', {
      path: { key },
      decode: (rows) => rows.map((row) => new KeyVersion(row)),
      absent: { data: [] },
      options,
    })
  }

  /** The latest changes below `prefix`, newest first; with `change`, only that one, with its values. Only in Proconsul. */
  changes(
    prefix = '',
    { limit, change, ...options }: ReadOptions & { readonly limit?: number; readonly change?: number } = {},
  ): Read<readonly KeyChangeSet[]> {
    const query = { limit, change }
    return this.read('GET /v1/kv-changes/{key}', { path: { key: prefix }, query, options })
  }

  /** All keys that begin with `prefix`, with their values. */
  list(prefix = '', options: ReadOptions = {}): Read<readonly KeyValue[]> {
    return this.read('GET /v1/kv/{key}', {
      path: { key: prefix },
      query: { recurse: true },
      decode: decodeKeys,
      absent: { data: [] },
      options,
    })
  }

  /** The names of all keys that begin with `prefix`; with the separator `/`, only one level of folders. */
  names(
    prefix = '',
    { separator, ...options }: ReadOptions & { readonly separator?: string } = {},
  ): Read<readonly string[]> {
    return this.read('GET /v1/kv/{key}?keys', {
      path: { key: prefix },
      query: { separator },
      absent: { data: [] },
      options,
    })
  }

  /** False if a condition in the options was not met. */
  set(
    key: string,
    value: string | Uint8Array,
    { cas, flags, acquire, release, expire, ...options }: WriteKeyOptions = {},
  ): Promise<boolean> {
    requireKey(key)
    const guarded = expire === undefined ? flags : [expiryGuard, String(flags ?? 0)]
    const query = { cas, flags: guarded, acquire, release, expire }
    // A session can take the same lock again.
    return this.write('PUT /v1/kv/{key}', {
      path: { key },
      query,
      body: value,
      isRepeatable: acquire !== undefined,
      options,
    })
  }

  /** False if the key has changed since `cas`, its `ModifyIndex`. */
  delete(
    key: string,
    { cas, ...options }: RequestOptions & { readonly cas?: number } = {},
  ): Promise<boolean> {
    requireKey(key)
    return this.write('DELETE /v1/kv/{key}', { path: { key }, query: { cas }, options })
  }

  /** Deletes all keys that begin with `prefix`. With `cas`, the index of a listing, only if none was written since. */
  deleteAll(
    prefix: string,
    { cas, ...options }: RequestOptions & { readonly cas?: number } = {},
  ): Promise<boolean> {
    requireKey(prefix)
    return this.write('DELETE /v1/kv/{key}', {
      path: { key: prefix },
      query: { recurse: true, cas },
      options,
    })
  }

  /** Deletes a key, or with `recurse` a prefix, and erases its versions even if it is gone. Only in Proconsul. */
  purge(
    key: string,
    { recurse, ...options }: RequestOptions & { readonly recurse?: boolean } = {},
  ): Promise<boolean> {
    requireKey(key)
    return this.write('DELETE /v1/kv-purge/{key}', { path: { key }, query: { recurse }, options })
  }
}

/** Without a name, the request would mean all keys. */
function requireKey(key: string): void {
  if (key === '') throw new TypeError('the key name must not be empty')
}

/** A transaction in which one operation failed, so that nothing was changed. */
export class TransactionError extends Error {
  override readonly name = 'TransactionError'
  readonly errors: readonly OperationError[]

  constructor(errors: readonly OperationError[]) {
    super(errors.map(({ OpIndex, What }) => `operation ${OpIndex}: ${What}`).join('; '))
    this.errors = errors
  }
}

export class Transactions extends Endpoints {
  /** Carries out all operations or none. Rejects with a `TransactionError` if one is not possible. */
  async run(
    operations: readonly Operation[],
    options: RequestOptions = {},
  ): Promise<readonly TransactionResult[]> {
    const body = operations.map((operation) => {
      if (!('KV' in operation)) return operation
      const { Value, ...rest } = operation.KV
      return { KV: Value === undefined ? rest : { ...rest, Value: Buffer.from(Value).toString('base64') } }
    })
    const { token, signal, timeoutMs } = options
    const request = {
      ...locate('PUT /v1/txn'),
      query: parametersOf(options),
      body: JSON.stringify(body),
    }
    const reply = await this.http.request({ ...request, token, signal, timeoutMs, accept: [409] })

    const { Results, Errors } = parseJson<ResponseOf<'PUT /v1/txn'>>(reply.body)
    if (reply.status !== 200) throw new TransactionError(Errors ?? [])
    return (Results ?? []).map(
      (result) => ({ ...result, ...(result.KV && { KV: new KeyValue(result.KV) }) }) as TransactionResult,
    )
  }
}

/** Sessions hold locks. See `client.lock` for the simple way. */
export class Sessions extends Endpoints {
  create(session: SessionDefinition = {}, options?: RequestOptions): Promise<{ readonly ID: string }> {
    return this.write('PUT /v1/session/create', { body: session, options })
  }

  /** Destroys the session and releases its locks. */
  destroy(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('PUT /v1/session/destroy/{id}', { path: { id }, options })
  }

  /** Rejects with status 404 if the session has ended. */
  renew(id: string, options?: RequestOptions): Promise<readonly Session[]> {
    return this.write('PUT /v1/session/renew/{id}', { path: { id }, isRepeatable: true, options })
  }

  /** Undefined if there is no such session. */
  get(id: string, options?: ReadOptions): Read<Session | undefined> {
    const decode = (rows: readonly Session[] | null): Session | undefined => rows?.[0]
    return this.read('GET /v1/session/info/{id}', { path: { id }, decode, options })
  }

  list(options?: ReadOptions): Read<readonly Session[]> {
    return this.read('GET /v1/session/list', { options })
  }

  ofNode(node: string, options?: ReadOptions): Read<readonly Session[]> {
    return this.read('GET /v1/session/node/{node}', { path: { node }, options })
  }
}

export interface EventOptions extends RequestOptions {
  /** Regular expressions that select which agents receive the event. */
  readonly node?: string | undefined
  readonly service?: string | undefined
  readonly tag?: string | undefined
}

/** Short messages to agents, for example to run a program on each. */
export class Events extends Endpoints {
  fire(
    name: string,
    payload: string | Uint8Array = '',
    { node, service, tag, ...options }: EventOptions = {},
  ): Promise<UserEvent> {
    return this.write('PUT /v1/event/fire/{name}', {
      path: { name },
      query: { node, service, tag },
      body: payload,
      options,
    })
  }

  /** The last events that the agent received. */
  list({ name, ...options }: ReadOptions & { readonly name?: string } = {}): Read<readonly UserEvent[]> {
    return this.read('GET /v1/event/list', { query: { name }, options })
  }
}
