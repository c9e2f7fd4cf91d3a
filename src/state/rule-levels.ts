/**
 * The format level from which each rule applies. A log entry or a snapshot below that level must give the state that
 * it gave in its release, so these numbers never change. Only the state and the tables of features use them: all
 * other code runs at `floorLevel` or above. See "Format levels" in DESIGN.md.
 */
export const ruleLevels = {
  /** The set of service names has its own topic, which snapshots list. */
  serviceNamesTopic: 4,

  /** Snapshots pack their records into blocks. */
  snapshotBlocks: 5,
  /** The state hash does not depend on the order of fields, so servers compare it. It starts again at this level. */
  comparableHash: 5,
  /** A sidecar is protected together with its service. */
  sidecarProtection: 5,
  /** Mesh gateway modes take effect, and readers of `meshGatewayNames` learn of a change. */
  meshGateways: 5,
  /** The history records starting, gone and flapping, and why an instance left. */
  historyStates: 5,
  trafficHistory: 5,
  /** Cluster services record their callers and former owners. */
  clusterServiceClaims: 5,
  /** An override records the ID of its node, and so follows a rename. */
  overrideNodeIds: 5,

  /** A loss beside starting instances opens an outage, a service keeps several losses, and sidecars inherit maintenance. */
  outages: 6,

  /** The history tells the SDK's drain from an operator's, and keeps the labels of lost instances. */
  departures: 7,

  /** The history keeps a lost instance's labels as registered, without overrides. */
  registeredLabels: 8,

  /** A namespace's node follows a host's drain only if it is that agent's, and not an external node of its name. */
  agentNodes: 9,

  /** A new virtual IP is a hash of its name. */
  transparentProxies: 10,

  /** The version of a deleted key records whether the key had a session or an expiry. */
  keyHolders: 11,
  /** The history records when the trouble of a service or a node began. */
  incidents: 11,
} as const
