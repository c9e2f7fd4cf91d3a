/**
 * The configuration in the field `DebugConfig` of `/v1/agent/self`: under our own names, and under the names and types of Consul.
 * Clients use the latter to find out where an agent listens and what it supports.
 */
import { formatAddress } from '../base/address.ts'
import { schemaKey, type AgentConfig } from '../config/config.ts'
import { withoutSecrets } from '../config/secrets.ts'
import { isField, type DebugFields, type Section } from '../config/setting.ts'
import { taggedAddressesOf } from './membership/tagged-addresses.ts'
import { consulVersion } from '../base/version.ts'

export function debugConfigOf(config: AgentConfig, nodeId: string): DebugFields {
  const { fields, features } = config[schemaKey]
  const shown = withoutSecrets(config) as AgentConfig
  // Omits `tls`, because the `TLS` field has the same content.
  const { tls: _, ...others } = shown
  const ours = Object.entries(others).map(([key, value]) => [
    key.charAt(0).toUpperCase() + key.slice(1),
    value,
  ])
  return nested([
    Object.fromEntries(ours),
    { NodeID: nodeId, Version: consulVersion, Bootstrap: config.bootstrapExpect === 1 && !config.dev },
    ...declared(fields, config),
    ...features.map(({ debug }) => debug?.(shown) ?? {}),
    addresses(shown),
    absent,
  ])
}

/** Returns the debug fields that the setting declarations specify. */
function declared(section: Section, values: object): DebugFields[] {
  return Object.entries(section).flatMap(([name, part]) => {
    const value = Reflect.get(values, name) as object
    return isField(part) ? [part.debug(withoutSecrets(value))] : declared(part, value)
  })
}

/** Merges the parts, and puts a field named `A.B` into the object `A`. */
function nested(parts: readonly DebugFields[]): DebugFields {
  const all: Record<string, unknown> = {}
  for (const [path, value] of parts.flatMap(Object.entries<unknown>)) {
    const [name = path, ...rest] = path.split('.')
    all[name] =
      rest.length === 0 ? value : nested([(all[name] ?? {}) as DebugFields, { [rest.join('.')]: value }])
  }
  return all
}

/** Features that we do not have, reported as Consul does when they are disabled. */
const absent: DebugFields = {
  // Profiles are a feature of Go programs.
  EnableDebug: false,
}

const tcp = (host: string, port: number): string => `tcp://${formatAddress({ host, port })}`

/** These fields combine a host and a port. */
function addresses(config: AgentConfig): DebugFields {
  const { advertiseHost, advertiseWanHost, bindHost, ports, wan, http } = config
  const { port, hosts } = config.dns
  const dns = port === undefined ? [] : hosts.map((host) => formatAddress({ host, port }))
  return {
    TaggedAddresses: taggedAddressesOf(config),
    HTTPAddrs: [
      ...config.clientHosts.map((host) => tcp(host, ports.http)),
      ...http.sockets.map((file) => `unix://${file}`),
    ],
    HTTPSAddrs: config.httpsHosts.map((host) => tcp(host, ports.https)),
    DNSAddrs: [...dns.map((at) => `tcp://${at}`), ...dns.map((at) => `udp://${at}`)],
    RPCBindAddr: tcp(bindHost, ports.server),
    RPCAdvertiseAddr: tcp(advertiseHost, ports.server),
    SerfBindAddrLAN: tcp(config.gossipHost, ports.gossipLan),
    SerfAdvertiseAddrLAN: tcp(advertiseHost, ports.gossipLan),
    SerfBindAddrWAN: wan ? tcp(wan.bindHost, wan.port) : '',
    SerfAdvertiseAddrWAN: wan ? tcp(advertiseWanHost, wan.port) : '',
  }
}
