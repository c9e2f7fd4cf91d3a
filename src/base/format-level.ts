/**
 * Each release has a format level, a single number for everything that it writes for other servers, to disk
 * or over the network. Release 0.1.0 has level 1. A release that adds a log command, a snapshot record or a
 * message layout increases `newestLevel`, at most once. See "Format levels" in src/state/DESIGN.md.
 */
export const firstLevel = 1
/** This release reads every level, but writes only from this one on. A leader first raises older data to it. */
export const floorLevel = 10
export const newestLevel = 10

/**
 * Every behaviour that depends on the format level of the cluster, with the level that enables it. Code looks up a gate by its name. The
 * levels of released gates never change. The core's own commands and snapshot records have their level beside their number, in
 * `core-commands.ts` and `snapshot-format.ts`.
 */
export const gates = {
  // Level 2
  /** Tokens, policies, roles and auth methods. */
  acls: 2,

  // Level 3
  /** Servers convert their Raft log to format 2. */
  raftLogFormat2: 3,
  /** Registrations are written to the log in a compact form. */
  registrationRows: 3,

  // Level 4
  /** Every log entry has the time at which it was written. */
  entryTimes: 4,
  /** Log entries may name their author. */
  authors: 4,
  /** Services keep their named ports, `Proxy` and `Connect`. */
  serviceFields: 4,
  /** The set of service names has its own topic. Snapshots list topics, so older levels must not use it. */
  serviceNamesTopic: 4,
  /** No server can lead without a quota. */
  sharedQuota: 4,
  /** `auto_encrypt` certificates may serve HTTPS, because every server knows that they never belong to a server. */
  clientHttpsCertificates: 4,
  clusterServices: 4,
  overrides: 4,
  protection: 4,
  history: 4,
  notifications: 4,
  /** The list of past leaders in the web UI. */
  elections: 4,
  meshCa: 4,
  configEntries: 4,
  virtualIps: 4,
  /** Prepared queries for mesh instances. */
  connectQueries: 4,

  // Level 5
  /** Snapshots pack their records into blocks. */
  snapshotBlocks: 5,
  /** The state hash no longer depends on the order of fields, so servers compare it. It starts again at this level. */
  comparableHash: 5,
  /** The commands of features name their author even if keys have no versions. */
  featureAuthors: 5,
  oidc: 5,
  /** Cluster services record their callers and former owners. */
  clusterServiceClaims: 5,
  /** An override records the ID of its node, and so follows a rename. */
  overrideNodeIds: 5,
  /** The current rules of protection replace those in `level-4.ts`. */
  protectionRules: 5,
  /** A sidecar is protected together with its service. */
  sidecarProtection: 5,
  /** The history records starting, gone and flapping, and why an instance left. */
  historyStates: 5,
  trafficHistory: 5,
  /** Notification records have `facts`, and may concern a whole service. */
  notificationFacts: 5,
  silences: 5,
  vaultCa: 5,
  apiGateways: 5,
  /** Mesh gateway modes take effect, and readers of `meshGatewayNames` learn of a change. */
  meshGateways: 5,

  // Level 6
  /** Log entries may carry the stamp of their write, which makes it safe to retry. */
  stamps: 6,
  /** Services and checks record that their node's agent has written them, and its writes can keep the stored tags. */
  ownership: 6,
  /** A heartbeat restores a cluster service that its TTL removed. */
  expiredClusterServices: 6,
  /** A loss beside starting instances opens an outage, a service keeps several losses, and sidecars inherit maintenance. */
  outages: 6,
  /** Watches record the outages that they have announced, and the keys of their alerts. */
  announcedOutages: 6,
  /** A server that is told to `leave` waits for the leader's permission, which older leaders never give. */
  leaveByLeader: 6,
  /** In a secondary datacenter, deleting a replica changes no local record, and the other way round. */
  plainAclCopies: 6,
  /** The leader records the default for intentions, which trial mode keeps. Older leaders would let the record go stale. */
  trialIntentions: 6,

  // Level 7
  /** The history tells the SDK's drain from an operator's, and keeps the labels of lost instances. */
  departures: 7,
  /** An open row that reports a new outage gets a new identity at its receiver. */
  outageLabels: 7,

  // Level 8
  /** The history keeps a lost instance's labels as registered, without overrides. */
  registeredLabels: 8,
  namespaces: 8,

  // Level 9
  /** A namespace's node follows a host's drain only if it is that agent's, and not an external node of its name. */
  agentNodes: 9,
  /** A namespace with `MaxBytes` keeps key versions only up to half of it. */
  namespaceVersionBytes: 9,
  /** A namespace can be marked as production, and then cannot be deleted. */
  productionMark: 9,
  /** A condition has a row for each namespace, and a host's row records where it has instances. */
  namespaceAlerts: 9,
  /** Peerings and their imports, and peers in prepared queries. */
  peering: 9,

  // Level 10
  /** A datacenter records that the entry `exported-services` is its own, which then also applies in a secondary. */
  ownExports: 10,
  /** A silence may name a peer. */
  peerSilences: 10,
  /** The `mesh` entry may have `ECDHCurves`. */
  meshCurves: 10,
  /** A shared name may appear in the lists of services and checks. */
  listedNames: 10,
  /** A new virtual IP is a hash of its name, and servers list the upstreams of transparent proxies. */
  transparentProxies: 10,
} as const
