/** The lines of a picture, and what they mean. */
import type { ComponentChildren } from 'preact'
import { classes } from '../parts/classes.ts'
import { say } from '../parts/language.tsx'
import type { Calls } from './calls.ts'
import { certaintyOf, type Edge } from './calls.ts'
import type { Layout } from './geometry.ts'
import { lineOf } from './layout.ts'
import type { Part } from './selection.ts'

/** Later lines are drawn on top. */
const order = ['passing', 'warning', 'critical']
/** More lines are drawn thinner. */
const boldLinesMax = 60

interface LinesProps {
  readonly calls: Calls
  readonly part: Part
  readonly layout: Layout
  /** The others fade. */
  readonly lit: ReadonlySet<Edge>
  readonly onEdge: (edge: Edge) => void
}

export function Lines({ calls, part, layout, lit, onEdge }: LinesProps): ComponentChildren {
  const drawn = part.edges.filter(
    (edge) => !part.isGrouped || calls.lookOfEdge(edge) === 'critical' || lit.has(edge),
  )
  const called = new Set(drawn.map(({ To }) => To))
  const tracks = [...layout.places.keys()].filter((id) => called.has(id))
  const lines = drawn
    .flatMap((edge) => {
      const look = calls.lookOfEdge(edge)
      const line = lineOf(layout, edge, 1 - tracks.indexOf(edge.To) / tracks.length)
      return line ? { ...line, edge, look, key: `${edge.From}\n${edge.To}` } : []
    })
    .toSorted((a, b) => order.indexOf(a.look) - order.indexOf(b.look))
  const withBadge = lines.filter(
    ({ edge }) => edge.Verdict === 'deny' || (edge.Verdict === 'by-request' && !edge.For),
  )
  return (
    <>
      <svg
        aria-hidden="true"
        width={layout.width}
        height={layout.height}
        class={classes(lit.size > 0 && 'has-lit', (lines.length > boldLinesMax || layout.ports) && 'dense')}
      >
        {lines.map(({ key, edge, look, path, head }) => (
          <g
            key={key}
            class={classes('edge', certaintyOf(edge), `${look}-call`, lit.has(edge) && 'lit')}
            onClick={() => onEdge(edge.For ?? edge)}
          >
            <path class="reach" d={path} />
            <path class="stroke" d={path} />
            <path class="head" d={head} />
          </g>
        ))}
      </svg>
      {withBadge.map(({ key, edge, middle }) => (
        <span
          key={key}
          class="badge"
          aria-hidden="true"
          title={say(edge.Verdict === 'deny' ? 'denied' : 'byRequest')}
          style={{ '--x': `${middle.x}px`, '--y': `${middle.y}px` }}
          onClick={() => onEdge(edge.For ?? edge)}
        >
          <i class={`sign ${edge.Verdict}`} />
        </span>
      ))}
    </>
  )
}

const samples = [
  ['sample known', 'callKnown'],
  ['sample inferred', 'callInferred'],
  ['sample allowed', 'callAllowed'],
  ['sample failing', 'callFails'],
  ['sign deny', 'denied'],
  ['sign by-request', 'byRequest'],
] as const

export function Legend({ part: { isGrouped, omitsOuterCalls } }: { part: Part }): ComponentChildren {
  return (
    <ul class="legend">
      {(isGrouped || omitsOuterCalls) && (
        <li class="omitted">{say(isGrouped ? 'onlyFailingDrawn' : 'outerCallsOmitted')}</li>
      )}
      {samples.map(([look, text]) => (
        <li key={text}>
          <i class={look} />
          {say(text)}
        </li>
      ))}
    </ul>
  )
}
