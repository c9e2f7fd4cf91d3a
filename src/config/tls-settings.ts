/** The settings of TLS. `tls.ts` turns them into the rules for each type of connection. */
import { isIP } from 'node:net'
import { plainHost } from '../base/ip.ts'
import { serverName } from '../rpc/agent-name.ts'
import { readAddresses, warnOfEmptyParts } from './addresses.ts'
import { domain } from './dns.ts'
import { ports } from './listeners.ts'
import { listenersFor, namespaceListenersSetting } from './namespace-listeners.ts'
import { datacenter, server } from './node.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type DebugFields, type Resolved, type Setting } from './setting.ts'
import { whyNotForClients } from './tls-names.ts'
import { defaultTlsVersion, resolveRules, type AutoEncrypt, type TlsRules } from './tls.ts'

const defaults = {
  ca_file: setting('tls.defaults.ca_file', {
    kind: 'text',
    help: 'PEM file with trusted CA certificates',
    example: '"/etc/proconsul/consul-agent-ca.pem"',
    olderNames: ['ca_file'],
    reloads: true,
  }),
  ca_path: setting('tls.defaults.ca_path', {
    kind: 'text',
    help: 'Directory of PEM files with trusted CA certificates, used if ca_file is not set',
    example: '"/etc/proconsul/authorities"',
    olderNames: ['ca_path'],
    reloads: true,
  }),
  cert_file: setting('tls.defaults.cert_file', {
    kind: 'text',
    help: 'PEM file with the certificate of this agent, followed by any intermediates',
    example: '"/etc/proconsul/dc1-server-consul-0.pem"',
    olderNames: ['cert_file'],
    reloads: true,
  }),
  key_file: setting('tls.defaults.key_file', {
    kind: 'text',
    help: 'PEM file with the private key of the certificate',
    example: '"/etc/proconsul/dc1-server-consul-0-key.pem"',
    olderNames: ['key_file'],
    reloads: true,
  }),
  tls_min_version: setting('tls.defaults.tls_min_version', {
    kind: 'text',
    default: defaultTlsVersion,
    help: 'Minimum TLS version',
    example: '"TLSv1_3"',
    olderNames: ['tls_min_version'],
    reloads: true,
  }),
  tls_cipher_suites: setting('tls.defaults.tls_cipher_suites', {
    kind: 'text',
    help: 'Accepted cipher suites up to TLS 1.2, by their IANA names, separated by commas',
    example: '"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"',
    olderNames: ['tls_cipher_suites'],
    reloads: true,
  }),
  tls_ecdh_curves: setting('tls.defaults.tls_ecdh_curves', {
    kind: 'text',
    help: 'Accepted groups for key exchange, separated by commas: X25519MLKEM768, X25519, P-256, P-384, P-521',
    example: '"X25519MLKEM768,X25519"',
    reloads: true,
  }),
  verify_incoming: setting('tls.defaults.verify_incoming', {
    kind: 'boolean',
    help: 'Accept only clients with a certificate from a trusted CA',
    olderNames: ['verify_incoming'],
    reloads: true,
  }),
  verify_outgoing: setting('tls.defaults.verify_outgoing', {
    kind: 'boolean',
    help: 'Use TLS for outgoing connections, and accept only certificates from a trusted CA',
    olderNames: ['verify_outgoing'],
    reloads: true,
  }),
  verify_server_hostname: setting('tls.defaults.verify_server_hostname', {
    kind: 'boolean',
    help: 'Accept only servers whose certificate is for server.DATACENTER.DOMAIN; implies verify_outgoing',
    reloads: true,
  }),
}

type Defaults = typeof defaults

/** The settings for one type of connection. Only some types have the last two. */
export type TlsBlock = Omit<Defaults, 'verify_outgoing' | 'verify_server_hostname'> & Partial<Defaults>

interface BlockOptions {
  /** Completes the help of each setting. */
  readonly purpose: string
  readonly without?: readonly (keyof Defaults)[]
  readonly olderNames?: Readonly<Partial<Record<keyof Defaults, string>>>
  readonly inherits?: (resolver: Resolver, field: keyof Defaults) => boolean
}

/** Declares a block whose settings inherit from `tls.defaults`. */
function block(
  name: string,
  { purpose, without = [], olderNames = {}, inherits = () => true }: BlockOptions,
): TlsBlock {
  const fields = (Object.keys(defaults) as (keyof Defaults)[]).filter((field) => !without.includes(field))
  const declare = (field: keyof Defaults): Setting => {
    const inherited: Setting<'text' | 'boolean', string | boolean | undefined> = defaults[field]
    return setting(`tls.${name}.${field}`, {
      kind: inherited.kind,
      default: (resolver: Resolver) => (inherits(resolver, field) ? resolver.get(inherited) : undefined),
      defaultMeans: 'as in tls.defaults',
      help: `${field} ${purpose}`,
      example: inherited.entry.example ?? 'true',
      olderNames: [olderNames[field] ?? []].flat(),
      reloads: true,
    })
  }
  return Object.fromEntries(fields.map((field) => [field, declare(field)])) as TlsBlock
}

const internalRpcBlock = block('internal_rpc', {
  purpose: 'on the server port, between agents',
  olderNames: { verify_incoming: 'verify_incoming_rpc', verify_server_hostname: 'verify_server_hostname' },
})

const httpsBlock = block('https', {
  purpose: 'on the HTTPS port',
  without: ['verify_server_hostname'],
  olderNames: { verify_incoming: 'verify_incoming_https' },
})

/** The xDS server declares the config field for these settings. */
export const grpcTlsSettings = block('grpc', {
  purpose: 'on the gRPC port',
  without: ['verify_outgoing', 'verify_server_hostname'],
  inherits: (resolver, field) => field !== 'verify_incoming' || !hasOlderVerifyIncoming(resolver),
})

/** With the old setting name, Consul exempts the gRPC port: such files were written when Envoy needed no certificate. */
const hasOlderVerifyIncoming = ({ choices }: Resolver): boolean =>
  choices.writtenAs('verify_incoming') !== undefined

/** For an open gRPC port with TLS, whose operator may not expect the exemption. */
export function warnOfGrpcExemption(resolver: Resolver): void {
  const isDecided = resolver.given(grpcTlsSettings.verify_incoming) !== undefined
  if (isDecided || !hasOlderVerifyIncoming(resolver) || !resolver.get(defaults.verify_incoming)) return
  resolver.warnings.push(
    'ports.grpc_tls accepts clients WITHOUT a certificate, because verify_incoming at the top level exempts it, as in ' +
      'Consul. Set tls.grpc.verify_incoming to true to require one, or to false to confirm this',
  )
}

export const grpcRules = (resolver: Resolver): TlsRules => resolveRules(resolver, grpcTlsSettings, defaults)

export const useAutoCert = setting('tls.grpc.use_auto_cert', {
  kind: 'boolean',
  help: 'Use the auto_encrypt certificate on the gRPC port, unless cert_file is set',
})

const https = rule({ defaults, httpsBlock }, (_, resolver) => resolveRules(resolver, httpsBlock, defaults), {
  debug: (rules) => ({ 'TLS.HTTPS': debugRules(rules) }),
})

const autoEncryptSettings = {
  tls: setting('auto_encrypt.tls', {
    kind: 'boolean',
    help: 'On a client: get a certificate from the servers',
  }),
  allowTls: setting('auto_encrypt.allow_tls', {
    kind: 'boolean',
    help: 'On a server: issue certificates to clients',
  }),
  dnsSan: setting('auto_encrypt.dns_san', {
    kind: 'list',
    help: "Additional host names in this client's certificate, for HTTPS",
    example: '["web-1.example.com"]',
    convert: dnsSan,
  }),
  ipSan: setting('auto_encrypt.ip_san', {
    kind: 'list',
    help: "Additional IP addresses or address templates in this client's certificate, for HTTPS",
    example: '["198.51.100.4"]',
    convert: (texts, resolver) => texts.flatMap((text) => readIpSan(text, resolver)),
  }),
}

export const tlsSettings = {
  /** Between agents, on the server port. */
  internalRpc: rule(
    { defaults, internalRpcBlock },
    (_, resolver) => resolveRules(resolver, internalRpcBlock, defaults),
    {
      debug: (rules) => ({ 'TLS.InternalRPC': debugRules(rules) }),
    },
  ),
  https,
  forChecks: setting('enable_agent_tls_for_checks', {
    kind: 'boolean',
    help: 'Use the certificates of tls.internal_rpc for HTTP and gRPC checks',
    reloads: true,
    debug: 'EnableAgentTLSForChecks',
  }),
  autoEncrypt: rule(autoEncryptSettings, autoEncrypt, {
    debug: (config) => ({
      AutoEncryptTLS: config.tls,
      AutoEncryptAllowTLS: config.allowTls,
      AutoEncryptDNSSAN: config.dnsSan,
      AutoEncryptIPSAN: config.ipSan,
    }),
  }),
  /** The name that `verify_server_hostname` requires of this agent; undefined on a client. */
  serverName: rule({}, (_, resolver) =>
    resolver.get(server) ? serverName(resolver.get(datacenter), resolver.get(domain)) : undefined,
  ),
}

function autoEncrypt(values: Resolved<typeof autoEncryptSettings>, resolver: Resolver): AutoEncrypt {
  const { problems } = resolver
  const isServer = resolver.get(server)
  if (isServer && values.tls)
    problems.push('auto_encrypt.tls can only be used on a client. Servers need cert_file and key_file')
  if (!isServer && values.allowTls) {
    problems.push(
      'auto_encrypt.allow_tls can only be used on a server. A client gets a certificate with auto_encrypt.tls',
    )
  }
  const servesHttps =
    resolver.get(ports.https) > 0 || listenersFor(resolver.get(namespaceListenersSetting), 'https').length > 0
  const lacksCertificate = servesHttps && !resolver.get(https).certFile
  return { ...values, forHttps: values.tls && (lacksCertificate || resolver.get(useAutoCert)) }
}

function dnsSan(names: readonly string[], resolver: Resolver): readonly string[] {
  return names.filter((name) => {
    const reason = whyNotForClients(name, resolver.get(domain))
    if (reason)
      resolver.warnings.push(`auto_encrypt.dns_san: "${name}" is ignored, because ${reason}; remove it`)
    return reason === undefined
  })
}

/** A template without a result is only a warning, because Consul starts with it. */
function readIpSan(text: string, resolver: Resolver): readonly string[] {
  const { problems, warnings, host } = resolver
  if (isIP(plainHost(text)) !== 0) return [plainHost(text)]
  if (!text.includes('{{')) {
    problems.push(`auto_encrypt.ip_san: ${text} is not an IP address; names go into dns_san`)
    return []
  }
  const found = readAddresses(text, host)
  const ips = 'ips' in found ? found.ips.filter((ip) => isIP(ip) !== 0) : []
  const problem = 'problem' in found ? found.problem : `${text} matches no address on this host`
  if (ips.length === 0) warnings.push(`auto_encrypt.ip_san: ${problem}; it is ignored`)
  else if ('ips' in found) warnOfEmptyParts(found, resolver, 'auto_encrypt.ip_san')
  return ips
}

function debugRules(rules: TlsRules): DebugFields {
  return {
    CAFile: rules.caFile ?? '',
    CAPath: rules.caPath ?? '',
    CertFile: rules.certFile ?? '',
    KeyFile: rules.keyFile ?? '',
    TLSMinVersion: rules.minVersion === 'TLSv1' ? 'TLSv1_0' : rules.minVersion.replace('.', '_'),
    CipherSuites: rules.ciphers?.split(':') ?? [],
    VerifyIncoming: rules.verifyIncoming,
    VerifyOutgoing: rules.verifyOutgoing,
    VerifyServerHostname: rules.verifyServerHostname,
  }
}
