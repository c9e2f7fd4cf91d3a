/** What `proconsul info` prints: sections of `key = value`, named as Consul names them. */
import type { RaftStatus } from '../raft/index.ts'
import type { AgentConfig } from '../config/config.ts'
import type { LocalAgent } from '../ports/local-services.ts'
import type { Pools } from './membership/pools.ts'
import type { QuotaReport, StateQuota } from '../server/quota/state-quota.ts'
import type { Conditions } from './telemetry/conditions.ts'
import type { DiskWatch } from './telemetry/disk-watch.ts'
import { unsharedBytes } from './telemetry/unshared-memory.ts'
import type { Certificates } from './tls/certificates.ts'
import { version } from '../base/version.ts'

type Section = Readonly<Record<string, string>>

/** `formatLevel` is that of the cluster. */
type ServerStatus = RaftStatus & { readonly formatLevel: number }

export interface StatsSources {
  readonly config: AgentConfig
  readonly pools: Pools
  readonly raft: (() => ServerStatus) | undefined
  readonly local: Pick<LocalAgent, 'services' | 'checks'>
  readonly certificates: Pick<Certificates, 'expiresMs' | 'warnings'>
  /** Of a server's data directory. */
  readonly disk: Pick<DiskWatch, 'freeBytes' | 'warning'> | undefined
  readonly quota: Pick<StateQuota, 'report'> | undefined
  readonly conditions: Pick<Conditions, 'current'>
}

export function statsOf(sources: StatsSources): Readonly<Record<string, Section>> {
  const { config, pools, raft, local, certificates, disk, quota } = sources
  const conditions = sources.conditions.current().map(({ code, message }) => [code, message] as const)
  const status = raft?.()
  return {
    agent: agentSection(local),
    build: { version },
    ...(conditions.length > 0 && { conditions: Object.fromEntries(conditions) }),
    consul: {
      server: String(config.server),
      known_servers: String(pools.lan.members().filter(({ tags }) => tags['role'] === 'consul').length),
      ...(status && { leader: String(status.role === 'leader'), leader_addr: status.leaderAddress ?? '' }),
    },
    ...(disk?.freeBytes !== undefined && { disk: diskSection(disk) }),
    ...(quota && { quota: quotaSection(quota.report()) }),
    ...(status && { raft: raftSection(status) }),
    runtime: {
      arch: process.arch,
      os: process.platform,
      version: process.version,
      memory_bytes: String(unsharedBytes() ?? 'unknown'),
    },
    serf_lan: pools.lan.stats(),
    ...(pools.wan && { serf_wan: pools.wan.stats() }),
    ...(certificates.expiresMs !== undefined && { tls: tlsSection(certificates) }),
  }
}

function quotaSection({ usedBytes, bytes }: QuotaReport): Section {
  return { used_bytes: String(usedBytes), limit_bytes: Number.isFinite(bytes) ? String(bytes) : 'none' }
}

function diskSection({ freeBytes, warning }: NonNullable<StatsSources['disk']>): Section {
  return { free_bytes: String(freeBytes), ...(warning !== undefined && { warning }) }
}

function tlsSection({ expiresMs = 0, warnings }: StatsSources['certificates']): Section {
  return {
    certificates_expire: new Date(expiresMs).toISOString(),
    ...(warnings.length > 0 && { warning: warnings.join('; ') }),
  }
}

function agentSection(local: StatsSources['local']): Section {
  const checks = [...local.checks().values()]
  const ofType = (type: string): string => String(checks.filter((check) => check.type === type).length)
  return {
    check_monitors: ofType('script'),
    check_ttls: ofType('ttl'),
    checks: String(checks.length),
    services: String(local.services().size),
  }
}

function raftSection(status: ServerStatus): Section {
  const { sinceLeaderMs, configuration, id } = status
  return {
    applied_index: String(status.applied),
    commit_index: String(status.commit),
    format_level: String(status.formatLevel),
    last_contact: sinceLeaderMs === undefined ? 'never' : `${Math.round(sinceLeaderMs)}ms`,
    last_log_index: String(status.lastIndex),
    last_log_term: String(status.lastTerm),
    num_peers: String(configuration.servers.filter((server) => server.voter && server.id !== id).length),
    state: status.role === 'leader' ? 'Leader' : status.role === 'follower' ? 'Follower' : 'Candidate',
    term: String(status.term),
  }
}
