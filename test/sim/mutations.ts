import { mutateHere, type Change } from '../mutations/mutate.ts'
import { tightLimits, type Scenario } from './scenario.ts'

interface Mutation extends Change {
  /** Conditions in which the rule matters most. Others also reveal the mutation eventually. */
  readonly scenario: Partial<Scenario>
}

/** Causes many elections, with appends of a single entry. */
const elections = { servers: 3, founders: 3, multiplier: 0.25, delayMs: 1, diskMs: 0.5, core: tightLimits }

/** No faults, so any problem is caused by the protocol. */
const calm = {
  servers: 3,
  founders: 3,
  multiplier: 1,
  core: {},
  faults: [],
  tasks: [],
  isPartlyHealed: false,
}

const lostTails = { ...elections, faults: ['lost-tail'], tasks: [], isPartlyHealed: false } as const

/** Snapshots are taken and needed all the time. */
const shortLogs = { snapshots: { everyBytesMin: 300, chunkBytes: 10, retryMs: 100, verifyEveryMs: 2_000 } }

/**
 * Each of these mutations leaves out one rule of the protocol. The simulator must detect all of them, or
 * its result for the real sources means nothing.
 */
export const mutations = {
  'votes are sent before they are durable': {
    file: 'src/raft/core/election.ts',
    find: 'else this.#parts.outbox.sendOnceDurable(to, reply)',
    replace: 'else this.#parts.outbox.send(to, reply)',
    scenario: { ...elections, silencedRate: 0.7, lostVoteRate: 0.4, diskMs: 5 },
  },
  'entries of older terms are committed by counting replicas': {
    file: 'src/raft/core/leadership.ts',
    find: 'if (stored >= this.#firstIndex && stored > log.commit)',
    replace: 'if (stored > log.commit)',
    scenario: { ...elections, silencedRate: 1 },
  },
  'appends are accepted without comparing the previous entry': {
    file: 'src/raft/core/core.ts',
    find: 'prevIndex > comparison.anchor || !log.has(prevIndex, prevTerm)',
    replace: 'prevIndex > log.lastIndex',
    scenario: { ...elections, silencedRate: 1 },
  },
  'a write confirmed by the leader commits whatever entry is at its index': {
    file: 'src/raft/core/core.ts',
    find: 'if (index > (this.#comparison.matched ?? 0)) return\n    if (index > log.commit && log.term(index) === term)',
    replace: 'if (index > log.commit && index <= log.lastIndex)',
    scenario: { ...elections, silencedRate: 1 },
  },
  'a pre-vote increases the term': {
    file: 'src/raft/core/election.ts',
    find: '} else if (request.pre) {',
    replace: '} else if (request.pre) { if (request.term > this.term) this.enter(request.term)',
    scenario: {},
  },
  'a leader continues without contact to a quorum': {
    file: 'src/raft/core/leadership.ts',
    find: 'return time.awakeMs < this.#stepDownMs',
    replace: 'return true',
    scenario: { servers: 3, founders: 3, faults: [], isPartlyHealed: true },
  },
  'a snapshot leaves conflicting entries in the log': {
    file: 'src/raft/core/core.ts',
    find: 'if (log.term(index) === term) {',
    replace: 'if (index <= log.lastIndex) {',
    scenario: { ...elections, ...shortLogs, silencedRate: 1 },
  },
  'a snapshot is declined because of entries that are only in memory': {
    file: 'src/raft/driver/snapshots.ts',
    find: 'Math.min(commit, Math.max(durable, this.#newest?.index ?? 0))',
    replace: 'commit',
    scenario: {
      ...elections,
      ...shortLogs,
      faults: ['slow-disk', 'reset', 'hung-sync'],
      tasks: [],
      diskMs: 30,
    },
  },
  'a snapshot is taken in the middle of a large command': {
    file: 'src/raft/driver/interpreter.ts',
    find: 'if (this.#parts.length > 0 || this.#restore) return undefined',
    replace: 'if (this.#restore) return undefined',
    scenario: { ...elections, ...shortLogs },
  },
  'a snapshot is taken in the middle of a restore': {
    file: 'src/raft/driver/interpreter.ts',
    find: 'if (this.#parts.length > 0 || this.#restore) return undefined',
    replace: 'if (this.#parts.length > 0) return undefined',
    scenario: { ...elections, ...shortLogs, tasks: ['restore'], taskEveryMs: 300, faults: ['crash'] },
  },
  'the format level rises before all servers support it': {
    file: 'src/server/raft-group/format-levels.ts',
    find: 'Math.min(newestLevel, ...configuration.servers.map(({ id }) => this.#levelOf(id)))',
    replace: 'this.#levelOf(raft.status().id)',
    scenario: { servers: 3, founders: 3, tasks: [], faults: [] },
  },
  'a restore from the log accepts what this release supports, whatever the format level': {
    file: 'src/raft/driver/interpreter.ts',
    find: "this.#machine.restore('log')",
    replace: "this.#machine.restore('snapshot')",
    scenario: { servers: 3, founders: 3, tasks: ['restore'], taskEveryMs: 300, faults: [] },
  },
  'half a command of a lost leader becomes part of another': {
    file: 'src/raft/driver/interpreter.ts',
    find: 'return this.#discardIncomplete()',
    replace: 'return undefined',
    scenario: { ...elections, silencedRate: 1 },
  },
  'a server that lost entries votes by what is left of its log': {
    file: 'src/raft/core/election.ts',
    find: 'if (loss !== undefined && !reaches(request, loss.term, loss.index)) return false',
    replace: '',
    scenario: lostTails,
  },
  'a server that lost entries campaigns': {
    file: 'src/raft/core/election.ts',
    find: 'this.ballot.loss === undefined && ',
    replace: '',
    scenario: lostTails,
  },
  'a repair ends with the first append from a leader': {
    file: 'src/raft/core/repair.ts',
    find: 'return this.#target !== undefined && Math.min(commit, durable) >= this.#target',
    replace: 'return this.hasMatched',
    scenario: { ...lostTails, silencedRate: 0.5 },
  },
  'entries with the same term count as equal': {
    file: 'src/raft/core/log.ts',
    find: '?.data.equals(data) ?? true',
    replace: '?.data !== null',
    scenario: { ...calm, hasOldCopies: true, faults: ['crash'], faultsMs: 1_500, multiplier: 0.25 },
  },
  'a leader whose entries are lost leads on': {
    file: 'src/raft/core/leadership.ts',
    find: 'this.#askToTakeOver()',
    replace: 'return',
    scenario: { ...calm, faults: ['lost-packets'], isPartlyHealed: true },
  },
  'heartbeats wait behind appends': {
    file: 'src/raft/transport/lanes.ts',
    find: `return kind !== 'append' && kind !== 'timeout-now'`,
    replace: 'return false',
    scenario: { ...calm, delayMs: 20, windowBytes: 5, clients: 1, thinkMs: 20 },
  },
} as const satisfies Record<string, Mutation>

export type MutationName = keyof typeof mutations

/** Changes the sources while they are loaded, in this thread only. Returns the conditions to simulate. */
export function mutate(name: MutationName): Partial<Scenario> {
  const { scenario, ...change }: Mutation = mutations[name]
  mutateHere(change)
  return scenario
}
