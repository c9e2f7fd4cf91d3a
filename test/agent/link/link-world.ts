/** Links and their servers on a loopback address. All end with the test. */
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { onTestFinished } from 'vitest'
import { AgentLink, LinkLost, LinkService } from '../../../src/agent/link/index.ts'
import { linkLimits } from '../../../src/agent/link/limits.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { ApiHandler, ApiReply, ApiRequest } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { streamOptions } from '../../../src/rpc/outgoing-stream.ts'

const host = '127.0.11.3'

interface Running {
  readonly address: string
  readonly service: LinkService
  readonly kill: () => void
}

export async function serve(handler: ApiHandler, limits = linkLimits, port = 0): Promise<Running> {
  const server = new Server(streamOptions)
  const service = new LinkService(handler, 'dc1', limits)
  service.addTo(server)
  const insecure = ServerCredentials.createInsecure()
  const bound = await new Promise<number>((resolve, reject) => {
    server.bindAsync(`${host}:${port}`, insecure, (error, at) => (error ? reject(error) : resolve(at)))
  })
  const kill = () => server.forceShutdown()
  onTestFinished(kill)
  return { address: `${host}:${bound}`, service, kill }
}

export function newLink(limits = linkLimits, log = silentLogger): AgentLink {
  const link = new AgentLink({ log, datacenter: 'dc1', credentials: plainText }, limits)
  onTestFinished(() => link.close())
  return link
}

export function requestFor(path: string, more: Partial<ApiRequest> = {}): ApiRequest {
  const nothing = { namespace: 'default', query: '', headers: {}, body: Buffer.alloc(0) }
  return { method: 'GET', path, ...nothing, cancellation: new Cancellation(), ...more }
}

/** As callers do: what was never sent is sent again. A busy machine may be slow to connect. */
export async function ask(link: AgentLink, address: string, request: ApiRequest): Promise<ApiReply> {
  for (;;) {
    try {
      return await link.request(address, request)
    } catch (error) {
      if (!(error instanceof LinkLost && error.unsent)) throw error
    }
  }
}

export function reply(body: string | Buffer, more: Partial<ApiReply> = {}): ApiReply {
  return { status: 200, headers: {}, body: Buffer.from(body), ...more }
}

/** A handler that tells when a request came, and answers when told to. */
export function patient() {
  const arrivals: { request: ApiRequest; answer: (reply: ApiReply) => void }[] = []
  let arrived = () => {}
  const handler: ApiHandler = (request) =>
    new Promise((answer) => {
      arrivals.push({ request, answer })
      arrived()
    })
  const next = async () => {
    while (arrivals.length === 0) await new Promise<void>((resolve) => (arrived = resolve))
    return arrivals.shift() as (typeof arrivals)[number]
  }
  return { handler, next }
}
