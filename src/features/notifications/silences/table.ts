/** The replicated silences: at most one for each service, node or peer. Pure. */
import { field, optional, record, stamps } from '../../../records/record.ts'
import { text, time, type TypeOf } from '../../../records/types.ts'
import type { StateReader } from '../../../state/index.ts'
import { table, type Table } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'

export const silence = record({
  /** Exactly one of `service`, `node` and `peer` is set. */
  service: field('Service', text),
  node: field('Node', text),
  peer: optional(field('Peer', text)),
  reason: field('Reason', text),
  setAt: field('SetAt', time),
  expiresAt: field('ExpiresAt', time),
  /** Empty without ACLs. */
  accessorId: field('AccessorID', text),
  /** The token's description at that time. */
  description: field('Description', text),
  ...stamps,
})
export type Silence = TypeOf<typeof silence>
export type Target = Pick<Silence, 'service' | 'node' | 'peer'>

export function subjectOf({ service, node, peer }: Target): readonly [kind: keyof Target, name: string] {
  if (peer) return ['peer', peer]
  return service === '' ? ['node', node] : ['service', service]
}

export const hasOneSubject = ({ service, node, peer }: Target): boolean =>
  [service, node, peer].filter(Boolean).length === 1

export const silencesMax = 10_000

export function silenceKey(target: Target): string {
  const [kind, name] = subjectOf(target)
  return `${kind} ${foldCase(name)}`
}

export const silenceTable: Table<Silence, never, never> = table<Silence>({
  name: 'silence',
  record: silence,
  key: silenceKey,
  command: 92,
  snapshotKind: 92,
  consul: 'none',
  lostAs: 'silences of notifications',
  decodedAs: 'Silence',
  // Losing silences only makes watches announce more.
  isHistory: true,
  check: (row) => (hasOneSubject(row) ? undefined : 'a silence needs either a Service or a Node'),
})

/** A silence expires on time, even if the leader has not removed it yet. */
export function isSilenced(state: StateReader, target: Target, nowMs: number): boolean {
  const rows = state.table(silenceTable).rows()
  return rows.size > 0 && (rows.get(silenceKey(target))?.expiresAt ?? 0) > nowMs
}
