/** The HTTP client in the form of `fetch`, for libraries that accept such a function. */
import { type BodyLimit, type ConnectionSettings, HttpClient, type HttpRequest } from './client.ts'
import { anyRedirect, type RedirectRule } from './redirects.ts'

export type FetchSettings = Omit<ConnectionSettings, 'keepAlive'> &
  BodyLimit &
  Pick<HttpRequest, 'timeoutMs' | 'signal'>

type Init = {
  readonly [Name in 'method' | 'headers' | 'signal' | 'redirect']?: RequestInit[Name] | undefined
} & { readonly body?: RequestInit['body'] | Uint8Array | undefined }

export type Fetch = (url: string | URL, init?: Init) => Promise<Response>

const rules: Readonly<Record<NonNullable<Init['redirect']>, RedirectRule | undefined>> = {
  follow: anyRedirect,
  manual: undefined,
  error: ({ status }) => {
    throw new Error(`unexpected redirect with status ${status}`)
  },
}

const withoutBody: ReadonlySet<number> = new Set([204, 205, 304])

/** The function resolves when the whole response has arrived, so the limits also apply to its body. */
export function fetchWith({ timeoutMs, bodyBytesMax, signal, ...settings }: FetchSettings = {}): Fetch {
  const client = new HttpClient(settings)
  return async (url, init = {}) => {
    // Encodes any kind of body, and sets the matching content type.
    const content = new Response(init.body as RequestInit['body'], { headers: new Headers(init.headers) })
    const { status, headers, body } = await client.send({
      url,
      method: init.method,
      headers: Object.fromEntries(content.headers),
      body: content.body ? new Uint8Array(await content.arrayBuffer()) : undefined,
      signal: AbortSignal.any([signal, init.signal].filter((each) => each instanceof AbortSignal)),
      redirects: rules[init.redirect ?? 'follow'],
      timeoutMs,
      bodyBytesMax,
    })
    const pairs = Object.entries(headers).flatMap(([name, values = []]) =>
      [values].flat().map((value): [string, string] => [name, value]),
    )
    return new Response(withoutBody.has(status) ? null : new Uint8Array(body), { status, headers: pairs })
  }
}
