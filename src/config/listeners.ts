/** Settings for the addresses and ports that this agent listens on and advertises. */
import { isAnyAddress } from '../base/address.ts'
import {
  chooseAdvertised,
  isSocket,
  lacksNetwork,
  oneAddress,
  readAddresses,
  noteListenerGaps,
} from './addresses.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Setting } from './setting.ts'

export const port = { min: 1, max: 65_535 } as const
/** 0 and -1 disable the listener. */
export const optionalPort = { ...port, min: -1 } as const

const allAddresses = '0.0.0.0'
const loopback = '127.0.0.1'

/** The address for connections between agents: server RPC and gossip. */
export const bindHost = setting('bind_addr', {
  kind: 'text',
  default: allAddresses,
  defaultMeans: 'all addresses',
  inDev: loopback,
  flag: 'bind',
  value: 'IP',
  help: 'Address to listen on for other agents',
  example: '"10.0.0.4"',
  convert: (text, resolver, key) =>
    oneAddress(text, resolver, key) ?? (resolver.dev ? loopback : allAddresses),
  debug: 'BindAddr',
})

const advertiseHost = setting('advertise_addr', {
  kind: 'text',
  defaultMeans: 'the address it listens on',
  flag: 'advertise',
  value: 'IP',
  help: 'Address at which other agents reach this one',
  example: '"10.0.0.4"',
  convert: advertised,
  debug: 'AdvertiseAddrLAN',
})

export const translateWanAddrs = setting('translate_wan_addrs', {
  kind: 'boolean',
  help: 'Return the addresses tagged `wan` for nodes and services in other datacenters',
  debug: 'TranslateWANAddrs',
})

const clientAddr = setting('client_addr', {
  kind: 'text',
  default: '127.0.0.1',
  flag: 'client',
  value: 'IPS',
  help: 'Addresses to serve HTTP and DNS on, separated by spaces',
  example: '"127.0.0.1 10.0.0.4"',
})

/** Addresses and Unix domain sockets. */
const httpListeners = setting('addresses.http', {
  kind: 'text',
  defaultMeans: 'client_addr',
  help: 'Addresses to serve HTTP on',
  example: '"unix:///run/proconsul.sock"',
  convert: (text, resolver, key) => (text ? listenersIn(text, resolver, key) : resolver.get(clientListeners)),
})

export const clientListeners = rule({ clientAddr }, (values, resolver) =>
  listenersIn(values.clientAddr, resolver, clientAddr.key),
)

export const httpSockets = rule({ httpListeners }, (values): readonly string[] =>
  values.httpListeners.filter(isSocket).map((socket) => socket.replace(/^unix:(\/\/)?/, '')),
)

const httpsAddr = setting('addresses.https', {
  kind: 'text',
  defaultMeans: 'client_addr',
  help: 'Addresses to serve HTTPS on',
  example: '"10.0.0.4"',
})

export const ports = {
  http: setting('ports.http', {
    kind: 'number',
    default: 8500,
    ...optionalPort,
    flag: 'http-port',
    value: 'PORT',
    help: 'Port of the HTTP API; -1 disables it',
    example: '8080',
    debug: 'HTTPPort',
  }),
  https: setting('ports.https', {
    kind: 'number',
    default: -1,
    ...optionalPort,
    flag: 'https-port',
    value: 'PORT',
    help: 'Port of the HTTPS API, usually 8501; -1 disables it',
    example: '8501',
    debug: 'HTTPSPort',
  }),
  server: setting('ports.server', {
    kind: 'number',
    default: 8300,
    ...port,
    flag: 'server-port',
    value: 'PORT',
    help: 'Port on which servers accept requests from agents',
    example: '7300',
    debug: 'ServerPort',
  }),
  gossipLan: setting('ports.serf_lan', {
    kind: 'number',
    default: 8301,
    ...port,
    flag: 'serf-lan-port',
    value: 'PORT',
    help: 'Port for gossip, TCP and UDP',
    example: '7301',
    debug: 'SerfPortLAN',
  }),
}

export const listenerSettings = {
  bindHost,
  advertiseHost,
  advertiseWanHost: setting('advertise_addr_wan', {
    kind: 'text',
    defaultMeans: 'same as -advertise',
    flag: 'advertise-wan',
    value: 'IP',
    help: 'Address at which agents in other datacenters reach this one',
    example: '"198.51.100.4"',
    convert: advertisedToWan,
    debug: 'AdvertiseAddrWAN',
  }),
  gossipHost: setting('serf_lan', {
    kind: 'text',
    defaultMeans: 'same as -bind',
    flag: 'serf-lan-bind',
    value: 'IP',
    help: 'Address to listen on for gossip',
    example: '"10.0.0.4"',
    convert: (text, resolver, key) => oneAddress(text, resolver, key) ?? resolver.get(bindHost),
  }),
  translateWanAddrs,
  taggedAddresses: rule(
    {
      ipv4: setting('advertise_addr_ipv4', {
        kind: 'text',
        help: 'Additional IPv4 address of this node, published as lan_ipv4',
        example: '"10.0.0.4"',
        convert: oneAddress,
      }),
      ipv6: setting('advertise_addr_ipv6', {
        kind: 'text',
        help: 'Additional IPv6 address of this node, published as lan_ipv6',
        example: '"2001:db8::4"',
        convert: oneAddress,
      }),
      others: setting('tagged_addresses', {
        kind: 'pairs',
        help: 'Additional addresses of this node, by tag',
        example: '{ backup = "10.9.0.4" }',
      }),
    },
    ({ ipv4, ipv6, others }): Readonly<Record<string, string>> => ({
      ...(ipv4 !== undefined && { lan_ipv4: ipv4 }),
      ...(ipv6 !== undefined && { lan_ipv6: ipv6 }),
      ...others,
    }),
  ),
  /** The addresses for HTTP. See also `http.sockets`. */
  clientHosts: rule(
    { clientAddr, httpListeners },
    (values, resolver) => (resolver.get(ports.http) > 0 ? withoutSockets(values.httpListeners) : []),
    { debug: 'ClientAddrs' },
  ),
  /** Empty: HTTPS is disabled. */
  httpsHosts: rule({ httpsAddr }, (_, resolver) =>
    resolver.get(ports.https) > 0 ? hostsIn(httpsAddr, 'HTTPS', resolver) : [],
  ),
  ports,
}

function advertised(text: string | undefined, resolver: Resolver, key: string): string {
  const bound = resolver.get(bindHost)
  const address = oneAddress(text, resolver, key)
  if (address !== undefined) {
    if (isAnyAddress(address)) resolver.problems.push('Advertise address cannot be 0.0.0.0, :: or [::]')
    return address
  }
  if (text || !isAnyAddress(bound)) return bound
  const choice = chooseAdvertised(bound, resolver.host)
  if ('problem' in choice) {
    resolver.problems.push(choice.problem)
    return bound
  }
  if (lacksNetwork(bound, resolver.host))
    resolver.hostReadings.push({ kind: 'stand-in', bindHost: bound, ip: choice.ip })
  return choice.ip
}

function advertisedToWan(text: string | undefined, resolver: Resolver, key: string): string {
  const lan = resolver.get(advertiseHost)
  const address = oneAddress(text, resolver, key) ?? lan
  if (address !== lan && isAnyAddress(address))
    resolver.problems.push('Advertise WAN address cannot be 0.0.0.0, :: or [::]')
  return address
}

/** The addresses of a service that cannot use Unix domain sockets: those of its own setting, or of `client_addr`. */
export function hostsIn(own: Setting<'text'>, service: string, resolver: Resolver): readonly string[] {
  const text = resolver.given(own)
  if (!text) return withoutSockets(resolver.get(clientListeners))
  const all = listenersIn(text, resolver, own.key)
  if (all.some(isSocket)) resolver.problems.push(`${service} address cannot be a unix socket`)
  return withoutSockets(all)
}

const withoutSockets = (all: readonly string[]): readonly string[] => all.filter((each) => !isSocket(each))

function listenersIn(text: string, resolver: Resolver, key: string): readonly string[] {
  const found = readAddresses(text, resolver.host)
  if ('ips' in found && found.ips.length > 0) {
    noteListenerGaps({ ...found, template: text }, resolver, key)
    return found.ips
  }
  const problem = 'problem' in found ? found.problem : `${text} matches no address on this host`
  resolver.problems.push(`${key}: ${problem}`)
  return []
}
