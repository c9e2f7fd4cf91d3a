/** What Consul says about itself and we do not. `docs/metrics.md` lists those that affect an alert. */

interface Difference {
  readonly why: string
  /** Matches a place and a fact, such as `1 dead, leader: consul_autopilot_healthy = 1`. */
  readonly pattern: RegExp
}

/** `starts` are the beginnings of names below `parent`, separated by white space. */
const absent = (why: string, parent: string, starts: string): Difference => ({
  why,
  pattern: new RegExp(`${parent}(?:${starts.trim().split(/\s+/).join('|')})\\S* is a`),
})

export const differences: readonly Difference[] = [
  {
    why: 'the only dead voter of three keeps its place',
    pattern: /^[12] dead.*num_peers = 1|^1 dead, leader.*healthy = 1/,
  },
  { why: 'only the leader knows these', pattern: /^[01] dead, follower: consul_(?:autopilot|session_ttl)_/ },
  {
    why: "Consul's client agents report 0 for what only its servers measure",
    pattern: /client: consul_(?:server_isLeader|members_servers) = 0/,
  },
  absent(
    'only servers measure these',
    'client: consul_',
    'autopilot catalog kvs prepared raft rpc server session state txn',
  ),
  absent('a client agent has no WAN pool', 'client: self.DebugConfig.', 'RetryJoin\\w*WAN'),
  absent(
    'they appear once the feature is in use',
    ': consul_',
    'agent_tls cache_entries leader_replication leaf_certs xds_server_streams',
  ),
  absent(
    '`catalog_metrics` has this name, and a second series would break the scrape',
    ': consul_',
    'raft_peers',
  ),
  absent(
    'they are specific to Go',
    ': ',
    'go_ consul_runtime_(?:free|heap_objects|malloc|num_goroutines) self.Stats.runtime.(?:goroutines|max_procs)',
  ),
  absent(
    'the internals differ',
    ': consul_',
    `fsm consul_fsm grpc leader_(?:barrier|reap|reconcile) memberlist_(?!health) serf_(?:coordinate|msgs|queue|snapshot)
     raft_(?:barrier|candidate|fsm_enqueue|leader_dispatchNum|net|thread|transition|verify|wal)
     raft_replication_(?:appendEntries_logs_|appendEntries_rpc|heartbeat) raft_rpc_(?:append|process|request)`,
  ),
  absent(
    '`api.http` covers requests by method and path',
    ': consul_',
    'client_api client_rpc_error catalog_(?:connect|service) prepared_query_ex session_renew txn_read (?:consul_)?intention',
  ),
  absent(
    'the feature is not supported',
    ': consul_',
    '(?:consul_)?peering state_peerings federation_state state_billable',
  ),
  absent(
    'they are not measured',
    ': consul_',
    `acl (?:consul_)?cache rpc_(?:accept|consistent|cross|raft|rate_limit_log) session_ttl_invalidate state_connect version
     xds_server_(?:ideal|streamDrained|streamStart)`,
  ),
  absent(
    "it tunes Consul's internals, or a feature that we lack",
    ': self.DebugConfig.',
    `AEInterval AutoConfig AutoReloadConfigCoalesce Autopilot(?:Disable|Redundancy|Upgrade) CheckDeregister CheckReap
     Connect(?:Default|MeshGateway|Test|VirtualIPCIDR) Consul Disable(?:Anonymous|Update) EnableXDS Experiments FederationState
     GRPCKeepalive HTTP(?:Idle|Read|ReadHeader|Write)Timeout LocalProxy PeeringTest
     PrimaryGateways RPC(?:Config|Handshake|Protocol) Raft ReadReplica Reporting Segment SyncCoordinate UseStreaming XDS
     Telemetry.(?:Circonus|Disable\\b|DisablePer|EnableHost|Retry)`,
  ),
  absent(
    'no known monitoring reads this setting',
    ': self.DebugConfig.',
    `ACLTokens AdvertiseReconnect BuildDate Cache Checks ConfigEntryBootstrap DNSCache DNSUseCache Disable(?:HTTP|HostNode|Keyring|KVKey)
     EnableCentral EncryptKey Gossip HTTPMaxHeader HTTPUseCache LeaveDrain Logging RPCMaxBurst RPCRate Reconnect RequestLimits Revision
     ServerName ServerRejoin Services StaticRuntime TLS UIConfig UnixSocket Version(?:Metadata|Prerelease)
     Telemetry.(?:Allowed|Blocked|DogstatsdTags|PrometheusOpts.\\w+Definitions)`,
  ),
  absent(
    'no known monitoring reads it',
    ': ',
    `self.Member.Tags.(?:ft_|grpc_tls) self.Stats.(?:build|serf_\\w+.coordinate|runtime.cpu_count) self.Stats.consul.(?:acl|bootstrap|known_data)
     self.Stats.raft.(?:fsm|last_snapshot|latest_configuration_index|protocol|snapshot) process_virtual_memory_max
     host.CPU.(?!vendorId|modelName|cores|mhz) host.Memory.(?!total|available|used|free) host.Host.(?:procs|platformFamily|virtualization|hostId)`,
  ),
]
