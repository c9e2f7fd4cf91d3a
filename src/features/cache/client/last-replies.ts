/** The last reply to each read that no entry can answer, such as a prepared query. It only serves while servers fail. */
import type { ApiReply } from '../../../ports/request.ts'
import type { Sent } from './own/shown.ts'

const countMax = 1_024

export interface LastReply {
  readonly reply: ApiReply
  readonly askedAtMs: number
  readonly receivedAtMs: number
  /** A list of instances as rows, once the agent has had to correct its own. */
  sent?: Sent
}

export class LastReplies {
  bytes = 0
  readonly #bytesMax: () => number
  /** The one that was least recently renewed comes first. */
  readonly #replies = new Map<string, LastReply>()

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax
  }

  get(key: string): LastReply | undefined {
    return this.#replies.get(key)
  }

  set(key: string, last: LastReply): void {
    this.delete(key)
    if (sizeOf(key, last) > this.#bytesMax() / 4) return
    this.#replies.set(key, last)
    this.bytes += sizeOf(key, last)
    for (const oldest of this.#replies.keys()) {
      if (this.bytes <= this.#bytesMax() && this.#replies.size <= countMax) return
      this.delete(oldest)
    }
  }

  delete(key: string): void {
    const last = this.#replies.get(key)
    if (last && this.#replies.delete(key)) this.bytes -= sizeOf(key, last)
  }
}

const sizeOf = (key: string, { reply }: LastReply): number => key.length + reply.body.length
