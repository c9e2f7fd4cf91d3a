/** The way of a request through a server. */
import type { Shutdown } from '../base/shutdown.ts'
import { AgentLink } from '../agent/link/index.ts'
import type { Network } from '../agent/network.ts'
import type { Limits } from '../config/limits.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../ports/route.ts'
import type { Tools } from '../ports/tools.ts'
import type { RaftServer } from '../raft/index.ts'
import { DatacenterRouter } from './datacenter-router.ts'
import { serverHandler } from './handler.ts'
import { Reachability } from './reachability.ts'
import { withinRates } from './request-rates.ts'
import { untilCaughtUp } from './until-caught-up.ts'

interface RouterParts {
  readonly datacenter: string
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly network: Pick<Network, 'link' | 'credentials' | 'datacenters'>
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
}

export function openRouter(
  { datacenter, tools: { clock, log }, network, elsewhere }: RouterParts,
  shutdown: Shutdown,
): DatacenterRouter {
  const { link, credentials, datacenters } = network
  const probes = new AgentLink({ log: log.child({ area: 'link' }), datacenter, credentials })
  shutdown.push(() => probes.close())
  const reachability = new Reachability({ link, probes, clock })
  return new DatacenterRouter({ datacenters, link, reachability, elsewhere })
}

interface RequestParts {
  readonly holdMs: number
  readonly limits: () => Pick<Limits, 'requests'>
  readonly tools: Tools
  readonly network: Pick<Network, 'link' | 'servers'>
  readonly raft: RaftServer
  readonly router: DatacenterRouter
}

/** `api` answers from this server's own state. */
export function serverRequests(api: ClassifiedHandler, parts: RequestParts): ClassifiedHandler {
  const { holdMs, limits, raft, router } = parts
  const { clock, log, metrics } = parts.tools
  const { link, servers } = parts.network
  const atLeader = serverHandler({ raft, link, servers, clock, api }, { holdMs })
  const caughtUp = untilCaughtUp(atLeader, { raft, link, servers, clock }, holdMs)
  const leads = (): boolean => raft.status().role === 'leader'
  return router.around(
    withinRates(caughtUp, { clock, log, metrics, requests: () => limits().requests, leads }),
  )
}
