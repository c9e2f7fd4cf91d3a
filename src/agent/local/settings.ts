/** The dependencies and settings of an agent's local services and checks. */
import type { AgentTokens } from '../../ports/agent-tokens.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { Boot } from '../../system/boot.ts'
import type { FollowMonitor } from '../../ports/follow-monitor.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { ChecksConfig } from '../../config/checks.ts'
import type { PortRange } from '../../config/converters.ts'
import type { Definitions } from '../../config/definitions.ts'
import type { CheckData, NodeData } from '../../state/records.ts'
import type { OwnTls } from './probes/index.ts'

export interface LocalAgentParts {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly followMonitor?: FollowMonitor | undefined
  /** Milliseconds since 1970, for deadlines that outlive the process. */
  readonly wallNowMs: () => number
  /** The current host boot. Probe results do not survive a reboot. */
  readonly boot?: Boot
  /** Handles catalog requests, here or on another agent. */
  readonly catalog: ApiHandler
  /** The number of gossip pool members. The larger the pool, the less often each agent runs a full sync. */
  readonly clusterSize: () => number
  /** The certificates for TLS checks. If undefined, checks use the system CAs and no client certificate. */
  readonly ownTls?: OwnTls
  /** The agent's tokens for registrations that name none. Undefined without ACLs. */
  readonly tokens?: Pick<AgentTokens, 'get'> | undefined
  /** Outside `default`: the checks of the whole host, which run in `default`. */
  readonly hostChecks?: (() => readonly CheckData[]) | undefined
  readonly isOutsideDefault?: boolean
  /** False for a namespace that a running agent opens. In a storm, only the first sync of a start waits. */
  readonly isStart?: boolean
  /** A server has named all other namespaces that have this node. */
  readonly onListedIn?: ((namespaces: readonly string[]) => void) | undefined
}

/** Settings that may change at run time. */
export interface LocalAgentTerms {
  readonly nodeMeta: Readonly<Record<string, string>>
  readonly checks: ChecksConfig
  /** Services and checks from configuration files, which are not saved with the others. */
  readonly definitions: Definitions
}

export interface LocalAgentSettings extends LocalAgentTerms {
  readonly nodeName: string
  readonly nodeId: string
  /** Without it, the agent gets a ticket only with `node:write`. */
  readonly processSecret?: string
  readonly datacenter: string
  readonly address: string
  readonly taggedAddresses: Readonly<Record<string, string>>
  /** Undefined: each sidecar needs a port of its own. */
  readonly sidecarPorts?: PortRange | undefined
  /** Undefined: nothing is saved. */
  readonly dataDir: string | undefined
}

export function nodeOf(settings: LocalAgentSettings): NodeData {
  const { nodeId, nodeName, address, taggedAddresses, nodeMeta } = settings
  return { id: nodeId, name: nodeName, address, taggedAddresses, meta: nodeMeta }
}
