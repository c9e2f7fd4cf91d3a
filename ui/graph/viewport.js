/** A window on a large picture. The browser scrolls it, so touch and the keyboard work as everywhere. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'

/**
 * @import { Child } from '../parts/dom.js'
 * @import { Layout, Point } from './layout.js'
 */

const zoomRange = { min: 0.05, max: 2 }
/** A picture opens no smaller than this, so that names can be read. */
const readableZoom = 0.72
/** Scrolling down is easy, so height alone shrinks a picture less. */
const tallZoom = 0.8
/** As in graph.css. */
const besideWindowPx = 140
/** A small picture in a large window grows no further. */
const largeZoom = 1.25
const step = 1.3
const draggedPx = 4

export class Viewport {
  /** @type {HTMLElement | undefined} */
  #element
  /** Undefined until the user zooms. @type {number | undefined} */
  #chosen
  #size = { width: 1, height: 1 }
  /** What to scroll to once it is drawn. @type {{ point: Point, at?: Point } | undefined} */
  #anchor
  #redraw
  #hasOwnHeight

  /** @param {() => void} redraw @param {boolean} hasOwnHeight otherwise it grows with the picture */
  constructor(redraw, hasOwnHeight) {
    this.#hasOwnHeight = hasOwnHeight
    this.#redraw = redraw
  }

  get #zoom() {
    const width = this.#element?.offsetWidth ?? this.#size.width
    const high = this.#hasOwnHeight
      ? Math.min(largeZoom, this.#wholeHeight)
      : Math.min(1, Math.max(tallZoom, this.#wholeHeight))
    return this.#chosen ?? Math.max(readableZoom, Math.min((width - 18) / this.#size.width, high))
  }

  /** The zoom level at which the full height fits. */
  get #wholeHeight() {
    const own = this.#hasOwnHeight ? this.#element?.offsetHeight : undefined
    return Math.max(240, (own ?? innerHeight - besideWindowPx) - 2) / this.#size.height
  }

  /** Resets the viewport, centred on this point. @param {Point | undefined} point */
  reset(point = { x: 0, y: 0 }) {
    this.#chosen = undefined
    this.show(point)
  }

  /** @param {Point} point */
  show(point) {
    this.#anchor = { point }
  }

  /** @param {Layout} layout @param {Child} picture */
  draw({ width, height }, picture) {
    this.#size = { width, height }
    const zoom = this.#zoom
    if (this.#anchor) queueMicrotask(() => this.#scroll())
    return h(
      'div.viewport',
      {
        class: zoom < 0.5 ? 'far' : '',
        '--zoom': zoom,
        '--width': `${width}px`,
        '--height': `${height}px`,
        created: (element) => this.#attach(element),
        onpointerdown: (event) => this.#drag(event),
      },
      h('div.extent', h('div.picture', picture)),
    )
  }

  buttons() {
    const button = (
      /** @type {string} */ label,
      /** @type {string} */ text,
      /** @type {() => number} */ zoom,
    ) => h('button', { 'aria-label': label, title: label, onclick: () => this.#zoomTo(zoom()) }, text)
    const whole = () => {
      const { clientWidth = 1 } = this.#element ?? {}
      return Math.min(1, clientWidth / this.#size.width, this.#wholeHeight)
    }
    return h(
      'span.zoom',
      button(say('zoomOut'), '−', () => this.#zoom / step),
      button(say('zoomIn'), '+', () => this.#zoom * step),
      button(say('zoomToFit'), say('zoomToFit'), whole),
    )
  }

  /** @param {HTMLElement} element */
  #attach(element) {
    this.#element = element
    new ResizeObserver(this.#redraw).observe(element)
    // The wheel alone scrolls. A touchpad pinch arrives as a wheel event with Ctrl.
    const onWheel = (/** @type {WheelEvent} */ event) => {
      if (!event.ctrlKey && !event.metaKey) return
      event.preventDefault()
      const { left, top } = element.getBoundingClientRect()
      const factor = step ** Math.max(-1, Math.min(1, -event.deltaY / 50))
      this.#zoomTo(this.#zoom * factor, { x: event.clientX - left, y: event.clientY - top })
    }
    element.addEventListener('wheel', onWheel, { passive: false })
    this.#redraw()
  }

  /** @param {number} zoom @param {Point} [at] stays where it is; the middle by default */
  #zoomTo(zoom, at) {
    if (!this.#element) return
    const { scrollLeft, scrollTop, clientWidth, clientHeight } = this.#element
    const { x, y } = at ?? { x: clientWidth / 2, y: clientHeight / 2 }
    this.#anchor ??= {
      point: { x: (scrollLeft + x) / this.#zoom, y: (scrollTop + y) / this.#zoom },
      ...(at && { at }),
    }
    this.#chosen = Math.max(zoomRange.min, Math.min(zoomRange.max, zoom))
    this.#redraw()
  }

  #scroll() {
    const element = this.#element
    if (!element?.isConnected || !this.#anchor) return
    const { point, at = { x: element.clientWidth / 2, y: element.clientHeight / 2 } } = this.#anchor
    element.scrollTo(point.x * this.#zoom - at.x, point.y * this.#zoom - at.y)
    this.#anchor = undefined
  }

  /** @param {PointerEvent & { currentTarget: HTMLElement, target: Element }} start */
  #drag({ pointerType, button, pointerId, clientX, clientY, currentTarget: element, target }) {
    if (pointerType !== 'mouse' || button !== 0 || target === element) return
    const { scrollLeft, scrollTop } = element
    const ending = new AbortController()
    const move = (/** @type {PointerEvent} */ event) => {
      const [x, y] = [event.clientX - clientX, event.clientY - clientY]
      // Capturing the pointer prevents the end of a drag from counting as a click.
      if (Math.hypot(x, y) > draggedPx) element.setPointerCapture(pointerId)
      element.scrollTo(scrollLeft - x, scrollTop - y)
    }
    addEventListener('pointermove', move, ending)
    for (const type of ['pointerup', 'pointercancel']) addEventListener(type, () => ending.abort(), ending)
  }
}
