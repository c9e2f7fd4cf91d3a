/** Estimated round-trip times between nodes, from their network coordinates. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Coordinate } from '../../sdk/src/gen/api.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { link } from '../history/names.tsx'
import { nodeLink } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'

/** The nearest and the farthest nodes matter most. */
const shownMax = 5

function roundTripMs(a: Coordinate, b: Coordinate): number {
  const squares = a.Vec.map((value, place) => (value - (b.Vec[place] ?? 0)) ** 2)
  const seconds = Math.sqrt(squares.reduce((sum, square) => sum + square, 0)) + a.Height + b.Height
  const adjusted = seconds + a.Adjustment + b.Adjustment
  return 1_000 * (adjusted > 0 ? adjusted : seconds)
}

export function RoundTrips({ node }: { node: string }): ComponentChildren {
  const [isOpen, setOpen] = useState(false)
  return (
    <details class="card" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <b>{say('roundTrips')}</b>
      </summary>
      {isOpen && <Times node={node} />}
    </details>
  )
}

function Times({ node }: { node: string }): ComponentChildren {
  const { value: all = [], status } = useOptional(request('GET /v1/coordinate/nodes'), 60_000)
  if (status === 'pending') return null
  const own = all.find(({ Node }) => Node === node)
  const others = all.filter(({ Node }) => Node !== node)
  if (!own || others.length === 0) return <p class="empty">{say('noRoundTrips')}</p>
  const trips = others
    .map((other) => ({ name: other.Node, ms: roundTripMs(own.Coord, other.Coord) }))
    .toSorted((a, b) => a.ms - b.ms)
  const far = trips.slice(shownMax).slice(-shownMax)
  return (
    <dl class="labels">
      {[...trips.slice(0, shownMax), ...far].map(({ name, ms }) => (
        <div key={name}>
          <dt>{link(nodeLink(name), name)}</dt>
          <dd>{ms.toFixed(1)} ms</dd>
        </div>
      ))}
    </dl>
  )
}
