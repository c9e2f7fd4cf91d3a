import { oneAddress } from './addresses.ts'
import { whole } from './bounds.ts'
import type { Choices } from './choices.ts'
import type { Host } from './host.ts'
import { settleJoining, type Joining } from './joining.ts'

/** How a server gossips with those of other datacenters. */
export interface WanConfig extends Joining {
  readonly bindHost: string
  readonly port: number
}

interface Role {
  readonly server: boolean
  readonly bindHost: string
}

/** Undefined on client agents, and if it is switched off. */
export function settleWan(choices: Choices, host: Host, { server, bindHost }: Role): WanConfig | undefined {
  const port = whole(choices, 'ports.serf_wan', { usual: 8302, least: -1, most: 65_535 })
  const joining = settleJoining(choices, host, '_wan')
  const wanted = joining.retryJoin.length > 0
  if (!server) {
    if (wanted)
      choices.warnings.push(
        'retry_join_wan is for servers: a client agent reaches other datacenters through them',
      )
    return undefined
  }
  if (port > 0) return { bindHost: oneAddress(choices, 'serf_wan', host) ?? bindHost, port, ...joining }
  if (wanted) choices.problems.push(`retry_join_wan needs a port; leave out ports.serf_wan = ${port}`)
  return undefined
}
