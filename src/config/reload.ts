/** Determines which settings take effect when a running agent reloads its configuration. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { AgentConfig } from './config.ts'
import { reloads } from './settings.ts'
import type { Value } from './values.ts'

type Given = ReadonlyMap<string, Value>

/** The current configuration with the reloadable settings of `next`; see `reloads`. */
export function reloaded(current: AgentConfig, next: AgentConfig): AgentConfig {
  const { nodeMeta, definitions, watches, logLevel, areaLogLevels, checks, limits, telemetry } = next
  const { formatLevel, acl, tls } = next
  const { port, hosts, domain, altDomain, translateWanAddrs } = current.dns
  const { httpConnectionsPerClient, rpcRate, rpcBurst, requests, consulAgents, stateBytesMax } = limits
  return {
    ...current,
    nodeMeta,
    definitions,
    watches,
    logLevel,
    areaLogLevels,
    formatLevel,
    gossip: { ...current.gossip, encryptKey: next.gossip.encryptKey },
    acl: { ...current.acl, tokens: acl.tokens },
    tls: { ...tls, autoEncrypt: current.tls.autoEncrypt },
    checks: { ...current.checks, scripts: checks.scripts, discardOutput: checks.discardOutput },
    limits: {
      ...current.limits,
      httpConnectionsPerClient,
      rpcRate,
      rpcBurst,
      requests,
      consulAgents,
      stateBytesMax,
    },
    telemetry: { ...current.telemetry, filter: telemetry.filter },
    dns: { ...next.dns, port, hosts, domain, altDomain, translateWanAddrs },
  }
}

/** Settings that differ from those at the start, and need a restart. */
export function awaitingRestart(atStart: Given, now: Given): string[] {
  const keys = new Set([...atStart.keys(), ...now.keys()])
  return [...keys]
    .filter((key) => !reloads(key) && !isDeepStrictEqual(atStart.get(key), now.get(key)))
    .toSorted()
}
