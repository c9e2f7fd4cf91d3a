/** How checks connect to their targets, and the error messages when they cannot. */
import { constants } from 'node:crypto'
import { isIP, type Socket } from 'node:net'
import { checkServerIdentity, getCACertificates, type ConnectionOptions, type SecureContext } from 'node:tls'
import { dial } from '../../../net/dial/connect.ts'
import { lookup, type Lookup } from '../../../net/dial/lookup.ts'
import { parseAddress, type Address } from '../../../base/address.ts'
import { trusting } from '../../../net/trust.ts'
import { connectTls, createTlsContext } from '../../../net/tls/sockets.ts'
import type { AddressGuard, TlsTerms } from '../../../ports/local-services.ts'
import type { TlsSettings } from '../../../ports/tls.ts'
import { contextOptions } from '../../../rpc/tls-options.ts'

/** Returns an error message for an invalid address. An address without a host, such as `:8080`, means this host. */
export function targetOf(address: string): Address | string {
  const target = parseAddress(address.replace(/^:(?=\d)/, 'localhost:'), 0)
  return target?.port ? target : `dial tcp: address ${address}: missing port in address`
}

interface Target extends Address {
  /** Protocols to offer in the TLS handshake. */
  readonly ALPNProtocols?: string[]
  readonly guard?: AddressGuard | undefined
}

/** Most checks probe `localhost`. Its addresses are known, even if the hosts file lacks them. */
export const lookupTarget: Lookup = async (name) =>
  name.toLowerCase() === 'localhost' ? ['127.0.0.1', '::1'] : lookup(name)

/** The end of the output of a check whose target the network guard rejected. */
export const notAllowed = 'is outside the allowed networks'

/**
 * Returns the `lookup` for a connection to `host`. It yields only addresses that the guard accepts, so the address that was checked is
 * the one that is dialled. An IP address is not looked up, so this throws if the guard rejects it.
 */
export function lookupFor(host: string, guard: AddressGuard | undefined): Lookup {
  if (!guard) return lookupTarget
  if (isIP(host) && !guard(host)) throw new Error(`${host} ${notAllowed}`)
  return async (name) => {
    const [first, ...others] = (await lookupTarget(name)).filter((address) => guard(address))
    if (first === undefined) throw new Error(`${name} ${notAllowed}`)
    return [first, ...others]
  }
}

/** Resolves when the connection is open, and the certificate is valid if TLS is required. Until then, `signal` aborts it. */
export async function dialTarget(
  target: Target,
  tls: TlsTerms | undefined,
  signal: AbortSignal,
): Promise<Socket> {
  const { host, port, guard, ALPNProtocols } = target
  const options = tls && { ...tlsOptions(host, tls), ALPNProtocols }
  const socket = await dial({ host, port }, { signal, lookup: lookupFor(host, guard) })
  if (!options) return socket
  return new Promise((resolve, reject) => {
    const secure = connectTls({ ...options, host, socket }, () => resolve(secure)).on('error', reject)
    signal.addEventListener('abort', () => secure.destroy(signal.reason as Error))
  })
}

/** OpenSSL rejects servers without secure renegotiation. Go accepts them, and a check never renegotiates. */
const secureOptions = constants.SSL_OP_LEGACY_SERVER_CONNECT

/** Reading the certificates takes longer than most checks. */
const contexts = new WeakMap<TlsSettings | readonly string[], SecureContext>()

function contextOf(own: TlsSettings | undefined): SecureContext {
  const source = own ?? getCACertificates('default')
  return contexts.getOrInsertComputed(source, () =>
    createTlsContext({ ...(own ? contextOptions(own) : trusting(undefined)), secureOptions }),
  )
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
  const {
    code = '',
    syscall,
    address,
    port,
  } = error as NodeJS.ErrnoException & { address?: string; port?: number }
  if (code === 'ENOTFOUND') return `dial tcp: lookup ${target}: no such host`
  // OpenSSL adds numbers and names of source files to its reason.
  const [, tlsReason] = /:SSL routines:[^:]*:([^:]+):/.exec(error.message) ?? []
  const reason = tlsReason ? `tls: ${tlsReason}` : (reasons[code] ?? error.message)
  if (syscall !== 'connect') return reason
  if (port === undefined) return `dial unix ${address}: connect: ${reason}`
  const at = address?.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
  return `dial tcp ${at}: connect: ${reason}`
}
