/** Estimated round-trip times between nodes, from their network coordinates. */
import { inDatacenter, nodeLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, verbatim } from '../parts/language.js'
import { ask } from '../parts/session.ts'

/** @import { Coordinate } from '../answers.d.ts' */

/** The nearest and the farthest nodes matter most. */
const shownMax = 5

/** @param {Coordinate} a @param {Coordinate} b */
export function roundTripMs({ Coord: a }, { Coord: b }) {
  const squares = a.Vec.map((value, place) => (value - (b.Vec[place] ?? 0)) ** 2)
  const seconds = Math.sqrt(squares.reduce((sum, square) => sum + square, 0)) + a.Height + b.Height
  const adjusted = seconds + a.Adjustment + b.Adjustment
  return 1_000 * (adjusted > 0 ? adjusted : seconds)
}

export class RoundTrips {
  #name
  #redraw
  /** @type {readonly Coordinate[] | undefined} */
  #coordinates

  /** @param {string} name of the node @param {() => void} redraw */
  constructor(name, redraw) {
    this.#name = name
    this.#redraw = redraw
  }

  draw() {
    return h(
      'details.card',
      { ontoggle: (event) => event.target.open && void this.#load() },
      h('summary', h('b', say('roundTrips'))),
      this.#coordinates && this.#rows(this.#coordinates),
    )
  }

  async #load() {
    const response = await ask(inDatacenter('/v1/coordinate/nodes?stale'))
    this.#coordinates = response.ok ? await response.json() : []
    this.#redraw()
  }

  /** @param {readonly Coordinate[]} coordinates */
  #rows(coordinates) {
    const own = coordinates.find(({ Node }) => Node === this.#name)
    const others = coordinates.filter(({ Node }) => Node !== this.#name)
    if (!own || others.length === 0) return h('p.empty', say('noRoundTrips'))
    const trips = others
      .map((other) => ({ name: other.Node, ms: roundTripMs(own, other) }))
      .toSorted((a, b) => a.ms - b.ms)
    const far = trips.slice(shownMax).slice(-shownMax)
    return h(
      'dl.labels',
      [...trips.slice(0, shownMax), ...far].map(({ name, ms }) =>
        h(
          'div',
          { key: name },
          h('dt', h('a', { href: nodeLink(name) }, verbatim(name))),
          h('dd', `${ms.toFixed(1)} ms`),
        ),
      ),
    )
  }
}
