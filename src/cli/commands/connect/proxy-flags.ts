/** The flags of `connect proxy`, and the proxy that they describe if it has no registration. */
import { isAnyAddress, parseAddress, type Address } from '../../../base/address.ts'
import type { FlagValues } from '../../../config/flags.ts'
import type { Registration } from '../../../features/mesh/watch/proxy-state.ts'
import { serviceProxy } from '../../../records/proxy.ts'
import { CliError } from '../../cli-error.ts'

export const proxyFlags = {
  'sidecar-for': {
    kind: 'text',
    value: 'ID',
    help: 'Run the sidecar of this instance of the agent; also CONNECT_SIDECAR_FOR',
  },
  'proxy-id': { kind: 'text', value: 'ID', help: 'Run the proxy with this ID; also CONNECT_PROXY_ID' },
  service: { kind: 'text', value: 'NAME', help: 'Act as this service, without a registration' },
  upstream: {
    kind: 'list',
    value: 'NAME:[HOST:]PORT',
    help: 'With -service: expose a service, or NAME.query, on this port; can be repeated',
  },
  listen: { kind: 'text', value: 'ADDRESS', help: 'With -service: accept callers on this host and port' },
  'service-addr': {
    kind: 'text',
    value: 'ADDRESS',
    help: 'With -listen: host and port of the local service',
  },
  register: { kind: 'boolean', help: 'With -listen: register the proxy as NAME-proxy while it runs' },
  'register-id': {
    kind: 'text',
    value: 'SUFFIX',
    help: 'With -register: ID suffix that distinguishes proxies',
  },
  'metrics-addr': {
    kind: 'text',
    value: 'ADDRESS',
    help: 'Serve metrics for Prometheus on this host and port',
  },
  'drain-timeout': {
    kind: 'duration',
    value: 'DURATION',
    help: 'How long open connections may continue after a stop signal (default 10s)',
  },
  'log-level': { kind: 'text', value: 'LEVEL', help: 'trace, debug, info, warn or error (default info)' },
  'log-json': { kind: 'boolean', help: 'Write the log as JSON' },
  'pprof-addr': { kind: 'text', value: 'ADDRESS', help: "Has no effect: it is for Go's profiler" },
} as const

export type ProxyFlags = FlagValues<typeof proxyFlags>

/** Rejects flags that would have no effect. */
export function checkFlags(flags: ProxyFlags, isRegistered: boolean): void {
  const own = (['upstream', 'listen', 'service-addr', 'register'] as const).find((name) => flags[name])
  if (isRegistered && own) {
    throw new CliError(`-${own} has no effect with -sidecar-for or -proxy-id; put it into the registration`)
  }
  if (!isRegistered && !flags.service)
    throw new CliError('-sidecar-for, -proxy-id or -service must be specified')
  if (flags.listen && !flags['service-addr'])
    throw new CliError('-service-addr must be specified with -listen')
  const needsListen = (['register', 'service-addr'] as const).find((name) => flags[name])
  if (needsListen && !flags.listen) {
    throw new CliError(`-${needsListen} may only be specified with -service and -listen`)
  }
}

export function registrationOf(flags: ProxyFlags): Registration {
  const { service = '', listen, 'service-addr': serviceAddress, 'register-id': suffix } = flags
  const own = listen ? addressOf('listen', listen, '0.0.0.0') : undefined
  const local = serviceAddress ? addressOf('service-addr', serviceAddress, '127.0.0.1') : undefined
  const upstreams = (flags.upstream ?? []).map(upstreamOf)
  const binds = upstreams.map(({ LocalBindAddress, LocalBindPort }) => `${LocalBindAddress}:${LocalBindPort}`)
  const twice = binds.find((bind, at) => binds.indexOf(bind) !== at)
  if (twice) throw new CliError(`-upstream: two upstreams use ${twice}; give each its own port`)
  return {
    kind: 'connect-proxy',
    id: `${service}-proxy${suffix ? `-${suffix}` : ''}`,
    name: `${service}-proxy`,
    datacenter: '',
    address: own && !isAnyAddress(own.host) ? own.host : '',
    port: own?.port ?? 0,
    taggedAddresses: {},
    proxy: serviceProxy.fromJson({
      DestinationServiceName: service,
      LocalServiceAddress: local?.host,
      LocalServicePort: local?.port,
      Config: own && { bind_address: own.host },
      Upstreams: upstreams,
    }),
  }
}

function addressOf(flag: string, text: string, defaultHost: string): Address {
  const address = parseAddress(text.startsWith(':') ? defaultHost + text : text, 0)
  if (address?.port) return address
  throw new CliError(`-${flag}=${text}: expected a host and a port such as 127.0.0.1:8080, or :8080`)
}

function upstreamOf(text: string) {
  const [, name, type, place = ''] = /^([^:]+?)(?:\.(service|query)?)?:(.+)$/.exec(text) ?? []
  const address = parseAddress(/^:?\d+$/.test(place) ? `127.0.0.1:${place.replace(':', '')}` : place, 0)
  if (!name || !address?.port) {
    throw new CliError(`-upstream=${text}: expected NAME:PORT or NAME:HOST:PORT, such as db:9191`)
  }
  return {
    DestinationType: type === 'query' ? 'prepared_query' : 'service',
    DestinationName: name,
    LocalBindAddress: address.host,
    LocalBindPort: address.port,
  }
}
