import type { Random } from '../../src/base/random.ts'
import type { CoreSettings } from '../../src/raft/core/types.ts'
import type { SnapshotSettings } from '../../src/raft/driver/types.ts'

export const faultKinds = [
  'split',
  'one-way',
  'partial',
  'slow-link',
  'lost-packets',
  'reset',
  'crash',
  'blackout',
  'pause',
  'slow-disk',
  'failed-sync',
  'hung-sync',
  'frozen-disk',
  'full-disk',
  'bit-rot',
  'lost-tail',
  'rot-while-running',
] as const
export type FaultKind = (typeof faultKinds)[number]

/** These cost a server data, which only a healthy majority can replace. */
export function losesData(kind: FaultKind): boolean {
  return kind === 'bit-rot' || kind === 'lost-tail'
}

/** Administrative tasks during the simulation. */
export const taskKinds = ['members', 'transfer', 'restore'] as const
export type TaskKind = (typeof taskKinds)[number]

/**
 * The conditions of one simulation. Each seed enables or disables whole classes of faults, because some bugs
 * need a single fault and otherwise stable conditions.
 */
export interface Scenario {
  readonly servers: number
  /** Number of servers that form the cluster. The others are added later or never. */
  readonly founders: number
  readonly clients: number
  /** Simulated time until everything is repaired. */
  readonly faultsMs: number
  readonly faults: readonly FaultKind[]
  readonly faultEveryMs: number
  readonly tasks: readonly TaskKind[]
  readonly taskEveryMs: number
  /** Some servers, never a majority, remain down or partly unreachable after the repair. */
  readonly isPartlyHealed: boolean
  /** In the end, a majority goes back to old copies of its disks. */
  readonly hasOldCopies: boolean
  /** How often a new leader is cut off after a few messages. */
  readonly silencedRate: number
  /** How often a voter loses power while it writes its vote. */
  readonly lostVoteRate: number
  readonly lossRate: number
  readonly duplicateRate: number
  readonly reorderRate: number
  /** Maximum deviation of a clock's speed, as a fraction. */
  readonly clockDrift: number
  readonly delayMs: number
  /** Bandwidth of a stream for entries. Other messages are short. */
  readonly bytesPerMs: number
  /** Number of unread bytes that can be in flight on a stream, which limits the throughput per round trip. */
  readonly windowBytes: number
  readonly diskMs: number
  readonly thinkMs: number
  /** Scales all Raft timings. A quarter causes four times as many elections. */
  readonly multiplier: number
  readonly core: Partial<CoreSettings>
  readonly snapshots: SnapshotSettings
}

export function drawScenario(random: Random): Scenario {
  const oneOf = <T>(...choices: readonly T[]): T => choices[random.below(choices.length)] as T
  const someOf = <T>(choices: readonly T[]): readonly T[] => choices.filter(() => random.below(2) === 1)
  const multiplier = oneOf(1, 0.25)
  const tight = random.below(2) === 1
  const isSlow = random.below(4) === 0
  const servers = oneOf(1, 2, 3, 3, 3, 3, 3, 4, 5, 5)
  // On a slow connection, a new server would not catch up within the simulation.
  const mayJoin = !isSlow
  const tasks = random.below(2) === 1 ? someOf(taskKinds).filter((kind) => kind !== 'members' || mayJoin) : []
  const changes = tasks.includes('members')
  // A majority must keep its data. While members change, it is not defined which majority that is.
  const faults = someOf(faultKinds).filter((kind) => !losesData(kind) || (servers > 2 && !changes && mayJoin))
  const founders = changes ? 1 + random.below(servers) : servers
  const clients = oneOf(1, 2, 4)
  return {
    servers,
    founders,
    // Several clients would leave no bandwidth for servers that have to catch up.
    clients: isSlow ? 1 : clients,
    faultsMs: (multiplier < 1 ? 0.5 : 1) * oneOf(3_000, 6_000, 9_000),
    faults,
    faultEveryMs: oneOf(300, 1_000, 2_000),
    tasks,
    taskEveryMs: oneOf(300, 1_000),
    isPartlyHealed: servers > 2 && !changes && !faults.some(losesData) && random.below(2) === 1,
    hasOldCopies: !changes && !isSlow && random.below(3) > 0,
    silencedRate: oneOf(0, 0, 0.5, 1),
    lostVoteRate: oneOf(0, 0, 0.1, 0.3),
    lossRate: oneOf(0, 0, 0.01, 0.1),
    duplicateRate: oneOf(0, 0, 0.02, 0.2),
    reorderRate: oneOf(0, 0, 0.02, 0.2),
    clockDrift: oneOf(0, 0, 0.1),
    delayMs: multiplier * oneOf(0.5, 3, 20),
    ...(isSlow ? slowLine(multiplier) : { bytesPerMs: Infinity, windowBytes: Infinity }),
    diskMs: multiplier * oneOf(0.5, 3, 30),
    thinkMs: isSlow ? 200 : oneOf(20, 80, 200),
    multiplier,
    core: tight ? tightLimits : {},
    snapshots: { everyBytesMin: oneOf(600, 3_000, 1e9), chunkBytes: 10, retryMs: 200, verifyEveryMs: 2_000 },
  }
}

/** A few simultaneous commands use the connection for as long as an election timeout. */
export function slowLine(multiplier: number): Pick<Scenario, 'bytesPerMs' | 'windowBytes'> {
  return { bytesPerMs: 2 / multiplier, windowBytes: 400 }
}

/** No more faults, although disks, connections and clocks stay as slow as before. */
export const withoutFaults = {
  silencedRate: 0,
  lostVoteRate: 0,
  lossRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  tasks: [],
} as const satisfies Partial<Scenario>

/** Limits so low that a few small writes reach all of them. */
export const tightLimits: Partial<CoreSettings> = {
  appendBytesMax: 300,
  appendEntriesMax: 1,
  entryBytesMax: 40,
  inFlightMax: 2,
  uncommittedBytesMax: 1_500,
  memoryEntriesMax: 8,
  memoryBytesMax: 1_000,
}
