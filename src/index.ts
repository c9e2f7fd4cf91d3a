/**
 * `import { startAgent } from 'proconsul'`: an agent inside a Node.js process, for tests and small services. Applications depend
 * on this file, so later releases only add to it.
 */
import { minimumNodeVersion } from './base/version.ts'

/** Settings with the names and values of a configuration file in JSON; docs/configuration.md lists all of them. */
export interface AgentSettings {
  /** The data directory. Without one, the agent runs as the only server of an in-memory cluster. */
  readonly data_dir?: string
  readonly node_name?: string
  readonly datacenter?: string
  readonly server?: boolean
  readonly bootstrap_expect?: number
  readonly bind_addr?: string
  readonly client_addr?: string
  readonly retry_join?: readonly string[]
  readonly encrypt?: string
  readonly log_level?: 'trace' | 'debug' | 'info' | 'warn' | 'error'
  readonly node_meta?: Readonly<Record<string, string>>
  /** -1 disables a port. For an in-memory agent, omitted ports default to free ones, and DNS and gRPC are disabled. */
  readonly ports?: {
    readonly http?: number
    readonly https?: number
    readonly dns?: number
    readonly grpc?: number
    readonly grpc_tls?: number
    readonly server?: number
    readonly serf_lan?: number
    readonly serf_wan?: number
  }
  readonly [setting: string]: unknown
}

export interface AgentOptions {
  /** Receives each log line, including its line break. By default, the log is discarded. */
  readonly log?: (line: string) => void
}

export interface EmbeddedAgent {
  /** The address of the HTTP API, such as `http://127.0.0.1:8500`. */
  readonly address: string
  /** Resolves when the agent has stopped; rejects if it cannot continue. */
  readonly ended: Promise<void>
  /** Leaves the cluster permanently and stops the agent. */
  leave(): Promise<void>
  /** Stops without leaving the cluster. The agent continues when it is started again with the same `data_dir`. */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** Resolves when the agent serves requests and, if it runs in memory, has a leader. Several agents can run in one process. */
export async function startAgent(
  settings: AgentSettings = {},
  options: AgentOptions = {},
): Promise<EmbeddedAgent> {
  const { node } = process.versions
  if (node.localeCompare(minimumNodeVersion, 'en', { numeric: true }) < 0) {
    throw new Error(
      `startAgent needs Node.js ${minimumNodeVersion} or newer, and this is ${node}; install a current one from https://nodejs.org`,
    )
  }
  const { startEmbedded } = await import('./embedded.ts')
  return startEmbedded(settings, options)
}
