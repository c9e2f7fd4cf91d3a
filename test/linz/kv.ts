/** The behavior of a linearizable key/value store. */
import { explain } from './explain.ts'
import { linearize, type Model, type Operation } from './linz.ts'

/** Every write in a history must have a unique value. Flags can be part of it. */
export type KvInput =
  | { readonly kind: 'get' }
  /** May return any earlier state. */
  | { readonly kind: 'stale-get' }
  | { readonly kind: 'set'; readonly value: string }
  /** `index` is a ModifyIndex from an earlier read, or 0 if the key must not exist. */
  | { readonly kind: 'cas'; readonly value: string; readonly index: number }
  | { readonly kind: 'delete' }

export interface KvEntry {
  readonly value: string
  readonly modifyIndex: number
}

/** A read returns the entry or undefined, compare-and-set whether it succeeded, and other writes true. */
export type KvOutput = { readonly entry: KvEntry | undefined } | boolean

export interface KvOperation extends Operation<KvInput, KvOutput> {
  readonly key: string
}

/** Undefined if the key does not exist. `index` is its ModifyIndex, or the last known one before it. */
interface KvState {
  readonly value: string | undefined
  readonly index: number
}

/** Represents all values that were never read, since they cannot be distinguished. */
const unseen = '(never read)'

/**
 * ModifyIndex speeds up the search. If a value was read, its write certainly happened, so these writes must
 * occur in the order of their ModifyIndex, without gaps. `indexes` contains the ModifyIndex for each value.
 */
function kvModel(indexes: ReadonlyMap<string, number>): Model<KvState, KvInput, KvOutput> {
  const inOrder = [0, ...[...indexes.values()].sort((a, b) => a - b)]
  const nextOf = new Map(inOrder.map((index, place) => [index, inOrder[place + 1]]))
  const write = (state: KvState, value: string): KvState | undefined => {
    const index = indexes.get(value)
    if (index === undefined) return { value: unseen, index: state.index }
    return index === nextOf.get(state.index) ? { value, index } : undefined
  }
  const wasEver = (entry: KvEntry | undefined, { index }: KvState): boolean =>
    entry === undefined || (entry.modifyIndex <= index && entry.modifyIndex === indexes.get(entry.value))
  return {
    initial: { value: undefined, index: 0 },
    isRead: ({ kind }, output) => kind.endsWith('get') || (kind === 'cas' && output === false),
    key: ({ value, index }) => `${index} ${value}`,
    step(state, input, output) {
      if (input.kind === 'set') return write(state, input.value)
      if (input.kind === 'delete') return { value: undefined, index: state.index }
      if (input.kind === 'get') return isCurrent(state, entryIn(output)) ? state : undefined
      if (input.kind === 'stale-get') return wasEver(entryIn(output), state) ? state : undefined
      const isDone = input.index === modifyIndexOf(state)
      if (output !== undefined && output !== isDone) return undefined
      return isDone ? write(state, input.value) : state
    },
  }
}

/** NaN if it was never read. Then no compare-and-set can refer to it either. */
function modifyIndexOf({ value, index }: KvState): number {
  if (value === undefined) return 0
  return value === unseen ? NaN : index
}

function entryIn(output: KvOutput | undefined): KvEntry | undefined {
  return typeof output === 'object' ? output.entry : undefined
}

function isCurrent(state: KvState, entry: KvEntry | undefined): boolean {
  return entry?.value === state.value && (entry?.modifyIndex ?? 0) === modifyIndexOf(state)
}

export interface KvVerdict {
  /** A description for each key with contradictory answers. */
  readonly broken: readonly string[]
  /** Keys whose search was aborted. */
  readonly unknown: readonly string[]
}

export function checkKv(operations: readonly KvOperation[], stepsMax?: number): KvVerdict {
  const broken: string[] = []
  const unknown: string[] = []
  for (const [key, ofKey] of Map.groupBy(operations, (operation) => operation.key)) {
    const sightings = firstSightings(ofKey)
    const indexes = new Map([...sightings].map(([value, { modifyIndex }]) => [value, modifyIndex]))
    const closed = ofKey.map((operation) => closeIfSeen(operation, sightings))
    const verdict = linearize(kvModel(indexes), closed, stepsMax)
    if (verdict.is === 'unknown') unknown.push(key)
    if (verdict.is === 'broken') broken.push(explain(key, verdict))
  }
  return { broken, unknown }
}

interface Sighting {
  readonly modifyIndex: number
  readonly returnedAt: number
}

/** The first answer with each value. */
function firstSightings(operations: readonly KvOperation[]): ReadonlyMap<string, Sighting> {
  const sightings = new Map<string, Sighting>()
  for (const { output, returnedAt } of operations) {
    const entry = entryIn(output)
    if (!entry || returnedAt >= (sightings.get(entry.value)?.returnedAt ?? Infinity)) continue
    sightings.set(entry.value, { modifyIndex: entry.modifyIndex, returnedAt })
  }
  return sightings
}

/**
 * If a write was not answered but its value was read, it certainly happened
 * before that read. All others are equivalent.
 */
function closeIfSeen(operation: KvOperation, sightings: ReadonlyMap<string, Sighting>): KvOperation {
  const { input, returnedAt } = operation
  if (returnedAt < Infinity || !('value' in input)) return operation
  const sighting = sightings.get(input.value)
  return sighting
    ? { ...operation, output: true, returnedAt: sighting.returnedAt }
    : { ...operation, input: { ...input, value: unseen } }
}
