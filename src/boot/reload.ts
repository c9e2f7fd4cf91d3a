/** Connects the parts that take over a reloaded configuration. */
import { ConfiguredKey } from '../agent/membership/new-key.ts'
import { reconfigure } from '../agent/reconfigure.ts'
import type { Shutdown } from '../base/shutdown.ts'
import type { AgentConfig } from '../config/config.ts'
import type { Basics } from './basics.ts'
import type { Gossip } from './gossip.ts'
import type { OpenListeners } from './listeners.ts'
import type { HostServices } from './local-services.ts'

interface Parts {
  readonly basics: Basics
  readonly gossip: Gossip
  readonly services: HostServices
  readonly listeners: OpenListeners
}

export function reloader(
  { basics, gossip: { pools }, services, listeners }: Parts,
  shutdown: Shutdown,
): (next: AgentConfig) => Promise<void> {
  const { config, current } = basics
  const { clock, log, metrics, followMonitor } = basics.tools
  const { certificates, keyrings } = basics.network
  const key = new ConfiguredKey(config.gossip.encryptKey, { pools, keyrings, clock, log })
  shutdown.push(() => key.stop())
  const others = [
    (next: AgentConfig): void => metrics.setFilter(next.telemetry.filter),
    ...services.used.flatMap((feature) => feature.reconfigure ?? []),
    listeners.reconfigure,
    followMonitor.notifyInputChange,
  ]
  return (next) =>
    reconfigure(next, {
      current,
      certificates,
      readKeys: basics.secured?.read,
      local: services.locals,
      key,
      pools,
      listeners: others,
    })
}
