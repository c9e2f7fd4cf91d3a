/** A client that waits for the response to its read. */
import type { Cancellation } from '../../../base/cancellation.ts'
import { failure } from '../../../base/failure.ts'
import { replyOf, type ApiReply } from '../../../ports/request.ts'
import type { ClassifiedHandler } from '../../../ports/route.ts'
import type { Read } from './read.ts'

/** Readers that share an upstream request. */
export interface Group {
  /** The reader has disconnected. */
  remove(reader: Reader): void
}

export class Reader {
  readonly read: Read
  group: Group | undefined
  readonly #resolve: (reply: ApiReply | Promise<ApiReply>) => void
  readonly #forget: () => void

  /** The request must not be cancelled yet. */
  constructor(read: Read, resolve: (reply: ApiReply | Promise<ApiReply>) => void) {
    this.read = read
    this.#resolve = resolve
    this.#forget = read.request.cancellation.onCancel(() => {
      this.group?.remove(this)
      resolve(replyOf(failure('api.cancelled')))
    })
  }

  answer(reply: ApiReply | Promise<ApiReply>): void {
    this.#forget()
    this.#resolve(reply)
  }
}

interface Answered {
  readonly reply: ApiReply
  /** Belongs to the upstream request. Cancelling it ends a streamed reply. */
  readonly cancellation: Cancellation
}

/** If the reply is a stream, the first reader gets it and the others send their own requests. Returns the number of requests saved. */
export function answerAll(
  readers: readonly Reader[],
  { reply, cancellation }: Answered,
  forward: ClassifiedHandler,
): number {
  if (!reply.stream) {
    for (const reader of readers) reader.answer(reply)
    return Math.max(0, readers.length - 1)
  }
  const [first, ...others] = readers
  if (first) first.read.request.cancellation.onCancel(() => cancellation.cancel())
  else cancellation.cancel()
  first?.answer(reply)
  for (const reader of others) reader.answer(forward({ ...reader.read.request, query: reader.read.query }))
  return 0
}
