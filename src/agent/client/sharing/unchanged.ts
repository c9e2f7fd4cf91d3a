/** How a client agent identifies the body that it has cached, and how a server reports that the body is unchanged. */
import { hash } from 'node:crypto'
import type { ApiReply } from '../../../ports/request.ts'
import type { Layer } from '../../../ports/route.ts'

/** Holds the digest of a body. External clients cannot set it. */
export const digestHeader = 'x-proconsul-digest'

/** Means status 200 with the body that the request's digest identified. The headers are those of the new response. */
export const unchangedStatus = 304

/** A server sends the same buffer to all readers of a response, so it hashes each response once. */
const digests = new WeakMap<Buffer, string>()
const noBody = Buffer.alloc(0)

export function digestOf(body: Buffer): string {
  return digests.getOrInsertComputed(body, () => `${body.length}:${hash('sha256', body, 'base64')}`)
}

/** The server's layer. It only sees finished replies, so it cannot skip a barrier or a permission check. */
export const omitUnchanged: Layer = (next) => (request) => {
  const digest = request.headers[digestHeader]
  return digest === undefined ? next(request) : next(request).then((reply) => withoutBody(reply, digest))
}

function withoutBody(reply: ApiReply, digest: string): ApiReply {
  const { status, headers, body, stream } = reply
  // Most changes alter the length, and then need no hash.
  const isSame =
    status === 200 && !stream && parseInt(digest, 10) === body.length && digestOf(body) === digest
  return isSame ? { status: unchangedStatus, headers, body: noBody } : reply
}
