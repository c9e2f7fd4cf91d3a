/** Follows keys: every change once, in order, and from where an earlier process stopped. */
import type { Client } from '../client.ts'
import type { ReadOptions } from '../api/options.ts'
import { isPassing, proxyError } from '../api/read.ts'
import { KeyValue } from '../records/keys.ts'
import { ApiError, isServerFault } from '../transport/errors.ts'
import { backoff, pause } from '../transport/pause.ts'

export interface KeyChange {
  readonly key: string
  /** Undefined: the key was deleted. */
  readonly value: KeyValue | undefined
}

/** Changes that happened together. */
export interface KeyChanges {
  readonly changes: readonly KeyChange[]
  /** Pass it on as `after` to continue from here, even in another process. */
  readonly cursor: number
  /** `changes` contains all existing keys. Discard any keys that you received earlier. */
  readonly isComplete: boolean
}

export interface WatchKeysOptions extends Omit<ReadOptions, 'index' | 'waitMs' | 'filter'> {
  /** The last `cursor` that you received: you then get only what you missed. Default: begin with all existing keys. */
  readonly after?: number | undefined
}

type Batches = AsyncGenerator<KeyChanges, void, void>

/** What the caller has, to find out what changed while there was no connection. */
interface Place {
  cursor: number
  /** The `ModifyIndex` of each key; undefined if the caller continues a watch that another process began. */
  known: Map<string, number> | undefined
  /** Attempts that failed since the last response. */
  failures: number
  hadAnswer: boolean
}

export async function* watchKeys(
  client: Client,
  prefix: string,
  { after = 0, ...options }: WatchKeysOptions,
): Batches {
  const place: Place = {
    cursor: after,
    known: after === 0 ? new Map() : undefined,
    failures: 0,
    hadAnswer: false,
  }
  let follow = fromStream
  for (;;) {
    try {
      yield* follow(client, { prefix, place, options })
    } catch (error) {
      options.signal?.throwIfAborted()
      if (error instanceof ApiError && error.status === 404 && follow === fromStream) {
        follow = fromQueries
        continue
      }
      // A request that succeeded before is valid, so later server errors are transient.
      const isServerError = place.hadAnswer && isServerFault(error)
      if (!isPassing(error) && !isServerError) throw error
      // A stream breaks on every leader change. Report that only if the failure persists.
      if (place.failures > 0) client.problem(error)
    }
    // Servers end streams when they stop, or lose their leader.
    await pause(backoff(place.failures++), options.signal, options.unref)
  }
}

interface Subject {
  readonly prefix: string
  readonly place: Place
  readonly options: ReadOptions
}

async function* fromStream(client: Client, subject: Subject): Batches {
  const { prefix, place, options } = subject
  /** Collected until everything that belongs together has arrived. */
  let changes: KeyChange[] = []
  let present: KeyValue[] | undefined
  const index = place.cursor || undefined
  for await (const change of client.changes.keys(prefix, { ...options, index })) {
    const { type, id } = change
    if (type === 'reset') present = []
    else if (type === 'put' && present) present.push(new KeyValue(change.data))
    else if (type === 'put') changes.push({ key: change.data.Key, value: new KeyValue(change.data) })
    else if (type === 'delete') changes.push({ key: change.data.Key, value: undefined })
    if (!id) continue
    place.failures = 0
    place.hadAnswer = true
    if (present) await requireDeleted(client, subject, present)
    if (present) yield* compared(place, present, id)
    else yield* noted(place, changes, id)
    present = undefined
    changes = []
  }
}

/** For Consul, which has no such streams. Several quick changes of a key may appear as one. */
async function* fromQueries(client: Client, subject: Subject): Batches {
  const { prefix, place, options } = subject
  const read = client.kv.list(prefix, options)
  for await (const { data: present, index, isFiltered } of read.replies()) {
    // The 404 of a proxy has no index, and does not mean that the keys are gone.
    if (index === undefined) throw proxyError(client.http)
    place.failures = 0
    if (isFiltered) await requireDeleted(client, subject, present)
    yield* compared(place, present, latestOf(present, place.cursor))
  }
}

/** Keys also vanish from a list when the token loses its permission. Reading one of those fails with status 403. */
async function requireDeleted(
  client: Client,
  { prefix, place, options }: Subject,
  present: readonly KeyValue[],
): Promise<void> {
  const names = new Set(present.map(({ Key }) => Key))
  const gone = [...(place.known?.keys() ?? [])].filter((key) => !names.has(key))
  if (gone.length === 0 || !(await client.kv.names(prefix, options).reply()).isFiltered) return
  for (const key of gone) await client.kv.get(key, options)
}

/** Changes of other keys do not matter: deletions are found by comparing. */
function latestOf(present: readonly KeyValue[], cursor: number): number {
  return present.reduce((latest, { ModifyIndex }) => Math.max(latest, ModifyIndex), Math.max(1, cursor))
}

function* noted(place: Place, changes: readonly KeyChange[], cursor: number): Generator<KeyChanges> {
  for (const { key, value } of changes) {
    if (value) place.known?.set(key, value.ModifyIndex)
    else place.known?.delete(key)
  }
  place.cursor = cursor
  if (changes.length > 0) yield { changes, cursor, isComplete: false }
}

/** Compares the existing keys with those that the caller has. */
function* compared(place: Place, present: readonly KeyValue[], cursor: number): Generator<KeyChanges> {
  const { known } = place
  const next = new Map(present.map(({ Key, ModifyIndex }) => [Key, ModifyIndex]))
  const changed = present.filter(({ Key, ModifyIndex }) => known?.get(Key) !== ModifyIndex)
  const gone = known ? [...known.keys()].filter((key) => !next.has(key)) : []
  const isBeginning = known === undefined || place.cursor === 0
  place.known = next
  place.cursor = cursor
  const changes = [
    ...changed.map((value) => ({ key: value.Key, value })),
    ...gone.map((key) => ({ key, value: undefined })),
  ]
  if (changes.length > 0 || isBeginning) yield { changes, cursor, isComplete: isBeginning }
}
