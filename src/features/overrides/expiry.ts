/** The leader removes parts whose TTL has passed, and overrides whose instance or node has been gone for long. */
import type { Registry } from '../../ports/registry.ts'
import type { Tools } from '../../ports/tools.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import { nodeIdOf } from './following.ts'
import { describe, partNames, parts, targetOf, type OverrideRecord } from './record.ts'
import { inPortions, isPresent, overrideTable, type OverrideChange } from './table.ts'

/** How often the leader looks for instances that have gone or come back. */
const lookEveryMs = 60_000
/** The shortest time between two passes, however many overrides are written. */
const pauseMs = 500

interface Moment {
  readonly nowMs: number
  readonly retentionMs: number
  readonly isPresent: boolean
  /** Of the node in the catalog. Any change of a record stores it. */
  readonly nodeId?: string | undefined
}

/** What must change in the record now, if anything. Pure. */
export function dueChange(record: OverrideRecord, moment: Moment): OverrideChange | undefined {
  const { nowMs, retentionMs, isPresent, nodeId = record.nodeId } = moment
  const { origins, absentSince = 0 } = record
  const about = { ...targetOf(record), cas: record.modifyIndex }
  if (!isPresent && absentSince > 0 && absentSince + retentionMs <= nowMs) return { ...about, remove: parts }
  const remove = parts.filter((part) => (origins[partNames[part]]?.expiresAt ?? Infinity) <= nowMs)
  const since = isPresent ? 0 : absentSince || nowMs
  return remove.length > 0 || since !== absentSince || nodeId !== record.nodeId
    ? { ...about, remove, absentSince: since }
    : undefined
}

function nextExpiryMs(records: readonly OverrideRecord[]): number {
  let next = Infinity
  for (const { origins } of records) {
    for (const { expiresAt = Infinity } of Object.values(origins)) next = Math.min(next, expiresAt)
  }
  return next
}

export interface ExpiryParts extends Pick<Tools, 'log'> {
  readonly registry: Pick<Registry, 'state' | 'write' | 'nowMs'>
}

/** Runs no timer while there is no override. */
export function expireOverrides({ registry, log }: ExpiryParts, retentionMs: number): LeaderTask {
  const { state } = registry
  const all = state.table(overrideTable).all()
  const changeOf = (record: OverrideRecord): OverrideChange | undefined =>
    dueChange(record, {
      nowMs: registry.nowMs(),
      retentionMs,
      isPresent: isPresent(state.catalog, record),
      nodeId: nodeIdOf(state, record.node),
    })
  return {
    purpose: 'expire overrides',
    topics: all.topics,
    pauseMs,
    async run() {
      for (const command of inPortions(all.run().value.flatMap((record) => changeOf(record) ?? []))) {
        await registry.write(command)
        for (const change of command.changes) {
          if (change.remove?.length)
            log.info('override expired', { of: describe(change), parts: change.remove.join() })
        }
      }
      const records = all.run().value
      if (records.length === 0) return Infinity
      return Math.min(lookEveryMs, retentionMs, nextExpiryMs(records) - registry.nowMs())
    },
  }
}
