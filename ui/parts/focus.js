/** Keeps the focus, and whatever the user is about to click, in place while the view changes. */

const reachable = 'a[href], button, input, select, textarea, summary, [tabindex="0"]'

/**
 * Remembers the place of an element. The result focuses it or, if it is gone, the next row of its list, or the heading.
 *
 * @param {Element | null} element
 */
export function placeOf(element) {
  const row = element?.closest('li')
  const near = [row?.nextElementSibling, row?.previousElementSibling]
  return () => {
    if (element instanceof HTMLElement && element.isConnected) element.focus({ preventScroll: true })
    else if (!focusIn(near.find((each) => each?.isConnected))) document.querySelector('h1')?.focus()
  }
}

/** Focuses the first link or control in an element. Returns whether there is one. @param {Element | null | undefined} element */
export function focusIn(element) {
  /** @type {HTMLElement | null | undefined} */
  const first = element?.querySelector(reachable)
  first?.focus()
  return Boolean(first)
}

/** For an element that appears after an action, unless the user has moved on. @param {HTMLElement} element */
export function takeFocus(element) {
  const focused = document.activeElement
  if (!focused || focused.matches('body, h1')) element.focus({ preventScroll: true })
}

/** Loads the page again, and returns the focus to the same place. @param {string} selector */
export function reloadAt(selector) {
  history.replaceState({ focus: selector }, '')
  location.reload()
}

/** Read only at the start, because the page that called `reloadAt` is drawn until the new one arrives. @type {string | undefined} */
let resumeAt = history.state?.focus

/** After `reloadAt`, as soon as the element is there. */
export function resumeFocus() {
  /** @type {HTMLElement | null} */
  const element = resumeAt ? document.querySelector(resumeAt) : null
  if (!element) return
  resumeAt = undefined
  history.replaceState(null, '')
  element.focus()
}

/** Time after the last movement towards a row. */
const aimingMs = 1_000
let aimedAt = -aimingMs

for (const type of ['pointermove', 'focusin', 'keydown'])
  addEventListener(type, ({ target }) => {
    if (target instanceof Element && target.closest('li')) aimedAt = performance.now()
  })

/** Keeps the rows of a list in place while the user is about to click one. */
export class SteadyRows {
  /** @type {readonly unknown[]} */
  #shown = []
  #redraw

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#redraw = redraw
  }

  /** The rows to show now: the previous ones, until the user stops moving. @template T @param {readonly T[]} newest */
  of(newest) {
    const leftMs = aimedAt + aimingMs - performance.now()
    if (newest === this.#shown || this.#shown.length === 0 || leftMs <= 0) this.#shown = newest
    else setTimeout(this.#redraw, leftMs)
    return /** @type {readonly T[]} */ (this.#shown)
  }
}
