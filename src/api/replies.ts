import { warningsHeaders } from '../domain/warnings-header.ts'
import { unknownLength, type ApiReply, type ApiRequest } from '../ports/request.ts'
import { codeHeader } from '../base/error-code.ts'
import { failure, type RegistryError } from '../base/failure.ts'
import { type Encoded, wholeOf } from '../consul-json/encode.ts'

type Headers = ApiReply['headers']

const jsonType = { 'Content-Type': 'application/json' }
const textType = { 'Content-Type': 'text/plain; charset=utf-8' }

/** Status 200 without a body, the response of most writes to the agent's own API. */
export const emptyReply: ApiReply = { status: 200, headers: {}, body: Buffer.alloc(0) }

const yes = Buffer.from('true')
const no = Buffer.from('false')

/** The response of a write whose log entry is `appliedIndex`. */
export function doneReply(done: boolean, appliedIndex: number): ApiReply {
  return { status: 200, headers: jsonType, body: done ? yes : no, appliedIndex }
}

export function jsonReply(value: unknown, status = 200, headers: Headers = {}): ApiReply {
  return { status, headers: { ...jsonType, ...headers }, body: Buffer.from(JSON.stringify(value)) }
}

/**
 * JSON that may be very long. HTTP clients receive it in chunks, even through other agents, so that it is never fully in memory. Agents
 * that read it themselves need all of it.
 */
export async function encodedReply(
  { caller }: Pick<ApiRequest, 'caller'>,
  encoded: Encoded,
  headers: Headers,
): Promise<ApiReply> {
  const head = { ...headers, ...jsonType }
  if (Buffer.isBuffer(encoded) || !caller) return { status: 200, headers: head, body: await wholeOf(encoded) }
  return { status: 200, headers: { ...head, ...unknownLength }, body: emptyReply.body, stream: encoded }
}

export function textReply(status: number, text: string, headers: Headers = {}): ApiReply {
  return { status, headers: { ...textType, ...headers }, body: Buffer.from(text) }
}

/** The error message, with its code in a header. */
export function errorReply(error: RegistryError, headers: Headers = {}): ApiReply {
  return textReply(error.status, error.message, { ...codeHeader(error), ...headers })
}

export function notAllowed(method: string, allowed: readonly string[]): ApiReply {
  return errorReply(failure('api.wrong-method', { method }), { Allow: allowed.join(',') })
}

/** Status 307, because after a 301 many clients send a GET or no body, and mistake the response for the result of their write. */
export function movedReply(path: string, query: string): ApiReply {
  return { ...emptyReply, status: 307, headers: { Location: query === '' ? path : `${path}?${query}` } }
}

export function withWarnings(reply: ApiReply, warnings: readonly string[]): ApiReply {
  return { ...reply, headers: { ...reply.headers, ...warningsHeaders(warnings) } }
}
