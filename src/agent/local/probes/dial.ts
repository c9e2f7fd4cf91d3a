/** How checks connect to their targets, and the error messages when they cannot. */
import { constants } from 'node:crypto'
import { lookup as ask, type LookupAddress } from 'node:dns'
import { isIP, connect as connectTcp, type LookupFunction, type Socket } from 'node:net'
import { checkServerIdentity, getCACertificates, type ConnectionOptions, type SecureContext } from 'node:tls'
import { parseAddress, type Address } from '../../../base/net/address.ts'
import { trusting } from '../../../base/net/trust.ts'
import { connectTls, createTlsContext } from '../../../base/tls/sockets.ts'
import type { AddressGuard, TlsTerms } from '../../../ports/local-services.ts'
import type { TlsSettings } from '../../../ports/tls.ts'
import { contextOptions } from '../../../rpc/tls-options.ts'

/** A string is the error in the address. Without a host, as in `:8080`, it means this host. */
export function targetOf(address: string): Address | string {
  const target = parseAddress(address.replace(/^:(?=\d)/, 'localhost:'), 0)
  return target?.port ? target : `dial tcp: address ${address}: missing port in address`
}

interface Target extends Address {
  /** Protocols to offer in the TLS handshake. */
  readonly ALPNProtocols?: string[]
  readonly guard?: AddressGuard | undefined
}

/**
 * Most checks probe `localhost`. Its addresses are known. Resolving it would queue behind all names that wait for an
 * unresponsive name server, and healthy services would fail their checks.
 */
export const lookup: LookupFunction = (name, options, answer) => {
  if (name.toLowerCase() !== 'localhost') return ask(name, options, answer)
  const addresses = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ]
  if (options.all) process.nextTick(answer, null, addresses)
  else process.nextTick(answer, null, '127.0.0.1', 4)
}

/** Ends the output of a check that its guard has stopped. */
export const notAllowed = 'is outside the allowed networks'

/**
 * Returns the `lookup` for a connection to `host`. It yields only addresses that the guard accepts, so the address that was
 * checked is the one that is dialled. Node.js does not look up an IP address, so this throws if the guard refuses one.
 */
export function lookupFor(host: string, guard: AddressGuard | undefined): LookupFunction {
  if (!guard) return lookup
  if (isIP(host) && !guard(host)) throw new Error(`${host} ${notAllowed}`)
  return (name, options, answer) =>
    lookup(name, { ...options, all: true }, (error, found) => {
      const allowed = error ? [] : (found as LookupAddress[]).filter(({ address }) => guard(address))
      const [first] = allowed
      if (!first) answer(error ?? new Error(`${name} ${notAllowed}`), [])
      else if (options.all) answer(null, allowed)
      else answer(null, first.address, first.family)
    })
}

/** Calls `ready` when the connection is open, and the certificate is valid if TLS is required. */
export function dial(target: Target, tls: TlsTerms | undefined, ready: () => void): Socket {
  const options = { ...target, lookup: lookupFor(target.host, target.guard) }
  return tls ? connectTls({ ...options, ...tlsOptions(target.host, tls) }, ready) : connectTcp(options, ready)
}

/** OpenSSL rejects servers without secure renegotiation. Go accepts them, and a check never renegotiates. */
const secureOptions = constants.SSL_OP_LEGACY_SERVER_CONNECT

/** Reading the certificates takes longer than most checks. */
const contexts = new WeakMap<TlsSettings | readonly string[], SecureContext>()

function contextOf(own: TlsSettings | undefined): SecureContext {
  const source = own ?? getCACertificates('default')
  const known = contexts.get(source)
  if (known) return known
  const context = createTlsContext({ ...(own ? contextOptions(own) : trusting(undefined)), secureOptions })
  contexts.set(source, context)
  return context
}

/** `host` is the expected name in the certificate, unless the options name another. */
export function tlsOptions(host: string, { serverName, skipVerify, own }: TlsTerms): ConnectionOptions {
  const name = serverName || host
  return {
    rejectUnauthorized: !skipVerify,
    secureContext: contextOf(own),
    // SNI does not allow IP addresses, but a certificate may contain one.
    servername: isIP(name) ? '' : name,
    checkServerIdentity: (_host, certificate) => checkServerIdentity(name, certificate),
  }
}

const reasons: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ENOENT: 'no such file or directory',
  ETIMEDOUT: 'connection timed out',
}

/** Formats connection errors as Consul does, because users search for them: `dial tcp 10.0.0.1:80: connect: …`. */
export function dialErrorText(error: Error, target: string): string {
  // A name with several addresses causes one error for each; report the last one.
  const last = error instanceof AggregateError ? (error.errors.at(-1) as Error) : error
  const {
    code = '',
    syscall,
    address,
    port,
  } = last as NodeJS.ErrnoException & { address?: string; port?: number }
  if (code === 'ENOTFOUND') return `dial tcp: lookup ${target}: no such host`
  // OpenSSL adds numbers and names of source files to its reason.
  const [, tlsReason] = /:SSL routines:[^:]*:([^:]+):/.exec(last.message) ?? []
  const reason = tlsReason ? `tls: ${tlsReason}` : (reasons[code] ?? last.message)
  if (syscall !== 'connect') return reason
  if (port === undefined) return `dial unix ${address}: connect: ${reason}`
  const at = address?.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
  return `dial tcp ${at}: connect: ${reason}`
}
