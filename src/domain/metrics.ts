/** The interface for reporting metrics, and the metrics of the core. */

interface Described {
  /**
   * A counter is a sum, a sample consists of single measurements, and
   * a gauge is read when metrics are requested.
   */
  readonly kind: 'counter' | 'sample' | 'gauge'
  readonly help: string
  /** For a gauge that is not the sum of its values in all namespaces. */
  readonly acrossNamespaces?: 'max' | 'min'
}

export type MetricTable = Readonly<Record<string, Described>>

const replicationStatus = {
  kind: 'gauge',
  help: 'On the leader of a secondary datacenter: 0 while it fails to replicate this table, otherwise 1',
} as const
const replicationIndex = {
  kind: 'gauge',
  help: 'Primary datacenter index up to which this table is replicated',
} as const

/**
 * Metrics that also exist in Consul have the same name, so that existing dashboards and alerts keep
 * working. Durations are in milliseconds unless the name says otherwise.
 */
export const coreMetrics = {
  'api.http': {
    kind: 'sample',
    help: 'Time to serve a request, including blocking queries; by method and path',
  },
  'api.repeated': {
    kind: 'counter',
    help: 'Reads that an HTTP thread served under a lease; only with `performance.http_threads`',
  },
  'client.rpc': { kind: 'counter', help: 'Registry requests that this agent received' },
  'client.rpc.failed': {
    kind: 'counter',
    help: 'Registry requests of this agent that failed (status 500 or higher)',
  },
  'client.rpc.exceeded': {
    kind: 'counter',
    help: 'Registry requests that a client agent rejected because of `limits.rpc_rate`',
  },
  'client.rpc.shared': {
    kind: 'counter',
    help: 'Reads that a client agent served from the response to an identical read',
  },
  'client.rpc.unchanged': {
    kind: 'counter',
    help: 'Responses sent without a body because the client agent had it cached',
  },
  'client.rpc.kept_bytes': {
    kind: 'gauge',
    help: 'Memory used by the response bodies that a client agent caches',
  },

  'kvs.apply': { kind: 'sample', help: 'Time to write a key; on the leader, as for all writes below' },
  'txn.apply': { kind: 'sample', help: 'Time to write a transaction' },
  'catalog.register': { kind: 'sample', help: 'Time to register nodes, services or checks' },
  'catalog.deregister': { kind: 'sample', help: 'Time to deregister nodes, services or checks' },
  'session.apply': { kind: 'sample', help: 'Time to create or destroy sessions' },

  'state.nodes': {
    acrossNamespaces: 'max',
    kind: 'gauge',
    help: 'Nodes in the catalog; on all servers, like all `state` metrics',
  },
  'state.services': { kind: 'gauge', help: 'Services in the catalog, by name' },
  'state.service_instances': { kind: 'gauge', help: 'Instances of all services' },
  'state.kv_entries': { kind: 'gauge', help: 'Keys in the key/value store' },
  'state.kv_expiring': { kind: 'gauge', help: 'Keys that expire unless they are written again' },
  'state.used_bytes': {
    kind: 'gauge',
    help: 'Estimated state size that counts towards the quota, including values',
  },
  'state.quota_bytes': {
    kind: 'gauge',
    help: 'State size above which the leader rejects writes that add data',
  },
  'state.quota_refusals': { kind: 'counter', help: 'Writes rejected by the quota; counted on the leader' },

  'raft.apply': { kind: 'counter', help: 'Writes proposed to the cluster; counted on the leader' },
  'raft.commitTime': {
    kind: 'sample',
    help: 'Time from proposing a write until it is applied, on the leader',
  },
  'raft.leader.dispatchLog': {
    kind: 'sample',
    help: 'Time to write log entries to disk, including fsync; on all servers',
  },
  'raft.leader.lastContact': {
    kind: 'sample',
    help: 'How long each of the other servers has left a heartbeat unanswered, measured every second',
  },
  'raft.leader.oldestLogAge': {
    kind: 'gauge',
    help: 'Age of the oldest log entry, at most since this server started; a follower that is offline for longer needs a snapshot',
  },
  'raft.replication.appendEntries.logs': {
    kind: 'counter',
    help: 'Log entries that the leader sent to other servers',
  },
  'raft.replication.installSnapshot': {
    kind: 'sample',
    help: 'Time to send a snapshot to a server that is far behind, until it is installed',
  },
  'raft.rpc.installSnapshot': {
    kind: 'sample',
    help: 'Time to receive a snapshot from the leader, until it is installed',
  },
  'raft.snapshot.persist': {
    kind: 'sample',
    help: 'Time to write a snapshot to disk, whether created here or received from the leader',
  },
  'raft.fsm.apply': {
    kind: 'sample',
    help: 'Time to apply a log entry to the state; the count is the number of writes',
  },
  'raft.fsm.restore': { kind: 'sample', help: 'Time to restore the state from a snapshot' },
  'raft.fsm.lastRestoreDuration': {
    kind: 'gauge',
    help: 'Duration of the last restore, including the one at startup; must stay far below `raft.leader.oldestLogAge`',
  },
  'raft.commitNumLogs': { kind: 'gauge', help: 'Number of entries that were last applied together' },
  'raft.state.leader': { kind: 'counter', help: 'How often this server became the leader' },
  'raft.state.candidate': { kind: 'counter', help: 'How often this server became a candidate' },
  'raft.state.follower': { kind: 'counter', help: 'How often this server became a follower' },
  'raft.last_index': { kind: 'gauge', help: "Index of the newest entry in this server's log" },
  'raft.applied_index': { kind: 'gauge', help: 'Index of the newest entry applied on this server' },
  'raft.disk_free_bytes': {
    kind: 'gauge',
    help: 'Free space on the disk of the Raft log; a server cannot write when the log cannot grow',
  },
  'server.isLeader': { kind: 'gauge', help: '1 on the leader, 0 on other servers' },

  'autopilot.healthy': {
    kind: 'gauge',
    help: '1 while all servers are healthy, 0 otherwise; on the leader, and 0 on servers without one',
  },
  'autopilot.failure_tolerance': {
    kind: 'gauge',
    help: 'How many more servers can fail before the cluster stops working; on the leader, and 0 on servers without one',
  },
  'session_ttl.active': {
    kind: 'gauge',
    help: 'Sessions with a TTL; on the leader',
  },

  'serf.member.join': { kind: 'counter', help: 'Members that joined or returned' },
  'serf.member.failed': { kind: 'counter', help: 'Members that stopped responding' },
  'serf.member.left': { kind: 'counter', help: 'Members that left gracefully' },
  'serf.events': { kind: 'counter', help: 'User events received, including those of Consul itself' },
  'memberlist.health.score': {
    kind: 'gauge',
    help: '0 while this agent keeps up with LAN gossip; it rises when its own probes and replies are late',
  },
  'members.servers': { kind: 'gauge', help: 'Servers that this agent considers alive' },
  'members.clients': { kind: 'gauge', help: 'Client agents that this agent considers alive' },
  'members.consul': { kind: 'gauge', help: 'Agents that still run Consul, among those that are alive' },

  'answers.bytes': { kind: 'gauge', help: 'Memory used by encoded responses' },
  'answers.shared': { kind: 'gauge', help: 'Responses sent without re-encoding, since startup' },
  'answers.encoded': { kind: 'gauge', help: 'Responses encoded since startup' },
  'answers.evicted': { kind: 'gauge', help: 'Encoded responses evicted from the full cache since startup' },
  'rpc.request': {
    kind: 'counter',
    help: 'Registry requests that other agents sent to this server',
  },
  'rpc.request_error': {
    kind: 'counter',
    help: 'Registry requests from other agents that failed on this server (status 500 or higher)',
  },
  'rpc.query': { kind: 'counter', help: 'Registry reads that this server served' },
  'rpc.queries_blocking': { kind: 'gauge', help: 'Blocking queries that are waiting on this server' },
  'rpc.queries_woken': {
    kind: 'gauge',
    help: 'How often a change woke a blocking query since startup',
  },
  'rpc.rate_limit.exceeded': {
    kind: 'counter',
    help: 'Requests above the rates in `limits.request_limits`; rejected in enforcing mode, only counted in permissive mode',
  },

  'dns.query': { kind: 'sample', help: 'Time to answer a DNS query, including recursors' },
  'dns.domain_query': { kind: 'sample', help: 'Time to answer a DNS query for a name' },
  'dns.ptr_query': { kind: 'sample', help: 'Time to answer a reverse lookup (PTR)' },
  'namespace.refused': {
    kind: 'counter',
    help: 'Requests, DNS queries and gRPC channels that a port has refused for their namespace, or would have without the trial',
  },
  'dns.failed': { kind: 'counter', help: 'DNS queries that were not answered in time (SERVFAIL)' },
  'dns.answers': { kind: 'gauge', help: 'DNS answers in the cache' },
  'dns.followed': {
    kind: 'gauge',
    help: 'Services and nodes that a client agent watches on a server because of recent DNS queries',
  },
  'dns.unconfirmed': {
    acrossNamespaces: 'max',
    kind: 'gauge',
    help: 'How long DNS has served the last known data because no server is reachable; 0 while connected',
  },

  'agent.conditions': {
    kind: 'gauge',
    help: 'Active conditions on this agent; `proconsul info` lists them',
  },
  'agent.condition_seconds': { kind: 'counter', help: 'Time that each condition has lasted; by code' },
  'leader.condition_seconds': {
    kind: 'counter',
    help: 'Time that agents have reported each condition to the leader, so its rate is the number of affected agents; by code, severity and role',
  },
  'leader.replication.acl-policies.status': replicationStatus,
  'leader.replication.acl-policies.index': replicationIndex,
  'leader.replication.acl-roles.status': replicationStatus,
  'leader.replication.acl-roles.index': replicationIndex,
  'leader.replication.acl-tokens.status': replicationStatus,
  'leader.replication.acl-tokens.index': replicationIndex,
  'leader.replication.config-entries.status': replicationStatus,
  'leader.replication.config-entries.index': replicationIndex,
  'agent.tls.cert.expiry': {
    kind: 'gauge',
    help: "Seconds until this agent's certificate or its CA expires, whichever is first; negative afterwards",
  },

  'memory.total_bytes': { kind: 'gauge', help: 'Memory available for requests and caches, after the state' },
  'memory.caches_bytes': { kind: 'gauge', help: 'Memory used by cached HTTP responses and DNS answers' },
  'memory.requests_bytes': { kind: 'gauge', help: 'Memory used by long requests that are in progress' },
  'memory.streams_bytes': { kind: 'gauge', help: 'Memory used by bursts of short HTTP/2 requests' },
  'memory.incoming_bytes': {
    kind: 'gauge',
    help: 'Memory used by requests that are being received or committed',
  },
  'memory.lists_bytes': { kind: 'gauge', help: 'Memory used by lists that are being encoded' },
  'memory.answers_bytes': { kind: 'gauge', help: 'Memory used by responses that clients have not read yet' },
  'memory.proxies_bytes': { kind: 'gauge', help: 'Memory used by xDS streams' },

  'runtime.alloc_bytes': { kind: 'gauge', help: 'Memory in use by objects' },
  'runtime.external_bytes': {
    kind: 'gauge',
    help: 'Memory in use by buffers, outside the heap and its limit',
  },
  'runtime.live_bytes': {
    kind: 'gauge',
    help: 'Memory in use by objects on a server, after the last full garbage collection',
  },
  'runtime.heap_limit_bytes': {
    kind: 'gauge',
    help: 'Heap limit; a server exits if it needs more',
  },
  'runtime.sys_bytes': { kind: 'gauge', help: 'Process memory, excluding shared files' },
  'runtime.gc_pause_ns': { kind: 'sample', help: 'Garbage collection pauses' },
  'runtime.total_gc_runs': { kind: 'gauge', help: 'Garbage collections since startup' },
  'runtime.total_gc_pause_ns': {
    kind: 'gauge',
    help: 'Total time of all garbage collection pauses since startup',
  },
  'runtime.event_loop_delay': {
    kind: 'sample',
    help: 'How late timers run because the CPU is busy; above 50 ms, it is overloaded',
  },
} as const satisfies MetricTable

/** The `metrics.ts` of a feature adds its table here, so that the compiler knows its names. */
export interface MetricTables {
  readonly core: typeof coreMetrics
}

type OfKind<Kind extends Described['kind'], Table = MetricTables[keyof MetricTables]> = Table extends unknown
  ? { [Name in keyof Table]: Table[Name] extends { readonly kind: Kind } ? Name : never }[keyof Table]
  : never
export type MeterName = OfKind<'counter' | 'sample'>
export type GaugeName = OfKind<'gauge'>
/** The tables of the core and of all features, joined. */
export type AllMetrics = Readonly<
  Record<MeterName, Described & { readonly kind: 'counter' | 'sample' }> & Record<GaugeName, Described>
>

export type Labels = Readonly<Record<string, string>>

export interface LabelledValue {
  readonly labels: Labels
  readonly value: number
}

/** Cheap enough for the hottest paths. */
export interface Meter {
  /** Adds an increment to a counter, or a measurement to a sample. */
  add(value: number): void
}

export interface Metrics {
  /** Returns the same object for the same name and labels. Call it once, not for every measurement. */
  meter(name: MeterName, labels?: Labels): Meter
  /**
   * `read` returns undefined if there is no value. statsd cannot delete a gauge, and would keep showing the last
   * one. So push sinks then get `neutral`, once.
   */
  gauge(name: GaugeName, read: () => number | undefined, neutral?: () => number): void
  /** A gauge with a value for each of several things, which come and go. Call it once, for all namespaces. */
  labelledGauge(name: GaugeName, read: () => readonly LabelledValue[]): void
}

const ignore = (): void => {}

export const silentMetrics: Metrics = { meter: () => ({ add: ignore }), gauge: ignore, labelledGauge: ignore }
