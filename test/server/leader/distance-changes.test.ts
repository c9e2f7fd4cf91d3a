import { expect, test } from 'vitest'
import { haveDistancesChanged } from '../../../src/server/leader/distance-changes.ts'
import type { Coordinate } from '../../../src/domain/coordinate.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { Coordinates } from '../../../src/gossip/core/coordinates.ts'

/** Nodes in three zones that measure each other once a second, with delays that vary by half. */
class Network {
  readonly #random = seededRandom(1)
  readonly #nodes = Array.from({ length: 15 }, () => new Coordinates(this.#random))
  readonly zones = this.#nodes.map((_, node) => node % 3)

  measure(seconds: number): readonly Coordinate[] {
    const { zones } = this
    for (let second = 0; second < seconds; second++) {
      for (const [from, node] of this.#nodes.entries()) {
        const to = this.#random.below(zones.length)
        const usual = zones[from] === zones[to] ? 0.000_3 : 0.001
        const measured = usual * (1 + 0.5 * this.#random.next())
        if (to !== from) node.learn(`n${to}`, (this.#nodes[to] as Coordinates).ownPayload, measured)
      }
    }
    return this.#nodes.map(({ own }) => own)
  }
}

const compare = (known: readonly Coordinate[], now: readonly Coordinate[]): boolean =>
  haveDistancesChanged(known.map((place, node) => ({ known: place, now: now[node] as Coordinate })))

test('distances do not change while nodes only measure them again, although all coordinates drift', () => {
  const network = new Network()
  const known = network.measure(300)
  let now = known
  for (let minute = 0; minute < 10; minute++) {
    now = network.measure(60)
    expect(compare(known, now)).toBe(false)
  }
  const driftMs = known.map(({ vec }, node) =>
    Math.hypot(...vec.map((from, at) => 1_000 * (from - (now[node]?.vec[at] as number)))),
  )
  expect(Math.max(...driftMs)).toBeGreaterThan(0.2)
})

test('distances change when one host moves to another zone', () => {
  const network = new Network()
  const known = network.measure(300)
  network.zones[7] = 2
  expect(compare(known, network.measure(300))).toBe(true)
})

test('distances change while new nodes still find their place', () => {
  const network = new Network()
  expect(compare(network.measure(5), network.measure(60))).toBe(true)
})

test('a node alone has no distances', () => {
  const [known, now] = [new Network().measure(1), new Network().measure(100)].map(
    ([first]) => first as Coordinate,
  )
  expect(haveDistancesChanged([])).toBe(false)
  expect(haveDistancesChanged([{ known: known as Coordinate, now: now as Coordinate }])).toBe(false)
})
