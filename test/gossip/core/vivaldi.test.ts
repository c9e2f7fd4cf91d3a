/** The numbers come from serf's own tests. */
import { describe, expect, test } from 'vitest'
import { rawDistance, roundTripMs, type Coordinate } from '../../../src/domain/coordinate.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { Coordinates } from '../../../src/gossip/core/coordinates.ts'
import { origin, push } from '../../../src/gossip/core/vivaldi.ts'
import { encodeCoordinate } from '../../../src/gossip/wire/coordinate-message.ts'

const at = (...vec: number[]): Coordinate => ({
  ...origin,
  vec: [...vec, ...Array<number>(8 - vec.length).fill(0)],
  height: 0,
})
const random = seededRandom(1)

describe('the distance', () => {
  const [a, b] = [at(-0.5, 1.3, 2.4), at(1.2, -2.3, 3.4)]

  test('is that of the points, and the same in both directions', () => {
    expect(roundTripMs(a, b)).toBeCloseTo(4_104.875150354758, 8)
    expect(roundTripMs(b, a)).toBe(roundTripMs(a, b))
    expect(roundTripMs(a, a)).toBe(0)
  })

  test('grows with heights and adjustments, but adjustments never make it negative', () => {
    const change = (member: Coordinate, change: Partial<Coordinate>): Coordinate => ({ ...member, ...change })
    expect(roundTripMs(change(a, { height: 0.7 }), change(b, { height: 0.1 }))).toBeCloseTo(
      4_904.875150354758,
      8,
    )
    expect(roundTripMs(change(a, { adjustment: 0.1 }), change(b, { adjustment: 0.2 }))).toBeCloseTo(
      4_404.875150354758,
    )
    expect(roundTripMs(change(a, { adjustment: -1e6 }), b)).toBeCloseTo(4_104.875150354758, 8)
  })

  test('is undefined between different numbers of dimensions', () => {
    expect(roundTripMs(a, { ...b, vec: [1, 2, 3] })).toBeUndefined()
  })
})

test('a force moves a coordinate away from the other one, and increases its height', () => {
  const above = at(0, 0, 2.9)
  const pushed = push(at(0), { force: 5.3, from: above, random })
  expect(pushed.vec.slice(0, 3)).toEqual([0, 0, -5.3].map((value) => expect.closeTo(value)))
  const aside = push(pushed, { force: 2, from: at(3.4, 0, -5.3), random })
  expect(aside.vec.slice(0, 3)).toEqual([-2, 0, -5.3].map((value) => expect.closeTo(value)))
  expect(rawDistance(at(0), push(at(0), { force: 1, from: at(0), random }))).toBeCloseTo(1)
  const low = push({ ...at(0), height: 1e-5 }, { force: 5.3, from: above, random })
  expect(low.height).toBeCloseTo(1e-5 + (5.3 * 1e-5) / 2.9, 12)
  expect(push({ ...at(0), height: 1e-5 }, { force: -5.3, from: above, random }).height).toBe(1e-5)
})

interface Errors {
  readonly mean: number
  readonly worst: number
}

/**
 * Each member measures another one a thousand times, then the estimates are compared with the real distances. Sometimes a
 * pool settles in a worse arrangement, so the result depends on the seed, as in serf's own tests.
 */
function settle(count: number, seconds: (from: number, to: number) => number): Errors {
  const chance = seededRandom(2)
  const members = Array.from({ length: count }, () => new Coordinates(chance))
  for (let cycle = 0; cycle < 1_000; cycle++) {
    for (const [from, member] of members.entries()) {
      const to = chance.below(count)
      if (to !== from) member.learn(`n${to}`, (members[to] as Coordinates).ownPayload, seconds(from, to))
    }
  }
  const errors = members.flatMap((member, from) =>
    members.slice(from + 1).map((other, step) => {
      const truth = seconds(from, from + 1 + step)
      return Math.abs((roundTripMs(member.own, other.own) as number) / 1_000 - truth) / truth
    }),
  )
  return { mean: errors.reduce((sum, error) => sum + error, 0) / errors.length, worst: Math.max(...errors) }
}

describe('members that measure each other learn their positions', () => {
  test('on a line', () => {
    const { mean, worst } = settle(10, (from, to) => 0.01 * Math.abs(from - to))
    expect(mean).toBeLessThan(0.0031)
    expect(worst).toBeLessThan(0.013)
  })

  test('on a grid', () => {
    const { mean, worst } = settle(
      25,
      (from, to) => 0.01 * Math.hypot((from % 5) - (to % 5), Math.floor(from / 5) - Math.floor(to / 5)),
    )
    expect(mean).toBeLessThan(0.0016)
    expect(worst).toBeLessThan(0.023)
  })

  test('in two datacenters', () => {
    const { mean, worst } = settle(25, (from, to) => (from <= 12 === to <= 12 ? 0.001 : 0.011))
    expect(mean).toBeLessThan(0.00006)
    expect(worst).toBeLessThan(0.00048)
  })
})

describe('a member ignores', () => {
  const far = encodeCoordinate(at(1, 1))
  test.each([
    ['another version', Buffer.concat([Buffer.of(2), far.subarray(1)]), 0.1],
    ['nothing', Buffer.alloc(0), 0.1],
    ['a different number of dimensions', encodeCoordinate({ ...origin, vec: [1, 2, 3] }), 0.1],
    ['invalid numbers', encodeCoordinate({ ...origin, height: Number.NaN }), 0.1],
    ['infinity', encodeCoordinate({ ...origin, vec: origin.vec.map(() => Infinity) }), 0.1],
    ['a round trip of half a minute', far, 30],
  ])('%s', (_what, payload, seconds) => {
    const coordinates = new Coordinates(random)
    coordinates.learn('other', payload, seconds)
    expect(coordinates.own).toEqual(origin)
    expect(coordinates.of('other')).toBeUndefined()
  })
})

test('extreme numbers reset the coordinate', () => {
  const coordinates = new Coordinates(random)
  coordinates.learn('liar', encodeCoordinate({ ...origin, vec: origin.vec.map(() => 1e300) }), 0.1)
  expect(coordinates.own).toEqual(origin)
  coordinates.learn('honest', encodeCoordinate(at(0.1)), 0.1)
  expect(coordinates.own).not.toEqual(origin)
  expect(coordinates.own.vec.every(Number.isFinite)).toBe(true)
})

test('a single slow answer is filtered by the median of three', () => {
  const [calm, shaken] = [new Coordinates(seededRandom(2)), new Coordinates(seededRandom(2))]
  const payload = encodeCoordinate(at(0.05))
  for (const seconds of [0.05, 0.05])
    for (const coordinates of [calm, shaken]) coordinates.learn('other', payload, seconds)
  calm.learn('other', payload, 0.05)
  shaken.learn('other', payload, 9)
  expect(shaken.own).toEqual(calm.own)
})
