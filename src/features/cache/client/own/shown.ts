/** Keeps a response's index correct while the agent changes its rows. Pure. */
import { isAlike } from './rows.ts'

/** What a server has sent. */
export interface Sent {
  readonly rows: readonly unknown[]
  readonly index: number
  /** Changes when the index may have gone back. */
  readonly generation: number
}

/** What readers get. */
export interface Shown {
  readonly rows: readonly unknown[]
  readonly index: number
  readonly sent: Sent
}

/** Changed rows get a higher index, or clients would ignore them. The index may therefore temporarily exceed the server's. */
export function nextShown(last: Shown | undefined, sent: Sent, rows: readonly unknown[]): Shown {
  const lowest = rows === sent.rows ? sent.index : sent.index + 1
  if (!last || !isRaised(last) || last.sent.generation !== sent.generation)
    return { rows, index: lowest, sent }
  const isSame =
    rows.length === last.rows.length &&
    rows.every((row, at) => row === last.rows[at] || (rows !== sent.rows && isAlike(row, last.rows[at])))
  if (isSame && last.index >= lowest) return { ...last, sent }
  return { rows, index: Math.max(lowest, last.index + 1), sent }
}

export const isRaised = ({ index, sent }: Shown): boolean => index > sent.index
