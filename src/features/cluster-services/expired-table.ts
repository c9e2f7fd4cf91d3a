/** The instances that were deregistered because their TTL had expired. A heartbeat restores them. */
import { askedId } from '../../agent/local/checks/own-check-ids.ts'
import { field, record, stamps } from '../../records/record.ts'
import { number, text, type TypeOf } from '../../records/types.ts'
import { table, type CommandDeclaration, type Table } from '../../state/schema/table.ts'

const expiredRow = record({
  id: field('ServiceID', text),
  /** The check whose TTL expired. */
  checkId: field('CheckID', text),
  service: field('ServiceName', text),
  host: field('Host', text),
  caller: field('Caller', text),
  /** See `endpointOf`. Empty if it has none. */
  endpoint: field('Endpoint', text),
  /** In milliseconds since 1970. */
  removedAtMs: field('RemovedAtMs', number),
  /** The service and its checks, as JSON. */
  definition: field('Definition', text),
  ...stamps,
})

export type ExpiredRow = TypeOf<typeof expiredRow>

/** Skips the rows that have changed since, and the result is then `done: false`. */
export interface ForgetCommand {
  readonly type: 'forget-expired-services'
  readonly rows: readonly Pick<ExpiredRow, 'id' | 'modifyIndex'>[]
}

export function planForgetting(rows: readonly ExpiredRow[]): ForgetCommand {
  return { type: 'forget-expired-services', rows: rows.map(({ id, modifyIndex }) => ({ id, modifyIndex })) }
}

const forget: CommandDeclaration<ForgetCommand> = {
  type: 'forget-expired-services',
  number: 194,
  apply({ rows }, state, index) {
    const stored = state.rows(expiredTable)
    const current = rows.filter(({ id, modifyIndex }) => stored.get(id)?.modifyIndex === modifyIndex)
    for (const { id } of current) stored.delete(id, index)
    return { done: current.length === rows.length }
  },
  growth: () => 0,
}

export const expiredTable: Table<ExpiredRow, never, 'check' | 'endpoint'> = table({
  name: 'expired cluster service',
  record: expiredRow,
  key: ({ id }) => id,
  groups: {
    check: ({ id, checkId }) => [...new Set([checkId, askedId(checkId, id)])],
    endpoint: ({ endpoint }) => endpoint || undefined,
  },
  command: [forget],
  snapshotKind: 192,
  consul: 'none',
  isDerived: true,
  lostAs: 'expired cluster services',
  decodedAs: 'ClusterExpiredService',
})
