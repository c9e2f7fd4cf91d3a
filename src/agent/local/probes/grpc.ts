import type { IncomingHttpHeaders } from 'node:http2'
import { unescape } from 'node:querystring'
import type { CheckAction } from '../../../ports/local-services.ts'
import { http2Probe, timedOut } from './http2.ts'
import type { Probe, ProbeResult } from './probe.ts'

/** Status codes of gRPC, in the order of their numbers. */
const codes = (
  'OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ' +
  'ResourceExhausted FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss ' +
  'Unauthenticated'
).split(' ')
const request = {
  ':method': 'POST',
  ':path': '/grpc.health.v1.Health/Check',
  'content-type': 'application/grpc',
  'user-agent': 'Consul Health Check',
  te: 'trailers',
}

/**
 * Passing if the standard health service returns `SERVING`, for the whole server or for the named service. One call
 * is one HTTP/2 request; a client library would keep connections open and retry on its own.
 */
export function grpcProbe({ address, tls, guard }: Extract<CheckAction, { kind: 'grpc' }>): Probe {
  const [, server = '', service = ''] = /^([^/]*)\/?(.*)$/s.exec(address) ?? []
  // Like Go's client, because a proxy in front of the service routes by this name.
  const authority = tls && /^[\w.-]+$/.test(tls.serverName) && { ':authority': tls.serverName }
  return http2Probe({
    address: server,
    tls,
    guard,
    talk(session, conclude) {
      const call = session.request({ ...request, ...authority })
      const answer: Answer = { headers: {}, body: [] }
      call.on('response', (headers) => Object.assign(answer.headers, headers))
      call.on('trailers', (headers) => Object.assign(answer.headers, headers))
      call.on('data', (chunk: Buffer) => {
        // The response has 7 bytes.
        if (answer.body.length < 7) answer.body.push(chunk)
      })
      call.on('end', () => conclude(resultOf(answer, address)))
      // The session reports the error that ended the call.
      call.on('error', () => session.destroy())
      call.end(framed(service))
    },
    failed: (reason) =>
      reason === timedOut
        ? rpcError('DeadlineExceeded', 'context deadline exceeded')
        : rpcError('Unavailable', reason),
  })
}

interface Answer {
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer[]
}

function resultOf({ headers, body }: Answer, address: string): ProbeResult {
  const { ':status': httpStatus, 'grpc-status': code, 'grpc-message': message = '' } = headers
  if (code !== '0') {
    const name = codes[Number(code ?? 2)] ?? 'Unknown'
    const why = code === undefined ? `the server returned HTTP status ${httpStatus}` : String(message)
    return { status: 'critical', output: rpcError(name, unescape(why)) }
  }
  // After the 5-byte frame header follows a HealthCheckResponse: field 1 is the status, and 1 is `SERVING`.
  const [field, health] = Buffer.concat(body).subarray(5)
  return field === 0x08 && health === 1
    ? { status: 'passing', output: `gRPC check ${address}: success` }
    : { status: 'critical', output: `gRPC application didn't report service healthy` }
}

/** A framed `HealthCheckRequest`. Field 1 is the name of the service. */
function framed(service: string): Buffer {
  const name = Buffer.from(service)
  const length = name.length < 128 ? [name.length] : [(name.length & 127) | 128, name.length >> 7]
  const message = name.length === 0 ? name : Buffer.concat([Buffer.of(0x0a, ...length), name])
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

function rpcError(code: string, why: string): string {
  return `rpc error: code = ${code} desc = ${why}`
}
