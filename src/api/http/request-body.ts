import { type ApiReply, type BodyStream, hadNoEffect } from '../../ports/request.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import { Body } from '../../net/body.ts'
import { smallBodyBytesMax } from '../../system/held-requests.ts'
import { MemoryPool } from '../../system/memory.ts'
import { RepeatableBody, keptBytesMax } from '../../ports/repeatable-body.ts'
import type { RouteFacts } from '../../ports/route.ts'
import { errorReply } from '../replies.ts'
import type { Exchange } from './exchange.ts'

const noBody = Buffer.alloc(0)

export interface BodyLimits {
  readonly bodyBytesMax: number
  /** `limits.http_max_request_body_size`, for routes without a limit of their own. */
  readonly ordinaryBodyBytesMax?: number | undefined
}

/** Reads the request bodies of one listener. */
export class BodyReader {
  readonly #limits: BodyLimits
  readonly #arriving = new MemoryPool('incoming')

  constructor(limits: BodyLimits) {
    this.#limits = limits
  }

  /**
   * Returns an error if the body is too large. The rest is read and discarded, so that the client receives the reason.
   */
  read(exchange: Exchange, { hasOwnBodyLimit }: RouteFacts): Promise<Buffer | ApiReply> | Buffer {
    if (!exchange.hasBody) return noBody
    const { body: incoming, headers } = exchange
    const { bodyBytesMax: largest, ordinaryBodyBytesMax = largest } = this.#limits
    const isLowered = !hasOwnBodyLimit && ordinaryBodyBytesMax < largest
    const bodyBytesMax = isLowered ? ordinaryBodyBytesMax : largest
    const arrived = exchange.watchBody()
    return new Promise((resolve) => {
      const body = new Body(bodyBytesMax, this.#arriving)
      const refuse = (error: RegistryError): void => {
        incoming.off('data', take).off('end', end).resume()
        body.drop()
        resolve(errorReply(error))
      }
      const take = (chunk: Buffer): void => {
        const refusal = body.add(chunk)
          ? this.#arriving.refusal(0, body.bytes <= (exchange.extraBytes || smallBodyBytesMax))
          : tooLarge(bodyBytesMax, isLowered)
        if (refusal) refuse(refusal)
      }
      const end = (): void => (exchange.isBodyComplete ? resolve(body.join()) : body.drop())
      incoming.on('data', take).on('end', end).on('end', arrived)
      // Also for an interrupted body, which makes the request invalid and needs no response.
      incoming.on('close', () => body.drop())
      if (Number(headers['content-length']) > bodyBytesMax) refuse(tooLarge(bodyBytesMax, isLowered))
    })
  }
}

function tooLarge(bytesMax: number, isLowered: boolean): RegistryError {
  const remedy = isLowered ? ' Raise limits.http_max_request_body_size to allow more.' : ''
  return failure('api.too-large', { reason: `Request body too large, max size: ${bytesMax} bytes.${remedy}` })
}

/** Limits the time without progress, not the total time, which would interrupt long files. */
export function incomingFile(exchange: Exchange): BodyStream {
  const { body } = exchange
  if (!body.readableEnded) body.once('end', exchange.watchBody())
  async function* chunks(): AsyncGenerator<Buffer> {
    // The connection stays open for the response after the body was read partially.
    yield* body.iterator({ destroyOnReturn: false })
    if (!exchange.isBodyComplete) throw new Error('aborted')
  }
  return new RepeatableBody(chunks(), keptBytesMax)
}

/** The client still has the whole file, so it can retry where this agent cannot. */
export function repliedTo(file: BodyStream, reply: ApiReply): ApiReply {
  if (!file.isSpent || !hadNoEffect(reply)) return reply
  return errorReply(failure('raft.restore-interrupted', { limit: keptBytesMax / 1_048_576 }))
}
