/** Requests whose errors tell the agent that was asked. */
import { ApiClient, type ApiResponse } from '../../src/api/client/client.ts'
import type { BenchAgent } from '../clusters.ts'
import { httpsPort } from './cluster.ts'

/** The soak does not measure speed, and the machine may be busy. */
export const timeoutMs = 60_000

export class AgentError extends Error {
  readonly agent: BenchAgent

  constructor(agent: BenchAgent, cause: Error) {
    super(cause.message, { cause })
    this.agent = agent
  }
}

/** Rejects with an `AgentError`, also if `work` never ends. The signal tells it to give up. */
export async function using<T>(agent: BenchAgent, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const deadline = new AbortController()
  const late = Promise.withResolvers<never>()
  const timer = setTimeout(() => {
    late.reject(new Error(`no answer within ${timeoutMs / 1_000} s`))
    deadline.abort()
  }, timeoutMs)
  try {
    return await Promise.race([late.promise, work(deadline.signal)])
  } catch (error) {
    throw new AgentError(agent, error as Error)
  } finally {
    clearTimeout(timer)
  }
}

interface Request {
  readonly body?: string | object
  readonly token?: string
  readonly isSecure?: boolean
}

const secureClients = new Map<BenchAgent, ApiClient>()

function overHttps(agent: BenchAgent): ApiClient {
  const address = `https://${agent.host}:${httpsPort}`
  const api = secureClients.get(agent) ?? new ApiClient({ address, tls: { rejectUnauthorized: false } })
  secureClients.set(agent, api)
  return api
}

/** Throws unless the status is 200, or 404 for what may have gone. */
export function ask(agent: BenchAgent, line: string, request: Request = {}): Promise<ApiResponse> {
  const { body = '', token, isSecure } = request
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const mayBeGone = path.includes('/v1/kv/') || method === 'DELETE' || path.includes('deregister')
  return using(agent, async (signal) => {
    const reply = await (isSecure ? overHttps(agent) : agent.api).request(method, path, {
      query,
      body: typeof body === 'string' ? body : JSON.stringify(body),
      headers: token ? { 'X-Consul-Token': token } : {},
      signal,
    })
    if (reply.status === 200 || (reply.status === 404 && mayBeGone)) return reply
    throw new Error(`${method} ${path}: ${reply.status} ${reply.body.toString()}`)
  })
}

export async function askJson<T>(agent: BenchAgent, line: string, request?: Request): Promise<T> {
  return JSON.parse(String((await ask(agent, line, request)).body)) as T
}
