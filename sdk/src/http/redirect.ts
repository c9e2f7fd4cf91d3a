/** Follows the first redirect of a request by the rules of `fetch`, which follows the others. */
const statuses = new Set([301, 302, 303, 307, 308])
const ofBody = ['content-encoding', 'content-language', 'content-length', 'content-location', 'content-type']
const ofOrigin = ['authorization', 'cookie', 'host', 'proxy-authorization']

/** `sent` has led to `response`. Returns any other response than a redirect as it is. */
export async function followRedirect(response: Response, sent: RequestInit): Promise<Response> {
  const { status, url: from } = response
  const location = response.headers.get('location')
  if (!statuses.has(status) || location === null) return response
  await response.body?.cancel().catch(() => {})
  // Each character of a header stands for a byte.
  const to = new URL(Buffer.from(location, 'latin1').toString(), from)
  if (!/^https?:$/.test(to.protocol))
    throw new TypeError(`${from} redirects to ${to.protocol}, which is not HTTP`)
  if (status !== 303 && sent.body instanceof ReadableStream)
    throw new TypeError(`${from} redirects with status ${status}, but a stream cannot be sent again`)
  const becomesGet = status === 303 || (status < 303 && sent.method === 'POST')
  const headers = new Headers(sent.headers)
  if (becomesGet) for (const name of ofBody) headers.delete(name)
  if (to.origin !== new URL(from).origin) for (const name of ofOrigin) headers.delete(name)
  const last = await fetch(to, { ...sent, headers, ...(becomesGet && { method: 'GET', body: null }) })
  return Object.defineProperty(last, 'redirected', { value: true })
}
