import type { LogLevel } from '../base/logger.ts'
import type { AutopilotData } from '../state/records.ts'
import type { AclConfig } from './acl.ts'
import type { ChecksConfig } from './checks.ts'
import type { Definitions } from './definitions.ts'
import type { DnsConfig } from './dns.ts'
import type { GossipConfig } from './gossip.ts'
import type { HttpConfig, QueryConfig } from './http.ts'
import type { Joining } from './joining.ts'
import type { Limits } from './limits.ts'
import type { LogFileConfig } from './log.ts'
import type { TelemetryConfig } from './telemetry.ts'
import type { TlsConfig } from './tls.ts'
import type { WanConfig } from './wan.ts'
import type { Watch } from './watches.ts'

/** The frozen result of defaults, files and flags. */
export interface AgentConfig extends Joining {
  readonly nodeName: string
  /** Set by `-node-id`; undefined: a random one, saved in the data directory. See identity.ts. */
  readonly nodeId: string | undefined
  readonly datacenter: string
  /** The datacenter that stores the policies, roles and global tokens of all datacenters. */
  readonly primaryDatacenter: string
  readonly acl: AclConfig
  readonly server: boolean
  readonly ui: boolean
  /** A single server in memory, without a data directory. */
  readonly dev: boolean
  /** 0: never bootstrap; 1: form a cluster alone. */
  readonly bootstrapExpect: number
  /** Undefined only with `dev`. */
  readonly dataDir: string | undefined
  /** Address for connections between agents: server RPC and gossip. */
  readonly bindHost: string
  /** Address for gossip in this datacenter. */
  readonly gossipHost: string
  /** Address advertised to other agents. */
  readonly advertiseHost: string
  /** Address advertised to agents in other datacenters. */
  readonly advertiseWanHost: string
  /** Whether answers about other datacenters contain the addresses tagged `wan`. */
  readonly translateWanAddrs: boolean
  readonly wan: WanConfig | undefined
  readonly gossip: GossipConfig
  /** Whether this node reports its network coordinate to the servers. */
  readonly coordinates: boolean
  /** Additional addresses of this node by tag, e.g. `lan_ipv6`. */
  readonly taggedAddresses: Readonly<Record<string, string>>
  /** Addresses for HTTP. See also `http.sockets`. */
  readonly clientHosts: readonly string[]
  readonly http: HttpConfig
  /** Addresses for HTTPS, with the same API. Empty: disabled. */
  readonly httpsHosts: readonly string[]
  readonly tls: TlsConfig
  readonly queries: QueryConfig
  /** Whether key names that could mislead a proxy are rejected. */
  readonly checksKeyNames: boolean
  readonly ports: {
    readonly http: number
    readonly https: number
    readonly server: number
    readonly gossipLan: number
  }
  readonly rejoinAfterLeave: boolean
  readonly leaveOnTerminate: boolean
  readonly skipLeaveOnInterrupt: boolean
  readonly nodeMeta: Readonly<Record<string, string>>
  /** Services and checks that files define, in addition to those registered over HTTP. */
  readonly definitions: Definitions
  readonly checks: ChecksConfig
  readonly watches: readonly Watch[]
  /** Whether `proconsul exec` may run commands on this host. */
  readonly remoteExec: boolean
  /** Whether the configuration is reloaded when one of its files changes. */
  readonly autoReload: boolean
  readonly sessionTtlMinMs: number
  readonly raftMultiplier: number
  /** The highest format level that this server supports for the cluster. */
  readonly formatLevel: number
  /** How long requests wait for a leader or a server before they fail. */
  readonly holdMs: number
  /** Initial values, which the first leader of a cluster writes to the log. Later the API changes them. */
  readonly autopilot: AutopilotData
  readonly dns: DnsConfig
  readonly telemetry: TelemetryConfig
  readonly logLevel: LogLevel
  /** Overrides for single areas such as `raft`. */
  readonly areaLogLevels: Readonly<Record<string, LogLevel>>
  readonly logJson: boolean
  readonly logFile: LogFileConfig | undefined
  /** Files that record all requests. */
  readonly audit: readonly LogFileConfig[]
  /** Syslog facility; undefined: syslog is disabled. */
  readonly syslog: string | undefined
  readonly pidFile: string | undefined
  readonly limits: Limits
}
