/** Logs each request in Consul's format. */
import type { Repeat } from '../../ports/lease.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { formatAddress } from '../../base/address.ts'
import { codeOf } from '../../base/error-code.ts'
import type { Clock } from '../../base/clock.ts'
import { formatDurationMs } from '../../base/duration.ts'
import type { Logger } from '../../base/logger.ts'
import { loggableUrl } from '../loggable-url.ts'

/** Wraps a handler. Does nothing unless these log lines are enabled. */
export function logged(
  handler: ClassifiedHandler,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
): ClassifiedHandler {
  const own = log.child({ area: 'http' })
  const answer = async (request: ClassifiedRequest): Promise<ApiReply> => {
    const beganMs = clock.nowMs()
    // After a disconnect, the client's address would no longer be available.
    const from = addressOf(request)
    const reply = await handler(request)
    const fields = { method: request.method, url: loggableUrl(request, reply.status), from }
    const code = codeOf(reply)
    const logRequest = (): void => {
      const latency = formatDurationMs(clock.nowMs() - beganMs)
      own.debug('Request finished', { ...fields, latency, ...(code !== undefined && { code }) })
    }
    if (reply.stream) return { ...reply, stream: withEnd(reply.stream, logRequest) }
    logRequest()
    return reply
  }
  const logRepeat = (request: ClassifiedRequest, repeat: Repeat): void => {
    if (!own.isDebugEnabled) return
    const [url, latency] = [loggableUrl(request, repeat.status), formatDurationMs(repeat.tookMs)]
    own.debug('Request finished', { method: request.method, url, from: addressOf(repeat), latency })
  }
  return (request) => {
    request.lease?.onRepeat((repeat) => logRepeat(request, repeat))
    return own.isDebugEnabled ? answer(request) : handler(request)
  }
}

export function addressOf({ caller }: Pick<ApiRequest, 'caller'>): string {
  const { remoteAddress: host, remotePort: port = 0 } = caller ?? {}
  return host ? formatAddress({ host: host.replace(/^::ffff:/, ''), port }) : 'unix'
}

async function* withEnd(stream: AsyncIterable<Buffer>, end: () => void): AsyncGenerator<Buffer> {
  try {
    yield* stream
  } finally {
    end()
  }
}
