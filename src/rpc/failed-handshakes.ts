/** Logs why the TLS handshake with a server failed, because only the caller knows why it rejected a certificate. */
import type { Logger } from '../base/logger.ts'
import { lastLineFrom } from '../base/text-end.ts'
import { ConnectionWarnings } from './refusals.ts'

const mayRefuse = 'it may not accept the certificate of this agent, and its log has the reason'

/** gRPC passes on only the text of an error. With `from`, only the last line counts, from those words on. */
const causes: readonly (readonly [said: RegExp, cause: string, from?: string])[] = [
  [/^(.*?)(?:\. Resolution note.*)?$/s, '$1', 'its certificate is not for '],
  [/altnames/, 'its certificate is for another agent'],
  [
    /unable to (?:get|verify)|self-signed certificate in/,
    'its certificate was issued by an unknown CA; compare ca_file, or the gossip keys',
  ],
  [
    /self-signed certificate/,
    "its certificate is self-signed, or has the same subject as its CA; run 'proconsul validate' there",
  ],
  [/certificate has expired/, 'its certificate or a CA certificate has expired'],
  [/certificate is not yet valid/, 'its certificate is not valid yet; compare the clocks of both hosts'],
  [/certificate purpose/, "its certificate is not for servers; run 'proconsul validate' there"],
  [/certificate signature failure/, 'its certificate has an invalid signature'],
  [/wrong version number|packet length too long/, 'it does not use TLS'],
  [/alert protocol version/, 'it accepts none of our TLS versions; see tls_min_version'],
  [/:SSL routines:[^:]*:([^:]+):/, '$1'],
  [
    /before secure TLS connection/,
    'it closed the connection during the TLS handshake; its log may have the reason',
  ],
  [/^Error: (.*(?:certificate|subtree|constraint).*?)(?:\. Resolution note.*)?$/s, '$1', 'Error: '],
]

/** In TLS 1.3, a server checks the caller's certificate when the handshake is already over for the caller. */
const closed = /Connection dropped|Failed to connect|ECONNRESET|EPIPE|Call cancelled/

export class FailedHandshakes {
  readonly #warnings: ConnectionWarnings

  constructor(log: Logger) {
    this.#warnings = new ConnectionWarnings(log, 'no TLS connection to a server', 'address')
  }

  /** `reason` is gRPC's error for a stream that did not open. Reasons that are not about TLS are ignored. */
  add(address: string, reason: string, { wasAccepted }: { readonly wasAccepted: boolean }): void {
    for (const [said, cause, from] of causes) {
      const [found] = said.exec(from === undefined ? reason : lastLineFrom(reason, from)) ?? []
      if (found) return this.#warnings.add(address, found.replace(said, cause))
    }
    if (wasAccepted && closed.test(reason))
      this.#warnings.add(address, `it closed the connection after the handshake; ${mayRefuse}`)
  }
}
