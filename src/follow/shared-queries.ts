import { Cancellation } from '../base/cancellation.ts'
import type { ApiHandler, ApiReply, ApiRequest } from '../ports/request.ts'

interface SharedQuery {
  readonly reply: Promise<ApiReply>
  readonly cancellation: Cancellation
  callers: number
}

/**
 * Coalesces identical pending requests with equal headers, and therefore equal tokens. The last caller that cancels also cancels the
 * query. Use it only for blocking queries: any other read must start after its caller's request.
 */
export function shareQueries(handler: ApiHandler): ApiHandler {
  const queries = new Map<string, SharedQuery>()
  const end = (key: string, query: SharedQuery): void => {
    if (queries.get(key) === query) queries.delete(key)
  }
  const start = (key: string, request: ApiRequest): SharedQuery => {
    const cancellation = new Cancellation()
    const reply = handler({ ...request, cancellation }).finally(() => end(key, query))
    const query: SharedQuery = { reply, cancellation, callers: 0 }
    queries.set(key, query)
    return query
  }
  return (request) =>
    new Promise((resolve, reject) => {
      const key = JSON.stringify([request.path, request.query, request.headers])
      const query = queries.get(key) ?? start(key, request)
      query.callers++
      const forget = request.cancellation.onCancel(() => {
        resolve(cancelled)
        if (--query.callers > 0) return
        end(key, query)
        query.cancellation.cancel()
      })
      void query.reply.then(resolve, reject).finally(forget)
    })
}

const cancelled: ApiReply = { status: 499, headers: {}, body: Buffer.from('the request was cancelled') }
