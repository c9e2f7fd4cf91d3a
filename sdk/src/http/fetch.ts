/** `fetch` for services. */
import { Client } from '../client.ts'
import { isUnsent } from '../transport/errors.ts'
import { noInstance, ServicePools } from './pools.ts'
import { followRedirect } from './redirect.ts'

/** The idempotent methods, as HTTP defines them. */
const repeatable = new Set(['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE'])

/** How many chunks `fetch` may read before it has a connection. */
const bufferedMax = 8

/** A streamed request body. Only its beginning is buffered, so it cannot be resent once more has been read. */
class Upload {
  isGone = false
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>
  readonly #buffered: ReturnType<ReadableStreamDefaultReader<Uint8Array>['read']>[] = []

  constructor(source: ReadableStream<Uint8Array>) {
    this.#reader = source.getReader()
  }

  fromStart(): ReadableStream<Uint8Array> {
    let place = 0
    return new ReadableStream<Uint8Array>(
      {
        pull: async (controller) => {
          if (place === bufferedMax) {
            this.isGone = true
            this.#buffered.length = 0
          }
          const next = this.isGone ? this.#reader.read() : (this.#buffered[place] ??= this.#reader.read())
          place += 1
          const { done, value } = await next
          if (done) controller.close()
          else controller.enqueue(value)
        },
        cancel: async (reason) => {
          if (this.isGone) await this.#reader.cancel(reason)
        },
      },
      { highWaterMark: 0 },
    )
  }
}

/**
 * Reads the body, unless it is a stream. Many servers reject or ignore a body without `Content-Length`, which `fetch` cannot know from
 * `request.body`. Only the constructor tells whether a body is a stream: it rejects streams in this mode, and leaves them unread.
 */
function fixedBody(request: Request): Promise<Blob> | null {
  try {
    return request.body && new Request(request, { method: 'POST', mode: 'no-cors', cache: 'default' }).blob()
  } catch {
    return null
  }
}

const copiedFields = [
  'method',
  'headers',
  'redirect',
  'keepalive',
  'integrity',
  'referrer',
  'referrerPolicy',
  'mode',
  'credentials',
  'cache',
] as const

/**
 * Like `fetch`, but sends `http://cart.service.consul/…` to a healthy instance of the service. If the instance is unreachable, it tries
 * another one, unless the request may have been executed and is not idempotent.
 */
export function serviceFetch(client: Client = new Client()): typeof fetch {
  const pools = new ServicePools(client)
  return async (input, init) => {
    const url = new URL(input instanceof Request ? input.url : input)
    const pool = pools.find(url.hostname)
    if (!pool) return fetch(input, init)
    if (url.protocol !== 'http:') {
      throw new TypeError(
        `serviceFetch cannot send ${url.href}: use secureServiceAgent of @proconsul/client/http`,
      )
    }
    const upload = init?.body instanceof ReadableStream ? new Upload(init.body) : undefined
    const request = new Request(input, upload ? { ...init, body: null } : init)
    const fields = Object.fromEntries(copiedFields.map((name) => [name, request[name]]))
    const fixed = await fixedBody(request)
    // The signal of a request stops following the caller's once that request is garbage collected.
    const signal =
      init?.signal === undefined && input instanceof Request ? input.signal : (init?.signal ?? null)
    const isRepeatable = repeatable.has(request.method)
    // If `fetch` follows redirects, an error may belong to a later request. Some options leave no other way.
    const needsProof = !isRepeatable && request.redirect === 'follow'
    const isManual = needsProof && request.integrity === '' && request.mode === 'cors'
    const hasProof = isManual || !needsProof
    const tried = new Set<string>()
    let reason: unknown
    for (;;) {
      const instance = await pool.next(tried, request.signal)
      if (!instance) throw noInstance(pool, tried, reason)
      url.host = instance.host
      const body = fixed ?? upload?.fromStart() ?? request.clone().body
      const sent = { ...fields, body, signal, duplex: 'half' } as RequestInit
      let response: Response
      try {
        response = await fetch(url, isManual ? { ...sent, redirect: 'manual' } : sent)
      } catch (error) {
        request.signal.throwIfAborted()
        const { cause } = error as { readonly cause?: Parameters<typeof isUnsent>[0] }
        if (upload?.isGone || !(isRepeatable || (hasProof && isUnsent(cause)))) throw error
        reason = error
        tried.add(instance.host)
        pool.rest(instance.host)
        continue
      }
      return isManual ? followRedirect(response, sent) : response
    }
  }
}
