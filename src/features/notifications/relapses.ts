/**
 * A flapping service keeps its rows open, so its next outage repeats a row. Alertmanager knows an alert only by its labels, and notifies nobody
 * for one that is firing. Such a row therefore gets the outage's start as a further label, and keeps it until its next outage or its recovery. Pure.
 */
import type { Ledger } from './ledger.ts'
import {
  announcedKey,
  isWhole,
  outageKey,
  reportsOutage,
  triggersOf,
  type Change,
  type Message,
} from './records.ts'

export function withRelapses(message: Message, ledger: Pick<Ledger, 'announced' | 'outages'>): Message {
  const { watch } = message
  const isTrigger = triggersOf(message).length > 0
  const changes = message.changes.map((change): Change => {
    const open = ledger.announced.get(announcedKey({ watch, ...change }))
    if (open?.status !== 'critical') return change
    const hasEmptied = isWhole(change, 'tooFew') && change.facts?.healthy === 0
    const isNewOutage =
      isTrigger && (reportsOutage(change) || hasEmptied) && !ledger.outages.get(outageKey(open))
    if (isNewOutage && change.since !== open.outage)
      return { ...change, outage: change.since, previousOutage: open.outage ?? 0 }
    return open.outage ? { ...change, outage: open.outage } : change
  })
  return { ...message, changes }
}
