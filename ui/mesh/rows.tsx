/** The short lists of the mesh and the graph. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Live } from '../data/live.ts'
import { say, sentence } from '../parts/language.tsx'

interface RowsProps<T> {
  readonly items: readonly T[]
  readonly row: (item: T) => ComponentChildren
  readonly atOnce?: number
  /** Last rows, which are always shown. */
  readonly children?: ComponentChildren
}

/** The first rows of a list, and more on request. */
export function Rows<T>({ items, row, atOnce = 10, children }: RowsProps<T>): ComponentChildren {
  const [max, setMax] = useState(atOnce)
  const count = items.length - max
  return (
    <>
      <ul class="rows">
        {items.slice(0, max).map(row)}
        {children}
      </ul>
      {count > 0 && <button onClick={() => setMax(max + 100)}>{say('showMore', { count })}</button>}
    </>
  )
}

/** The placeholder for a missing response. */
export function Unknown({ source: { error, status } }: { source: Live<unknown> }): ComponentChildren {
  return (
    <p class="empty">
      {error === ''
        ? say(status === 'pending' ? 'loading' : 'verdictUnknown')
        : sentence('cannotKnow', { reason: error })}
    </p>
  )
}
