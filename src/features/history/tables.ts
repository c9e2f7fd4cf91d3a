/** The replicated history. Once a limit is set, it is updated in the same log entry as the catalog. */
import { ruleLevels } from '../../state/rule-levels.ts'
import {
  customTable,
  table,
  type CommandDeclaration,
  type RecordChange,
  type StateWriter,
} from '../../state/schema/table.ts'
import type { ConfigEntry } from '../mesh/entries/entry.ts'
import { entryTable } from '../mesh/entries/table.ts'
import type { OverrideRecord } from '../overrides/record.ts'
import { isPresent, overrideTable } from '../overrides/table.ts'
import { EntryLog } from './entry-log.ts'
import { dismiss, record, type Recording } from './recorder.ts'
import { entry, limit, timeline, type Limit } from './records.ts'
import { timelinesAfterRestore } from './restore.ts'
import { review } from './review.ts'
import { Timelines } from './timelines.ts'
import { ChangeLog, changesMax, merged } from './traffic/change-log.ts'
import { describeEntry, describeOverride } from './traffic/descriptions.ts'
import { changeFrom, trafficChange, type Description } from './traffic/record.ts'

/** Sets the history's size limit. 0 deletes the history. */
export interface LimitHistoryCommand {
  readonly type: 'limit-health-history'
  readonly bytesMax: number
}

/** Applies what has become due by the time of this log entry. */
export interface ReviewHealthCommand {
  readonly type: 'review-health'
}

/** The result is `done` if the first service was gone. */
export interface DismissCommand {
  readonly type: 'dismiss-gone-services'
  readonly names: readonly string[]
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly history: LimitHistoryCommand | ReviewHealthCommand | DismissCommand
  }
}

export const limitKey = 'limit'

/** Traffic changes may use this fraction of the limit, in addition to the entries. */
const trafficShare = 1 / 4

const common = { consul: 'none', isHistory: true } as const

const setLimit: CommandDeclaration<LimitHistoryCommand> = {
  type: 'limit-health-history',
  number: 86,
  growth: () => 0,
  apply({ bytesMax }, state, index) {
    const [rows, log] = [state.rows(historyLimit), state.store(historyEntries)]
    const old = rows.get(limitKey)
    const beganAt = old?.bytesMax ? old.beganAt : (state.writtenAt ?? 0)
    const lastId = Math.max(log.lastId, old?.lastId ?? 0)
    rows.put(
      {
        bytesMax,
        beganAt,
        lastId,
        ...(state.formatLevel >= ruleLevels.historyStates && { hasStates: true }),
      },
      index,
    )
    log.shrink(bytesMax, index)
    state.store(trafficChanges).shrink(bytesMax * trafficShare, index)
    if (!old?.bytesMax || bytesMax === 0) begin(state, index)
    return { done: true }
  },
}

const reviewHealth: CommandDeclaration<ReviewHealthCommand> = {
  type: 'review-health',
  number: 141,
  growth: () => 0,
  apply(_, state, index) {
    const recording = recordingOf(state, index)
    if (recording) review(recording)
    return { done: true }
  },
}

const dismissGone: CommandDeclaration<DismissCommand> = {
  type: 'dismiss-gone-services',
  number: 142,
  growth: () => 0,
  apply({ names }, state, index) {
    const recording = recordingOf(state, index)
    const found = names.map((name) => {
      const gone = recording?.timelines.gone(name)
      if (recording && gone) dismiss(recording, gone, '')
      return gone !== undefined
    })
    return { done: found[0] ?? false }
  },
}

export const historyEntries = customTable({
  ...common,
  name: 'health change',
  record: entry,
  snapshotKind: 86,
  decodedAs: 'HealthChange',
  store: (report) => new EntryLog(report),
})

export const historyTimelines = customTable({
  ...common,
  name: 'health timeline',
  record: timeline,
  snapshotKind: 87,
  decodedAs: 'HealthTimeline',
  store: (report) => new Timelines(report),
  afterRestore: timelinesAfterRestore,
})

export const historyLimit = table<Limit>({
  ...common,
  name: 'health history limit',
  record: limit,
  key: () => limitKey,
  snapshotKind: 88,
  decodedAs: 'HealthHistoryLimit',
  command: [setLimit, reviewHealth, dismissGone],
  onNodeChange(node, state, index) {
    const recording = recordingOf(state, index)
    if (recording) record(recording, node, '')
  },
  onInstanceChange({ node, id, index }, state) {
    const recording = recordingOf(state, index)
    if (recording) record(recording, node, id)
  },
})

export const trafficChanges = customTable({
  ...common,
  name: 'traffic change',
  record: trafficChange,
  snapshotKind: 150,
  decodedAs: 'TrafficChange',
  store: (report) => new ChangeLog(report),
  onRecordChange: {
    [entryTable.name]: (change: RecordChange<ConfigEntry>, state) =>
      recordTraffic(state, change.index, () => describeEntry(change)),
    [overrideTable.name](change: RecordChange<OverrideRecord>, state) {
      // An override for something that is not in the catalog affects no traffic.
      if (isPresent(state.catalog, (change.after ?? change.before) as OverrideRecord))
        recordTraffic(state, change.index, (time) => describeOverride(change, time))
    },
  },
  afterRestore: ({ saved, present }, restore) =>
    [...merged(saved, present), changeFrom({ kind: 'restore', action: 'changed' }, restore)].slice(
      -changesMax,
    ),
})

export const tables = [historyEntries, historyTimelines, historyLimit, trafficChanges]

function recordTraffic(
  state: StateWriter,
  index: number,
  describe: (time: number) => readonly Description[],
): void {
  const bytesMax = state.rows(historyLimit).get(limitKey)?.bytesMax
  if (!bytesMax || state.formatLevel < ruleLevels.trafficHistory) return
  const origin = { index, time: state.writtenAt ?? 0, author: state.author }
  for (const each of describe(origin.time))
    state.store(trafficChanges).append(changeFrom(each, origin), bytesMax * trafficShare)
}

/** Returns undefined while the history is disabled. */
function recordingOf(state: StateWriter, index: number): Recording | undefined {
  const limit = state.rows(historyLimit).get(limitKey)
  if (!limit?.bytesMax) return undefined
  const [log, timelines] = [state.store(historyEntries), state.store(historyTimelines)]
  const { bytesMax, beganAt, lastId } = limit
  const hasStates = state.formatLevel >= ruleLevels.historyStates
  if (hasStates && !limit.hasStates)
    state.rows(historyLimit).put({ bytesMax, beganAt, lastId, hasStates }, index)
  const [hasOutages, time] = [state.formatLevel >= ruleLevels.outages, state.writtenAt ?? beganAt]
  const hasDepartures = state.formatLevel >= ruleLevels.departures
  const hasRegisteredLabels = state.formatLevel >= ruleLevels.registeredLabels
  return {
    catalog: state.catalog,
    timelines,
    log,
    limit,
    index,
    hasStates,
    hasOutages,
    hasDepartures,
    hasRegisteredLabels,
    hasIncidents: state.formatLevel >= ruleLevels.incidents,
    time,
  }
}

/** Resets the timelines: creates one for everything in the catalog, or none if the history is disabled. */
function begin(state: StateWriter, index: number): void {
  state.store(historyTimelines).clear(index)
  const recording = recordingOf(state, index)
  if (!recording) return
  const silently = { ...recording, log: undefined }
  for (const { name } of state.catalog.nodes()) {
    record(silently, name, '')
    for (const { id } of state.catalog.host(name)?.services() ?? []) record(silently, name, id)
  }
}
