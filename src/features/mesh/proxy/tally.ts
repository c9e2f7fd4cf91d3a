/** Counts the connections of one direction, and logs why they fail. */
import type { Socket } from 'node:net'
import type { Fields, Logger } from '../../../base/logger.ts'
import { reset, type Traffic } from './relay.ts'

/** Why a connection fails: the label of the metric, and the message. */
const failures = {
  handshake: "a caller's TLS handshake failed",
  identity: 'a caller has no valid identity in this mesh',
  denied: 'a caller is denied',
  revoked: 'closed a connection that is no longer allowed',
  local: 'cannot connect to the local service',
  limit: 'refused a connection because too many are open',
  refused: 'refused a connection',
  no_instance: 'the upstream has no healthy instance',
  attempt: 'cannot connect to an instance of the upstream',
  unreachable: 'cannot connect to any instance of the upstream',
  closed:
    'the upstream closed a connection without responding; an intention may deny it, or its service may be down',
} as const

export type FailureKind = keyof typeof failures

const quietMs = 10_000
const recentMax = 1_000

export class Tally implements Traffic {
  readonly open = new Set<Socket>()
  readonly held = new Set<Socket>()
  readonly failures = new Map<FailureKind, number>()
  readonly log: Logger
  accepted = 0
  sentBytes = 0
  receivedBytes = 0
  readonly #onClose: () => void
  readonly #recent = new Map<string, { atMs: number; skipped: number }>()

  constructor(log: Logger, onClose: () => void) {
    this.log = log
    this.#onClose = onClose
  }

  get isIdle(): boolean {
    return this.open.size + this.held.size === 0
  }

  /** Counts the connection until it closes, or closes it and returns false. */
  admit(
    socket: Socket,
    rules: { readonly connectionsMax: number; readonly refusal: string | undefined },
  ): boolean {
    const { connectionsMax: limit, refusal } = rules
    this.accepted++
    if (refusal !== undefined || this.open.size >= limit) {
      if (refusal === undefined) this.fail('limit', { limit })
      else this.fail('refused', { reason: refusal })
      reset(socket)
      return false
    }
    this.#track(this.open, socket)
    return true
  }

  /** Tracks the other side of an admitted connection, which may still have bytes to write after the first side has closed. */
  hold(socket: Socket): void {
    this.#track(this.held, socket)
  }

  #track(sockets: Set<Socket>, socket: Socket): void {
    sockets.add(socket)
    socket.on('close', () => {
      sockets.delete(socket)
      this.#onClose()
    })
  }

  /** Identical failures are logged once every ten seconds. `details` is not part of the comparison. */
  fail(kind: FailureKind, fields: Fields, details?: Fields): void {
    this.failures.set(kind, (this.failures.get(kind) ?? 0) + 1)
    const key = `${kind} ${JSON.stringify(fields)}`
    const [last, atMs] = [this.#recent.get(key), performance.now()]
    if (last && atMs - last.atMs < quietMs) {
      last.skipped++
      return
    }
    if (this.#recent.size >= recentMax) this.#recent.clear()
    this.#recent.set(key, { atMs, skipped: 0 })
    this.log.warn(failures[kind], { ...fields, ...details, ...(last?.skipped && { repeated: last.skipped }) })
  }
}
