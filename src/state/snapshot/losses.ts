/** Counts what a snapshot loses in the format of Consul, so that this can be reported to users. */
import type { Table } from '../schema/table.ts'

/** The number of lost records, by what users call them. */
export type Losses = Record<string, number>

export function countLoss(losses: Losses, what: string): void {
  losses[what] = (losses[what] ?? 0) + 1
}

export function lossOf({ lostAs, isHistory, name }: Table): string {
  return lostAs ?? (isHistory ? 'records of history' : `${name}s`)
}

export const lostVersions = 'versions of keys'

/** Returns a text such as `overrides: 3, keys that expire: 1`, which is empty if nothing was lost. */
export function formatLosses(losses: Readonly<Losses>): string {
  return Object.entries(losses)
    .map(([what, count]) => `${what}: ${count}`)
    .join(', ')
}
