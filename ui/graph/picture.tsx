/** Draws a part of the graph. Vertices are buttons or links above the lines, and arrow keys move between them. */
import type { ComponentChildren, TargetedKeyboardEvent } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import { classes } from '../parts/classes.ts'
import { say, verbatim } from '../parts/language.tsx'
import type { Calls } from './calls.ts'
import { type Edge, type Vertex } from './calls.ts'
import type { Layout, Point } from './geometry.ts'
import { size, useLayout } from './layout.ts'
import { Legend, Lines } from './lines.tsx'
import type { Part } from './selection.ts'
import { shortNames } from './short-names.ts'
import { Viewport } from './viewport.tsx'
import { VertexMark, descriptionOf, groupText, healthText, nameOf } from './wording.tsx'

/** Larger graphs take too long to lay out, and are unreadable. */
const drawnMax = { vertices: 600, edges: 2_000 }

interface PictureProps {
  readonly calls: Calls
  readonly part: Part
  /** Changes when the user selects another part, and not with the data. */
  readonly subject: string
  /** The ID of a vertex. */
  readonly selected: string | undefined
  /** Whether what does not touch the selected vertex fades. */
  readonly dims?: boolean
  readonly fillsWindow?: boolean
  /** The URL that a vertex leads to, or what it does. */
  readonly targetOf: (vertex: Vertex) => string | (() => void)
  readonly onEdge: (edge: Edge) => void
}

export function Picture(props: PictureProps): ComponentChildren {
  const { vertices, edges } = props.part
  if (vertices.length > drawnMax.vertices || edges.length > drawnMax.edges)
    return <p class="empty">{say('tooManyToDraw', { count: vertices.length })}</p>
  return <Frame {...props} />
}

function Frame(props: PictureProps): ComponentChildren {
  const layout = useLayout(props.part, props.calls)
  // A picture stays until the layout of the next one is ready.
  const shown = useRef<{ layout: Layout; part: Part; subject: string } | undefined>(undefined)
  if (layout === 'failed') return <p class="empty">{say('layoutFailed')}</p>
  if (layout) shown.current = { layout, part: props.part, subject: props.subject }
  return (
    <div
      class="graph"
      role="group"
      style={{ '--vertex': `${shown.current?.layout.boxWidth ?? size.width}px` }}
      aria-label={say('graphOfCalls')}
      aria-describedby="graph-keys"
      aria-busy={!layout}
    >
      {shown.current ? <Drawing {...props} {...shown.current} /> : <p class="empty">{say('loading')}</p>}
      <span hidden id="graph-keys">
        {say('graphKeys')}
      </span>
    </div>
  )
}

function Drawing(props: PictureProps & { layout: Layout }): ComponentChildren {
  const { calls, part, layout, selected, dims, fillsWindow } = props
  const [lastFocused, setLastFocused] = useState('')
  // The vertex under the pointer or with the focus.
  const [pointed, setPointed] = useState('')
  const labels = useMemo(
    () => shortNames(part.vertices.flatMap(({ Name, Group }) => Group?.key ?? Name ?? [])),
    [part],
  )
  const firstDrawn = (...ids: (string | undefined)[]) => ids.find((id) => id && layout.places.has(id)) ?? ''
  const start = firstDrawn(
    selected,
    ...calls.causes.map(({ vertex }) => vertex.ID),
    part.vertices.find(calls.hasProblem)?.ID,
    leftmost(layout),
  )
  const [tabStop, lit] = [firstDrawn(lastFocused, start), firstDrawn(pointed, dims ? selected : '')]
  const litEdges = edgesLitBy(lit, calls, part)
  const near = new Set([...litEdges].flatMap(({ From, To }) => [From, To]))
  const move = (event: TargetedKeyboardEvent<HTMLElement>): void => {
    if (!event.key.startsWith('Arrow') || event.altKey || event.ctrlKey || event.metaKey) return
    event.preventDefault()
    const next = neighbour(tabStop, event.key, layout, part) ?? ''
    event.currentTarget.querySelector<HTMLElement>(`[data-id="${CSS.escape(next)}"]`)?.focus()
  }
  const box = (drawn: Vertex) => {
    const vertex = calls.has(drawn.ID) ? calls.vertex(drawn.ID) : drawn
    return (
      <Box
        key={vertex.ID}
        calls={calls}
        vertex={vertex}
        label={labels.get(nameOf(vertex))}
        layout={layout}
        target={props.targetOf(vertex)}
        isSelected={vertex.ID === selected}
        isNear={near.has(vertex.ID)}
        isTabStop={vertex.ID === tabStop}
        onPoint={setPointed}
        onFocus={setLastFocused}
      />
    )
  }
  return (
    <Viewport
      picture={layout}
      subject={props.subject}
      centre={centreOf(layout, calls, start)}
      selected={layout.places.get(selected ?? '')}
      height={size.isNarrow && layout.ports ? 'unlimited' : fillsWindow ? 'fixed' : 'limited'}
      mustFit={part.mustFit ?? false}
      legend={<Legend part={part} />}
    >
      <Lines calls={calls} part={part} layout={layout} lit={litEdges} onEdge={props.onEdge} />
      <div onKeyDown={move}>{part.vertices.map(box)}</div>
    </Viewport>
  )
}

/** The calls of a vertex, and its paths to the causes. */
function edgesLitBy(id: string, calls: Calls, { edges }: Part): ReadonlySet<Edge> {
  const paths = new Set(calls.waysToCauses(id).flat())
  return new Set(edges.filter((edge) => edge.From === id || edge.To === id || paths.has(edge.For ?? edge)))
}

interface BoxProps {
  readonly calls: Calls
  readonly vertex: Vertex
  readonly label: string | undefined
  readonly layout: Layout
  readonly target: string | (() => void)
  readonly isSelected: boolean
  readonly isNear: boolean
  readonly isTabStop: boolean
  readonly onPoint: (id: string) => void
  readonly onFocus: (id: string) => void
}

function Box(props: BoxProps): ComponentChildren {
  const { calls, vertex, label = nameOf(vertex), layout, target, onPoint } = props
  const place = layout.places.get(vertex.ID) ?? { x: 0, y: 0 }
  const attributes = {
    class: classes('vertex', `${calls.lookOf(vertex)}-vertex`, vertex.Kind, props.isNear && 'near'),
    style: { '--x': `${place.x - layout.boxWidth / 2}px`, '--y': `${place.y - size.height / 2}px` },
    'data-id': vertex.ID,
    'aria-label': descriptionOf(calls, vertex),
    'aria-current': props.isSelected || undefined,
    title: nameOf(vertex),
    tabIndex: props.isTabStop ? 0 : -1,
    onPointerEnter: () => onPoint(vertex.ID),
    onPointerLeave: () => onPoint(''),
    onBlur: () => onPoint(''),
    onFocus() {
      props.onFocus(vertex.ID)
      onPoint(vertex.ID)
    },
  }
  const { passing = 0, warning = 0, critical = 0 } = vertex.Instances ?? {}
  const content = (
    <>
      <VertexMark calls={calls} vertex={vertex} />
      <b>{verbatim(label)}</b>{' '}
      <small>{vertex.Group ? groupText(calls, vertex) : healthText(calls, vertex)}</small>
      {warning + critical > 0 && passing + warning > 0 && (
        <span class="bar">
          {Object.entries({ passing, warning, critical }).map(
            ([look, share]) => share > 0 && <i key={look} class={look} style={{ '--share': share }} />,
          )}
        </span>
      )}
    </>
  )
  return typeof target === 'string' ? (
    <a {...attributes} href={target} draggable={false}>
      {content}
    </a>
  ) : (
    <button {...attributes} onClick={target}>
      {content}
    </button>
  )
}

/** The point between a vertex and its most urgent neighbour, so that a small window shows both. */
function centreOf(layout: Layout, calls: Calls, id: string): Point | undefined {
  const upstreams = calls.outOf(id).filter(({ To }) => layout.places.has(To))
  const place = layout.places.get(id)
  const isCause = !upstreams.some(calls.fails) && calls.into(id).some(calls.fails)
  const way = upstreams.length > 0 && !isCause ? 1 : -1
  return place && { x: place.x + (way * (size.width + size.gap)) / 2, y: place.y }
}

const leftmost = ({ places }: Layout): string | undefined =>
  [...places].toSorted(([, a], [, b]) => a.x - b.x || a.y - b.y)[0]?.[0]

/** Left and right follow a call, or else change the column. Up and down stay in it. */
function neighbour(id: string, key: string, { places }: Layout, part: Part): string | undefined {
  const { x = 0, y = 0 } = places.get(id) ?? {}
  const sign = key === 'ArrowRight' || key === 'ArrowDown' ? 1 : -1
  const isVertical = key === 'ArrowUp' || key === 'ArrowDown'
  const ahead = [...places].filter(([, at]) =>
    isVertical ? at.x === x && sign * (at.y - y) > 0 : sign * (at.x - x) > 0,
  )
  const linked = new Set(part.edges.flatMap(({ From, To }) => (From === id ? To : To === id ? From : [])))
  const distance = ([other, at]: [string, Point]) =>
    (isVertical || linked.has(other) ? 0 : 1e9) + 1e4 * Math.abs(at.x - x) + Math.abs(at.y - y)
  return ahead.toSorted((a, b) => distance(a) - distance(b))[0]?.[0]
}
