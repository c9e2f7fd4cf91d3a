/** A window on a large picture. The browser scrolls it, so touch and the keyboard work as everywhere. */
import type { ComponentChildren, RefObject, TargetedPointerEvent } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { classes } from '../parts/classes.ts'
import { say } from '../parts/language.tsx'
import type { Point, Size } from './geometry.ts'

const zoomRange = { min: 0.05, max: 2 }
/** Unless it must fit, a picture opens no smaller than this, so that names can be read. */
const readableZoom = 0.72
/** Scrolling down is easy, so height alone shrinks a picture less. */
const tallZoom = 0.8
/** As in graph.css. */
const besideWindowPx = 140
/** A small picture in a large window grows no further. */
const largeZoom = 1.25
const step = 1.3
const draggedPx = 4

interface ViewportProps {
  readonly picture: Size
  /** When it changes, the zoom is reset and `centre` is shown. */
  readonly subject: string
  readonly centre: Point | undefined
  /** Scrolled into view when it changes. */
  readonly selected: Point | undefined
  /** Whether the viewport fills the window, grows with the picture up to the height of the window, or grows without a limit. */
  readonly height: 'fixed' | 'limited' | 'unlimited'
  readonly mustFit: boolean
  readonly legend: ComponentChildren
  readonly children: ComponentChildren
}

/** A point of the picture, and where in the viewport it belongs; by default in the middle. */
interface Anchor {
  readonly point: Point
  readonly at?: Point | undefined
}

export function Viewport(props: ViewportProps): ComponentChildren {
  const { picture, subject, centre = { x: 0, y: 0 }, selected, height, legend, children } = props
  const ref = useRef<HTMLDivElement>(null)
  const room = useSize(ref)
  const [chosen, setChosen] = useState<Anchor & { zoom: number }>()
  const { initial, whole } = zoomLevels(props, room ?? picture)
  const zoom = chosen?.zoom ?? initial
  useLayoutEffect(() => setChosen(undefined), [subject])
  useLayoutEffect(() => {
    if (ref.current) scrollToAnchor(ref.current, chosen ?? { point: centre }, zoom)
  }, [subject, chosen, room === undefined])
  useLayoutEffect(() => {
    if (ref.current && selected && !isVisible(ref.current, selected, zoom))
      scrollToAnchor(ref.current, { point: selected }, zoom)
  }, [selected?.x, selected?.y])
  const zoomTo = (wanted: number, at?: Point): void => {
    if (!ref.current) return
    const { x, y } = at ?? middleOf(ref.current)
    const point = { x: (ref.current.scrollLeft + x) / zoom, y: (ref.current.scrollTop + y) / zoom }
    setChosen({ point, at, zoom: Math.max(zoomRange.min, Math.min(zoomRange.max, wanted)) })
  }
  // The wheel alone scrolls. A touchpad pinch arrives as a wheel event with Ctrl.
  const onWheel = (event: WheelEvent): void => {
    if (!ref.current || (!event.ctrlKey && !event.metaKey)) return
    event.preventDefault()
    const { left, top } = ref.current.getBoundingClientRect()
    const factor = step ** Math.max(-1, Math.min(1, -event.deltaY / 50))
    zoomTo(zoom * factor, { x: event.clientX - left, y: event.clientY - top })
  }
  const button = (label: string, text: string, to: number) => (
    <button aria-label={label} title={label} onClick={() => zoomTo(to)}>
      {text}
    </button>
  )
  return (
    <>
      <div
        ref={ref}
        class={classes('viewport', height, zoom < 0.5 && 'far')}
        style={{ '--zoom': zoom, '--width': `${picture.width}px`, '--height': `${picture.height}px` }}
        onPointerDown={drag}
        onWheel={onWheel}
      >
        <div class="extent">
          <div class="picture">{children}</div>
        </div>
      </div>
      <div class="key-line">
        {legend}
        <span class="zoom">
          {button(say('zoomOut'), '−', zoom / step)}
          {button(say('zoomIn'), '+', zoom * step)}
          {button(say('zoomToFit'), say('zoomToFit'), whole)}
        </span>
      </div>
    </>
  )
}

function useSize(ref: RefObject<HTMLElement | null>): Size | undefined {
  const [measured, setMeasured] = useState<Size>()
  useLayoutEffect(() => {
    const element = ref.current
    if (!element) return undefined
    const measure = (): void => setMeasured({ width: element.offsetWidth, height: element.offsetHeight })
    // Resizing the element inside the observer's callback would be reported as an error.
    const observer = new ResizeObserver(() => requestAnimationFrame(measure))
    observer.observe(element)
    measure()
    return () => observer.disconnect()
  }, [])
  return measured
}

function zoomLevels(
  { picture, height, mustFit }: ViewportProps,
  room: Size,
): { initial: number; whole: number } {
  const heightPx = { fixed: room.height, limited: innerHeight - besideWindowPx, unlimited: Infinity }[height]
  const [wide, high] = [(room.width - 18) / picture.width, Math.max(240, heightPx - 2) / picture.height]
  const wanted = height === 'fixed' ? Math.min(largeZoom, high) : Math.min(1, Math.max(tallZoom, high))
  return {
    initial: Math.max(mustFit ? zoomRange.min : readableZoom, Math.min(wide, wanted)),
    whole: Math.min(1, wide, high),
  }
}

const middleOf = ({ clientWidth, clientHeight }: Element): Point => ({
  x: clientWidth / 2,
  y: clientHeight / 2,
})

function scrollToAnchor(element: Element, { point, at = middleOf(element) }: Anchor, zoom: number): void {
  element.scrollTo(point.x * zoom - at.x, point.y * zoom - at.y)
}

function isVisible(element: Element, point: Point, zoom: number): boolean {
  const [x, y] = [point.x * zoom - element.scrollLeft, point.y * zoom - element.scrollTop]
  return x > 0 && y > 0 && x < element.clientWidth && y < element.clientHeight
}

function drag(start: TargetedPointerEvent<HTMLElement>): void {
  const element = start.currentTarget
  if (start.pointerType !== 'mouse' || start.button !== 0 || start.target === element) return
  const { scrollLeft, scrollTop } = element
  const ending = new AbortController()
  const move = (event: PointerEvent): void => {
    const [x, y] = [event.clientX - start.clientX, event.clientY - start.clientY]
    // Capturing the pointer prevents the end of a drag from counting as a click.
    if (Math.hypot(x, y) > draggedPx) element.setPointerCapture(start.pointerId)
    element.scrollTo(scrollLeft - x, scrollTop - y)
  }
  addEventListener('pointermove', move, ending)
  for (const type of ['pointerup', 'pointercancel']) addEventListener(type, () => ending.abort(), ending)
}
