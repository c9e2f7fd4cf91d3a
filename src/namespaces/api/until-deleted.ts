/** Ends blocking queries and streams when their namespace is deleted. No change would ever wake them. */
import { Cancellation } from '../../base/cancellation.ts'
import { failure } from '../../base/failure.ts'
import { stopAll } from '../../base/stop.ts'
import { observeEnd, type StreamEnd } from '../../base/stream-end.ts'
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
  const onEnd = (end: StreamEnd): void => {
    cancellation.cancel()
    if (end === 'complete' && lifetime.cancelled)
      throw failure('namespace.unknown', { name: request.namespace })
  }
  const reply = await handler({ ...request, cancellation })
  if (reply.stream) return { ...reply, stream: observeEnd(reply.stream, onEnd) }
  release()
  return reply
}
