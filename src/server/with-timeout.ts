import { Cancellation } from '../base/cancellation.ts'
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import { type ApiHandler, type ApiReply, replyOf } from '../ports/request.ts'
import type { ClassifiedRequest } from '../ports/route.ts'
import { isLongRunning } from '../ports/blocking-query.ts'

/** Limits how long a server that is reachable but unresponsive can hold a request (`rpc_client_timeout`). */
export async function withTimeout(
  ask: ApiHandler,
  request: ClassifiedRequest,
  { clock, limitMs }: { readonly clock: Clock; readonly limitMs: number },
): Promise<ApiReply> {
  if (isLongRunning(request)) return ask(request)
  const cancellation = new Cancellation()
  const forget = request.cancellation.onCancel(() => cancellation.cancel())
  let isLate = false
  let isStream = false
  const stop = clock.after(limitMs, () => {
    isLate = true
    cancellation.cancel()
  })
  try {
    const reply = await ask({ ...request, cancellation })
    isStream = reply.stream !== undefined
    return isLate ? replyOf(failure('link.timeout', { seconds: limitMs / 1_000 })) : reply
  } finally {
    stop()
    // A stream continues until its caller disconnects.
    if (!isStream) forget()
  }
}
