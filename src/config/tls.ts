/** The rules of TLS for each type of connection: the certificates of this agent, and what it requires of others. */
import { DEFAULT_CIPHERS } from 'node:tls'
import type { TlsVersion } from '../ports/tls.ts'
import type { AgentConfig } from './config.ts'
import { listenersFor } from './namespace-listeners.ts'
import type { Resolver } from './resolver.ts'
import type { Resolved } from './setting.ts'
import type { TlsBlock, tlsSettings } from './tls-settings.ts'

/** The settings for one type of connection, after inheriting from `tls.defaults`. */
export interface TlsRules {
  readonly caFile: string | undefined
  /** A directory of certificates, used if there is no `caFile`. */
  readonly caPath: string | undefined
  readonly certFile: string | undefined
  readonly keyFile: string | undefined
  readonly minVersion: TlsVersion
  /** In OpenSSL's syntax; undefined: the default. */
  readonly ciphers: string | undefined
  /** The groups for key exchange, in OpenSSL's syntax; undefined: the default. */
  readonly curves?: string | undefined
  readonly verifyIncoming: boolean
  readonly verifyOutgoing: boolean
  readonly verifyServerHostname: boolean
}

export interface GrpcTls {
  /** Undefined if the settings are unusable. */
  readonly rules: TlsRules | undefined
  /** Without `certFile`, the port uses the certificate of `auto_encrypt`. */
  readonly isIssued: boolean
}

/** `grpc` is absent unless that port is enabled; see `tlsOf`. */
export type TlsConfig = Resolved<typeof tlsSettings> & { readonly grpc?: GrpcTls | undefined }

export const allRules = ({ internalRpc, https, grpc }: TlsConfig): TlsRules[] =>
  [internalRpc, https, grpc?.rules].filter((rules) => rules !== undefined)

export interface AutoEncrypt {
  /** A client gets its certificate from the servers. */
  readonly tls: boolean
  /** A server issues certificates to clients. */
  readonly allowTls: boolean
  /** The client also uses its certificate for HTTPS or gRPC, for which none is configured. */
  readonly forHttps: boolean
  /** Further names and addresses in the certificate of a client. */
  readonly dnsSan: readonly string[]
  readonly ipSan: readonly string[]
}

/** All files and directories in the settings. */
export const tlsFilesOf = (config: TlsConfig): string[] =>
  allRules(config)
    .flatMap(({ caFile, caPath, certFile, keyFile }) => [caFile, caPath, certFile, keyFile])
    .filter((path) => path !== undefined)

/** Checks that the rules fit together, and fit the role of this agent. */
export function checkTls(resolver: Resolver, { tls, server, ports, namespaceListeners }: AgentConfig): void {
  const { internalRpc, https, autoEncrypt } = tls
  const servesHttps = ports.https > 0 || listenersFor(namespaceListeners, 'https').length > 0
  checkTrust(resolver, 'internal_rpc', internalRpc, autoEncrypt)
  if (servesHttps) checkTrust(resolver, 'https', https, autoEncrypt)
  if (servesHttps && !https.certFile && !autoEncrypt.tls) {
    resolver.warnings.push(
      `${ports.https > 0 ? 'ports.https' : 'https in namespace_listeners'} is set, but there is no certificate: no client can connect there. Set cert_file and key_file ` +
        "in tls.https or tls.defaults; 'proconsul tls cert create -server' makes them",
    )
  }
  if (server && internalRpc.verifyIncoming && !internalRpc.verifyOutgoing) {
    resolver.warnings.push(
      'tls.internal_rpc.verify_incoming is set without verify_outgoing: this server does not use its certificate when ' +
        'it connects to other servers, and those with verify_incoming refuse it; set verify_outgoing as well',
    )
  }
  if (autoEncrypt.allowTls && !internalRpc.verifyIncoming) {
    resolver.warnings.push(
      'auto_encrypt.allow_tls without tls.internal_rpc.verify_incoming also accepts clients without a ' +
        'certificate; set it once all clients have one',
    )
  }
}

export function resolveRules(resolver: Resolver, own: TlsBlock, defaults: TlsBlock): TlsRules {
  const values = resolver.get(own)
  /** For these settings, an empty string overrides the inherited value. */
  const source = (field: 'tls_min_version' | 'tls_cipher_suites' | 'tls_ecdh_curves'): Source => {
    const setting = resolver.given(own[field]) === undefined ? defaults[field] : own[field]
    return { key: setting.key, text: (resolver.given(setting) ?? '').trim() }
  }
  const verifyServerHostname = values.verify_server_hostname ?? false
  const minVersion = readVersion(resolver, source('tls_min_version'))
  const ciphers = readCiphers(resolver, source('tls_cipher_suites'), minVersion)
  warnOfIgnoredValues(resolver, own, defaults)
  const isOld = minVersion === 'TLSv1' || minVersion === 'TLSv1.1'
  return {
    // An empty `ca_file` is the only way for a section to trust `ca_path` instead of the inherited file.
    caFile: resolver.given(own.ca_file) === '' && values.ca_path ? undefined : values.ca_file,
    caPath: values.ca_path,
    certFile: values.cert_file,
    keyFile: values.key_file,
    minVersion,
    // OpenSSL disables these versions otherwise, because their signatures use SHA-1.
    ciphers: isOld ? `${ciphers ?? DEFAULT_CIPHERS}:@SECLEVEL=0` : ciphers,
    curves: readCurves(resolver, source('tls_ecdh_curves')),
    verifyIncoming: values.verify_incoming,
    verifyOutgoing: values.verify_outgoing || verifyServerHostname,
    verifyServerHostname,
  }
}

/** Consul rejects or honours these values, but they have no effect here. */
function warnOfIgnoredValues(resolver: Resolver, own: TlsBlock, defaults: TlsBlock): void {
  const warn = (text: string): void => addOnce(resolver.warnings, text)
  const { tls_cipher_suites: ciphers, tls_min_version: version } = resolver.get(defaults)
  if (ciphers && versions[version.trim()] === 'TLSv1.3')
    warn(
      `${defaults.tls_cipher_suites.key}: TLS 1.3 cipher suites are not configurable; remove it, or move it to a section with a lower tls_min_version`,
    )
  const inherited = resolver.get(defaults.cert_file)
  if (inherited && resolver.given(own.cert_file) === '')
    warn(
      `${own.cert_file.key} is empty, but "${inherited}" is inherited; to use no certificate there, move it from tls.defaults to the other sections`,
    )
}

/** A value, and the setting that it comes from. */
interface Source {
  readonly key: string
  readonly text: string
}

export const defaultTlsVersion = 'TLSv1_2'

const versions: Readonly<Record<string, TlsVersion>> = {
  TLSv1_0: 'TLSv1',
  TLSv1_1: 'TLSv1.1',
  TLSv1_2: 'TLSv1.2',
  TLSv1_3: 'TLSv1.3',
  tls10: 'TLSv1',
  tls11: 'TLSv1.1',
  tls12: 'TLSv1.2',
  tls13: 'TLSv1.3',
}

function readVersion(resolver: Resolver, { key, text }: Source): TlsVersion {
  const name = text === '' || text === 'TLS_AUTO' ? defaultTlsVersion : text
  if (Object.hasOwn(versions, name)) return versions[name] as TlsVersion
  report(resolver, `${key}: invalid TLS version: ${text}; choose TLSv1_2 or TLSv1_3`)
  return 'TLSv1.2'
}

/** Maps Consul's cipher suite names to OpenSSL's. */
export const suites: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
}

function readCiphers(resolver: Resolver, { key, text }: Source, minVersion: TlsVersion): string | undefined {
  // The ciphers of TLS 1.3 cannot be configured. Inherited ones are ignored.
  if (text === '' || (minVersion === 'TLSv1.3' && key.startsWith('tls.defaults.'))) return undefined
  if (minVersion === 'TLSv1.3') {
    report(resolver, `${key}: TLS 1.3 cipher suites are not configurable; remove it`)
    return undefined
  }
  const names = text.split(',').map((name) => name.trim())
  const unknown = names.filter((name) => !Object.hasOwn(suites, name))
  if (unknown.length > 0) {
    const known = Object.keys(suites).join(', ')
    report(resolver, `${key}: invalid TLS cipher suites: ${unknown.join(', ')}; choose from ${known}`)
  }
  return names.map((name) => suites[name]).join(':')
}

/** Consul and OpenSSL have the same names for them. */
export const curves = ['X25519MLKEM768', 'X25519', 'P-256', 'P-384', 'P-521']

function readCurves(resolver: Resolver, { key, text }: Source): string | undefined {
  if (text === '') return undefined
  const names = [...new Set(text.split(',').map((name) => name.trim()))]
  const unknown = names.filter((name) => !curves.includes(name))
  if (unknown.length === 0) return names.join(':')
  report(resolver, `${key}: invalid curves: ${unknown.join(', ')}; choose from ${curves.join(', ')}`)
  return undefined
}

/** A default affects several sections, but is reported once. */
function addOnce(texts: string[], text: string): void {
  if (!texts.includes(text)) texts.push(text)
}

const report = ({ problems }: Resolver, problem: string): void => addOnce(problems, problem)

/** Verifying others needs a CA, and being verified needs a certificate. */
function checkTrust(
  resolver: Resolver,
  section: 'internal_rpc' | 'https',
  rules: TlsRules,
  autoEncrypt: AutoEncrypt,
): void {
  const { caFile, caPath, certFile, keyFile, verifyIncoming, verifyOutgoing } = rules
  const place = `in tls.${section} or tls.defaults`
  const missing = (field: string, needed: string): void =>
    report(resolver, `${needed}; set ${field} ${place}`)
  if (!certFile !== !keyFile) {
    const [given, other] = certFile ? ['cert_file', 'key_file'] : ['key_file', 'cert_file']
    missing(other, `${given} = "${certFile ?? keyFile}" is of no use without ${other}`)
  }
  const verifies = [
    verifyIncoming && 'verify_incoming',
    // There are no outgoing HTTPS connections with these rules.
    verifyOutgoing && section === 'internal_rpc' && 'verify_outgoing',
  ].find(Boolean)
  if (autoEncrypt.tls && section === 'internal_rpc' && !caFile && !caPath)
    missing('ca_file', 'auto_encrypt.tls is set, but this client cannot tell whether a server is genuine')
  if (verifies && !caFile && !caPath)
    missing('ca_file', `tls.${section}.${verifies} is set, but no certificate authority is trusted`)
  if (verifyIncoming && !certFile && !keyFile && !autoEncrypt.tls)
    missing(
      'cert_file and key_file',
      `tls.${section}.verify_incoming is set, but this agent has no certificate`,
    )
}
