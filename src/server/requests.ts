/** Creates the request layers that only servers have. `src/boot/layers.ts` has their order. */
import { hash } from 'node:crypto'
import { findToken } from '../access/token-policies.ts'
import type { Shutdown } from '../base/shutdown.ts'
import { AgentLink, ForwardingHealth } from '../agent/link/index.ts'
import type { Network } from '../agent/network.ts'
import { writeOrder } from '../agent/write-order.ts'
import type { Limits } from '../config/limits.ts'
import type { ClassifiedRequest, Layer } from '../ports/route.ts'
import type { Tools } from '../ports/tools.ts'
import type { RaftServer } from '../raft/index.ts'
import type { StateReader } from '../state/index.ts'
import type { BootstrapSnapshot } from './bootstrap-snapshot/bootstrap-snapshot.ts'
import { DatacenterRouter } from './datacenter-router.ts'
import { Detours } from './detours.ts'
import { serverHandler } from './handler.ts'
import type { Agreement } from './raft-group/agreement/agreement.ts'
import type { LevelFloor } from './raft-group/level-floor.ts'
import { Reachability } from './reachability.ts'
import { withinRates } from './request-rates.ts'
import { untilCaughtUp } from './until-caught-up.ts'
import { AtMostOnce, commitOf, type StampParts } from './receipts/at-most-once.ts'
import type { Receipts } from './receipts/receipts.ts'
import type { Resources } from '../agent/telemetry/resources.ts'
import type { AgentConfig } from '../config/config.ts'

interface RouterParts {
  readonly config: Pick<AgentConfig, 'datacenter' | 'nodeName' | 'queries'>
  readonly resources: Pick<Resources, 'conditions'>
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly network: Pick<Network, 'link' | 'credentials' | 'datacenters' | 'servers'>
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
  readonly state: Pick<StateReader, 'access'>
  readonly isCaughtUp: () => boolean
}

export function openRouter(
  { config, resources, tools: { clock, log }, network, elsewhere, state, isCaughtUp }: RouterParts,
  shutdown: Shutdown,
): DatacenterRouter {
  const { datacenter, nodeName } = config
  const { link, credentials, datacenters } = network
  const probes = new AgentLink({ log: log.child({ area: 'link' }), datacenter, credentials })
  shutdown.push(() => probes.close())
  const reachability = new Reachability({ link, probes, clock })
  const hasOwnPath = (other: string): Promise<boolean> =>
    reachability.recover(datacenters.clusters(other)?.[0]?.servers ?? [], other)
  const detours = new Detours({ nodeName, servers: () => network.servers.alive(), hasOwnPath, probes, clock })
  resources.conditions.add(() => detours.conditions())
  shutdown.push(() => detours.stop())
  const hashOf = (text: string): string => hash('sha256', text, 'base64')
  const isLocalToken = (secret: string): boolean =>
    findToken(state.access, secret, { hashOf, nowMs: Date.now() })?.isLocal ?? false
  return new DatacenterRouter({
    datacenters,
    link,
    reachability,
    detours,
    clock,
    defaultWaitMs: config.queries.defaultWaitMs,
    elsewhere,
    isLocalToken,
    isCaughtUp,
  })
}

interface RequestParts extends StampParts {
  readonly config: Pick<AgentConfig, 'holdMs'>
  readonly resources: Pick<Resources, 'conditions'>
  readonly receipts: Receipts
  readonly limits: () => Pick<Limits, 'requests'>
  readonly tools: Tools
  readonly network: Pick<Network, 'link' | 'servers'>
  readonly raft: RaftServer
  readonly router: DatacenterRouter
  readonly elsewhere: RouterParts['elsewhere']
  readonly snapshot: Pick<BootstrapSnapshot, 'refuseUntilRestored'>
  readonly floor: Pick<LevelFloor, 'untilReached'>
  readonly isCaughtUp: () => boolean
  readonly agreement: Pick<Agreement, 'refuseForOtherCluster'>
}

export type ServerLayers = Readonly<
  Record<
    | 'inOrder'
    | 'toOtherDatacenter'
    | 'withinRates'
    | 'refuseForOtherCluster'
    | 'untilCaughtUp'
    | 'toLeader'
    | 'atMostOnce',
    Layer
  >
>

export function createLayers(parts: RequestParts): ServerLayers {
  const { limits, raft, router, snapshot, floor, agreement, isCaughtUp } = parts
  const { holdMs } = parts.config
  const { clock, log, metrics } = parts.tools
  const { link, servers } = parts.network
  const leads = (): boolean => raft.status().role === 'leader'
  const health = new ForwardingHealth(clock)
  parts.resources.conditions.add(() => health.conditions())
  const forwarding = { raft, link, servers, clock, health, commit: () => commitOf(parts) }
  return {
    inOrder: writeOrder({ clock, elsewhere: parts.elsewhere }),
    toOtherDatacenter: (next) => router.around(next),
    withinRates: (next) =>
      withinRates(next, { clock, log, metrics, requests: () => limits().requests, leads }),
    refuseForOtherCluster: agreement.refuseForOtherCluster,
    untilCaughtUp: (next) => untilCaughtUp(next, { raft, link, servers, clock, isCaughtUp }, holdMs),
    toLeader: (next) =>
      serverHandler(
        { ...forwarding, api: floor.untilReached(snapshot.refuseUntilRestored(next)) },
        { holdMs },
      ),
    atMostOnce: (next) => new AtMostOnce(next, parts, holdMs).handle,
  }
}
