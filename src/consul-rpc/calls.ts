/** Handles the calls on one stream sequentially, as Consul servers do. */
import { Malformed } from '../formats/msgpack/malformed.ts'
import { Cancellation } from '../base/cancellation.ts'
import {
  encodeValues,
  fieldsOf,
  kindAndFieldsOf,
  numberOf,
  textOf,
  type Fields,
  type Value,
} from '../formats/msgpack/value.ts'
import type { TurnQueue } from '../base/steps.ts'
import { holdRequest, parsedBytesOf } from '../system/held-requests.ts'
import type { MemoryPool } from '../system/memory.ts'
import { countedBytesMin } from '../system/unread-answers.ts'
import type { Peer } from '../ports/request.ts'
import { ValueReader } from './value-reader.ts'
import type { ConsulLimits } from './limits.ts'
import type { Stream, StreamUser } from './yamux/stream.ts'

export interface Call {
  readonly method: string
  readonly sequence: number
  readonly args: Fields
  readonly peer?: Peer
}

export function callOf([head, args]: readonly Value[]): Call {
  const { ServiceMethod, Seq } = fieldsOf(head)
  return { method: textOf(ServiceMethod), sequence: numberOf(Seq), args: kindAndFieldsOf(args) }
}

export interface Outcome {
  /** Empty if the call succeeded. */
  readonly error?: string
  readonly result?: unknown
}

/** Never rejects. */
export type Answer = (call: Call, cancellation: Cancellation) => Promise<Outcome>

interface CallParts {
  readonly answer: Answer
  readonly limits: ConsulLimits
  /** Shared by all connections. */
  readonly arriving: MemoryPool
  readonly turns: TurnQueue
  readonly refuse: (reason: string) => void
}

/** This error text makes agents try another server. */
const tooMuch = 'rate limit exceeded, try again later or against a different server'

export class Calls implements StreamUser {
  readonly #stream: Stream
  readonly #parts: CallParts
  /** The head of a call, and its arguments. */
  readonly #reader = new ValueReader(2)
  readonly #cancellation = new Cancellation()
  #isAnswering = false
  /** Bytes that arrived during a call. Until it is answered, the caller may only send as much as its window allows. */
  #held = 0
  #timer: NodeJS.Timeout | undefined

  constructor(stream: Stream, parts: CallParts) {
    this.#stream = stream
    this.#parts = parts
  }

  data(bytes: Buffer): void {
    this.#reader.add(bytes)
    this.#parts.arriving.add(bytes.length)
    if (this.#isAnswering) {
      this.#held += bytes.length
      this.#checkArriving()
    } else {
      this.#stream.consumed(bytes.length)
      this.#advance()
    }
  }

  end(): void {
    clearTimeout(this.#timer)
    this.#parts.arriving.add(-this.#reader.rest.length)
    this.#cancellation.cancel()
  }

  #advance(): void {
    const before = this.#reader.rest.length
    try {
      const values = this.#reader.next()
      const bytes = before - this.#reader.rest.length
      this.#parts.arriving.add(-bytes)
      if (values) void this.#answer(callOf(values), bytes)
      else this.#checkLimits()
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.#refuse(`it sent a call that is not msgpack: ${error.message}`)
    }
  }

  #checkLimits(): void {
    const { callBytesMax, callMs } = this.#parts.limits
    if (this.#reader.rest.length > callBytesMax)
      this.#refuse(`it sent a call of more than ${callBytesMax} bytes`)
    else if (this.#reader.rest.length > 0 && this.#checkArriving()) {
      const refuse = (): void => this.#refuse(`it did not complete a call within ${callMs / 1_000} s`)
      this.#timer ??= setTimeout(refuse, callMs).unref()
    }
  }

  /** Returns false if the stream was closed. */
  #checkArriving(): boolean {
    const refusal = this.#parts.arriving.refusal()
    if (refusal) this.#refuse(refusal.message)
    return !refusal
  }

  async #answer(call: Call, bytes: number): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#isAnswering = true
    // A blocking query keeps its arguments for minutes.
    const held = numberOf(call.args['MinQueryIndex']) > 0 ? holdRequest(parsedBytesOf(bytes)) : undefined
    const outcome =
      held instanceof Error
        ? { error: `${tooMuch}: ${held.message}` }
        : await this.#parts.answer(call, this.#cancellation).finally(held)
    if (this.#cancellation.cancelled) return
    this.#reply(call, outcome)
    void this.#continue()
  }

  /** Agents read a reply before their next call. Other callers can neither pile up replies nor keep the server busy. */
  async #continue(): Promise<void> {
    const unsent = this.#stream.untilSent()
    if (unsent) await unsent
    if (this.#reader.rest.length > 0) await this.#parts.turns.wait()
    if (this.#cancellation.cancelled) return
    this.#isAnswering = false
    this.#stream.consumed(this.#held)
    this.#held = 0
    this.#advance()
  }

  #reply({ method, sequence }: Call, { error = '', result }: Outcome): void {
    const head = { Error: error, Seq: sequence, ServiceMethod: method }
    const bytes = encodeValues(head, error === '' ? result : {})
    const refusal = this.#stream.backlog.refusal(bytes.length, bytes.length < countedBytesMin)
    if (!refusal) return this.#stream.write(bytes)
    this.#stream.write(encodeValues({ ...head, Error: `${tooMuch}: ${refusal.message}` }, {}))
  }

  #refuse(reason: string): void {
    this.#parts.refuse(reason)
    this.#stream.reset()
  }
}
