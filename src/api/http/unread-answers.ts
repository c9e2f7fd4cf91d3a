/** Bounds the memory of large answers that clients have not read yet. */
import { getHeapStatistics } from 'node:v8'
import { failure, type RegistryError } from '../../base/failure.ts'
import { formatBytes, MiB } from '../../base/syntax/bytes.ts'
import { processLocal } from '../../base/system/process-local.ts'
import type { Exchange } from './exchange.ts'

export const countedBytesMin: number = MiB

export class UnreadAnswers {
  readonly #bytesMax: number
  /** A body counts once, however many responses it has. */
  readonly #byBody = new Map<Buffer, number>()
  readonly #byClient = new Map<string, number>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /**
   * Counts the body until it has left, or returns the refusal. A client without unread answers is never refused, so slow
   * ones cannot lock it out.
   */
  hold(exchange: Pick<Exchange, 'caller' | 'onClose'>, body: Buffer): RegistryError | undefined {
    const client = exchange.caller.remoteAddress ?? ''
    if (!this.#byBody.has(body) && this.#bytes + body.length > this.#bytesMax && this.#byClient.has(client)) {
      const reason = `clients have not yet read ${formatBytes(this.#bytes)} of large answers, some of them at this address`
      return failure('api.busy', { reason })
    }
    if (count(this.#byBody, body, 1) === 1) this.#bytes += body.length
    count(this.#byClient, client, 1)
    let isHeld = true
    exchange.onClose(() => {
      if (!isHeld) return
      isHeld = false
      if (count(this.#byBody, body, -1) === 0) this.#bytes -= body.length
      count(this.#byClient, client, -1)
    })
    return undefined
  }
}

function count<Key>(counts: Map<Key, number>, key: Key, change: number): number {
  const next = (counts.get(key) ?? 0) + change
  if (next === 0) counts.delete(key)
  else counts.set(key, next)
  return next
}

/** Of this thread. */
export const unreadAnswers = processLocal(
  () => new UnreadAnswers(Math.max(64 * MiB, getHeapStatistics().heap_size_limit / 8)),
)
