/**
 * Settings of TLS: the certificates of this agent for each type of connection, and the requirements for the other side.
 */
import { isIP } from 'node:net'
import { DEFAULT_CIPHERS } from 'node:tls'
import type { TlsVersion } from '../ports/tls.ts'
import { serverName } from '../rpc/agent-name.ts'
import { readAddresses } from './addresses.ts'
import type { Choices } from './choices.ts'
import type { Host } from './host.ts'
import type { Setting } from './settings.ts'
import { whyNotForClients } from './tls-names.ts'

/** The settings for one type of connection, after inheriting from `tls.defaults`. */
export interface TlsRules {
  readonly caFile: string | undefined
  /** A folder of certificates, used if there is no `caFile`. */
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

export interface TlsConfig {
  /** Between agents, on the server port. */
  readonly internalRpc: TlsRules
  readonly https: TlsRules
  /** Whether HTTP and gRPC checks use the certificates for `internalRpc`. */
  readonly forChecks: boolean
  readonly autoEncrypt: AutoEncrypt
  /** The name that `verify_server_hostname` requires of this agent; undefined on a client. */
  readonly serverName: string | undefined
}

export interface AutoEncrypt {
  /** A client gets its certificate from the servers. */
  readonly tls: boolean
  /** A server issues certificates to clients. */
  readonly allowTls: boolean
  /** The client also uses its certificate for HTTPS, for which none is configured. */
  readonly forHttps: boolean
  /** Further names and addresses in the certificate of a client. */
  readonly dnsSan: readonly string[]
  readonly ipSan: readonly string[]
}

/** All files and folders in the settings. */
export const tlsFilesOf = ({ internalRpc, https }: Pick<TlsConfig, 'internalRpc' | 'https'>): string[] =>
  [internalRpc, https]
    .flatMap(({ caFile, caPath, certFile, keyFile }) => [caFile, caPath, certFile, keyFile])
    .filter((path) => path !== undefined)

type Section = 'defaults' | 'internal_rpc' | 'https' | 'grpc'
type FileField = 'ca_file' | 'ca_path' | 'cert_file' | 'key_file'
type AlgorithmField = 'tls_min_version' | 'tls_cipher_suites' | 'tls_ecdh_curves'
type TextField = FileField | AlgorithmField
type SwitchField = 'verify_incoming' | 'verify_outgoing' | 'verify_server_hostname'
type SwitchKey =
  | `tls.${Section}.verify_incoming`
  | `tls.${Exclude<Section, 'grpc'>}.verify_outgoing`
  | `tls.${'defaults' | 'internal_rpc'}.verify_server_hostname`

const fields = {
  ca_file: { kind: 'text', help: 'PEM file with the trusted certificate authorities' },
  ca_path: {
    kind: 'text',
    help: 'Folder with PEM files of trusted certificate authorities, used if ca_file is not set',
  },
  cert_file: {
    kind: 'text',
    help: 'PEM file with the certificate of this agent, followed by any intermediates',
  },
  key_file: { kind: 'text', help: 'PEM file with the private key of the certificate' },
  tls_min_version: { kind: 'text', help: 'Oldest accepted version of TLS (default TLSv1_2)' },
  tls_cipher_suites: {
    kind: 'text',
    help: 'Accepted cipher suites up to TLS 1.2, by their IANA names, separated by commas',
  },
  tls_ecdh_curves: {
    kind: 'text',
    help: 'Accepted groups for key exchange, separated by commas: X25519MLKEM768, X25519, P-256, P-384, P-521',
  },
  verify_incoming: {
    kind: 'boolean',
    help: 'Accept only clients with a certificate of a trusted authority',
  },
  verify_outgoing: {
    kind: 'boolean',
    help: 'Use TLS for outgoing connections, and accept only certificates of a trusted authority',
  },
  verify_server_hostname: {
    kind: 'boolean',
    help: 'Accept only servers whose certificate is for server.DATACENTER.DOMAIN; implies verify_outgoing',
  },
} as const satisfies Readonly<Record<TextField | SwitchField, Setting>>

type TlsTable = { readonly [Key in `tls.${Section}.${TextField}`]: Setting & { readonly kind: 'text' } } & {
  readonly [Key in SwitchKey]: Setting & { readonly kind: 'boolean' }
}

const purposes: Readonly<Record<Exclude<Section, 'defaults'>, string>> = {
  internal_rpc: 'on the server port, between agents',
  https: 'on the HTTPS port',
  grpc: 'on the gRPC port',
}

/** The fields that exist in every section but these. */
const notIn: Readonly<Partial<Record<SwitchField, readonly Section[]>>> = {
  verify_outgoing: ['grpc'],
  verify_server_hostname: ['https', 'grpc'],
}

function sectionSettings(section: Section): [string, Setting][] {
  return Object.entries<Setting>(fields)
    .filter(([field]) => !notIn[field as SwitchField]?.includes(section))
    .map(([field, { kind, help }]) => {
      const inherited =
        section !== 'defaults' && `${field} ${purposes[section]} (default: as in tls.defaults)`
      const idle = section === 'grpc' && { idle: true as const }
      return [`tls.${section}.${field}`, { kind, help: inherited || help, reloads: true, ...idle }]
    })
}

export const tlsSettings = {
  ...(Object.fromEntries(
    (['defaults', 'internal_rpc', 'https', 'grpc'] as const).flatMap(sectionSettings),
  ) as TlsTable),
  enable_agent_tls_for_checks: {
    kind: 'boolean',
    help: 'Use the certificates of tls.internal_rpc for HTTP and gRPC checks',
    reloads: true,
  },
  'auto_encrypt.tls': { kind: 'boolean', help: 'On a client: get a certificate from the servers' },
  'auto_encrypt.allow_tls': { kind: 'boolean', help: 'On a server: issue certificates to clients' },
  'auto_encrypt.dns_san': {
    kind: 'list',
    help: 'Further host names in the certificate of this client, for HTTPS',
  },
  'auto_encrypt.ip_san': {
    kind: 'list',
    help: 'Further IP addresses or address templates in the certificate of this client, for HTTPS',
  },
} as const satisfies Readonly<Record<string, Setting>>

/** The top-level settings that Consul had before 1.12. */
export const olderTlsNames: Readonly<Record<string, string>> = {
  ca_file: 'tls.defaults.ca_file',
  ca_path: 'tls.defaults.ca_path',
  cert_file: 'tls.defaults.cert_file',
  key_file: 'tls.defaults.key_file',
  tls_min_version: 'tls.defaults.tls_min_version',
  tls_cipher_suites: 'tls.defaults.tls_cipher_suites',
  verify_incoming: 'tls.defaults.verify_incoming',
  verify_incoming_https: 'tls.https.verify_incoming',
  verify_incoming_rpc: 'tls.internal_rpc.verify_incoming',
  verify_outgoing: 'tls.defaults.verify_outgoing',
  verify_server_hostname: 'tls.internal_rpc.verify_server_hostname',
}

interface TlsRole {
  readonly server: boolean
  readonly servesHttps: boolean
  readonly host: Host
}

export function settleTls(choices: Choices, role: TlsRole): TlsConfig {
  const { server, servesHttps } = role
  const datacenter = choices.get('datacenter')?.toLowerCase() || 'dc1'
  const internalRpc = settleRules(choices, 'internal_rpc')
  const https = settleRules(choices, 'https')
  const autoEncrypt = settleAutoEncrypt(choices, { ...role, servesHttps: servesHttps && !https.certFile })
  checkTrust(choices, 'internal_rpc', internalRpc, autoEncrypt)
  if (servesHttps) checkTrust(choices, 'https', https, autoEncrypt)
  if (servesHttps && !https.certFile && !autoEncrypt.tls) {
    choices.warnings.push(
      'ports.https is set, but there is no certificate: no client can connect there. Set cert_file and key_file ' +
        "in tls.https or tls.defaults; 'proconsul tls cert create -server' makes them",
    )
  }
  if (server && internalRpc.verifyIncoming && !internalRpc.verifyOutgoing) {
    choices.warnings.push(
      'tls.internal_rpc.verify_incoming is set without verify_outgoing: this server does not use its certificate when ' +
        'it connects to other servers, and those with verify_incoming refuse it; set verify_outgoing as well',
    )
  }
  if (autoEncrypt.allowTls && !internalRpc.verifyIncoming) {
    choices.warnings.push(
      'auto_encrypt.allow_tls without tls.internal_rpc.verify_incoming also accepts clients without a ' +
        'certificate; set it once all clients have one',
    )
  }
  const forChecks = choices.get('enable_agent_tls_for_checks') ?? false
  return {
    internalRpc,
    https,
    forChecks,
    autoEncrypt,
    serverName: server ? serverName(datacenter, domainOf(choices)) : undefined,
  }
}

const domainOf = (choices: Choices): string =>
  choices
    .get('domain')
    ?.toLowerCase()
    .replaceAll(/^\.+|\.+$/g, '') || 'consul'

function settleRules(choices: Choices, section: 'internal_rpc' | 'https'): TlsRules {
  const file = (field: FileField): string | undefined =>
    choices.get(`tls.${section}.${field}`) || choices.get(`tls.defaults.${field}`) || undefined
  const isOn = (field: 'verify_incoming' | 'verify_outgoing'): boolean =>
    choices.get(`tls.${section}.${field}`) ?? choices.get(`tls.defaults.${field}`) ?? false
  const verifyServerHostname =
    section === 'internal_rpc' &&
    (choices.get('tls.internal_rpc.verify_server_hostname') ??
      choices.get('tls.defaults.verify_server_hostname') ??
      false)
  const minVersion = settleVersion(choices, section)
  const ciphers = settleCiphers(choices, section, minVersion)
  const isOld = minVersion === 'TLSv1' || minVersion === 'TLSv1.1'
  return {
    caFile: file('ca_file'),
    caPath: file('ca_path'),
    certFile: file('cert_file'),
    keyFile: file('key_file'),
    minVersion,
    // OpenSSL disables these versions otherwise, because their signatures use SHA-1.
    ciphers: isOld ? `${ciphers ?? DEFAULT_CIPHERS}:@SECLEVEL=0` : ciphers,
    curves: settleCurves(choices, section),
    verifyIncoming: isOn('verify_incoming'),
    verifyOutgoing: isOn('verify_outgoing') || verifyServerHostname,
    verifyServerHostname,
  }
}

/** The value of a section, or the inherited one, and the name of the setting that it comes from. */
function textOf(
  choices: Choices,
  section: 'internal_rpc' | 'https',
  field: AlgorithmField,
): { readonly key: string; readonly text: string } {
  const own = choices.get(`tls.${section}.${field}`)
  const key = `tls.${own === undefined ? 'defaults' : section}.${field}`
  return { key, text: (own ?? choices.get(`tls.defaults.${field}`) ?? '').trim() }
}

const versions: Readonly<Record<string, TlsVersion>> = {
  '': 'TLSv1.2',
  TLS_AUTO: 'TLSv1.2',
  TLSv1_0: 'TLSv1',
  TLSv1_1: 'TLSv1.1',
  TLSv1_2: 'TLSv1.2',
  TLSv1_3: 'TLSv1.3',
  tls10: 'TLSv1',
  tls11: 'TLSv1.1',
  tls12: 'TLSv1.2',
  tls13: 'TLSv1.3',
}

function settleVersion(choices: Choices, section: 'internal_rpc' | 'https'): TlsVersion {
  const { key, text } = textOf(choices, section, 'tls_min_version')
  if (Object.hasOwn(versions, text)) return versions[text] as TlsVersion
  report(choices, `${key}: invalid TLS version: ${text}; choose TLSv1_2 or TLSv1_3`)
  return 'TLSv1.2'
}

/** Consul's names and those of OpenSSL. */
const suites: Readonly<Record<string, string>> = {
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

function settleCiphers(
  choices: Choices,
  section: 'internal_rpc' | 'https',
  minVersion: TlsVersion,
): string | undefined {
  const { key, text } = textOf(choices, section, 'tls_cipher_suites')
  // The ciphers of TLS 1.3 cannot be configured. Inherited ones are ignored.
  if (text === '' || (minVersion === 'TLSv1.3' && key.startsWith('tls.defaults.'))) return undefined
  if (minVersion === 'TLSv1.3') {
    report(choices, `${key}: TLS 1.3 cipher suites are not configurable; remove it`)
    return undefined
  }
  const names = text.split(',').map((name) => name.trim())
  const unknown = names.filter((name) => !Object.hasOwn(suites, name))
  if (unknown.length > 0) {
    const known = Object.keys(suites).join(', ')
    report(choices, `${key}: invalid TLS cipher suites: ${unknown.join(', ')}; choose from ${known}`)
  }
  return names.map((name) => suites[name]).join(':')
}

/** Consul and OpenSSL have the same names for them. */
const curves = ['X25519MLKEM768', 'X25519', 'P-256', 'P-384', 'P-521']

function settleCurves(choices: Choices, section: 'internal_rpc' | 'https'): string | undefined {
  const { key, text } = textOf(choices, section, 'tls_ecdh_curves')
  if (text === '') return undefined
  const names = [...new Set(text.split(',').map((name) => name.trim()))]
  const unknown = names.filter((name) => !curves.includes(name))
  if (unknown.length === 0) return names.join(':')
  report(choices, `${key}: invalid curves: ${unknown.join(', ')}; choose from ${curves.join(', ')}`)
  return undefined
}

/** Reports each problem once, because an invalid default affects several sections. */
function report({ problems }: Choices, problem: string): void {
  if (!problems.includes(problem)) problems.push(problem)
}

/** Verifying others needs an authority, and being verified needs a certificate. */
function checkTrust(
  choices: Choices,
  section: 'internal_rpc' | 'https',
  rules: TlsRules,
  autoEncrypt: AutoEncrypt,
): void {
  const { caFile, caPath, certFile, keyFile, verifyIncoming, verifyOutgoing } = rules
  const place = `in tls.${section} or tls.defaults`
  const missing = (field: string, needed: string): void => report(choices, `${needed}; set ${field} ${place}`)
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

function settleAutoEncrypt(choices: Choices, { server, servesHttps, host }: TlsRole): AutoEncrypt {
  const { problems } = choices
  const tls = choices.get('auto_encrypt.tls') ?? false
  const allowTls = choices.get('auto_encrypt.allow_tls') ?? false
  if (server && tls)
    problems.push('auto_encrypt.tls can only be used on a client. Servers need cert_file and key_file')
  if (!server && allowTls) {
    problems.push(
      'auto_encrypt.allow_tls can only be used on a server. A client gets a certificate with auto_encrypt.tls',
    )
  }
  const ipSan = (choices.get('auto_encrypt.ip_san') ?? []).flatMap((text) => readIpSan(text, choices, host))
  const dnsSan = (choices.get('auto_encrypt.dns_san') ?? []).filter((name) => {
    const reason = whyNotForClients(name, domainOf(choices))
    if (reason)
      choices.warnings.push(`auto_encrypt.dns_san: "${name}" is ignored, because ${reason}; remove it`)
    return reason === undefined
  })
  return { tls, allowTls, forHttps: tls && servesHttps, dnsSan, ipSan }
}

/** A template without a result is only a warning, because Consul starts with it. */
function readIpSan(text: string, { problems, warnings }: Choices, host: Host): readonly string[] {
  if (isIP(text) !== 0) return [text]
  if (!text.includes('{{')) {
    problems.push(`auto_encrypt.ip_san: ${text} is not an IP address; names go into dns_san`)
    return []
  }
  const found = readAddresses(text, host)
  const ips = 'ips' in found ? found.ips.filter((ip) => isIP(ip) !== 0) : []
  const problem = 'problem' in found ? found.problem : `${text} matches no address on this host`
  if (ips.length === 0) warnings.push(`auto_encrypt.ip_san: ${problem}; it is ignored`)
  return ips
}
