/** Turns the URLs of servers and proxies into options for `node:http`. */
import type { OutgoingHttpHeaders, RequestOptions } from 'node:http'
import { isIP } from 'node:net'
import type { Proxy } from '../proxy.ts'

export function endpointOf({ protocol, hostname, port }: URL): {
  protocol: string
  host: string
  port: number
} {
  const host = hostname.replace(/^\[|\]$/g, '')
  return { protocol, host, port: Number(port || (protocol === 'https:' ? 443 : 80)) }
}

/** Throws on invalid percent-encoding. The error does not include the password. */
export function userAndPassword({ username, password, host }: URL): [string, string] {
  try {
    return [decodeURIComponent(username), decodeURIComponent(password)]
  } catch {
    throw new Error(`the user or password for ${host} has an invalid escape; write a percent sign as %25`)
  }
}

/** `user:password` */
export function loginOf(url: URL): string | undefined {
  return url.username || url.password ? userAndPassword(url).join(':') : undefined
}

/** Options for a request to the proxy itself. Its certificate must match the proxy's name, regardless of the `Host` header. */
export function toProxyOptions(
  proxy: Proxy,
  path: string,
  headers: OutgoingHttpHeaders,
): RequestOptions & { servername: string } {
  const url = new URL(proxy.url)
  const [endpoint, login] = [endpointOf(url), loginOf(url)]
  const authorization = login && { 'proxy-authorization': `Basic ${Buffer.from(login).toString('base64')}` }
  const servername = isIP(endpoint.host) ? '' : endpoint.host
  return { ...endpoint, servername, path, headers: { ...headers, ...authorization } }
}
