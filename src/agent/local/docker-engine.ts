/** A small client for the API of a container engine. Docker checks and the registration of containers share it. */
import { readFileSync } from 'node:fs'
import { type IncomingMessage, request as httpRequest } from 'node:http'
import type { RequestOptions } from 'node:https'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { parseAddress } from '../../base/net/address.ts'
import { trusting } from '../../base/net/trust.ts'
import { requestHttpsAt } from '../../base/tls/https.ts'

type Environment = Readonly<Record<string, string | undefined>>

export interface EngineAddress {
  /** As in `DOCKER_HOST`. */
  readonly text: string
  readonly target: { readonly socketPath: string } | { readonly host: string; readonly port: number }
  /** The folder holds `ca.pem`, `cert.pem` and `key.pem`. */
  readonly tls?: { readonly folder: string; readonly verify: boolean }
}

/** Reads the variables of the `docker` command. Throws if they name no engine that the agent can reach. */
export function engineAddress(
  environment: Environment = process.env,
  platform: string = process.platform,
): EngineAddress {
  const { DOCKER_HOST, DOCKER_TLS, DOCKER_TLS_VERIFY, DOCKER_CERT_PATH, DOCKER_CONFIG } = environment
  const [socketScheme, socketDefault] =
    platform === 'win32' ? ['npipe', '//./pipe/docker_engine'] : ['unix', '/var/run/docker.sock']
  const text = DOCKER_HOST || `${socketScheme}://${socketDefault}`
  const [, scheme = 'tcp', rest = text] = /^(\w+):\/\/(.*)$/.exec(text) ?? []
  if (scheme === socketScheme) return { text, target: { socketPath: rest || socketDefault } }
  const usesTls = Boolean(DOCKER_TLS || DOCKER_TLS_VERIFY) || scheme === 'https'
  const hostAndPort = rest.replace(/\/.*$/, '').replace(/^(?=:\d+$|$)/, 'localhost')
  const target = /^(tcp|https?)$/.test(scheme) && parseAddress(hostAndPort, usesTls ? 2376 : 2375)
  if (!target) {
    throw new Error(
      `DOCKER_HOST is ${JSON.stringify(text)}; use ${socketScheme}://${socketDefault} or tcp://HOST:PORT`,
    )
  }
  if (!usesTls) return { text, target }
  const folder = DOCKER_CERT_PATH || DOCKER_CONFIG || join(homedir(), '.docker')
  return { text, target, tls: { folder, verify: Boolean(DOCKER_TLS_VERIFY) || !DOCKER_TLS } }
}

/** The engine answered, but not with success. */
export class EngineRefusal extends Error {
  readonly status: number

  constructor(status: number, text: string) {
    super(`the container engine returned status ${status}: ${text.trim().slice(0, 1_024)}`)
    this.status = status
  }
}

export interface EngineRequest {
  readonly method?: 'GET' | 'POST'
  /** Without a version, so that every engine answers in its own. */
  readonly path: string
  readonly body?: object
  readonly signal: AbortSignal
}

/** A list of 1,000 containers takes about 2 MiB. */
const answerBytesMax = 64 * 1_048_576
/** An idle stream of events must notice that the host of the engine has gone. */
const keepAliveMs = 15_000

/** Resolves when the head of a successful response has arrived. */
export async function sendToEngine(
  { target, tls }: EngineAddress,
  { method = 'GET', path, body, signal }: EngineRequest,
): Promise<IncomingMessage> {
  signal.throwIfAborted()
  const headers = { 'Content-Type': 'application/json' }
  const options = { host: 'docker', ...target, ...(tls && tlsOptions(tls)), method, path, headers, signal }
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = (tls ? requestHttpsAt : httpRequest)({ ...options, agent: false }, resolve)
    request.setSocketKeepAlive(true, keepAliveMs)
    request.on('error', reject).end(body && JSON.stringify(body))
  })
  const { statusCode = 0 } = answer
  if (statusCode < 300) return answer
  throw new EngineRefusal(statusCode, await textOf(answer))
}

/** Resolves with the JSON of a successful response. */
export async function askEngine<T>(address: EngineAddress, request: EngineRequest): Promise<T> {
  const text = await textOf(await sendToEngine(address, request))
  try {
    return JSON.parse(text) as T
  } catch {
    // The message of the parser quotes the text, which may hold the secrets of a container.
    throw new Error(`the answer to ${request.path} is not JSON`)
  }
}

/** Reads the files for each connection, so that renewed certificates need no restart. */
function tlsOptions({ folder, verify }: NonNullable<EngineAddress['tls']>): RequestOptions {
  const read = (name: string): Buffer | undefined => {
    try {
      return readFileSync(join(folder, name))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
      throw error
    }
  }
  const [cert, key] = [read('cert.pem'), read('key.pem')]
  return { ...trusting(read('ca.pem')), ...(cert && key && { cert, key }), rejectUnauthorized: verify }
}

async function textOf(answer: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length
    if (sizeBytes > answerBytesMax) throw new Error(`the answer is larger than ${answerBytesMax} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}
