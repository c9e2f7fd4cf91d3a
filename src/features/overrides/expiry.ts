/**
 * The leader removes parts whose TTL has expired, and overrides whose instance or node has been absent for too long.
 * A node's maintenance waits for its host, which may be away for a repair for any time. It expires only if another host
 * then takes the name, as in an autoscaling group.
 */
import type { Registry } from '../../ports/registry.ts'
import type { Tools } from '../../ports/tools.ts'
import { Lifetimes, type WallClock } from '../../server/leader/lifetimes.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { StateReader } from '../../state/reader.ts'
import { nodeIdOf } from './following.ts'
import { describe, keyOf, partNames, parts, targetOf, type Origin, type OverrideRecord } from './record.ts'
import { hasTag } from './selectors.ts'
import { inPortions, isPresent, overrideTable, type OverrideChange } from './table.ts'

/** How often the leader looks for instances that have gone or come back. */
const lookEveryMs = 60_000
/** The shortest time between two passes, however many overrides are written. */
const pauseMs = 500

interface ExpiryContext {
  readonly nowMs: number
  readonly retentionMs: number
  leftMs(this: void, period: Partial<Pick<Origin, 'setAt' | 'expiresAt'>>): number
  readonly isPresent: boolean
  /** The node's ID in the catalog. Any change to a record stores it. */
  readonly nodeId?: string | undefined
  /** The ID that the node had when it went. */
  readonly formerId?: string | undefined
}

/** What must change in the record now, if anything. Pure. */
export function dueChange(record: OverrideRecord, moment: ExpiryContext): OverrideChange | undefined {
  const { nowMs, retentionMs, leftMs, isPresent, nodeId = record.nodeId, formerId = nodeId } = moment
  const { origins, absentSince = 0 } = record
  const about = { ...targetOf(record), cas: record.modifyIndex }
  const isGone = record.serviceName === '' ? nodeId !== formerId : !isPresent
  if (isGone && absentSince > 0 && leftMs({ expiresAt: absentSince + retentionMs }) <= 0)
    return { ...about, remove: parts }
  const remove = parts.filter((part) => {
    const origin = origins[partNames[part]]
    return origin !== undefined && leftMs(origin) <= 0
  })
  const since = isPresent ? 0 : absentSince || nowMs
  return remove.length > 0 || since !== absentSince || nodeId !== record.nodeId
    ? { ...about, remove, absentSince: since }
    : undefined
}

/** A selector is present while an instance has its tag. */
function hasTarget(state: StateReader, record: OverrideRecord): boolean {
  const { serviceName, withTag } = record
  if (withTag === undefined) return isPresent(state.catalog, record)
  return state
    .instances(serviceName)
    .run()
    .value.some(({ service }) => hasTag(service, withTag))
}

function untilExpiryMs(records: readonly OverrideRecord[], leftMs: ExpiryContext['leftMs']): number {
  let next = Infinity
  for (const { origins } of records) {
    for (const origin of Object.values(origins)) next = Math.min(next, leftMs(origin))
  }
  return next
}

export interface ExpiryParts extends Pick<Tools, 'log' | 'clock'> {
  readonly registry: Pick<Registry, 'state' | 'write'> & WallClock
}

/** Runs no timer while there is no override. */
export function expireOverrides({ registry, log, clock }: ExpiryParts, retentionMs: number): LeaderTask {
  const { state } = registry
  const all = state.table(overrideTable).all()
  const lifetimes = new Lifetimes(registry, clock)
  const leftMs: ExpiryContext['leftMs'] = (period) => lifetimes.leftMs(period)
  // The registration of a new host overwrites the ID in the record.
  let formerIds = new Map<string, string | undefined>()
  const formerIdOf = (record: OverrideRecord): string | undefined =>
    formerIds.get(keyOf(record)) ?? record.nodeId
  const changeOf = (record: OverrideRecord): OverrideChange | undefined =>
    dueChange(record, {
      nowMs: registry.nowMs(),
      retentionMs,
      leftMs,
      isPresent: hasTarget(state, record),
      nodeId: nodeIdOf(state, record.node),
      formerId: formerIdOf(record),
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
      const absent = records.filter(({ absentSince }) => absentSince)
      formerIds = new Map(absent.map((record) => [keyOf(record), formerIdOf(record)]))
      if (records.length === 0) return Infinity
      return Math.min(lookEveryMs, retentionMs, untilExpiryMs(records, leftMs))
    },
  }
}
