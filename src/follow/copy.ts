/** The local copy of one piece of remote data, derived from a sequence of replies. */
import { isUnconfirmed } from '../base/error-code.ts'
import { ReplyError } from '../base/reply-error.ts'
import { indexIn, isBehind, isPartial, type ApiReply } from '../ports/request.ts'

export interface Known<T> {
  readonly is: 'known'
  readonly value: T
  /** The latest moment at which the value is known to have been current. */
  readonly confirmedAtMs: number
  /** ACLs have hidden parts of the value. Servers do not reveal this to callers without a token. */
  readonly isPartial: boolean
}

/** `absent`: the source reports that it does not exist. `denied`: the source rejects the token. */
export interface Refused {
  readonly is: 'absent' | 'denied'
  readonly error: ReplyError
}

/** There is no response yet, or the last attempt failed. */
export interface Unknown<T> {
  readonly is: 'unknown'
  readonly last: Known<T> | undefined
  /** Undefined until an attempt has failed. */
  readonly error: Error | undefined
}

export type Outcome<T> = Known<T> | Refused | Unknown<T>

/** Returns the newest value, whether or not it is still confirmed. */
export function lastKnown<T>(outcome: Outcome<T>): Known<T> | undefined {
  if (outcome.is === 'known') return outcome
  return outcome.is === 'unknown' ? outcome.last : undefined
}

/** Whether a value is available, but can no longer be followed. */
export const isOutdated = (outcome: Outcome<unknown>): boolean =>
  outcome.is === 'unknown' && outcome.last !== undefined

export interface CopyRules {
  /** Status 404 is a value like any other. */
  readonly mayBeAbsent?: boolean
  /** A datacenter that the servers do not know is a failure, and never proves the data absent. */
  readonly needsDatacenter?: boolean
}

/** A server that has just started knows no other datacenter until it has joined them again. */
const rejoinMs = 60_000

export class Copy<T> {
  outcome: Outcome<T> = { is: 'unknown', last: undefined, error: undefined }
  /** The index of the last accepted reply; 0 if it had none. */
  index = 0
  readonly #rules: CopyRules
  /** Since when servers have reported that they do not know the datacenter. */
  #unlistedSinceMs: number | undefined

  constructor(rules: CopyRules = {}) {
    this.#rules = rules
  }

  /** Takes a reply without a usable value, and returns its error. Undefined if the caller must decode and `accept` it. */
  reject(reply: ApiReply, nowMs: number): Error | undefined {
    if (isBehind(reply, this.index))
      return this.fail(new Error('the server has no leader, and its data is older'))
    if (reply.status === 200 || (reply.status === 404 && this.#rules.mayBeAbsent)) return undefined
    const error = new ReplyError(reply)
    const is = this.#meaningOf(error, reply, nowMs)
    if (is === 'unknown') return this.fail(error)
    this.outcome = { is, error }
    this.index = indexIn(reply) || this.index
    return error
  }

  accept(value: T, reply: ApiReply, nowMs: number): void {
    const ageMs = Number(reply.headers['X-Consul-Lastcontact']) || 0
    this.outcome = { is: 'known', value, confirmedAtMs: nowMs - ageMs, isPartial: isPartial(reply) }
    this.index = indexIn(reply)
    this.#unlistedSinceMs = undefined
  }

  /** Records a failure. The last value stays available. */
  fail(error: Error): Error {
    this.outcome = { is: 'unknown', last: lastKnown(this.outcome), error }
    return error
  }

  #meaningOf(error: ReplyError, reply: ApiReply, nowMs: number): Refused['is'] | 'unknown' {
    // Otherwise the instances of the last peering would outlive it as a last value.
    if (error.status === 404 || error.code === 'peering.none') return 'absent'
    // A server without a leader may not have heard of the token yet.
    if (error.status === 403) return error.isUnknownToken && isUnconfirmed(reply) ? 'unknown' : 'denied'
    if (error.code !== 'dc.unknown' || this.#rules.needsDatacenter) return 'unknown'
    this.#unlistedSinceMs ??= nowMs
    return lastKnown(this.outcome) && nowMs - this.#unlistedSinceMs < rejoinMs ? 'unknown' : 'absent'
  }
}
