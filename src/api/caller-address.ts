/** The address that a request came from, on routes with `wantsCallerAddress`. */
import { isIP } from 'node:net'
import { parseAddress } from '../base/address.ts'
import { formatIp, parseIp, plainHost } from '../base/ip.ts'
import type { ApiRequest } from '../ports/request.ts'

/** Returns the caller's IP address. Empty for a Unix socket. */
export function callerOf({ headers }: ApiRequest): string {
  const first = headers['x-forwarded-for']?.split(',')[0]?.trim() ?? ''
  // Some load balancers add the port.
  return normalIp(parseAddress(first, 0)?.host ?? '') ?? ''
}

/** Returns the canonical form of an IP address. Undefined for a hostname. */
export function normalIp(text: string): string | undefined {
  const bytes = isIP(plainHost(text)) ? parseIp(text) : undefined
  return bytes && formatIp(bytes)
}
