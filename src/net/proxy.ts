/**
 * Chooses the proxy for a request from environment variables, with the rules of Go and therefore of Consul.
 */
import ipaddr from 'ipaddr.js'
import { parseIp } from '../base/ip.ts'

type Environment = Readonly<Record<string, string | undefined>>

export interface Proxy {
  /** Includes the user and password, if any. */
  readonly url: string
  /** `proxy.example:3128`, for error messages. */
  readonly address: string
}

/** Returns undefined for a direct connection. Throws if the configured proxy is invalid. */
export function proxyOf({ protocol, hostname, port }: URL, environment: Environment): Proxy | undefined {
  const read = (name: string): string => environment[name] || environment[name.toLowerCase()] || ''
  const isSecure = protocol === 'https:'
  const name = isSecure ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const text = read(name).trim()
  const host = hostname.toLowerCase().replace(/^\[|\]$/g, '')
  if (text === '' || isLocal(host)) return undefined
  const target = { host, port: port || (isSecure ? '443' : '80') }
  const exceptions = read('NO_PROXY').toLowerCase().split(',')
  if (exceptions.some((exception) => matches(exception.trim(), target))) return undefined
  return proxyAt(text, name)
}

/** Throws if the proxy URL is invalid. `name` identifies its source in the error message. */
export function proxyAt(text: string, name: string): Proxy {
  const url = URL.parse(text.includes('://') ? text : `http://${text}`)
  if (url?.hostname && /^(?:https?|socks5h?):$/.test(url.protocol))
    return { url: url.href, address: url.host }
  throw new Error(`the proxy in ${name} is invalid; expected a URL such as http://proxy.example:3128`)
}

export const isSocks = ({ url }: Proxy): boolean => url.startsWith('socks5')

function isLocal(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d+){3}$/.test(host)
}

interface Target {
  readonly host: string
  readonly port: string
}

/**
 * `example.com` includes its subdomains, `.example.com` means only these, and `10.0.0.0/8` means addresses.
 */
function matches(exception: string, { host, port }: Target): boolean {
  if (exception === '*') return true
  const [, name = exception, onlyPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(exception) ?? []
  if (name === '' || onlyPort !== port) return false
  const [address = '', length] = name.replace(/^\[|\]$/g, '').split('/')
  const [network, ip] = [ipOf(address), ipOf(host)]
  if (network) {
    const width = network.toByteArray().length * 8
    return ip?.kind() === network.kind() && ip.match(network, Math.min(Number(length ?? width), width))
  }
  const domain = name.replace(/^\*\./, '.')
  return domain.startsWith('.') ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`)
}

function ipOf(text: string): ipaddr.IPv4 | ipaddr.IPv6 | undefined {
  const bytes = parseIp(text)
  return bytes && ipaddr.fromByteArray([...bytes])
}
