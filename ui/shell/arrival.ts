/** Gives the focus a place after every render. */
import { placeOf, resumeFocus } from '../parts/focus.ts'
import { hasViewLoaded, visit } from '../parts/navigation.ts'

let visitId = 0
/** As in `Visit`, until an element of the new view has the focus. */
let cameFrom: string | undefined

export function keepingFocus(render: () => void): void {
  const focused = document.activeElement
  const returnFocus = placeOf(focused)
  render()
  if (visitId !== visit.value.id) cameFrom = visit.value.from ?? cameFrom
  visitId = visit.value.id
  const isLost = (): boolean => focused !== document.body && document.activeElement === document.body
  // An element that is removed, or moves within a list, loses the focus.
  if (isLost()) returnFocus()
  // The next view may still be loading. Its heading gets the focus.
  if (isLost()) cameFrom ??= ''
  if (cameFrom !== undefined) focusArrival(cameFrom)
  // Until a view has loaded, the page has a heading for a moment at most.
  if (hasViewLoaded()) resumeFocus()
}

/** Going back focuses the row that was opened. Otherwise the heading gets the focus, so that screen readers announce the new view. */
function focusArrival(from: string): void {
  const target =
    document.querySelector<HTMLElement>(`.rows [href="${CSS.escape(from)}"]`) ?? document.querySelector('h1')
  if (!target) return
  cameFrom = undefined
  // The browser cannot restore the scroll position of a view that was still loading.
  target.focus({ preventScroll: target.matches('h1') })
}
