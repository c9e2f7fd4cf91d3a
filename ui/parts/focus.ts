/** Keeps the focus, and whatever the user is about to click, in place while the view changes. */

const reachable = 'a[href], button, input, select, textarea, summary, [tabindex="0"]'

/** Remembers the place of an element. The result focuses it or, if it is gone, the next row of its list, or the heading. */
export function placeOf(element: Element | null) {
  const row = element?.closest('li')
  const near = [row?.nextElementSibling, row?.previousElementSibling]
  return () => {
    if (element instanceof HTMLElement && element.isConnected) element.focus({ preventScroll: true })
    else if (!focusIn(near.find((each) => each?.isConnected))) document.querySelector('h1')?.focus()
  }
}

/** Focuses the first link or control in an element. Returns whether there is one. */
export function focusIn(element: Element | null | undefined) {
  const first: HTMLElement | null | undefined = element?.querySelector(reachable)
  first?.focus()
  return Boolean(first)
}

/** For an element that appears after an action, unless the user has moved on. */
export function takeFocus(element: HTMLElement) {
  const focused = document.activeElement
  if (!focused || focused.matches('body, h1')) element.focus({ preventScroll: true })
}

/** Loads the page again, and returns the focus to the same place. */
export function reloadAt(selector: string) {
  history.replaceState({ focus: selector }, '')
  location.reload()
}

/** Read only at the start, because the page that called `reloadAt` is drawn until the new one arrives. */
let resumeAt: string | undefined = history.state?.focus

/** After `reloadAt`, as soon as the element is there. */
export function resumeFocus() {
  const element: HTMLElement | null = resumeAt ? document.querySelector(resumeAt) : null
  if (!element) return
  resumeAt = undefined
  history.replaceState(null, '')
  element.focus()
}
