/** What `proconsul info` prints: sections of `key = value`, named as Consul names them. */
import type { AgentConfig } from '../config/config.ts'
import type { LocalAgent } from '../ports/local-services.ts'
import type { Pools } from './membership/pools.ts'
import type { OwnServer, ServerStatus } from '../ports/own-server.ts'
import type { Conditions } from './telemetry/conditions.ts'
import type { DiskWatch } from './telemetry/disk-watch.ts'
import { unsharedBytes } from './telemetry/unshared-memory.ts'
import type { Certificates } from './tls/certificates.ts'
import { version } from '../base/version.ts'

type Section = Readonly<Record<string, string>>

export interface StatsSources {
  readonly config: AgentConfig
  readonly pools: Pools
  /** Undefined on a client agent. */
  readonly server: Pick<OwnServer, 'status' | 'quota'> | undefined
  /** One for each namespace that the agent has joined. */
  readonly locals: readonly Pick<LocalAgent, 'services' | 'checks'>[]
  readonly certificates: Pick<Certificates, 'expiresMs' | 'warnings'>
  /** The disk that holds a server's data directory. */
  readonly disk: Pick<DiskWatch, 'freeBytes' | 'warning'> | undefined
  readonly conditions: Pick<Conditions, 'current'>
}

export function statsOf(sources: StatsSources): Readonly<Record<string, Section>> {
  const { config, pools, server, locals, certificates, disk } = sources
  const conditions = sources.conditions.current().map(({ code, message }) => [code, message] as const)
  const status = server?.status()
  return {
    agent: agentSection(locals),
    build: { version },
    ...(conditions.length > 0 && { conditions: Object.fromEntries(conditions) }),
    consul: {
      server: String(config.server),
      known_servers: String(knownServers(pools)),
      ...(status && { leader: String(status.role === 'Leader'), leader_addr: status.leaderAddress ?? '' }),
    },
    ...(disk?.freeBytes !== undefined && { disk: diskSection(disk) }),
    ...(server && { quota: quotaSection(server.quota()) }),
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

/** Monitoring scripts alert when this is 0. */
function knownServers({ lan }: Pools): number {
  return lan.members().filter(({ tags, status }) => tags['role'] === 'consul' && status === 'alive').length
}

function quotaSection({ usedBytes, bytes }: ReturnType<OwnServer['quota']>): Section {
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

function agentSection(locals: StatsSources['locals']): Section {
  const checks = locals.flatMap((local) => [...local.checks().values()])
  const ofType = (type: string): string => String(checks.filter((check) => check.type === type).length)
  return {
    check_monitors: ofType('script'),
    check_ttls: ofType('ttl'),
    checks: String(checks.length),
    services: String(locals.reduce((sum, local) => sum + local.services().size, 0)),
  }
}

function raftSection(status: ServerStatus): Section {
  const { sinceLeaderMs } = status
  const servers = status.servers.map(
    ({ id, address, voter }) => `{Suffrage:${voter ? 'Voter' : 'Nonvoter'} ID:${id} Address:${address}}`,
  )
  return {
    applied_index: String(status.applied),
    commit_index: String(status.commit),
    format_level: String(status.formatLevel),
    last_contact: sinceLeaderMs === undefined ? 'never' : `${Math.round(sinceLeaderMs)}ms`,
    last_log_index: String(status.lastIndex),
    last_log_term: String(status.lastTerm),
    latest_configuration: `[${servers.join(' ')}]`,
    num_peers: String(status.peers),
    state: status.role,
    term: String(status.term),
  }
}
