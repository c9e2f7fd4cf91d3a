/** How the cluster of a run is set up. */
import type { Dice } from '../model/run/dice.ts'
import type { probeSchedules } from './truth/check.ts'
import type { Definition } from './truth/instance.ts'

export interface Settings {
  readonly servers: 1 | 3
  /** Only the first server has `bootstrap_expect`, and it is 1. */
  readonly firstServerBootstraps: boolean
  readonly hasAccessControl: boolean
  /** The token of an agent may write its node, but read no service. */
  readonly hasNarrowAgentTokens: boolean
  readonly hasSecondDatacenter: boolean
  /** The second datacenter also has a client agent, which stamps writes that belong in the primary. */
  readonly hasWestClient: boolean
  /** The hosts that start with the last release. If a server is among them, all servers hold its format level. */
  readonly oldRelease: 'none' | 'clients' | 'some' | 'all'
  /** `limits.write_receipts` on the servers. */
  readonly writeReceipts: number | 'default'
  readonly leavesOnTerminate: boolean
  /** Each new server happens to get a higher ID than all before it. */
  readonly hasAscendingIds: boolean
  /** `reconnect_timeout` is 20 s instead of three days. */
  readonly forgetsQuickly: boolean
  readonly raftMultiplier: number
  readonly latencyMs: number
  /** Of `web`, at the start. `db` has one. */
  readonly instances: number
  readonly check: Definition['check'] | 'mixed'
  readonly probes: keyof typeof probeSchedules
  readonly hasRemovableInstances: boolean
  /** Instances register when they are deployed, but neither at a later start nor after a removal. */
  readonly registersOnce: boolean
  /** How the members of `orders` are registered: with their agents, in their files, or at one server as cluster services. */
  readonly database: 'none' | 'agent' | 'file' | 'cluster'
  /** Who changes their role tags. With `file`, it is always a tool. */
  readonly rolesSetBy: 'application' | 'tool'
  /** An independent cluster with one server shares the network and the name of the datacenter. */
  readonly hasNeighbour: boolean
  readonly isNeighbourOlder: boolean
  readonly hasLocks: boolean
  readonly writeEveryMs: number
  /** After healing, another server becomes the leader, and all must agree once more. */
  readonly endsWithElection: boolean
  /** Further client agents without users. No seed has any. */
  readonly idleClients: number
  /** For plans of routine work: any message to the receiver is a failure. */
  readonly expectsNoMessage: boolean
  /** The `default_namespace` of all agents. No seed draws one. */
  readonly namespace: string | undefined
  /** The cluster is peered with an independent one, and with a namespace. No seed draws it. */
  readonly isPeered: boolean
  /** One host is too many for a server to confirm every second. No seed draws it, and it needs the bundle of `busy-servers.ts`. */
  readonly hasBusyServers: boolean
  /** Every pool counts as large. No seed draws it, and it needs the bundle of `large-pools.ts`. */
  readonly hasLargePools: boolean
}

/** The shrinker moves towards these, and a story names only the others. */
export const plainSettings: Settings = {
  servers: 3,
  firstServerBootstraps: false,
  hasAccessControl: false,
  hasNarrowAgentTokens: false,
  hasSecondDatacenter: false,
  hasWestClient: false,
  oldRelease: 'none',
  writeReceipts: 'default',
  leavesOnTerminate: false,
  hasAscendingIds: false,
  forgetsQuickly: false,
  raftMultiplier: 1,
  latencyMs: 0.2,
  instances: 2,
  check: 'http',
  probes: 'quick',
  hasRemovableInstances: false,
  registersOnce: false,
  database: 'none',
  rolesSetBy: 'application',
  hasNeighbour: false,
  isNeighbourOlder: true,
  hasLocks: false,
  writeEveryMs: 4_000,
  endsWithElection: false,
  idleClients: 0,
  expectsNoMessage: false,
  namespace: undefined,
  isPeered: false,
  hasBusyServers: false,
  hasLargePools: false,
}

export function drawSettings(dice: Dice): Settings {
  return {
    ...plainSettings,
    servers: dice.pick([1, 3, 3, 3]),
    firstServerBootstraps: dice.chance(0.2),
    hasAccessControl: dice.chance(0.4),
    hasNarrowAgentTokens: dice.chance(0.3),
    hasSecondDatacenter: dice.chance(0.15),
    oldRelease: dice.chance(0.12) ? dice.pick(['clients', 'some', 'all']) : 'none',
    leavesOnTerminate: dice.chance(0.4),
    forgetsQuickly: dice.chance(0.15),
    raftMultiplier: dice.pick([1, 1, 1, 5]),
    latencyMs: dice.pick([0.2, 0.2, 4]),
    instances: dice.pick([1, 2, 2, 6]),
    check: dice.pick(['ttl', 'http', 'http-by-name', 'mixed']),
    hasRemovableInstances: dice.chance(0.4),
    hasLocks: dice.chance(0.4),
    writeEveryMs: dice.pick([1_000, 4_000, 20_000]),
    endsWithElection: dice.chance(0.3),
    hasAscendingIds: dice.chance(0.5),
    probes: dice.pick(['quick', 'quick', 'tolerant', 'slow']),
    registersOnce: dice.chance(0.35),
    database: dice.pick(['none', 'agent', 'agent', 'file', 'cluster', 'cluster']),
    rolesSetBy: dice.pick(['application', 'tool']),
    isNeighbourOlder: dice.chance(0.75),
  }
}

/** Drawn after the steps, so that a seed keeps those. */
export function drawLateSettings(dice: Dice, { hasSecondDatacenter }: Settings): Partial<Settings> {
  return {
    writeReceipts: dice.chance(0.25) ? dice.pick([2, 8, 8, 32]) : 'default',
    hasWestClient: dice.chance(0.6) && hasSecondDatacenter,
  }
}
