/**
 * `import { startAgent } from 'proconsul'`: an agent inside a Node.js process, for tests and small services. Programs depend on
 * this file, so later releases only add to it.
 */

/** Settings with the names and values of a configuration file in JSON; docs/configuration.md lists all of them. */
export interface AgentSettings {
  /** Where the data are kept. Without it, the agent is the only server of a cluster in memory. */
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
  /** -1 disables one. In memory, those that you leave out are any free ones, and DNS and gRPC are disabled. */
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
  /** Receives the lines of the log, each with its line break. Default: they are discarded. */
  readonly log?: (line: string) => void
}

export interface EmbeddedAgent {
  /** Of the HTTP API, such as `http://127.0.0.1:8500`. */
  readonly address: string
  /** Resolves when the agent has stopped; rejects if it cannot continue. */
  readonly ended: Promise<void>
  /** Leaves the cluster for good, and stops. */
  leave(): Promise<void>
  /** Stops without leaving the cluster. The agent continues when it is started again with the same `data_dir`. */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** Resolves when the agent answers requests, and in memory also has a leader. Several agents can run in one process. */
export async function startAgent(
  settings: AgentSettings = {},
  options: AgentOptions = {},
): Promise<EmbeddedAgent> {
  const { node } = process.versions
  if (Number.parseInt(node, 10) < 24) {
    throw new Error(
      `startAgent needs Node.js 24 or newer, and this is ${node}. The proconsul command bundles its own`,
    )
  }
  const { startEmbedded } = await import('./embedded.ts')
  return startEmbedded(settings, options)
}
