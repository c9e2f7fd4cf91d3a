/** Signed requests to one bucket, which are retried after transient failures, as S3 recommends. */
import { createHash } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { noAnswer, StatusError, type CloudContext } from './ask.ts'
import { credentialsFor } from './aws-credentials.ts'
import { signed, type AwsCredentials } from './aws-request.ts'
import { exponentialBackoff } from '../base/backoff.ts'
import { HttpClient, readBody, type ResponseStream } from '../net/http/client.ts'

export interface Bucket {
  /** Ends with a slash. */
  readonly url: string
  readonly region: string
  /** Named like the options of `provider=aws`. Without them, the usual AWS credential sources apply. */
  readonly keys: Readonly<Record<string, string | undefined>>
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** Empty for the bucket itself. */
  readonly key: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Buffer
}

export interface S3Reply {
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

const attemptsMax = 5
const retryDelayMs = exponentialBackoff({ min: 400, max: 3_200, jitter: 0.5 })
const idleMs = 60_000
/** The maximum size of a listing or an error response. */
const textBytesMax = 64 * 1_048_576
/** AWS replaces temporary credentials at least five minutes before they expire. */
const credentialsAgeMsMax = 60_000
/** Error codes that are retryable although their HTTP status normally is not. */
const temporaryCodes =
  /<Code>(?:InternalError|SlowDown|RequestTimeout|ExpiredToken|BadDigest|OperationAborted)</

/** Another attempt may succeed. */
class TemporaryError extends Error {}

const isTemporary = (status: number): boolean =>
  status === 408 || status === 429 || (status >= 500 && status !== 501)

const encode = (text: string): string =>
  encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  )

export class S3Client {
  readonly #bucket: Bucket
  readonly #context: CloudContext
  #cached: { readonly credentials: AwsCredentials; readonly sinceMs: number } | undefined

  constructor(bucket: Bucket, context: CloudContext) {
    this.#bucket = bucket
    this.#context = context
  }

  /** Resolves with the whole response. */
  send(request: S3Request, signal: AbortSignal): Promise<S3Reply> {
    return this.#retry(signal, async () => {
      const response = await this.#attempt(request, signal)
      const text = await this.#read(response)
      // The completion of an upload can fail after its status was sent.
      if (/^\s*(?:<\?xml[^>]*>\s*)?<Error[\s>]/.test(text)) throw this.#errorIn(response, text)
      return { headers: response.headers, text }
    })
  }

  /** Resolves when a successful response begins. Its body may still break off. */
  open(request: S3Request, signal: AbortSignal): Promise<ResponseStream> {
    return this.#retry(signal, () => this.#attempt(request, signal))
  }

  async #retry<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    for (let count = 1; ; count += 1) {
      try {
        return await attempt()
      } catch (error) {
        // A `StatusError` that is not marked as temporary comes from the credential provider.
        const mayPass =
          error instanceof TemporaryError || (error instanceof StatusError && isTemporary(error.status))
        if (!mayPass || signal.aborted) throw error
        if (count === attemptsMax) throw new Error(`${error.message} (${count} attempts)`, { cause: error })
      }
      await sleep(retryDelayMs(count, { next: Math.random }), undefined, { signal })
    }
  }

  async #attempt(request: S3Request, signal: AbortSignal): Promise<ResponseStream> {
    const { method, key, query = {}, body } = request
    const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`)
    const url = `${this.#bucket.url}${key.split('/').map(encode).join('/')}${search.length > 0 ? '?' : ''}${search.join('&')}`
    const headers = {
      ...request.headers,
      'X-Amz-Content-Sha256': createHash('sha256')
        .update(body ?? '')
        .digest('hex'),
      // Buckets with Object Lock refuse uploads without it.
      ...(body && { 'Content-MD5': createHash('md5').update(body).digest('base64') }),
    }
    const signer = { service: 's3', region: this.#bucket.region, credentials: await this.#credentials() }
    const outgoing = { ...(await signed({ url, method, headers }, signer)), body, signal, idleMs }
    const client = new HttpClient({ environment: this.#context.environment })
    const { status, body: response } = await client.open(outgoing).catch((error) => this.#broken(error))
    if (status >= 200 && status < 300) return response
    const { socket } = response
    const text = await this.#read(response)
    // Abort the rest of the upload.
    socket.destroy()
    throw this.#errorIn(response, text)
  }

  #read(response: ResponseStream): Promise<string> {
    return readBody(response, textBytesMax).then(String, (error) => this.#broken(error))
  }

  #broken(error: unknown): never {
    throw new TemporaryError(noAnswer(this.#bucket.url, error).message, { cause: error })
  }

  #errorIn({ statusCode = 0, headers }: ResponseStream, text: string): Error {
    const field = (name: string): string | undefined => new RegExp(`<${name}>([^<]+)<`).exec(text)?.[1]
    if (field('Code') === 'ExpiredToken') this.#cached = undefined
    const region = String(headers['x-amz-bucket-region'] ?? this.#bucket.region)
    const remedy = region === this.#bucket.region ? '' : `; use -aws-s3-region=${region}`
    const message = `${field('Message') ?? 'the request failed'} (${field('Code') ?? `status ${statusCode}`})${remedy}`
    return isTemporary(statusCode) || temporaryCodes.test(text)
      ? new TemporaryError(message)
      : new Error(message)
  }

  async #credentials(): Promise<AwsCredentials> {
    // Uses the wall clock, because credentials also expire while the host sleeps.
    if (!this.#cached || Math.abs(Date.now() - this.#cached.sinceMs) > credentialsAgeMsMax) {
      const { keys, region } = this.#bucket
      this.#cached = { credentials: await credentialsFor(keys, region, this.#context), sinceMs: Date.now() }
    }
    return this.#cached.credentials
  }
}
