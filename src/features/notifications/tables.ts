/** What each watch has announced, and what it must still deliver. Pure. */
import {
  table,
  type CommandDeclaration,
  type StateWriter,
  type Table,
  type Unstamped,
} from '../../state/schema/table.ts'
import { announced, announcedKey, failureOf, messageKey, outageKey, ownerKey, queued } from './records.ts'
import type { Announced, Message, Queued } from './records.ts'
import { silenceTable } from './silences/table.ts'

/** Queues a message, and records what it announces or ends. */
export interface QueueNotificationCommand {
  readonly type: 'queue-notification'
  readonly message: Message
  /** The outages that it announces. */
  readonly outages?: readonly Unstamped<Announced>[]
}

/** Deletes records by key, then writes others. */
export interface EditNotificationsCommand {
  readonly type: 'edit-notifications'
  readonly dequeue?: readonly string[]
  readonly forget?: readonly string[]
  readonly queue?: readonly Message[]
  readonly announce?: readonly Unstamped<Announced>[]
  readonly endOutages?: readonly string[]
  readonly outages?: readonly Unstamped<Announced>[]
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly notifications: QueueNotificationCommand | EditNotificationsCommand
  }
}

// The leader limits the records of each watch, and a full registry must not silence alerts.
const growth = (): number => 0

const queueNotification: CommandDeclaration<QueueNotificationCommand> = {
  type: 'queue-notification',
  number: 90,
  growth,
  apply({ message, outages = [] }, state, index) {
    const rows = state.rows(announcedTable)
    const isRecovery = message.event === 'recovery'
    const failures = message.changes.map((change) => ({ watch: message.watch, ...failureOf(change) }))
    // The leader plans again if it does not learn a write's outcome, which must not queue the same changes twice.
    const isNews = message.changes.every((change) => {
      const known = rows.get(announcedKey({ watch: message.watch, ...change }))
      return (known?.status ?? '') === (isRecovery ? change.status : change.previous)
    })
    if (!isNews) return { done: false }
    for (const failure of failures) {
      if (isRecovery) rows.delete(announcedKey(failure), index)
      else rows.put(failure, index)
    }
    for (const outage of outages) state.rows(outageTable).put(outage, index)
    if (isRecovery) noteHealth(message, state, index)
    state.rows(queueTable).put(message, index)
    return { done: true }
  },
}

/** Records in the rows that remain after a recovery that their service was reported as healthy. See announced.ts. */
function noteHealth({ watch, changes }: Message, state: StateWriter, index: number): void {
  const announcedHealth = new Map(
    changes.flatMap((each) => (each.facts?.healthy ? [[ownerKey(each), each.facts]] : [])),
  )
  const rows = state.rows(announcedTable)
  for (const row of announcedHealth.size > 0 ? rows.where('watch', watch) : []) {
    const now = announcedHealth.get(ownerKey(row))
    if (!now || row.facts?.healthy !== 0) continue
    const facts = { ...row.facts, state: now.state, healthy: now.healthy, instances: now.instances }
    rows.put({ watch, ...failureOf(row), facts }, index)
  }
}

const editNotifications: CommandDeclaration<EditNotificationsCommand> = {
  type: 'edit-notifications',
  number: 91,
  growth,
  apply(
    { dequeue = [], forget = [], queue = [], announce = [], endOutages = [], outages = [] },
    state,
    index,
  ) {
    for (const key of dequeue) state.rows(queueTable).delete(key, index)
    for (const key of forget) state.rows(announcedTable).delete(key, index)
    for (const key of endOutages) state.rows(outageTable).delete(key, index)
    for (const outage of outages) state.rows(outageTable).put(outage, index)
    for (const message of queue) state.rows(queueTable).put(message, index)
    for (const failure of announce) state.rows(announcedTable).put(failure, index)
    return { done: true }
  },
}

const common = {
  command: [queueNotification, editNotifications],
  groups: { watch: ({ watch }: { readonly watch: string }) => watch },
  consul: 'none',
  lostAs: 'records of notifications',
  isHistory: true,
} as const

export const announcedTable: Table<Announced, never, 'watch'> = table<Announced, never, 'watch'>({
  ...common,
  name: 'announced failure',
  record: announced,
  key: announcedKey,
  snapshotKind: 90,
  decodedAs: 'AnnouncedFailure',
})

export const queueTable: Table<Queued, never, 'watch'> = table<Queued, never, 'watch'>({
  ...common,
  name: 'queued notification',
  record: queued,
  key: messageKey,
  snapshotKind: 91,
  decodedAs: 'QueuedNotification',
})

export const outageTable: Table<Announced, never, 'watch'> = table<Announced, never, 'watch'>({
  ...common,
  name: 'announced outage',
  record: announced,
  key: outageKey,
  snapshotKind: 93,
  decodedAs: 'AnnouncedOutage',
})

export const tables: readonly Table[] = [announcedTable, queueTable, outageTable, silenceTable]
