/** Replaces the rows of the agent's own node in a list. Pure. */
import { same } from '../../../../agent/local/sync/core/compare.ts'
import { mapFields } from '../../../../formats/msgpack/value.ts'
import { foldCase } from '../../../../state/topics.ts'
import type { OwnHost } from './host.ts'

/** What a token is certain to be allowed to read, besides what its rows show. */
export interface KnownRights {
  readonly seesNode: boolean
  seesService(name: string): boolean
}

export interface Own extends OwnHost, KnownRights {}

/** Where a row belongs. The name and the ID of the service are empty for a row about the node itself. */
export interface RowKey {
  readonly node: string
  readonly serviceName: string
  readonly serviceId: string
  /** Unique on the node. */
  readonly id: string
}

export interface RowForm<Row> {
  placeOf(row: Row): RowKey
  /** Whether an override may be why the row gets no traffic. */
  isDrained(row: Row): boolean
  /** Whether a new row goes before this row of another node. By default, nodes are sorted by name. */
  readonly precedes?: ((row: Row) => boolean) | undefined
}

/**
 * `ownRows` gets the cached rows of the node by ID. A row that has not changed stays the cached one, and the result is
 * `rows` itself if none has.
 */
export function withOwnRows<Row>(
  rows: readonly Row[],
  own: Own,
  form: RowForm<Row>,
  ownRows: (cached: ReadonlyMap<string, Row>) => readonly Row[],
): readonly Row[] {
  const name = foldCase(own.host.record.name)
  const places = rows.map((row) => form.placeOf(row))
  const isOwn = places.map(({ node }) => foldCase(node) === name)
  const before = rows.filter((_, at) => isOwn[at])
  if (before.length === 0 && !own.seesNode) return rows
  const cached = new Map(before.map((row) => [form.placeOf(row).id, row]))
  const listedIds = new Set(before.map((row) => form.placeOf(row).serviceId))
  const listedNames = new Set(['', ...places.map(({ serviceName }) => serviceName)])
  const after = ownRows(cached).flatMap((row) => {
    const { id, serviceId, serviceName } = form.placeOf(row)
    if (!listedNames.has(serviceName) && !own.seesService(serviceName)) return []
    if (own.isRefused(serviceId) && !listedIds.has(serviceId)) return []
    const old = cached.get(id)
    if (old === undefined) return [row]
    return [isAlike(row, old) || (!own.knowsOverrides && form.isDrained(old)) ? old : row]
  })
  if (after.length === before.length && after.every((row, at) => row === before[at])) return rows
  const others = rows.filter((_, at) => !isOwn[at])
  const precedes = form.precedes ?? ((row: Row): boolean => foldCase(form.placeOf(row).node) > name)
  const at = before.length > 0 ? isOwn.indexOf(true) : others.findIndex(precedes)
  return at < 0 ? [...others, ...after] : others.toSpliced(at, 0, ...after)
}

/** Ignores indexes, and check output, which the catalog does not update on every change either. */
export function isAlike(a: unknown, b: unknown): boolean {
  const [one, other] = [a, b].map((row) => (typeof row === 'string' ? (JSON.parse(row) as unknown) : row))
  return same(essence(one), essence(other))
}

const incidental = /^(createIndex|modifyIndex|output|isOwned)$/i

function essence(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(essence)
  const fields = value as Readonly<Record<string, unknown>>
  // Metadata may have the same names, but only texts.
  const isRecord = typeof (fields['modifyIndex'] ?? fields['ModifyIndex']) === 'number'
  const kept = Object.entries(fields).filter(([name]) => !isRecord || !incidental.test(name))
  return mapFields(Object.fromEntries(kept), essence)
}
