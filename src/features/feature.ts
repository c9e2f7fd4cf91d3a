/**
 * What a feature declares. The core receives these declarations as arguments and never imports a feature. A hook needs
 * at least two users: `src/boot/` calls anything that is specific to one feature by name.
 */
import type { Refusals } from '../namespaces/agent/refusals.ts'
import type { LocalNamespaces } from '../namespaces/agent/local-namespaces.ts'
import type { Namespaces } from '../ports/namespaces.ts'
import type { LocalServices } from '../agent/local/local-services.ts'
import type { AgentContext } from '../api/agent-context.ts'
import type { RegistryContext } from '../api/reading/registry-context.ts'
import type { Endpoint, Handlers } from '../api/routing/route.ts'
import type { MetricTable } from '../domain/metrics.ts'
import type { Stop } from '../base/stop.ts'
import type { AgentConfig } from '../config/config.ts'
import type { FeatureSettings } from '../config/feature-settings.ts'
import type { Findings } from '../archive/finding.ts'
import type { Methods } from '../consul-rpc/methods/method.ts'
import type { DeclaredName } from '../dns/declared-name.ts'
import type { GossipPool } from '../gossip/index.ts'
import type { Caller, Callers } from '../ports/access.ts'
import type { AgentTokens } from '../ports/agent-tokens.ts'
import type { ConditionSink } from '../ports/conditions.ts'
import type { DenialRecorder } from '../ports/denials.ts'
import type { Registry } from '../ports/registry.ts'
import type { Replicator } from '../ports/replication.ts'
import type { ApiHandler } from '../ports/request.ts'
import type { Layer } from '../ports/route.ts'
import type { TlsSource } from '../ports/tls.ts'
import type { Tools } from '../ports/tools.ts'
import type { ServerTasks } from '../server/tasks.ts'
import type { Table } from '../state/index.ts'

/** Every agent and the command line load this part, so it imports only small tables. Code is behind `import()`. */
export interface Feature {
  readonly name: string
  /**
   * How it meets namespaces. See "Namespaces" in DESIGN.md.
   * - `each`: its records exist in each namespace, and its server part is opened once for each.
   * - `shared`: it is opened once, and covers all namespaces itself.
   * - `default-only`: it is opened once, and refused elsewhere.
   */
  readonly namespaces: 'each' | 'shared' | 'default-only'
  /** The feature reads the values with `settingsOf`. */
  readonly settings?: FeatureSettings
  /** The table from the feature's `metrics.ts`. */
  readonly metrics?: MetricTable
  /** Every agent knows these routes, even if the feature is disabled. They import no handlers: see `FeatureRoute`. */
  readonly routes?: readonly Endpoint[]
  /** The kinds of names that DNS answers besides services and nodes. */
  readonly dnsNames?: readonly DeclaredName[]
  /** Runs on every agent before it opens a port. Returns undefined, and loads nothing, if the feature is not used here. */
  open?(agent: AgentBasics): Promise<FeatureOnAgent> | undefined
  /** Loads the replicated tables. Every server has all of them, because the log may contain their commands. */
  readonly tables?: () => Promise<{ readonly tables: readonly Table[] }>
  /** Loads what `migrate` reports about the feature's records in a Consul cluster. */
  readonly findings?: () => Promise<{ readonly findings: Findings }>
  /** Loads the part that only servers need: the exports of the feature's `server.ts`. */
  readonly server?: () => Promise<ServerFeature>
}

export interface ServerFeature {
  /** The RPC methods that Consul agents call. */
  readonly consulMethods?: Methods
  /** Creates what all namespaces of a server share. Runs once, with the ports of `default`. Each `open` gets the result. */
  share?(server: ServerPorts): object
  /** Runs before the server accepts requests. Returns undefined, and loads nothing, if the feature is not used here. */
  open?(server: ServerPorts, shared?: object): Promise<FeatureOnServer> | undefined
}

/** A `ServerFeature` on one server. `default` must be opened first. */
export interface LoadedFeature extends Pick<Feature, 'namespaces'>, Pick<ServerFeature, 'consulMethods'> {
  open(server: ServerPorts): Promise<FeatureOnServer> | undefined
}

export interface AgentBasics {
  /** The configuration at startup. */
  readonly config: AgentConfig
  /** The clock, randomness, the log and metrics. */
  readonly tools: Tools
  readonly conditions: ConditionSink
}

export interface FeatureOnAgent {
  /** Handlers for the routes that this agent serves itself. */
  readonly handlers?: Handlers<AgentContext> | undefined
  /** Sees requests from HTTP clients and watches, with their token, before any handler does. */
  readonly fromPrograms?: Layer
  /** Sections for `proconsul info`. */
  stats?(): Readonly<Record<string, Readonly<Record<string, string>>>>
  /** Runs once the agent has joined its gossip pool and loaded its local services, before it serves HTTP. */
  start?(agent: AgentPorts): Stop
  /** Runs once the agent serves HTTP and DNS. Opens additional ports for applications on the host. */
  serve?(agent: ServingPorts): Promise<Stop>
  /** Applies a reloaded, already validated configuration. Must not throw. */
  readonly reconfigure?: ((config: AgentConfig) => void) | undefined
}

/** An xDS client's subscription to a service or prepared query. */
export interface XdsRead {
  readonly kind: 'service' | 'query'
  readonly name: string
  /** The service that the client acts for. This field and the address are empty if unknown. */
  readonly caller: string
  readonly address: string
  readonly secret: string
}

export type XdsObserver = (read: XdsRead) => Stop

export interface AgentPorts {
  readonly local: LocalServices
  /** The local services of all namespaces. */
  readonly locals: LocalNamespaces
  /** The agents of this datacenter. */
  readonly pool: GossipPool
  /** Sends a request to the registry, with the agent's own token. */
  readonly catalog: ApiHandler
  /** Both are undefined if ACLs are disabled. */
  readonly tokens: AgentTokens | undefined
  readonly callers: Callers | undefined
}

export interface ServingPorts extends Pick<AgentPorts, 'tokens' | 'callers'> {
  /** This agent's complete API, in the namespace `default`. Requests without a token use the default token. */
  readonly api: ApiHandler
  /** The same in the agent's `default_namespace`. */
  readonly apiInAgentDefault: ApiHandler
  /** Undefined if the agent records no consumers. */
  readonly xdsObserver?: XdsObserver | undefined
  /** Undefined if ACLs are disabled. */
  readonly denials?: DenialRecorder | undefined
  /** Reports what the namespace guard refuses. */
  readonly refusals: Pick<Refusals, 'note'>
  /** For `ports.grpc_tls`. */
  readonly grpcTls: TlsSource
}

export interface ServerPorts extends AgentBasics {
  /** The registry's state may lag behind the log until the tasks start. */
  readonly registry: Registry
  readonly namespaces: Namespaces
  /** Undefined if ACLs are disabled. */
  readonly tokens: AgentTokens | undefined
  /** Undefined in the primary datacenter. */
  readonly replicator?: Replicator | undefined
  /** Resolves a token once the tasks are running. Resolves with undefined if ACLs are disabled, and rejects if the token is unknown. */
  callerOf(secret: string): Promise<Caller | undefined>
}

export interface FeatureOnServer extends ServerTasks {
  /** Handlers for server routes. They override the core's handlers for the same route. */
  readonly handlers?: Handlers<RegistryContext>
  /** Handlers for the agent routes on this server. They override the core's handlers for the same route. */
  readonly agentHandlers?: Handlers<AgentContext>
}

/** Loads the server parts for one server, in the order of `features`. */
export function loadServerFeatures(features: readonly Feature[]): Promise<readonly LoadedFeature[]> {
  return Promise.all(features.flatMap(({ server, namespaces }) => (server ? [load(server, namespaces)] : [])))
}

async function load(
  server: () => Promise<ServerFeature>,
  namespaces: Feature['namespaces'],
): Promise<LoadedFeature> {
  const part = await server()
  let shared: object | undefined
  return { ...part, namespaces, open: (ports) => part.open?.(ports, (shared ??= part.share?.(ports))) }
}

/** Opens the features that this agent uses, one after the other. */
export async function openFeatures<Ports, Opened>(
  features: readonly { open?(ports: Ports): Promise<Opened> | undefined }[],
  ports: Ports,
): Promise<readonly Opened[]> {
  const opened: Opened[] = []
  for (const feature of features) {
    const opening = feature.open?.(ports)
    if (opening) opened.push(await opening)
  }
  return opened
}

export async function loadTables(features: readonly Feature[]): Promise<readonly Table[]> {
  const loaded = await Promise.all(features.flatMap(({ tables }) => (tables ? [tables()] : [])))
  return loaded.flatMap(({ tables }) => tables)
}
