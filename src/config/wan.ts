/** Settings for the gossip between the servers of different datacenters. */
import { formatDurationMs } from '../base/duration.ts'
import { oneAddress } from './addresses.ts'
import { wanJoinSettings, type Joining } from './joining.ts'
import { bindHost, optionalPort } from './listeners.ts'
import { server } from './node.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Resolved } from './setting.ts'

export interface WanConfig extends Joining {
  readonly bindHost: string
  readonly port: number
}

const wanSettings = {
  address: setting('serf_wan', {
    kind: 'text',
    defaultMeans: 'same as -bind',
    flag: 'serf-wan-bind',
    value: 'IP',
    help: 'Address to listen on for gossip between datacenters',
    example: '"10.1.0.4"',
  }),
  port: setting('ports.serf_wan', {
    kind: 'number',
    default: 8302,
    ...optionalPort,
    flag: 'serf-wan-port',
    value: 'PORT',
    help: 'Port for gossip between datacenters, TCP and UDP; -1 disables it',
    example: '-1',
  }),
  joining: wanJoinSettings,
}

/** Undefined on client agents, and if the port is disabled. */
export const wan = rule(wanSettings, resolveWan, {
  debug: (config) => ({
    SerfPortWAN: config?.port ?? -1,
    ...(config && {
      RetryJoinWAN: config.retryJoin,
      RetryJoinIntervalWAN: formatDurationMs(config.retryIntervalMs),
      RetryJoinMaxAttemptsWAN: config.retryMax,
    }),
  }),
})

function resolveWan(
  { address, port, joining }: Resolved<typeof wanSettings>,
  resolver: Resolver,
): WanConfig | undefined {
  const wanted = joining.retryJoin.length > 0
  if (!resolver.get(server)) {
    if (wanted)
      resolver.warnings.push(
        'retry_join_wan is for servers: a client agent reaches other datacenters through them',
      )
    return undefined
  }
  if (port > 0) {
    const host = oneAddress(address, resolver, wanSettings.address.key) ?? resolver.get(bindHost)
    return { bindHost: host, port, ...joining }
  }
  if (wanted) resolver.problems.push(`retry_join_wan needs a port; leave out ports.serf_wan = ${port}`)
  return undefined
}
