import { parseIp, plainHost } from './ip.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

/**
 * Parses `10.0.0.1`, `10.0.0.1:8301`, `[::1]:8301`, `::1` or a host name. An IP address gets its usual notation.
 * Returns undefined if the text is malformed.
 */
export function parseAddress(text: string, defaultPort: number): Address | undefined {
  const bracketed = /^\[([^\]]+)\](?::(\d+))?$/.exec(text)
  const plain = /^([^:[\]]+)(?::(\d+))?$/.exec(text)
  const match = bracketed ?? plain
  if (!match) return parseIp(text) && { host: plainHost(text), port: defaultPort }
  const port = match[2] === undefined ? defaultPort : Number(match[2])
  return port >= 0 && port <= 65_535 ? { host: plainHost(match[1] as string), port } : undefined
}

/** `10.0.0.1:8301`, with brackets around an IPv6 host. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Whether this is a wildcard address. */
export function isAnyAddress(ip: string): boolean {
  return ip === '0.0.0.0' || /^[0:]+$/.test(ip)
}
