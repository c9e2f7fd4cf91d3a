/** How to reach an agent: settings of the caller first, then the environment variables that Consul's tools use. */
import { readFileSync } from 'node:fs'
import { splitAddress } from './namespace.ts'

export interface ClientSettings {
  /**
   * `127.0.0.1:8500`, `http://…`, `https://…` or `unix:///path/to/socket`. Default: `CONSUL_HTTP_ADDR`, or the agent on
   * this host.
   */
  readonly address?: string | undefined
  /** Default: `CONSUL_HTTP_TOKEN`, or the content of `CONSUL_HTTP_TOKEN_FILE`. A function can renew it. */
  readonly token?: string | (() => string) | undefined
  /** Defaults to the agent's. */
  readonly datacenter?: string | undefined
  /** Default: `/ns/NAME` at the end of the address, `CONSUL_NAMESPACE`, or the agent's `default_namespace`. */
  readonly namespace?: string | undefined
  /** For `https://`. Default: `CONSUL_CACERT`, `CONSUL_CLIENT_CERT`, `CONSUL_CLIENT_KEY` and the other variables. */
  readonly tls?: TlsSettings | undefined
  /** How long the agent may take to respond. Default: 30 s. Waiting for changes does not count. */
  readonly timeoutMs?: number | undefined
  /** How long to retry a failed request that is safe to retry. Default: 10 s; 0: never. */
  readonly retryMs?: number | undefined
  /** The availability zone of this process: instances there are preferred. Default: the `zone` in the agent's metadata. */
  readonly zone?: string | undefined
  /** Called with errors that the client handles itself, for example while it reconnects. Default: a process warning. */
  readonly onProblem?: ((error: Error) => void) | undefined
}

/** The same as for Node's `tls.connect`; certificates and keys in PEM. */
export interface TlsSettings {
  readonly ca?: string | Uint8Array | undefined
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  /** The name that the agent's certificate must have. Default: the host in the address. */
  readonly servername?: string | undefined
  /** Default: true, unless `CONSUL_HTTP_SSL_VERIFY` is false. With a `ca`, `NODE_TLS_REJECT_UNAUTHORIZED` has no effect. */
  readonly rejectUnauthorized?: boolean | undefined
}

export interface Target {
  readonly address: string
  readonly secure: boolean
  readonly place: { readonly socketPath: string } | { readonly host: string; readonly port: number }
  /** A prefix for every path, for agents behind a proxy. */
  readonly prefix: string
  /** From `/ns/NAME`, which is not part of `prefix`. */
  readonly namespace?: string | undefined
}

type Environment = Readonly<Record<string, string | undefined>>

export function targetOf(wanted: string | undefined, environment: Environment): Target {
  const given = wanted ?? (environment['CONSUL_HTTP_ADDR'] || '127.0.0.1:8500')
  if (given.startsWith('unix://')) {
    if (process.platform === 'win32')
      throw new TypeError(`${given}: Unix domain sockets are not available on Windows; use host:port`)
    return { address: given, secure: false, place: { socketPath: given.slice('unix://'.length) }, prefix: '' }
  }
  const scheme = /^(1|t|true)$/i.test(environment['CONSUL_HTTP_SSL'] ?? '') ? 'https' : 'http'
  const address = given.includes('://') ? given : `${scheme}://${given}`
  const url = URL.canParse(address) ? new URL(address) : undefined
  if (!url || !/^https?:$/.test(url.protocol) || url.hostname === '') {
    throw new TypeError(
      `${JSON.stringify(given.replace(/^(\w+:\/\/)?[^]*@/, '$1'))} is not the address of an agent; use host:port, http://…, https://… or unix:///path`,
    )
  }
  const secure = url.protocol === 'https:'
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1')
  const port = Number(url.port) || (secure ? 443 : 80)
  // The address appears in errors, and its login is never sent.
  const shown = address.replace(/\/\/[^/?#]*@/, '//')
  const { base, namespace } = splitAddress(url.origin + url.pathname)
  const prefix = base.slice(url.origin.length).replace(/\/+$/, '')
  return { address: shown, secure, place: { host, port }, prefix, namespace }
}

export function tokenOf(
  { token }: ClientSettings,
  { CONSUL_HTTP_TOKEN: own, CONSUL_HTTP_TOKEN_FILE: file }: Environment,
): () => string {
  if (typeof token === 'function') return token
  // Read each time, because whoever renews the token replaces the file.
  if (token === undefined && !own && file) return () => readFileSync(file, 'utf8').trim()
  return () => token ?? own ?? ''
}

export function tlsOf({ tls }: ClientSettings, environment: Environment): TlsSettings {
  const fileIn = (name: string): Buffer | undefined => {
    const file = environment[name]
    return file ? readFileSync(file) : undefined
  }
  const isOff = /^(0|f|false)$/i.test(environment['CONSUL_HTTP_SSL_VERIFY'] ?? '')
  const ca = tls?.ca ?? fileIn('CONSUL_CACERT')
  const settings: TlsSettings = {
    ca,
    cert: tls?.cert ?? fileIn('CONSUL_CLIENT_CERT'),
    key: tls?.key ?? fileIn('CONSUL_CLIENT_KEY'),
    servername: tls?.servername ?? (environment['CONSUL_TLS_SERVER_NAME'] || undefined),
    rejectUnauthorized: tls?.rejectUnauthorized ?? (isOff || ca !== undefined ? !isOff : undefined),
  }
  // `tls.connect` treats `rejectUnauthorized: undefined` as false.
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined))
}
