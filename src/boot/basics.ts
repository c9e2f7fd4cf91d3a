/** Phase 1: what every part of an agent uses. */
import { Lifecycle } from '../agent/lifecycle.ts'
import { openNetwork, type Network } from '../agent/network.ts'
import type { CurrentConfig } from '../agent/reconfigure.ts'
import { systemClock as clock } from '../agent/system-clock.ts'
import { HostWatch } from '../agent/telemetry/host-watch.ts'
import { watchResources, type Resources } from '../agent/telemetry/resources.ts'
import { startTelemetry } from '../agent/telemetry/start.ts'
import type { Telemetry } from '../agent/telemetry/telemetry.ts'
import { RouteTable } from '../api/index.ts'
import { logResolverFailures } from '../net/dial/lookup.ts'
import type { LogFeed, Logger } from '../base/logger.ts'
import { checkNodeInternals } from '../system/node-internals/check.ts'
import { seededRandom } from '../base/random.ts'
import type { Shutdown } from '../base/shutdown.ts'
import type { AgentConfig } from '../config/config.ts'
import { thisHost } from '../config/host.ts'
import type { Limits } from '../config/limits.ts'
import type { Secured, SecuredParts } from '../features/enrolment/secured.ts'
import { features, metricTable } from '../features/features.ts'
import { AgentFollowMonitor } from '../follow/monitor.ts'
import { Refusals } from '../namespaces/agent/refusals.ts'
import { scopeOpener, type OpenScope } from '../namespaces/scope.ts'
import type { Tools } from '../ports/tools.ts'

export interface Launch {
  /** As it was at the start. */
  readonly config: AgentConfig
  readonly log: Logger & LogFeed
  /** Reads the configuration files again. */
  readonly reload: () => Promise<void>
}

interface AgentTools extends Tools {
  readonly log: Launch['log']
  readonly metrics: Telemetry
  readonly followMonitor: AgentFollowMonitor
}

export interface Basics extends Pick<Launch, 'config' | 'reload'> {
  /** The configuration and its limits after the last reload. */
  readonly current: CurrentConfig
  readonly limits: () => Limits
  readonly nodeId: string
  readonly tools: AgentTools
  readonly lifecycle: Lifecycle
  readonly resources: Resources
  readonly conditions: Resources['conditions']
  /** Undefined without a cluster key or an enrolment. */
  readonly secured: Secured | undefined
  readonly network: Network
  readonly routes: RouteTable
  readonly openScope: OpenScope
  /** What the namespace guard has refused, at any port. */
  readonly refusals: Refusals
}

export async function openBasics({ config, log, reload }: Launch, shutdown: Shutdown): Promise<Basics> {
  const nodeId = config.nodeId ?? crypto.randomUUID()
  const current = { config }
  const tools = openTools(config, log, shutdown)
  const lifecycle = new Lifecycle(shutdown, tools)
  for (const warning of checkNodeInternals()) log.warn(warning)
  const resources = watchResources(config, tools, shutdown)
  const hostWatch = new HostWatch(config, thisHost, clock)
  resources.conditions.add(() => hostWatch.conditions())
  const refusals = new Refusals(tools)
  resources.conditions.add(() => refusals.conditions())
  const secured = await openSecured({ config, nodeId, tools, conditions: resources.conditions }, shutdown)
  return {
    config,
    reload,
    current,
    limits: () => current.config.limits,
    nodeId,
    tools,
    lifecycle,
    resources,
    conditions: resources.conditions,
    secured,
    network: await openNetwork({ config, nodeId, tools, provided: secured }, shutdown),
    routes: new RouteTable(features.flatMap((feature) => feature.routes ?? [])),
    openScope: scopeOpener(tools, resources.conditions),
    refusals,
  }
}

/** A new host waits here until a server has enrolled it. */
async function openSecured(
  parts: Omit<SecuredParts, 'dataDir'>,
  shutdown: Shutdown,
): Promise<Secured | undefined> {
  const { isSecured, server, dataDir } = parts.config
  if (!isSecured || dataDir === undefined) return undefined
  const role = await (server
    ? import('../features/enrolment/server/open.ts')
    : import('../features/enrolment/host/open.ts'))
  return role.openSecured({ ...parts, dataDir }, shutdown)
}

function openTools(config: AgentConfig, log: Launch['log'], shutdown: Shutdown): AgentTools {
  const { telemetry: metrics, stop } = startTelemetry(clock, config.telemetry, metricTable)
  shutdown.push(stop)
  shutdown.push(logResolverFailures(log))
  const random = seededRandom(crypto.getRandomValues(new Uint32Array(1))[0] as number)
  return { clock, random, log, metrics, followMonitor: new AgentFollowMonitor(clock) }
}
