/** The HTTP client of a run. It can send from the address of a host, and returns every status. */
import { Agent, request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { Agent as TlsAgent, request as tlsRequest } from 'node:https'
import { text } from 'node:stream/consumers'

export const managementToken = '5c1e0d6a-0000-4000-8000-000000000001'

export interface Sending {
  readonly body?: unknown
  readonly token?: string | undefined
  readonly headers?: Readonly<Record<string, string>>
  /** The address of the caller. */
  readonly from?: string | undefined
  readonly signal?: AbortSignal
  /** Sent as the prefix of the path. */
  readonly namespace?: string | undefined
}

export interface Reply {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

const reads = new Agent({ keepAlive: true })
/** By host. */
const tlsReads = new Map<string, TlsAgent>()

export function readOverTls(host: string, ca: string): void {
  tlsReads.set(host, new TlsAgent({ keepAlive: true, ca }))
}

/** `line` is a method and a target, such as `GET /v1/kv/a`. */
export function open(host: string, line: string, sending: Sending = {}): Promise<IncomingMessage> {
  const { body, token = managementToken, from, signal = AbortSignal.timeout(90_000) } = sending
  const [method, target] = line.split(' ')
  const path = sending.namespace ? `/ns/${sending.namespace}${target}` : target
  const headers = { 'x-consul-token': token, ...sending.headers }
  // A write gets a new connection: on a kept one, it could meet an agent that has just restarted.
  const agent = method === 'GET' && (tlsReads.get(host) ?? reads)
  const isTls = agent instanceof TlsAgent
  const begin: typeof request = isTls ? tlsRequest : request
  return new Promise((resolve, reject) => {
    begin(
      { host, port: isTls ? 8501 : 8500, method, path, headers, agent, localAddress: from, signal },
      resolve,
    )
      .on('error', reject)
      .end(typeof body === 'object' && !Buffer.isBuffer(body) ? JSON.stringify(body) : body)
  })
}

export async function send(host: string, line: string, sending?: Sending): Promise<Reply> {
  const response = await open(host, line, sending)
  return { status: response.statusCode ?? 0, headers: response.headers, text: await text(response) }
}

/** The parsed body. Throws unless the status is 200. */
export async function json<T>(host: string, line: string, sending?: Sending): Promise<T> {
  const reply = await send(host, line, sending)
  if (reply.status !== 200) throw new Error(`${line} at ${host}: ${reply.status} ${reply.text}`)
  return JSON.parse(reply.text || 'null') as T
}
