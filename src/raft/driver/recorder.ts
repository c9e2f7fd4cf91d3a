/**
 * Records the core's most recent inputs. If the core violates an invariant, they are saved, and `npm run simulate-raft -- --replay=FILE` replays
 * them offline. Of user data only the lengths are kept, since the core looks at nothing else.
 */
import { seededRandom } from '../../base/random.ts'
import { createRaftCore } from '../core/core.ts'
import {
  EntryType,
  type CoreStart,
  type CoreStatus,
  type Effects,
  type Entry,
  type LogIndex,
  type Message,
  type OldEntries,
  type RaftCore,
  type ServerId,
} from '../core/types.ts'

const inputNames = [
  'tick',
  'wake',
  'step',
  'propose',
  'transferLeadership',
  'readIndex',
  'persisted',
  'announceCommit',
  'committed',
  'fetched',
  'snapshotSent',
  'admits',
  'install',
  'peerLost',
  'takeEffects',
] as const satisfies readonly (keyof RaftCore)[]

type InputName = (typeof inputNames)[number]

/**
 * Name and arguments of a call, with payloads reduced to their length. `takeEffects` has no arguments, so its
 * first is the hard state that it wrote to the disk, if any.
 */
export type Input = readonly [name: InputName, first: unknown, second: unknown]

export type EntryOutline = Omit<Entry, 'data'> & { readonly data: Buffer | number }

export interface Recording {
  readonly start: Omit<CoreStart, 'random' | 'tail'> & { readonly tail: readonly EntryOutline[] }
  /** Seed of the core's random numbers, see `seededRandom`. */
  readonly seed: number
  /**
   * The role of the server before the first input. Undefined if it had
   * just started. Only then is a replay exact.
   */
  readonly standing: Standing | undefined
  readonly inputs: readonly Input[]
  readonly failure: string
}

interface Standing extends Pick<CoreStatus, 'role' | 'leader'> {
  /** What each peer had acknowledged to this leader. */
  readonly match: readonly (readonly [ServerId, LogIndex])[]
}

interface Segment extends Pick<Recording, 'start' | 'standing'> {
  /**
   * Name, first and second argument of each input in turn. An object per input
   * would cost more than the rest of the recording.
   */
  readonly flat: unknown[]
}

/** Two segments are kept. They cover less than a second of full load, or a minute of an idle server. */
const segmentInputsMax = 4_096

export function recordedCore(
  { random, ...start }: CoreStart,
  inputsMax = segmentInputsMax,
): {
  /** Behaves like any other core. */
  readonly core: RaftCore
  /** Undefined unless the core violated an invariant. */
  readonly recording: () => Recording | undefined
} {
  const seed = random.below(2 ** 32)
  const core = createRaftCore({ ...start, random: seededRandom(seed) })
  let earlier: Segment | undefined
  let segment: Segment = { start: { ...start, tail: start.tail.map(outline) }, standing: undefined, flat: [] }
  /** The hard state last written to the disk. */
  let { hard } = start
  let failure: string | undefined

  const recorded = (name: InputName): ((first: unknown, second: unknown) => unknown) => {
    const run = core[name].bind(core) as (first: unknown, second: unknown) => unknown
    const shorten = outlines[name]
    return (first, second) => {
      if ((name === 'tick' || name === 'wake') && segment.flat.length >= 3 * inputsMax) {
        earlier = segment
        segment = newSegment(core, { ...segment.start, hard })
      }
      const { flat } = segment
      flat.push(name, first, shorten ? shorten(first, second) : second)
      try {
        const outcome = run(first, second)
        if (name !== 'takeEffects') return outcome
        const { persist } = outcome as Effects
        if (persist) flat[flat.length - 2] = hard = persist.hard
        return outcome
      } catch (error) {
        failure ??= String(error)
        throw error
      }
    }
  }
  const inputs = Object.fromEntries(inputNames.map((name) => [name, recorded(name)]))
  return {
    core: {
      ...(inputs as Pick<RaftCore, InputName>),
      entries: (from, bytesMax) => core.entries(from, bytesMax),
      idleUntilMs: () => core.idleUntilMs(),
      electionTimeoutAtMs: () => core.electionTimeoutAtMs(),
      status: () => core.status(),
      replicas: () => core.replicas(),
    },
    recording() {
      if (failure === undefined) return undefined
      const { start: atFirst, standing } = earlier ?? segment
      const all = [...inputsOf(earlier), ...inputsOf(segment)]
      return { start: atFirst, seed, standing, inputs: all, failure }
    },
  }
}

function inputsOf({ flat }: { readonly flat: readonly unknown[] } = { flat: [] }): Input[] {
  return Array.from(
    { length: flat.length / 3 },
    (_, at) => flat.slice(3 * at, 3 * at + 3) as unknown as Input,
  )
}

/**
 * Starts a segment with what the server would know after a restart at this moment, and with its current role.
 */
function newSegment(core: RaftCore, start: Segment['start']): Segment {
  const { role, leader, commit, lastIndex, lastTerm, configuration } = core.status()
  const uncommitted = Array.from({ length: lastIndex - commit }, (_, at) => {
    return { index: commit + 1 + at, term: lastTerm, type: EntryType.command, data: 0 }
  })
  return {
    start: {
      ...start,
      configuration,
      previousConfiguration: configuration,
      beforeIndex: commit,
      beforeTerm: core.entries(commit, 0)?.[0]?.term ?? lastTerm,
      tail: uncommitted,
      commit,
    },
    standing: {
      role,
      leader,
      match: Array.from(core.replicas(), ([id, replica]) => [id, replica.lastIndex]),
    },
    flat: [],
  }
}

function outline(entry: Entry): EntryOutline {
  return entry.type === EntryType.configuration ? entry : { ...entry, data: entry.data.length }
}

/** Replaces the second argument of inputs that contain user data with an outline. */
const outlines: Partial<Record<InputName, (first: unknown, second: unknown) => unknown>> = {
  propose: (type, data) => (type === EntryType.configuration ? data : (data as Buffer).length),
  fetched(_, found) {
    const old = found as OldEntries | undefined
    return old && { ...old, entries: old.entries.map(outline) }
  },
  step(_, message) {
    const append = message as Message
    if (append.kind !== 'append' || append.entries.length === 0) return append
    return { ...append, entries: append.entries.map(outline) }
  },
}
