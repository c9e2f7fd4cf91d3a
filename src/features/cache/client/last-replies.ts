/** The last reply to each read that no entry can serve, such as a prepared query. It is only used while servers are failing. */
import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Copy } from '../../../follow/copy.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Sent } from './own/shown.ts'

const countMax = 1_024

export interface LastReply {
  /** Decides whether a later reply replaces it. */
  readonly copy: Copy<undefined>
  readonly reply: ApiReply
  readonly askedAtMs: number
  readonly receivedAtMs: number
  /** A list of instances as rows, once the agent has had to correct its own. */
  sent?: Sent
}

export class LastReplies extends BoundedMap<string, LastReply> {
  readonly #bytesMax: () => number

  constructor(bytesMax: () => number) {
    super({ countMax, memory: { bytesOf, bytesMax } })
    this.#bytesMax = bytesMax
  }

  /** One reply must not displace most others. */
  override set(key: string, last: LastReply): this {
    if (bytesOf(key, last) <= this.#bytesMax() / 4) return super.set(key, last)
    this.delete(key)
    return this
  }
}

const bytesOf = (key: string, { reply }: LastReply): number => key.length + reply.body.length
