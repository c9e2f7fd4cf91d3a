import type { VersionLimits } from '../tables/key-versions.ts'

/** The core's kinds of records in a snapshot; declared tables add theirs. The numbers never change, because snapshots outlive releases. */
export const kinds = {
  head: 1,
  key: 2,
  endedKey: 3,
  node: 4,
  service: 5,
  check: 6,
  scope: 7,
  endedScope: 8,
  autopilot: 9,
  end: 10,
  endedPrefix: 11,
  indexOffset: 12,
  versionLimits: 13,
  keyVersion: 14,
  session: 20,
  lockDelay: 21,
  coordinate: 40,
} as const

/** Kinds of records that follow the node they belong to. */
export const kindsOnNode: ReadonlySet<number> = new Set([kinds.service, kinds.check, kinds.coordinate])

/** A frame of this kind is not a record itself, but contains several: see `blocks.ts`. */
export const blockKind = 15

/** A frame of this kind begins the snapshot of a namespace: see src/state/namespaces/sections.ts. */
export const sectionKind = 16

export type KindName = keyof typeof kinds

/** Code that handles snapshots needs an entry for every kind, so a missing one is a compile error. */
export type EveryKind<T> = { readonly [Name in KindName]: T }

/** Returns the entries by the number of their kind. */
export function byKind<T>(entries: EveryKind<T>): ReadonlyMap<number, T> {
  return new Map(Object.entries(kinds).map(([name, kind]) => [kind, entries[name as KindName]]))
}

/** The format level that introduced each kind. */
export const levels: EveryKind<number> = {
  head: 1,
  key: 1,
  endedKey: 1,
  node: 1,
  service: 1,
  check: 1,
  scope: 1,
  endedScope: 1,
  autopilot: 1,
  end: 1,
  endedPrefix: 1,
  indexOffset: 2,
  versionLimits: 3,
  keyVersion: 3,
  session: 1,
  lockDelay: 1,
  coordinate: 1,
}
const levelsByKind = byKind(levels)

/** Undefined unless the kind is one of the core. */
export function levelOfKind(kind: number): number | undefined {
  return levelsByKind.get(kind)
}

export interface Head {
  /** The format level of the cluster. */
  readonly format: number
  /** Index of the newest applied entry. */
  readonly applied: number
  readonly hash: string
  readonly metadata: Readonly<Record<string, string>>
  /** The indexes of answers about absent keys, and about absent names in the catalog. */
  readonly reapedKeys: number
  readonly reapedScopes: number
}

export type KeyRow = [
  key: string,
  value: Buffer | undefined,
  flags: number | bigint,
  lockIndex: number,
  session: string | undefined,
  createIndex: number,
  modifyIndex: number,
  lockedAt?: number | undefined,
  /** These two need format level 4. */
  expireMs?: number,
  renewedAt?: number,
]

/** See `KeyVersion` and `ChangeRow`. */
export type VersionRow = [
  key: string,
  value: Buffer | undefined,
  flags: number | bigint,
  index: number,
  writtenAt: number,
  isDeletion: boolean,
  before: number | [value: Buffer | undefined, flags: number | bigint, index: number] | undefined,
  author?: string | undefined,
  wasHeld?: boolean,
]

export interface VersionSettings extends VersionLimits {
  /** How many bytes the next changes may take before some are removed. */
  readonly room: number
}

/** A deleted name with the index of its deletion, or a scope with that of its last change. */
export type IndexRow = readonly [name: string, index: number]

/** How far the indexes of the state are ahead of the log. Missing if they are equal. */
export interface IndexOffset {
  readonly offset: number
}

/** The `Mark` of a declared table. Missing while it is 0. */
export interface MarkRow {
  readonly index: number
}

/** The last record, which contains the number of records before it. */
export interface End {
  readonly records: number
}
