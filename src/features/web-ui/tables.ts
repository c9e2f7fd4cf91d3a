/** The latest leaders. Each one adds itself, so all servers have the same list, also after a restart. */
import { field, record, stamps } from '../../records/record.ts'
import { count, text, type TypeOf } from '../../records/types.ts'
import { table, type CommandDeclaration } from '../../state/schema/table.ts'

export interface RecordLeaderCommand {
  readonly type: 'record-leader'
  readonly node: string
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly webUi: RecordLeaderCommand
  }
}

const election = record({
  /** Grows by one with each election. */
  id: field('ID', count),
  /** In seconds since 1970. */
  time: field('Time', count),
  node: field('Node', text),
  ...stamps,
})
export type Election = TypeOf<typeof election>

/** This number affects the replicated state, so changing it requires a new command. */
export const electionsMax = 256

const recordLeader: CommandDeclaration<RecordLeaderCommand> = {
  type: 'record-leader',
  number: 87,
  growth: () => 0,
  apply({ node }, state, index) {
    const rows = state.rows(elections)
    const id = Math.max(0, ...rows.all().map((each) => each.id)) + 1
    rows.put({ id, time: state.writtenAt ?? 0, node }, index)
    return { done: true }
  },
}

export const elections = table<Election>({
  name: 'election',
  record: election,
  // A new election replaces the oldest one.
  key: ({ id }) => String(id % electionsMax),
  snapshotKind: 89,
  decodedAs: 'Election',
  consul: 'none',
  isHistory: true,
  command: [recordLeader],
})

export const tables = [elections]
