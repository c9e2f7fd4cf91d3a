/** An answer in the form of encoded records, which only have to be copied into a message. */
import type { Random } from '../../base/random.ts'
import type { Ring } from './ring.ts'
import type { Weights } from './weights.ts'

/**
 * Placeholder for a pointer to a name that occurs earlier in the message. Its position
 * is known only when the message is composed.
 */
export const pointerPlaceholder: Buffer = Buffer.of(0, 0)

/** A name that a record points to, and the records that save the client another query. */
export interface Target {
  /** The encoded name without compression. */
  readonly name: Buffer
  /** Records of the name itself. They start with a pointer placeholder. */
  readonly own: readonly Buffer[]
  /** Records of other names. */
  readonly others: readonly Buffer[]
  /** The last message that contained them, since several records may point to the same name. */
  message: number
}

export interface Row {
  /** The whole encoded record. */
  readonly record: Buffer
  readonly target: Target | undefined
  /** Position of the target's name in the record. */
  readonly targetAt: number
  /** Whether its serial is the time of the answer. */
  readonly isDated: boolean
  /** Size together with all records of the target. */
  readonly bytes: number
  /** Size together with a single address of the target. */
  readonly briefBytes: number
}

/** Creates the row of a record without a target. */
export function rowOf(record: Buffer, isDated = false): Row {
  const { length } = record
  return { record, target: undefined, targetAt: 0, isDated, bytes: length, briefBytes: length }
}

/** With `isShort`, the name of the target is written once and its records point to it. */
export function rowWithTarget(
  record: Buffer,
  { target, targetAt, isShort }: { target: Target; targetAt: number; isShort: boolean },
): Row {
  const longer = isShort ? 0 : target.name.length - pointerPlaceholder.length
  const own = target.own.map(({ length }) => length + longer)
  const all = [...own, ...target.others.map(({ length }) => length)]
  return {
    record,
    target,
    targetAt,
    isDated: false,
    bytes: all.reduce((sum, length) => sum + length, record.length),
    briefBytes: record.length + (own[0] ?? 0),
  }
}

export interface Answer {
  readonly code: number
  readonly authoritative: boolean
  /** Recursors, if there are any, know more about this name. */
  readonly isForRecursors: boolean
  /** Come first in every message. */
  readonly lead: readonly Row[]
  /** Shuffled in place for each message, unless the order matters. */
  readonly rows: Row[]
  /** A prepared copy of the rows for messages that contain them all. Created on first use. */
  ring: Ring | undefined
  /** Draws the rows of each message instead of a shuffle. */
  readonly rowWeights: Weights<Row> | undefined
  readonly isOrdered: boolean
  /** This many ordered rows share the first place, and are shuffled among themselves. */
  readonly tiedRows: number
  /** Other clients may get a different order. */
  readonly isForCaller: boolean
  /** The maximum number of rows in a message. */
  readonly rowsMax: number
  /** Whether old resolvers without EDNS get only a few rows. */
  readonly isShortened: boolean
  readonly authority: readonly Row[]
  readonly additional: readonly Buffer[]
  /** One of these is chosen and replaces everything else, because a name can only have one alias. */
  readonly oneOf: readonly Answer[]
  readonly oneOfWeights: Weights<Answer> | undefined
  /** An alias outside our domain, which recursors can resolve. */
  readonly alias: string | undefined
  /** Targets of the rows outside our domain. */
  readonly externalTargets: readonly string[]
  /** Undefined unless the query is for a service, a missing node or a declared name of this datacenter. */
  readonly sought: QueriedName | undefined
  /** The name, if the port's guard refuses it, or would after the trial. */
  readonly refused: string | undefined
}

export interface QueriedName {
  /** `service`, `node`, or the label of a declared name. */
  readonly label: string
  readonly name: string
  readonly isFound: boolean
  /** Undefined for `default`. */
  readonly namespace?: string | undefined
}

const nothing: Answer = {
  code: 0,
  authoritative: true,
  isForRecursors: false,
  lead: [],
  rows: [],
  ring: undefined,
  rowWeights: undefined,
  isOrdered: false,
  tiedRows: 0,
  isForCaller: false,
  rowsMax: Number.POSITIVE_INFINITY,
  isShortened: false,
  authority: [],
  additional: [],
  oneOf: [],
  oneOfWeights: undefined,
  alias: undefined,
  externalTargets: [],
  sought: undefined,
  refused: undefined,
}

export function answerOf(parts: Partial<Answer>): Answer {
  return { ...nothing, rows: [], ...parts }
}

/** Returns one of the aliases of an answer, or the answer itself if it has no choice. */
export function chooseOne(answer: Answer, random: Random): Answer {
  const { oneOf, oneOfWeights } = answer
  if (oneOf.length === 0) return answer
  return oneOfWeights?.drawOne(random) ?? (oneOf[random.below(oneOf.length)] as Answer)
}
