/** Requests to the APIs of cloud providers. */
import { once } from 'node:events'
import * as http from 'node:http'
import * as https from 'node:https'
import { proxyOf } from '../../base/net/proxy.ts'
import type { Trust } from '../../base/net/trust.ts'
import { agentThrough } from '../proxy-agent.ts'

export interface CloudRequest {
  readonly url: string
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
  readonly tls?: Trust & Pick<https.AgentOptions, 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>
  /** For metadata services, which only answer the host itself. */
  readonly isDirect?: boolean
}

export interface CloudReply {
  readonly status: number
  readonly text: string
}

/** What providers may use. Tests replace it, so that no request can leave them. */
export interface CloudWorld {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly home: string
  /** The folder that Kubernetes adds to every pod. */
  readonly podFolder: string
  ask(request: CloudRequest): Promise<CloudReply>
}

const timeoutMs = 10_000
/** A page of a thousand instances has a few megabytes. */
const bytesMax = 64 * 1_048_576

/** Does not follow redirects, so credentials only reach the configured server. */
export async function askCloud(
  request: CloudRequest,
  environment: CloudWorld['environment'],
): Promise<CloudReply> {
  const { url, method = 'GET', headers = {}, body, tls = {}, isDirect } = request
  const target = new URL(url)
  const outgoing = (target.protocol === 'https:' ? https : http).request(target, {
    method,
    headers: { 'User-Agent': 'proconsul', ...headers },
    agent: agentThrough(isDirect ? undefined : proxyOf(target, environment), target.protocol, tls),
    signal: AbortSignal.timeout(timeoutMs),
  })
  outgoing.end(body)
  try {
    const [response] = (await once(outgoing, 'response')) as [http.IncomingMessage]
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length
      if (bytes > bytesMax) throw new Error(`more than ${bytesMax} bytes`)
      chunks.push(chunk)
    }
    return { status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() }
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException
    throw new Error(`no answer from ${target.origin}: ${message || code}`, { cause: error })
  }
}

/** Returns the text of a successful response. Otherwise throws an error with the provider's explanation. */
export async function textFrom(world: CloudWorld, request: CloudRequest): Promise<string> {
  const { status, text } = await world.ask(request)
  if (status >= 200 && status < 300) return text
  const { origin, pathname } = new URL(request.url)
  throw new Error(`${origin}${pathname} answered with status ${status}${explanationIn(text)}`)
}

export async function jsonFrom<T>(world: CloudWorld, request: CloudRequest): Promise<T> {
  const text = await textFrom(world, request)
  try {
    return JSON.parse(text) as T
  } catch {
    throw new Error(`${new URL(request.url).origin} did not answer with JSON`)
  }
}

/** Providers have the code and the message in different places, but always with such names. */
function explanationIn(text: string): string {
  const find = (names: string): string | undefined =>
    new RegExp(`(?:<(?:${names})>|"(?:${names})"\\s*:\\s*")([^<"]+)`, 'i').exec(text)?.[1]
  const parts = [find('code|__type|reason|error'), find('message|error_description')]
  const known = parts.filter((part) => part !== undefined)
  return known.length > 0 ? `: ${known.join(': ')}` : ''
}
