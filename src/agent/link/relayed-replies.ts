/**
 * Long replies for HTTP clients of another agent are streamed, so that neither agent holds a copy for each
 * reader. An agent that reads a reply itself gets it whole.
 */
import type { ApiReply, ApiRequest, Caller } from '../../ports/request.ts'
import type { RouteFacts } from '../../ports/route.ts'

type Headers = ApiRequest['headers']

const relayedHeader = 'x-proconsul-relayed'
/** Shorter replies are sent whole, so that another server can be tried if this one fails meanwhile. */
const wholeBytesMax = 1_048_576
const remoteCaller: Caller = {}
const noBody = Buffer.alloc(0)

/**
 * Marks a request whose reply is only passed on to an HTTP client, its `caller`. A reply that names its
 * datacenter is the exception: the agent must read it whole to translate its addresses.
 */
export function withRelayMark({
  headers,
  caller,
  route,
}: ApiRequest & { readonly route?: RouteFacts }): Headers {
  return caller && !route?.datacenterInReply ? { ...headers, [relayedHeader]: '1' } : headers
}

/** Reverses `withRelayMark`. */
export function readRelayMark(received: Headers): Pick<ApiRequest, 'headers' | 'caller'> {
  if (received[relayedHeader] === undefined) return { headers: received }
  const { [relayedHeader]: _, ...headers } = received
  return { headers, caller: remoteCaller }
}

export function streamedIfLong(reply: ApiReply): ApiReply {
  const { headers, body } = reply
  if (body.length <= wholeBytesMax) return reply
  const stream = {
    async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
      yield body
    },
  }
  return { ...reply, headers: { ...headers, 'Content-Length': String(body.length) }, body: noBody, stream }
}
