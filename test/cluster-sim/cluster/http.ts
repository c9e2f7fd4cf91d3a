/** The HTTP client of the programs on a host. */
import { request, type Agent, type IncomingHttpHeaders } from 'node:http'

export interface Sending {
  readonly body?: string | object
  readonly token?: string
  readonly headers?: Readonly<Record<string, string>>
  /** `Infinity` waits for as long as the connection lasts. */
  readonly timeoutMs?: number
}

export interface Reply {
  /** 0 without an answer; then `body` has the reason. */
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** `line` is a method and a target, such as `GET /v1/kv/a`. Never rejects. */
export function send(agent: Agent, address: string, line: string, sending: Sending): Promise<Reply> {
  const { body, token, timeoutMs = 15_000 } = sending
  const [method, path] = line.split(' ')
  const headers = { ...(token && { 'x-consul-token': token }), ...sending.headers }
  return new Promise((resolve) => {
    const end = (reply: Reply): void => {
      clearTimeout(timer)
      resolve(reply)
    }
    const fail = ({ message }: Error): void => end({ status: 0, headers: {}, body: Buffer.from(message) })
    const call = request(
      { agent, host: address, localAddress: address, port: 8500, method, path, headers },
      (answer) => {
        const chunks: Buffer[] = []
        answer.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', fail)
        answer.on('end', () =>
          end({ status: answer.statusCode ?? 0, headers: answer.headers, body: Buffer.concat(chunks) }),
        )
      },
    )
    const timer =
      timeoutMs < Infinity ? setTimeout(() => call.destroy(new Error('timeout')), timeoutMs) : undefined
    call
      .on('error', fail)
      .end(typeof body === 'object' && !Buffer.isBuffer(body) ? JSON.stringify(body) : body)
  })
}

export const jsonOf = <T>({ body }: Reply): T => JSON.parse(body.toString() || 'null') as T

/** The status is 500, as in Consul, but this is a regular answer. */
export const namesEndedSession = ({ body }: Reply): boolean => body.includes('invalid session')

/** Programs have a valid token and stay below all limits, so 403 and 429 are failures too. */
export const isFailure = (reply: Reply): boolean =>
  ![200, 404, 409].includes(reply.status) && !namesEndedSession(reply)

/** The manual promises that such a request has changed nothing, and never will. */
export const hadNoEffect = ({ status, headers, body }: Reply): boolean =>
  headers['x-proconsul-error'] === 'raft.no-leader' ||
  status === 403 ||
  (status === 0 && /ECONNREFUSED|the host is off/.test(body.toString()))

export const describeReply = ({ status, body }: Reply): string =>
  `${status} ${body.toString().trim().slice(0, 200)}`
