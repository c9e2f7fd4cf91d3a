/** A small client for the API of a container engine. Docker checks and the registration of containers share it. */
import { readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import {
  type ClientTls,
  HttpClient,
  type HttpError,
  type OpenResponse,
  readBody,
  type ResponseStream,
} from '../../net/http/client.ts'
import { formatAddress, parseAddress } from '../../base/address.ts'
import { trusting } from '../../net/trust.ts'
import { processLocal } from '../../base/process-local.ts'
import { cutLastLineAt } from '../../base/text-end.ts'

type Environment = Readonly<Record<string, string | undefined>>

export interface EngineAddress {
  /** As in `DOCKER_HOST`. */
  readonly text: string
  readonly target: { readonly socketPath: string } | { readonly host: string; readonly port: number }
  /** The directory holds `ca.pem`, `cert.pem` and `key.pem`. */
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
  const hostAndPort = cutLastLineAt(rest, '/').replace(/^(?=:\d+$|$)/, 'localhost')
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

/** The engine responded with an error status. */
export class EngineRefusal extends Error {
  readonly status: number

  constructor(status: number, text: string) {
    super(`the container engine returned status ${status}: ${text.trim().slice(0, 1_024)}`)
    this.status = status
  }
}

export interface EngineRequest {
  readonly method?: 'GET' | 'POST'
  /** The path without the API version prefix. */
  readonly path: string
  readonly body?: object
  readonly signal: AbortSignal
}

/** A list of 1,000 containers takes about 2 MiB. */
const answerBytesMax = 64 * 1_048_576

/** API 1.52 is the newest that is known to have every field that we read. Newer versions may remove some. */
const minorVersionMax = 52

/** The API version prefix of each engine, such as `/v1.47`. */
const prefixes = processLocal(() => new Map<string, string>())

/** Resolves when the headers of a successful response have arrived. */
export async function sendToEngine(address: EngineAddress, request: EngineRequest): Promise<ResponseStream> {
  request.signal.throwIfAborted()
  const known = prefixes.get(address.text)
  let prefix = known ?? (await askPrefix(address, request.signal))
  let answer = await open(address, { ...request, path: prefix + request.path })
  // The engine was replaced by one without this API version, or a proxy only allows unversioned paths.
  if (answer.status === 400 ? known !== undefined : answer.status === 403 && prefix !== '') {
    answer.body.destroy()
    prefix = answer.status === 400 ? await askPrefix(address, request.signal) : ''
    answer = await open(address, { ...request, path: prefix + request.path })
  }
  if (answer.status === 400 && prefix === `/v1.${minorVersionMax}`) {
    // The engine may be too new for this version. If the request itself is bad, the version stays.
    answer.body.destroy()
    answer = await open(address, request)
    if (answer.status !== 400) prefix = ''
  }
  if (answer.status !== 403) prefixes.set(address.text, prefix)
  if (answer.status < 300) return answer.body
  throw new EngineRefusal(answer.status, await textOf(answer.body))
}

/** Empty if the engine reports no version or a proxy forbids the request. The engine then uses its newest API version. */
async function askPrefix(address: EngineAddress, signal: AbortSignal): Promise<string> {
  const { headers, body } = await open(address, { path: '/_ping', signal })
  body.destroy()
  const [, major, minor] = /^(\d+)\.(\d+)$/.exec(String(headers['api-version'])) ?? []
  if (minor === undefined) return ''
  return `/v1.${major === '1' ? Math.min(Number(minor), minorVersionMax) : minorVersionMax}`
}

async function open(
  { target, tls }: EngineAddress,
  { method, path, body: json, signal }: EngineRequest,
): Promise<OpenResponse> {
  const isLocal = 'socketPath' in target
  // Bypasses HTTP proxies: Docker passes its proxy to every container, and that proxy cannot reach the engine. Responses also contain secrets.
  const client = new HttpClient(isLocal ? target : { tls: tls && tlsOptions(tls), environment: {} })
  const url = `${tls ? 'https' : 'http'}://${isLocal ? 'docker' : formatAddress(target)}${path}`
  return client.open({ url, method, json, signal }).catch(({ cause }: HttpError) => Promise.reject(cause))
}

/** Resolves with the JSON of a successful response. */
export async function askEngine<T>(address: EngineAddress, request: EngineRequest): Promise<T> {
  const text = await textOf(await sendToEngine(address, request))
  try {
    return JSON.parse(text) as T
  } catch {
    // The parser's message quotes the text, which may contain a container's secrets.
    throw new Error(`the response to ${request.path} is not JSON`)
  }
}

/** Reads the files for each connection, so that renewed certificates need no restart. */
function tlsOptions({ folder, verify }: NonNullable<EngineAddress['tls']>): ClientTls {
  const read = (name: string): Buffer | undefined => {
    try {
      return readFileSync(join(folder, name))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
      throw error
    }
  }
  const cert = read('cert.pem')
  const key = read('key.pem')
  return { ...trusting(read('ca.pem')), ...(cert && key && { cert, key }), rejectUnauthorized: verify }
}

async function textOf(answer: ResponseStream): Promise<string> {
  return String(await readBody(answer, answerBytesMax))
}
