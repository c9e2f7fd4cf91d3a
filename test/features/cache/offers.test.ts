/** What a cache offers as its longest interval, and how a server counts the offers of its hosts. */
import { expect, test } from 'vitest'
import { Offer } from '../../../src/features/cache/client/offer.ts'
import { Hosts } from '../../../src/features/cache/server/hosts.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const periodMs = 600_000

function newOffer() {
  const clock = new ManualClock()
  return { clock, offer: new Offer(clock, () => Infinity) }
}

test('a strict reader still counts in the next ten-minute period', () => {
  const { clock, offer } = newOffer()
  clock.advance(periodMs - 1)
  offer.noteLimit(2_000)
  const offersMs = [1, periodMs - 1, 1].map((ms) => (clock.advance(ms), offer.ms))
  expect(offersMs).toEqual([1_500, 1_500, 2_800])
})

test('a strict reader is forgotten after two periods, also if nobody has asked in between', () => {
  const { clock, offer } = newOffer()
  offer.noteLimit(2_000)
  clock.advance(2 * periodMs)
  expect(offer.ms).toBe(2_800)
})

test('a more lenient reader does not replace a strict one, in the same period or the next', () => {
  const { clock, offer } = newOffer()
  offer.noteLimit(2_000)
  const offersMs = [0, periodMs, periodMs].map((ms) => (clock.advance(ms), offer.noteLimit(3_000), offer.ms))
  expect(offersMs).toEqual([1_500, 1_500, 2_500])
})

test('a limit of 0 never counts', () => {
  const { offer } = newOffer()
  offer.noteLimit(0)
  expect(offer.ms).toBe(2_800)
})

/** Each host has a stream for each of the offers. */
function serverWith(count: number, offersMs: readonly number[]) {
  const clock = new ManualClock()
  const hosts = new Hosts(clock)
  const connections = Array.from({ length: count }, () => ({}))
  const streams = connections.map((each) => offersMs.map((offerMs) => hosts.add({ offerMs }, each)))
  return { clock, hosts, streams }
}

test.each([
  [[2_800, 2_800, 2_800], 1_300],
  // These hosts cannot be confirmed less often, so no interval keeps the rate.
  [[2_800, 1_000, 2_800], 2_800],
])("a host's offer is the smallest of its streams: %j", (offersMs, wantedMs) => {
  expect(serverWith(2_400, offersMs).hosts.wantedMs).toBe(wantedMs)
})

test('at most 16 streams of a host are neighbours', () => {
  const { streams } = serverWith(1, Array<number>(18).fill(2_800))
  const counts = streams.flat().map(({ neighbours }) => [...neighbours].length)
  expect(counts).toEqual([...Array<number>(16).fill(16), 0, 0])
})

test('a host counts until its last stream has ended, and hosts are counted once a second', () => {
  const { clock, hosts, streams } = serverWith(2_001, [2_800, 2_800])
  const [first, last] = streams[0]!
  first!.remove()
  expect(hosts.wantedMs).toBe(1_300)
  last!.remove()
  expect([999, 1].map((ms) => (clock.advance(ms), hosts.wantedMs))).toEqual([1_300, 1_000])
})
