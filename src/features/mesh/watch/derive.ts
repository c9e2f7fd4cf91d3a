/** Computes a value from replicas, and recomputes it whenever one of them changes. */
import { TurnQueue } from '../../../base/steps.ts'
import type { Stop } from '../../../base/stop.ts'
import { processLocal } from '../../../base/process-local.ts'
import type { SharedReplicas } from '../../../follow/shared-replicas.ts'
import { answerOf, replicaQueryOf, type Answer, type Query } from './answers.ts'
import type { LostDatacenters } from './lost-datacenters.ts'
import { WatchEnded, type WatchRequest } from './proxy-state.ts'

/** Follows a query or a datacenter for as long as each computation reads it. */
export interface Read {
  <T>(query: Query<T>): Answer<T>
  isLost(datacenter: string): boolean
}

export interface Sources {
  readonly replicas: SharedReplicas
  readonly lost: LostDatacenters
}

/** Returns undefined while data is missing, and `previous` if nothing changed. If it returns a promise, it is rerun afterwards. */
export type Compute<T> = (read: Read, previous: T | undefined) => T | undefined | Promise<void>

/** Under full load, the computations still get this share of the time that other work takes. */
const shareOfWait = 0.25
const queue = processLocal(() => new TurnQueue(shareOfWait))

/** One change can affect every proxy, so all watches share one queue, which lets other work run between time slices. */
export const untilTurn = (): Promise<void> => queue.wait()

export async function* derive<T>(
  { replicas, lost }: Sources,
  { token, cancellation }: WatchRequest,
  compute: Compute<T>,
): AsyncIterable<T> {
  const joined = new Map<string, { readonly stop: Stop }>()
  const used = new Set<string>()
  let changed = Promise.withResolvers<void>()
  const wake = (): void => changed.resolve()
  const join = <S extends { readonly stop: Stop }>(key: string, subscribe: () => S): S => {
    const subscription = joined.getOrInsertComputed(key, subscribe) as S
    used.add(key)
    return subscription
  }
  const read = <V>(query: Query<V>): Answer<V> => {
    const key = `${query.target} ${query.variant ?? ''}`
    const subscription = join(key, () => replicas.subscribe(replicaQueryOf(query, token), wake))
    const { outcome } = subscription.replica
    const answer = answerOf(query, subscription.replica)
    const isTokenGone = outcome.is === 'denied' && outcome.error.isUnknownToken && !query.mayMissToken
    // Any query may be the first to notice a deleted token, which must end the watch instead of removing an upstream.
    if (answer.is === 'denied' && isTokenGone) throw new WatchEnded('denied', answer.problem, true)
    return answer
  }
  read.isLost = (datacenter: string): boolean => {
    join(`datacenter ${datacenter}`, () => ({ stop: lost.subscribe(datacenter, wake) }))
    return lost.has(datacenter)
  }
  const leaveUnused = (): void => {
    for (const [key, { stop }] of joined) {
      if (used.has(key)) continue
      joined.delete(key)
      stop()
    }
  }
  const end = (): void => {
    used.clear()
    leaveUnused()
    wake()
  }
  const forget = cancellation.onCancel(end)
  try {
    let previous: T | undefined
    while (!cancellation.cancelled) {
      changed = Promise.withResolvers()
      used.clear()
      const next = compute(read, previous)
      if (next instanceof Promise) {
        await next
        continue
      }
      // An incomplete computation may have stopped before reaching queries that it still needs.
      if (next !== undefined) leaveUnused()
      if (next !== undefined && next !== previous) yield (previous = next)
      await changed.promise
      await untilTurn()
    }
  } finally {
    forget()
    end()
  }
}

/** For data that a watch cannot do without. Undefined until it is known; ends the watch if the token is rejected. */
export function required<T>(answer: Answer<T>): Extract<Answer<T>, { is: 'known' }> | undefined {
  if (answer.is === 'denied') throw new WatchEnded('denied', answer.problem)
  return answer.is === 'known' ? answer : undefined
}
