/** Certificates and rules for one kind of connection, such as HTTPS or requests between agents. */

export type TlsVersion = 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3'

export interface TlsSettings {
  /** PEM. Intermediate certificates follow the first one. If undefined, no certificate is sent. */
  readonly certificate: string | undefined
  readonly key: string | undefined
  /** PEM, one certificate each. If empty, the CAs that the system trusts. */
  readonly authorities: readonly string[]
  readonly minVersion: TlsVersion
  /** In the syntax of OpenSSL. If undefined, its default. */
  readonly ciphers: string | undefined
  /** The groups for key exchange, in the syntax of OpenSSL. If undefined, its default. */
  readonly curves?: string | undefined
  /** Clients must have a certificate from one of the CAs. */
  readonly verifyIncoming: boolean
  /** Outgoing connections use TLS, and the server must have a certificate from one of the CAs. */
  readonly verifyOutgoing: boolean
  /** Servers must have a certificate for `server.DATACENTER.DOMAIN`. */
  readonly verifyServerHostname: boolean
}

/** Changes when the configuration is reloaded. */
export interface TlsSource {
  /** Undefined if neither a certificate nor CAs are configured for this kind. */
  readonly current: TlsSettings | undefined
  /** The returned function removes the listener. */
  onChange(run: () => void): () => void
}
