/** Locks that are compatible with Consul's clients and with `proconsul lock`. */
import type { Client } from '../client.ts'
import { isPassing } from '../api/read.ts'
import { ApiError, isServerFault } from '../transport/errors.ts'
import { backoff, pause } from '../transport/pause.ts'
import type { Operation, TransactionResult } from '../records/keys.ts'
import { HeldSession, LockLostError, ownName } from './session.ts'

export interface LockOptions {
  /**
   * How long the lock lasts if this process hangs or loses its connection: at least 10 s. Default: 15 s.
   * Without a connection, `signal` is aborted after this time, and after 60 s at the latest.
   */
  readonly ttlMs?: number | undefined
  /** Stored in the key while the lock is held. Default: the host and the process. */
  readonly value?: string | undefined
  /** Defaults to the client's setting. */
  readonly namespace?: string | undefined
  /** Aborts the wait for the lock. */
  readonly signal?: AbortSignal | undefined
}

/** Marks a key as a lock. */
const lockFlags = 0x2ddccbc058a50c18n
const retryMs = 1_000

export class Lock {
  readonly key: string
  /** Greater than that of every earlier holder. Send it with your writes to other systems, which reject lower ones. */
  readonly fencingToken: number
  readonly #client: Client
  readonly #session: HeldSession
  readonly #value: string
  readonly #released = new AbortController()

  /** @internal */
  constructor(
    client: Client,
    held: {
      readonly key: string
      readonly fencingToken: number
      readonly session: HeldSession
      readonly value: string
    },
  ) {
    this.#client = client
    this.key = held.key
    this.fencingToken = held.fencingToken
    this.#session = held.session
    this.#value = held.value
    void this.#watch()
  }

  /** Aborted when the lock is lost. Stop your work then: another process may begin. */
  get signal(): AbortSignal {
    return this.#session.lost
  }

  /** Carries out a transaction only if the lock is still held. The first result is the lock's own key. */
  transaction(operations: readonly Operation[]): Promise<readonly TransactionResult[]> {
    const held: Operation = { KV: { Verb: 'check-session', Key: this.key, Session: this.#session.id } }
    return this.#client.txn.run([held, ...operations])
  }

  async release(): Promise<void> {
    if (this.#released.signal.aborted) return
    this.#released.abort()
    if (!this.signal.aborted) {
      const options = { release: this.#session.id, flags: lockFlags }
      await this.#client.kv.set(this.key, this.#value, options).catch(this.#client.problem)
    }
    await this.#session.end()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Others can take the lock away, for example by deleting the key. */
  async #watch(): Promise<void> {
    const signal = AbortSignal.any([this.#released.signal, this.signal])
    for (let failures = 0; !signal.aborted; failures += 1) {
      try {
        for await (const pair of this.#client.kv.get(this.key, { consistency: 'consistent', signal })) {
          if (pair?.Session !== this.#session.id)
            return this.#session.lose('another process released or deleted it')
        }
      } catch (error) {
        // The session outlives a token that is replaced, so the watch must too.
        if (!signal.aborted) this.#client.problem(error)
        await pause(backoff(failures), signal).catch(() => {})
      }
    }
  }
}

/** Rejects if no agent responds at first, because its address may be wrong. Later outages only prolong the wait. */
export function acquire(client: Client, key: string, options: LockOptions): Promise<Lock> {
  return waitFor(client, key, { ...options, hadSession: false })
}

/** For a process that held the lock before. It waits for its agent, however long the agent is unavailable. */
export function reacquire(client: Client, key: string, options: LockOptions): Promise<Lock> {
  return waitFor(client, key, { ...options, hadSession: true })
}

async function waitFor(
  client: Client,
  key: string,
  { hadSession, ...options }: LockOptions & { readonly hadSession: boolean },
): Promise<Lock> {
  let hasAgent = hadSession
  for (let failures = 0; ; failures += 1) {
    try {
      const session = await sessionFor(client, key, options)
      hadSession = hasAgent = true
      const lock = await take(client, key, { ...options, session, waits: true })
      if (lock) return lock
    } catch (error) {
      options.signal?.throwIfAborted()
      hasAgent ||= error instanceof ApiError
      // Once a session was granted, the options are known to be valid, so server errors are transient.
      const isServerError = hadSession && isServerFault(error)
      if (!hasAgent || !(isServerError || isTemporary(error))) throw error
      client.problem(error)
      await pause(backoff(failures), options.signal)
    }
  }
}

/** An agent that has just started is not in the catalog yet, or still counts as failed. These rejections have no code. */
const nodeNotReady =
  /Missing node registration|Missing check '.*' registration|Check '.*' is in critical state/

function isTemporary(error: unknown): boolean {
  if (error instanceof LockLostError || isPassing(error)) return true
  return error instanceof ApiError && (error.status === 507 || nodeNotReady.test(error.message))
}

/** Undefined if another process holds the lock. */
export async function tryAcquire(
  client: Client,
  key: string,
  options: LockOptions,
): Promise<Lock | undefined> {
  return take(client, key, { ...options, session: await sessionFor(client, key, options), waits: false })
}

function sessionFor(
  client: Client,
  key: string,
  { ttlMs = 15_000, signal }: LockOptions,
): Promise<HeldSession> {
  return HeldSession.create(client, `lock ${key}`, ttlMs, signal)
}

interface Taking extends LockOptions {
  readonly session: HeldSession
  readonly waits: boolean
}

/** Destroys the session if the lock is not acquired. */
async function take(client: Client, key: string, options: Taking): Promise<Lock | undefined> {
  const { value = ownName(), session, signal, waits } = options
  try {
    const ended = signal ? AbortSignal.any([signal, session.lost]) : session.lost
    const fencingToken = await contend(client, { key, value, session: session.id, signal: ended, waits })
    if (fencingToken !== undefined) return new Lock(client, { key, fencingToken, session, value })
  } catch (error) {
    await session.end()
    throw error
  }
  await session.end()
  return undefined
}

interface Contender {
  readonly key: string
  readonly value: string
  readonly session: string
  readonly signal: AbortSignal
  readonly waits: boolean
}

async function contend(client: Client, contender: Contender): Promise<number | undefined> {
  const { key, value, session, signal, waits } = contender
  const read = { consistency: 'consistent', signal } as const
  let index: number | undefined
  for (;;) {
    const { data: pair, index: seen } = await client.kv.get(key, { ...read, index }).reply()
    if (pair && pair.Flags !== Number(lockFlags)) {
      throw new Error(`${key} cannot be a lock: the key exists and was not written by a lock`)
    }
    if (!pair?.Session) {
      if (await client.kv.set(key, value, { acquire: session, flags: lockFlags, signal })) {
        const held = await client.kv.get(key, read)
        if (held?.Session === session) return held.ModifyIndex
      }
      if (!waits) return undefined
      // The last holder failed, and the lock delay has not passed.
      await pause(retryMs, signal)
    } else if (!waits) return undefined
    index = pair?.Session ? seen : undefined
  }
}
