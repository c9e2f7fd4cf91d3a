import { useEffect, useRef, useState } from 'preact/hooks'

/** Time after the last movement towards a row. */
const aimingMs = 1_000
let aimedAt = -aimingMs

for (const type of ['pointermove', 'focusin', 'keydown'])
  addEventListener(type, ({ target }) => {
    if (target instanceof Element && target.closest('li')) aimedAt = performance.now()
  })

/**
 * Keeps the rows of a list in place while the user is about to click one: returns the previous rows until the user stops moving.
 * @param order rows move at once when this changes
 */
export function useSteadyRows<T>(newest: readonly T[], order?: unknown): readonly T[] {
  const shown = useRef({ rows: newest, order })
  const [, renderAgain] = useState({})
  const leftMs = aimedAt + aimingMs - performance.now()
  if (leftMs <= 0 || shown.current.rows.length === 0 || shown.current.order !== order)
    shown.current = { rows: newest, order }
  useEffect(() => {
    if (shown.current.rows === newest) return undefined
    const timer = setTimeout(renderAgain, leftMs, {})
    return () => clearTimeout(timer)
  })
  return shown.current.rows
}
