/** The behaviour of several keys with transactions, locks and lock delays. A request for one key is a transaction of one verb. */
import { explain } from './explain.ts'
import { linearize, type Model, type Operation } from './linz.ts'

/** It stands for a ModifyIndex too, so each write to a key that is compared needs a value of its own. */
export interface Entry {
  readonly value: string
  readonly lockIndex: number
  readonly session?: string
}

export type Verb = { readonly key: string } & (
  | { readonly verb: 'get' | 'delete' }
  | { readonly verb: 'set'; readonly value: string }
  | { readonly verb: 'cas'; readonly value: string; readonly expected: Entry | null }
  | { readonly verb: 'delete-cas' | 'check-index'; readonly expected: Entry | null }
  | { readonly verb: 'lock' | 'unlock'; readonly value: string; readonly session: string }
  | { readonly verb: 'check-session'; readonly session: string }
)

interface SessionEnd {
  readonly destroy: string
  readonly behavior: 'release' | 'delete'
  /** The time of the call plus the lock delay. */
  readonly delayEndsMs: number
}

export type Input = readonly Verb[] | SessionEnd

export interface Output {
  /** What each `get` returned, or false if nothing took effect. */
  readonly result: readonly (Entry | null)[] | false
  readonly atMs: number
}

export type Call = Operation<Input, Output>

interface State {
  readonly entries: Record<string, Entry>
  /** The earliest end of the lock delay of each key. An election restarts it, so only an acquisition proves that it is over. */
  readonly delays: Record<string, number>
  readonly destroyed: readonly string[]
}

const isSame = (one: Entry | null | undefined, other: Entry | null | undefined): boolean =>
  one?.value === other?.value && one?.session === other?.session && one?.lockIndex === other?.lockIndex

function permits({ entries, delays, destroyed }: State, verb: Verb, output: Output | undefined): boolean {
  const entry = entries[verb.key]
  if ('expected' in verb) return isSame(entry, verb.expected) || (verb.verb === 'delete-cas' && !entry)
  if (verb.verb !== 'lock') return !('session' in verb) || entry?.session === verb.session
  const delayEndsMs = delays[verb.key]
  if (output && delayEndsMs !== undefined && (!output.result || output.atMs < delayEndsMs)) return false
  return !destroyed.includes(verb.session) && (entry?.session ?? verb.session) === verb.session
}

function apply({ entries, delays }: State, verb: Verb): void {
  const { key } = verb
  const { lockIndex = 0, session } = entries[key] ?? {}
  if (verb.verb.startsWith('delete')) delete entries[key]
  else if (verb.verb === 'unlock') entries[key] = { value: verb.value, lockIndex }
  else if (verb.verb === 'lock') {
    entries[key] = { value: verb.value, lockIndex: lockIndex + (session ? 0 : 1), session: verb.session }
    delete delays[key]
  } else if ('value' in verb) entries[key] = { value: verb.value, lockIndex, ...(session && { session }) }
}

const copyOf = (state: State): State => ({
  ...state,
  entries: { ...state.entries },
  delays: { ...state.delays },
})

function transact(before: State, verbs: readonly Verb[], output: Output | undefined): State | undefined {
  const state = copyOf(before)
  const read: (Entry | undefined)[] = []
  for (const verb of verbs) {
    if (!permits(state, verb, output)) return output?.result ? undefined : before
    if (verb.verb === 'get') read.push(state.entries[verb.key])
    apply(state, verb)
  }
  if (!output) return state
  const { result } = output
  return result && read.every((entry, at) => isSame(entry, result[at])) ? state : undefined
}

function endSession(before: State, { destroy, behavior, delayEndsMs }: SessionEnd): State {
  const state = { ...copyOf(before), destroyed: [...new Set([...before.destroyed, destroy])].toSorted() }
  for (const [key, { session, ...unlocked }] of Object.entries(before.entries)) {
    if (session !== destroy) continue
    if (behavior === 'delete') delete state.entries[key]
    else state.entries[key] = unlocked
    state.delays[key] = delayEndsMs
  }
  return state
}

export const onlyReads = (input: Input): boolean =>
  !('destroy' in input) && input.every(({ verb }) => verb === 'get' || verb.startsWith('check'))

const byKey = (record: object): unknown[] => Object.entries(record).toSorted(([a], [b]) => (a < b ? -1 : 1))

const model: Model<State, Input, Output> = {
  initial: { entries: {}, delays: {}, destroyed: [] },
  step: (state, input, output) =>
    'destroy' in input ? endSession(state, input) : transact(state, input, output),
  isRead: (input, output) => output?.result === false || onlyReads(input),
  key: ({ entries, delays, destroyed }) => JSON.stringify([byKey(entries), byKey(delays), destroyed]),
}

export function checkTransactions(
  calls: readonly Call[],
  stepsMax?: number,
): { readonly is: 'linearizable' | 'unknown' } | { readonly is: 'broken'; readonly text: string } {
  const verdict = linearize(model, calls, stepsMax)
  return verdict.is === 'broken' ? { is: 'broken', text: explain('the history', verdict) } : verdict
}
