/** The gRPC ports. An invalid value is an error, but a port that lacks an address or a certificate only stays closed. */
import { formatAddress } from '../../../base/address.ts'
import { isLoopback } from '../../../net/dial/loopback.ts'
import { isSocket, readAddresses, noteListenerGaps } from '../../../config/addresses.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { needsToken } from '../../../config/exposure.ts'
import { featureSettings, settingsOf } from '../../../config/feature-settings.ts'
import { clientListeners } from '../../../config/listeners.ts'
import type { Resolver } from '../../../config/resolver.ts'
import { rule, setting, type Setting } from '../../../config/setting.ts'
import {
  grpcRules,
  grpcTlsSettings,
  tlsSettings,
  useAutoCert,
  warnOfGrpcExemption,
} from '../../../config/tls-settings.ts'
import type { GrpcTls, TlsRules } from '../../../config/tls.ts'

export interface GrpcPort {
  /** -1 if it is disabled. */
  readonly port: number
  readonly hosts: readonly string[]
  /** Unix domain sockets. */
  readonly files: readonly string[]
}

const disabled: GrpcPort = { port: -1, hosts: [], files: [] }

const plain = {
  port: setting('ports.grpc', {
    kind: 'number',
    default: -1,
    max: 65_535,
    inDev: 8502,
    flag: 'grpc-port',
    value: 'PORT',
    help: 'Port on which Envoy gets its configuration (xDS), usually 8502; -1 disables it',
    example: '8502',
  }),
  addresses: setting('addresses.grpc', {
    kind: 'text',
    defaultMeans: 'client_addr',
    help: 'Addresses and Unix domain sockets for ports.grpc',
    example: '"127.0.0.1"',
  }),
}

const secure = {
  port: setting('ports.grpc_tls', {
    kind: 'number',
    default: -1,
    max: 65_535,
    inDev: 8503,
    flag: 'grpc-tls-port',
    value: 'PORT',
    help: 'Port for xDS with TLS, usually 8503; it needs a certificate; -1 disables it',
    example: '8503',
  }),
  addresses: setting('addresses.grpc_tls', {
    kind: 'text',
    defaultMeans: 'client_addr',
    help: 'Addresses and Unix domain sockets for ports.grpc_tls',
    example: '"127.0.0.1"',
  }),
}

const tls = rule({ grpcTlsSettings }, (_, resolver) => grpcRules(resolver))

export const xdsSettings = featureSettings({
  name: 'xds',
  title: 'Envoy and xDS',
  fields: {
    plain: rule(plain, (_, resolver) => portOf(plain, resolver), {
      debug: (port) => ({ GRPCPort: port.port, GRPCAddrs: urlsOf(port) }),
    }),
    secure: rule(secure, (_, resolver) => securePort(resolver), {
      debug: (port) => ({ GRPCTLSPort: port.port, GRPCTLSAddrs: urlsOf(port) }),
    }),
    tls,
    useAutoCert,
  },
  grpcTls,
  notes: (config): readonly string[] => [...openPorts(config), ...exposureOf(config)],
})

/** A reload changes the rules, but does not close the port. */
function grpcTls(config: AgentConfig): GrpcTls | undefined {
  const {
    tls: rules,
    useAutoCert: isIssued,
    secure: { port },
  } = settingsOf(config, xdsSettings)
  if (port < 0) return undefined
  return { rules: missingIn(rules, isIssued) === undefined ? rules : undefined, isIssued }
}

function missingIn(rules: TlsRules, isIssued: boolean): string | undefined {
  if (!isIssued && !(rules.certFile && rules.keyFile))
    return 'there is no certificate. Set cert_file and key_file in tls.grpc or tls.defaults'
  // Without CAs, any certificate that the system trusts would pass.
  return rules.verifyIncoming && !rules.caFile && !rules.caPath
    ? 'verify_incoming needs ca_file or ca_path in tls.grpc or tls.defaults'
    : undefined
}

function portOf(
  settings: {
    readonly port: Setting<'number', number>
    readonly addresses: Setting<'text', string | undefined>
  },
  resolver: Resolver,
): GrpcPort {
  const port = resolver.get(settings.port)
  if (port <= 0) return disabled
  const { key } = settings.addresses
  const text = resolver.get(settings.addresses) ?? ''
  const found = readAddresses(text, resolver.host)
  if ('problem' in found) {
    resolver.problems.push(`${key}: ${found.problem}`)
    return disabled
  }
  const all = text === '' ? resolver.get(clientListeners).filter((each) => !isSocket(each)) : found.ips
  if (all.length === 0) {
    resolver.warnings.push(
      `${key} has no address of this host; the port stays closed, and Envoy gets NO configuration there`,
    )
    return disabled
  }
  noteListenerGaps({ ...found, template: text }, resolver, key)
  const files = all.filter(isSocket).map((socket) => socket.replace(/^unix:(\/\/)?/, ''))
  return { port, hosts: all.filter((each) => !isSocket(each)), files }
}

function securePort(resolver: Resolver): GrpcPort {
  const port = portOf(secure, resolver)
  const rules = resolver.get(tls)
  if (port.port < 0) return disabled
  const isIssued = resolver.get(useAutoCert) && resolver.get(tlsSettings.autoEncrypt).tls
  const missing = missingIn(rules, isIssued)
  if (missing === undefined) {
    warnOfGrpcExemption(resolver)
    return port
  }
  if (resolver.given(secure.port) !== undefined)
    resolver.warnings.push(`ports.grpc_tls stays closed: ${missing}`)
  return disabled
}

function urlsOf({ port, hosts, files }: GrpcPort): string[] {
  return [
    ...hosts.map((host) => `tcp://${formatAddress({ host, port })}`),
    ...files.map((file) => `unix://${file}`),
  ]
}

function openPorts(config: AgentConfig): string[] {
  const values = settingsOf(config, xdsSettings)
  return (['plain', 'secure'] as const)
    .filter((kind) => values[kind].port > 0)
    .map(
      (kind) =>
        `${{ plain, secure }[kind].port.key} opens ${urlsOf(values[kind]).join(' and ')} for Envoy (xDS)`,
    )
}

/** Proxies get their private keys through these ports. */
export function exposureOf(config: AgentConfig): string[] {
  const values = settingsOf(config, xdsSettings)
  const ports = values.tls.verifyIncoming ? [values.plain] : [values.plain, values.secure]
  const open = ports.flatMap(({ port, hosts }) =>
    hosts.filter((host) => !isLoopback(host)).map((host) => formatAddress({ host, port })),
  )
  if (open.length === 0 || needsToken(config)) return []
  return [
    `anyone who can connect to ${open.join(' or ')} gets the private keys of this host's proxies: enable access ` +
      'control (acl), or set addresses.grpc and addresses.grpc_tls to 127.0.0.1',
  ]
}
