/** Ends blocking queries and streams when their namespace is deleted. No change would ever wake them. */
import { Cancellation } from '../../base/cancellation.ts'
import { failure } from '../../base/failure.ts'
import { stopAll } from '../../base/stop.ts'
import { isBlocking } from '../../ports/blocking-query.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'

/** If `lifetime` is cancelled afterwards, the caller must discard the reply to a read. */
export function untilDeleted(
  lifetime: Cancellation,
  handler: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  const { isWrite, isEndless, isReopened } = request.route
  const mayWait = !isWrite && (isEndless || isReopened || isBlocking(request))
  return mayWait ? interruptibly(lifetime, handler, request) : handler(request)
}

async function interruptibly(
  lifetime: Cancellation,
  handler: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  const cancellation = new Cancellation()
  const release = stopAll(
    [lifetime, request.cancellation].map((each) => each.onCancel(() => cancellation.cancel())),
  )
  cancellation.onCancel(release)
  async function* failing(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    try {
      yield* stream
    } finally {
      cancellation.cancel()
    }
    if (lifetime.cancelled) throw failure('namespace.unknown', { name: request.namespace ?? '' })
  }
  const reply = await handler({ ...request, cancellation })
  if (reply.stream) return { ...reply, stream: failing(reply.stream) }
  release()
  return reply
}
