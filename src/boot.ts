/** Assembles an agent in startup order. The `boot*.ts` files only wire parts together and contain no logic of their own. */
import { defaultNamespace } from './base/rules/namespace.ts'
import { scopeOpener } from './namespaces/scope.ts'
import { startNamespaces } from './boot-namespaces.ts'
import { Departure } from './agent/departure.ts'
import { Lifecycle, type RunningAgent, type StartAgent } from './agent/lifecycle.ts'
import { createJoiners } from './agent/membership/join-cluster.ts'
import { ConfiguredKey } from './agent/membership/new-key.ts'
import { announceOutdatedHealth } from './agent/membership/outdated-health.ts'
import { openGossip, openNetwork } from './agent/network.ts'
import { reconfigure } from './agent/reconfigure.ts'
import { restarting } from './agent/restarting.ts'
import { describeSelf } from './agent/self.ts'
import { systemClock as clock } from './agent/system-clock.ts'
import { ConditionReporter } from './agent/telemetry/condition-reporter.ts'
import { watchResources } from './agent/telemetry/resources.ts'
import { startTelemetry } from './agent/telemetry/start.ts'
import { RouteTable } from './api/index.ts'
import { logResolverFailures } from './base/dial/lookup.ts'
import type { LogFeed, Logger } from './base/logger.ts'
import { checkNodeInternals } from './base/node-internals/check.ts'
import { seededRandom } from './base/random.ts'
import { Shutdown } from './base/shutdown.ts'
import { startApis } from './boot-api.ts'
import { openClientRole, type Role, type RoleParts } from './boot-client.ts'
import { openAgentFeatures } from './boot-features.ts'
import type { AgentConfig } from './config/config.ts'
import { features, metricTable } from './features/features.ts'
import { AgentFollowMonitor } from './follow/monitor.ts'

export type { RunningAgent, StartAgent }

export const startAgent: StartAgent = restarting(async (config, log, reload) => {
  const shutdown = new Shutdown()
  try {
    return await start({ config, log, reload }, shutdown)
  } catch (error) {
    await shutdown.run()
    throw error
  }
})

interface Start {
  readonly config: AgentConfig
  readonly log: Logger & LogFeed
  readonly reload: () => Promise<void>
}

async function start({ config, log, reload }: Start, shutdown: Shutdown): Promise<RunningAgent> {
  const nodeId = config.nodeId ?? crypto.randomUUID()
  const current = { config }
  const limits = () => current.config.limits
  const tools = openTools(config, log, shutdown)
  const { metrics: telemetry, followMonitor } = tools
  const lifecycle = new Lifecycle(shutdown, tools)
  const { onFatal } = lifecycle
  for (const warning of checkNodeInternals()) log.warn(warning)
  const resources = watchResources(config, tools, shutdown)
  const network = await openNetwork({ config, nodeId, tools }, shutdown)
  const { certificates, keyrings, processSecret } = network
  const routes = new RouteTable(features.flatMap((feature) => feature.routes ?? []))
  const { conditions } = resources
  const opened = await openAgentFeatures({ config, tools, conditions }, () => conditions.current())
  const { access, dnsObserver, xdsObserver, recordIn, selfFields } = opened
  const tokens = access?.tokens
  conditions.add(() => [...followMonitor.conditions(), ...certificates.conditions()])
  tokens?.onChange(followMonitor.notifyInputChange)

  const base = { config, nodeId, tools, network, onFatal, openScope: scopeOpener(tools, conditions) }
  const role = await openRole({ ...base, limits, resources, routes, access }, shutdown)
  const { server } = role
  const used = [...opened.used, ...role.features]
  const clusterId = () => server?.clusterId()
  const pools = await openGossip({ ...base, tokens, clusterId, conditions }, shutdown)
  const joiners = createJoiners({ config, tools, pools, network, server, onFatal })
  role.joinCluster?.(pools, joiners)

  const parts = { ...base, current, conditions, certificates, routes, role, tokens, pools, server, used }
  const namespaces = await startNamespaces({ ...parts, processSecret, recordIn, pool: pools.lan }, shutdown)
  const { memberships } = namespaces
  const [{ local }, catalog] = [memberships.host, memberships.catalogIn(defaultNamespace)]
  conditions.add(() => local.catalogSync.conditions())
  if (!server) shutdown.push(announceOutdatedHealth({ pool: pools.lan, sync: namespaces, clock, log }))
  const reporter = new ConditionReporter({
    self: { id: nodeId, node: config.nodeName },
    ask: routes.classified(role.handler),
    clock,
  })
  shutdown.push(conditions.onPoll((found) => reporter.update(found)))
  network.autoEncrypt?.onChange(() => local.syncSoon())
  const ports = { local, memberships, pool: pools.lan, catalog, tokens, callers: role.control?.callers }
  for (const feature of used) if (feature.start) shutdown.push(feature.start(ports))
  const departure = new Departure({ server, pools, local: memberships }, config)
  const leave = (force: boolean) => lifecycle.leaveOnRequest(departure, force)
  const everywhere = { locals: () => memberships.all(), used: () => [...used, ...namespaces.used()] }
  const self = describeSelf({ ...parts, ...everywhere, resources, selfFields, leave, reload })
  const apis = await startApis({ ...parts, limits, self, namespaces, dnsObserver, xdsObserver }, shutdown)

  shutdown.push(joiners.start())
  const key = new ConfiguredKey(config.gossip.encryptKey, { pools, keyrings, clock, log })
  shutdown.push(() => key.stop())
  const listeners = [
    (next: AgentConfig) => telemetry.setFilter(next.telemetry.filter),
    ...used.flatMap((feature) => feature.reconfigure ?? []),
    apis.reconfigure,
    followMonitor.notifyInputChange,
  ]
  return lifecycle.running(departure, (next) =>
    reconfigure(next, { current, certificates, local: memberships, key, pools, listeners }),
  )
}

function openTools(config: AgentConfig, log: Start['log'], shutdown: Shutdown) {
  const { telemetry: metrics, stop } = startTelemetry(clock, config.telemetry, metricTable)
  shutdown.push(stop)
  shutdown.push(logResolverFailures(log))
  const random = seededRandom(crypto.getRandomValues(new Uint32Array(1))[0] as number)
  return { clock, random, log, metrics, followMonitor: new AgentFollowMonitor(clock) }
}

/** Client agents never load the code of servers, which saves them memory. */
async function openRole(parts: RoleParts, shutdown: Shutdown): Promise<Role> {
  const open = parts.config.server ? (await import('./boot-server.ts')).openServerRole : openClientRole
  return open(parts, shutdown)
}
