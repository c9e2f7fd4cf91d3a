/** Logs which clients were rejected at a port and why, because only the server knows the reason. */
import type { TLSSocket } from 'node:tls'
import { LogThrottle } from '../base/log-throttle.ts'
import { rawSocketOf } from '../system/node-internals/sockets.ts'
import type { Logger } from '../base/logger.ts'

/** Whoever is rejected usually retries at once, so each reason is logged once a minute for each address. */
export class ConnectionWarnings {
  readonly #throttle: LogThrottle
  readonly #message: string
  readonly #peerField: string

  /** `message` precedes the reason. `peerField` names the field with the other end's address. */
  constructor(log: Logger, message: string, peerField: string) {
    this.#throttle = new LogThrottle(log, { nowMs: () => performance.now() })
    this.#message = message
    this.#peerField = peerField
  }

  add(peer: string, reason: string): void {
    this.#throttle.warn(`${this.#message}: ${reason}`, { [this.#peerField]: peer }, `${peer} ${reason}`)
  }
}

export class Refusals extends ConnectionWarnings {
  /** `port` is the name of the port in the log. */
  constructor(log: Logger, port: string) {
    super(log, `refused a connection to ${port}`, 'client')
  }
}

/** After a failed handshake, the closed socket has no address any more, but the underlying one does. */
export function clientOf(socket: TLSSocket): string {
  return socket.remoteAddress ?? rawSocketOf(socket).remoteAddress ?? ''
}

const causes: Readonly<Record<string, string>> = {
  UNABLE_TO_GET_ISSUER_CERT: 'it presented no certificate',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it presented no certificate',
  ERR_SSL_HTTP_REQUEST: 'it does not use TLS',
  ERR_SSL_WRONG_VERSION_NUMBER: 'it does not use TLS',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate was issued by an unknown CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate was issued by an unknown CA',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed, or has the same subject as its CA',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate was issued by an unknown CA',
  CERT_SIGNATURE_FAILURE: 'its certificate has an invalid signature',
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet; compare the clocks of both hosts',
  INVALID_PURPOSE: 'its certificate is not for clients, which need clientAuth and digitalSignature',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it offers only older TLS versions; see tls_min_version',
  ERR_SSL_NO_SHARED_CIPHER: 'it supports none of our cipher suites; see tls_cipher_suites',
  ERR_SSL_NO_SUITABLE_SIGNATURE_ALGORITHM: 'it expects a configured certificate, and this agent has none',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'it did not finish the TLS handshake in time',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'it does not trust our certificate',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'it does not accept our certificate',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'our certificate has expired',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN: 'it does not accept our certificate',
  ECONNRESET: 'it closed the connection during the TLS handshake; its log may have the reason',
}

/** Explains an error code of Node.js or OpenSSL to operators. */
export function causeOf(error: unknown): string {
  if (!(error instanceof Error)) return causes[String(error)] ?? String(error)
  // The message of OpenSSL also contains the name of a source file.
  const { code = '', reason = error.message } = error as NodeJS.ErrnoException & { readonly reason?: string }
  return causes[code] ?? reason
}
