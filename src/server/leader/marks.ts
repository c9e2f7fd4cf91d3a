/** Decides which [marks](../../domain/marks.ts) the instances of a node have. Pure. */
import { decodeUnwritten, unwrittenTag } from '../../agent/membership/unwritten-tag.ts'
import { isMaintenanceId } from '../../domain/check-ids.ts'
import { markId, markKindOf, type MarkKind, type OutKind } from '../../domain/marks.ts'
import type { PoolMember } from '../../gossip/index.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { CheckData, Command, StateReader } from '../../state/index.ts'
import { instancesOn } from './inventory.ts'

const texts: Readonly<Record<MarkKind, Pick<CheckData, 'name' | 'output' | 'notes'>>> = {
  unconfirmed: {
    name: 'Confirmation by its agent',
    output: 'Its host has returned, but the agent has not synced this instance; see the log of that agent',
    notes: '',
  },
  failed: {
    name: 'Failure announced by its agent',
    output:
      'Its agent reports a failure by gossip, and cannot write to the catalog; see the log of that agent',
    notes: '',
  },
  withdrawn: {
    name: 'Service Maintenance Mode',
    output: '',
    notes: 'Its agent has drained or deregistered this instance, and cannot write to the catalog',
  },
}

/** Keeps a log entry small, although a node may have thousands of instances. */
const marksPerWrite = 256

interface Wanted {
  readonly namespace: string
  /** The IDs of the instances that wait for a sync. */
  readonly unconfirmed: readonly string[]
}

/** Apply all `additions` first, or an instance that changes its mark would be healthy in between. */
export function markCommands(
  state: StateReader,
  { name, tags }: PoolMember,
  { namespace, unconfirmed }: Wanted,
): Readonly<Record<'additions' | 'removals', readonly Command[]>> {
  const node = state.catalog.nodeRecord(name)
  if (!node) return { additions: [], removals: [] }
  const tag = tags[unwrittenTag]
  const wanted = [
    ...unconfirmed.map((id) => markOf('unconfirmed', id)),
    ...(tag ? announcedMarks(state, name, decodeUnwritten(tag, namespace)) : []),
  ]
  const wantedIds = new Set(wanted.map(({ id }) => id))
  const stored = state.registeredChecks(name).run().value
  const missing = wanted.filter(({ id }) => state.catalog.check(name, id)?.status !== 'critical')
  const batches = Map.groupBy(missing, (_, at) => Math.floor(at / marksPerWrite)).values()
  const onNode = { type: 'register', node, skipNodeUpdate: true, service: undefined } as const
  return {
    additions: Array.from(batches, (checks) => ({ ...onNode, checks })),
    removals: stored
      .filter((check) => markKindOf(check) && !wantedIds.has(check.id))
      .map(({ id }) => ({ type: 'deregister', node: name, serviceId: '', checkId: id })),
  }
}

/** An agent that starts announces all its failures, although the catalog has most. Those need no mark. */
function announcedMarks(
  state: StateReader,
  node: string,
  isAnnounced: (kind: OutKind, serviceId: string) => boolean,
): readonly CheckData[] {
  const written = state
    .registeredChecks(node)
    .run()
    .value.filter((check) => check.status === 'critical' && check.id !== serfHealth && !markKindOf(check))
  const servicesOf = (checks: readonly CheckData[]): ReadonlySet<string> =>
    new Set(checks.map(({ serviceId }) => serviceId))
  const out = {
    failed: servicesOf(written),
    withdrawn: servicesOf(written.filter(({ id }) => isMaintenanceId(id))),
  }
  const needsMark = (kind: OutKind, id: string): boolean =>
    isAnnounced(kind, id) && !out[kind].has(id) && !out[kind].has('')
  return instancesOn(state, node).flatMap(({ id }) =>
    (['failed', 'withdrawn'] as const).flatMap((kind) => (needsMark(kind, id) ? markOf(kind, id) : [])),
  )
}

function markOf(kind: MarkKind, serviceId: string): CheckData {
  const { name, notes, output } = texts[kind]
  const method = { type: '', interval: '', timeout: '', definition: {} }
  return { id: markId(kind, serviceId), name, status: 'critical', notes, output, serviceId, ...method }
}
