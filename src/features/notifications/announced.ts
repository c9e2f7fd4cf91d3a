/**
 * The service health that a watch last announced. Each message stores the health in the rows that it opens or
 * repeats, and a recovery stores it in the remaining rows, so the newest open row has it. Pure.
 */
import { isWhole, type Announced, type Failure } from './records.ts'

/** `up` means that an instance is healthy. */
export type AnnouncedHealth = 'gone' | 'down' | 'flapping' | 'up'

export function announcedBy(row: Failure | undefined): AnnouncedHealth {
  if (!row) return 'up'
  if (isWhole(row, 'flapping')) return 'flapping'
  // Rows that were stored below format level 5 have no health.
  if (!row.facts) return row.status === 'critical' ? 'down' : 'up'
  const { healthy, state } = row.facts
  if (healthy > 0 || (row.status === 'warning' && state !== 'down')) return 'up'
  return state === 'gone' ? 'gone' : 'down'
}

export const isOutage = (announcedHealth: AnnouncedHealth): boolean =>
  announcedHealth === 'down' || announcedHealth === 'gone'

type Stamped = Failure & Pick<Announced, 'modifyIndex'>

/** Among the rows of one message, a critical row wins. */
export function newestOf<Row extends Stamped>(rows: readonly Row[]): Row | undefined {
  const rank = ({ modifyIndex, status }: Row): number => 2 * modifyIndex + (status === 'critical' ? 1 : 0)
  return rows.reduce<Row | undefined>(
    (best, row) => (best && rank(best) >= rank(row) ? best : row),
    undefined,
  )
}

/** A warning pages nobody, so it does not count as announcing the outage that it mentions. */
export const alarmOf = (rows: readonly Stamped[]): AnnouncedHealth =>
  announcedBy(newestOf(rows.filter((row) => row.status === 'critical' || !isOutage(announcedBy(row)))))
