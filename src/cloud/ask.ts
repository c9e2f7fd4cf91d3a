/** Requests to the APIs of cloud providers. */
import { homedir } from 'node:os'
import { type ClientTls, HttpClient } from '../net/http/client.ts'
import type { Proxy } from '../net/proxy.ts'

export interface CloudRequest {
  readonly url: string
  readonly method?: string
  readonly headers?: Readonly<Record<string, string | readonly string[]>>
  readonly body?: string
  readonly tls?: ClientTls
  readonly proxy?: Proxy
  /** For metadata services, which only respond to the host itself. */
  readonly isDirect?: boolean
  /** Default: ten seconds. */
  readonly timeoutMs?: number
}

export interface CloudReply {
  readonly status: number
  readonly text: string
}

/** The environment that cloud providers may use. Tests replace it, so that no real request is sent. */
export interface CloudContext {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly home: string
  /** The directory that Kubernetes adds to every pod. */
  readonly podFolder: string
  ask(request: CloudRequest): Promise<CloudReply>
}

/** A page of a thousand instances has a few megabytes. */
const bodyBytesMax = 64 * 1_048_576

export function realEnvironment(environment: CloudContext['environment'] = process.env): CloudContext {
  return {
    environment,
    home: environment['HOME'] || homedir(),
    podFolder: '/var/run/secrets/kubernetes.io/serviceaccount',
    ask: (request) => askCloud(request, environment),
  }
}

/** Does not follow redirects, so credentials only reach the configured server. */
export async function askCloud(
  { tls, proxy, isDirect, timeoutMs = 10_000, ...request }: CloudRequest,
  environment: CloudContext['environment'],
): Promise<CloudReply> {
  const client = new HttpClient({ tls, proxy, environment: isDirect ? {} : environment })
  try {
    const { status, body } = await client.send({ ...request, timeoutMs, bodyBytesMax })
    return { status, text: body.toString() }
  } catch (error) {
    throw noAnswer(request.url, error)
  }
}

export function noAnswer(url: string, error: unknown): Error {
  const { message, code } = error as NodeJS.ErrnoException
  return new Error(`no response from ${new URL(url).origin}: ${message || code}`, { cause: error })
}

/** The provider responded with an error status. */
export class StatusError extends Error {
  readonly status: number

  constructor(url: string, { status, text }: CloudReply) {
    const { origin, pathname } = new URL(url)
    super(`${origin}${pathname} returned status ${status}${explanationIn(text)}`)
    this.status = status
  }
}

/** Returns the text of a successful response. Otherwise throws an error with the provider's explanation. */
export async function textFrom(cloud: CloudContext, request: CloudRequest): Promise<string> {
  const reply = await cloud.ask(request)
  if (reply.status >= 200 && reply.status < 300) return reply.text
  throw new StatusError(request.url, reply)
}

export async function jsonFrom<T>(cloud: CloudContext, request: CloudRequest): Promise<T> {
  const text = await textFrom(cloud, request)
  try {
    return JSON.parse(text) as T
  } catch {
    throw new Error(`${new URL(request.url).origin} did not return JSON`)
  }
}

/** Providers put the error code and message in different places, but always under these field names. */
function explanationIn(text: string): string {
  const find = (names: string): string | undefined =>
    new RegExp(`(?:<(?:${names})>|"(?:${names})"\\s*:\\s*")([^<"]+)`, 'i').exec(text)?.[1]
  const parts = [find('code|__type|reason|error'), find('message|error_description')]
  const known = parts.filter((part) => part !== undefined)
  return known.length > 0 ? `: ${known.join(': ')}` : ''
}
