import type {
  AgentService,
  AgentServiceHealth,
  Check,
  CheckRegistration,
  CheckRun,
  ServiceRegistration,
  Status,
} from '../records/catalog.ts'
import type { AgentMetrics, AgentSelf, AgentVersion, CertificateRoots, Member } from '../records/cluster.ts'
import type { Explanation, HeldCertificate, LeafCertificate, XdsStream } from '../records/mesh.ts'
import { locate, type BodyOf } from '../transport/request.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import type { Read } from './read.ts'
import { endlessLinesIn } from './streams.ts'

/** Agent registrations are idempotent, so they can be retried. */
const repeatable = { isRepeatable: true }
/** Statuses that describe a service's health. */
const health = { accept: [429, 503] }

type Members = { readonly wan?: boolean }

/** The agent that receives the requests: itself, and the services and checks on its host. */
export class Agent extends Endpoints {
  self(options?: ReadOptions): Read<AgentSelf> {
    return this.read('GET /v1/agent/self', { options }) as Read<AgentSelf>
  }

  version(options?: ReadOptions): Read<AgentVersion> {
    return this.read('GET /v1/agent/version', { options })
  }

  host(options?: ReadOptions): Read<Readonly<Record<string, unknown>>> {
    return this.read('GET /v1/agent/host', { options })
  }

  metrics(options?: ReadOptions): Read<AgentMetrics> {
    return this.read('GET /v1/agent/metrics', { options })
  }

  /** Streams the metrics of each interval indefinitely. */
  async *metricsStream(options?: RequestOptions): AsyncGenerator<AgentMetrics, void, void> {
    let text = ''
    for await (const line of endlessLinesIn(this.http, locate('GET /v1/agent/metrics/stream'), options)) {
      // Agents indent this JSON, so only the outermost braces begin a line.
      text = line.startsWith('{') ? line : text + line
      if (/^(\{.*)?\}$/.test(line)) yield JSON.parse(text) as AgentMetrics
    }
  }

  /** Streams the agent's log lines indefinitely. */
  monitor(
    options: RequestOptions & { readonly level?: 'trace' | 'debug' | 'info' | 'warn' | 'error' } = {},
  ): AsyncGenerator<string, void, void> {
    return endlessLinesIn(
      this.http,
      locate('GET /v1/agent/monitor', { query: { loglevel: options.level } }),
      options,
    )
  }

  members({ wan = false, ...options }: ReadOptions & Members = {}): Read<readonly Member[]> {
    return this.read('GET /v1/agent/members', { query: { wan: wan && 1 }, options })
  }

  /** With `move`, a client agent leaves its cluster even while that has servers. */
  join(
    address: string,
    { wan = false, move = false, ...options }: RequestOptions & Members & { readonly move?: boolean } = {},
  ): Promise<void> {
    return this.write('PUT /v1/agent/join/{address}', {
      path: { address },
      query: { wan: wan && 1, move },
      options,
    })
  }

  /** The agent leaves the cluster and stops. */
  leave(options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/agent/leave', { options })
  }

  forceLeave(
    node: string,
    { prune = false, ...options }: RequestOptions & { readonly prune?: boolean } = {},
  ): Promise<void> {
    return this.write('PUT /v1/agent/force-leave/{node}', { path: { node }, query: { prune }, options })
  }

  /** Makes the agent reload its configuration. */
  reload(options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/agent/reload', { options })
  }

  /** While it is on, every service on the node counts as critical. */
  setNodeMaintenance(
    isOn: boolean,
    { reason, ...options }: RequestOptions & { readonly reason?: string } = {},
  ): Promise<void> {
    return this.write('PUT /v1/agent/maintenance', {
      query: { enable: isOn, reason },
      ...repeatable,
      options,
    })
  }

  services(options?: ReadOptions): Read<Readonly<Record<string, AgentService>>> {
    return this.read('GET /v1/agent/services', { options }) as Read<Readonly<Record<string, AgentService>>>
  }

  service(id: string, options?: ReadOptions): Read<AgentService> {
    return this.read('GET /v1/agent/service/{id}', { path: { id }, options }) as Read<AgentService>
  }

  registerService(
    service: ServiceRegistration,
    { replaceChecks = false, ...options }: RequestOptions & { readonly replaceChecks?: boolean } = {},
  ): Promise<void> {
    const query = { 'replace-existing-checks': replaceChecks && 'true' } as const
    return this.write('PUT /v1/agent/service/register', { query, body: service, ...repeatable, options })
  }

  deregisterService(id: string, options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/agent/service/deregister/{id}', { path: { id }, options })
  }

  /** The service is considered critical while maintenance mode is enabled. */
  setServiceMaintenance(
    id: string,
    isOn: boolean,
    { reason, ...options }: RequestOptions & { readonly reason?: string } = {},
  ): Promise<void> {
    const query = { enable: isOn, reason }
    return this.write('PUT /v1/agent/service/maintenance/{id}', {
      path: { id },
      query,
      ...repeatable,
      options,
    })
  }

  checks(options?: ReadOptions): Read<Readonly<Record<string, Check>>> {
    return this.read('GET /v1/agent/checks', { options })
  }

  registerCheck(check: CheckRegistration, options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/agent/check/register', {
      body: check as BodyOf<'PUT /v1/agent/check/register'>,
      ...repeatable,
      options,
    })
  }

  deregisterCheck(id: string, options?: RequestOptions): Promise<void> {
    return this.write('PUT /v1/agent/check/deregister/{id}', { path: { id }, options })
  }

  passCheck(
    id: string,
    { note, ...options }: RequestOptions & { readonly note?: string } = {},
  ): Promise<void> {
    return this.write('PUT /v1/agent/check/pass/{id}', {
      path: { id },
      query: { note },
      ...repeatable,
      options,
    })
  }

  warnCheck(
    id: string,
    { note, ...options }: RequestOptions & { readonly note?: string } = {},
  ): Promise<void> {
    return this.write('PUT /v1/agent/check/warn/{id}', {
      path: { id },
      query: { note },
      ...repeatable,
      options,
    })
  }

  failCheck(
    id: string,
    { note, ...options }: RequestOptions & { readonly note?: string } = {},
  ): Promise<void> {
    return this.write('PUT /v1/agent/check/fail/{id}', {
      path: { id },
      query: { note },
      ...repeatable,
      options,
    })
  }

  /** Like the three above, for outputs of any length. */
  updateCheck(
    id: string,
    state: { readonly Status: Status; readonly Output?: string },
    options?: RequestOptions,
  ): Promise<void> {
    return this.write('PUT /v1/agent/check/update/{id}', {
      path: { id },
      body: state,
      ...repeatable,
      options,
    })
  }

  /** Only in Proconsul: runs a check ahead of its interval, and resolves with the result. */
  runCheck(id: string, options?: RequestOptions): Promise<CheckRun> {
    return this.write('PUT /v1/agent/check/run/{id}', { path: { id }, options })
  }

  /** The health of one instance on this agent; undefined if there is none. */
  serviceHealth(id: string, options?: ReadOptions): Read<AgentServiceHealth | undefined> {
    return this.read('GET /v1/agent/health/service/id/{id}', {
      path: { id },
      ...health,
      absent: { data: undefined },
      options,
    }) as Read<AgentServiceHealth | undefined>
  }

  /** The health of the instances on this agent. */
  serviceHealthByName(name: string, options?: ReadOptions): Read<readonly AgentServiceHealth[]> {
    return this.read('GET /v1/agent/health/service/name/{service}', {
      path: { service: name },
      ...health,
      absent: { data: [] },
      options,
    }) as Read<readonly AgentServiceHealth[]>
  }

  /** Sets a token that the agent uses itself. */
  setToken(
    purpose:
      | 'default'
      | 'agent'
      | 'agent_recovery'
      | 'replication'
      | 'config_file_service_registration'
      | 'dns',
    secret: string,
    options?: RequestOptions,
  ): Promise<void> {
    return this.write('PUT /v1/agent/token/{purpose}', {
      path: { purpose },
      body: { Token: secret },
      ...repeatable,
      options,
    })
  }

  certificateRoots(options?: ReadOptions): Read<CertificateRoots> {
    return this.read('GET /v1/agent/connect/ca/roots', { options })
  }

  /** The agent renews the certificate. Iterate over the read to get each new one. */
  leafCertificate(service: string, options?: ReadOptions): Read<LeafCertificate> {
    return this.read('GET /v1/agent/connect/ca/leaf/{service}', {
      path: { service },
      options,
    }) as Read<LeafCertificate>
  }

  /** The leaf certificates that this agent holds, without their keys. Not in Consul. */
  heldCertificates(options?: ReadOptions): Read<readonly HeldCertificate[]> {
    return this.read('GET /v1/agent/connect/ca/leaves', { options })
  }

  /** The open xDS streams of this agent. `all` adds built-in proxies, and those that have lost their stream. Not in Consul. */
  xdsStreams({ all, ...options }: ReadOptions & { readonly all?: boolean } = {}): Read<readonly XdsStream[]> {
    return this.read('GET /v1/agent/connect/xds', { query: { all }, options })
  }

  /** Whether one service can reach another through the mesh, and why. Not in Consul. */
  explainConnection(
    call: {
      readonly source: string
      readonly destination: string
      /** With any of these three, the explanation applies to a single HTTP request. */
      readonly method?: string
      readonly path?: string
      readonly headers?: Readonly<Record<string, string>>
    },
    options: ReadOptions = {},
  ): Read<Explanation> {
    const { headers = {}, ...others } = call
    const header = Object.entries(headers).map(([name, value]) => `${name}:${value}`)
    const query = { ...others, header }
    return this.read('GET /v1/agent/connect/explain', { query, options })
  }

  /** Whether intentions allow a caller. Verify its certificate first. */
  authorizeConnection(
    connection: {
      readonly Target: string
      readonly ClientCertURI: string
      readonly ClientCertSerial?: string
    },
    options?: RequestOptions,
  ): Promise<{ readonly Authorized: boolean; readonly Reason: string }> {
    return this.write('POST /v1/agent/connect/authorize', { body: connection, ...repeatable, options })
  }
}
