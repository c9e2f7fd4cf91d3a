import { describe, expect, test } from 'vitest'
import { restartGraceMs } from '../../../src/gossip/index.ts'
import { encodeSwim } from '../../../src/gossip/wire/swim-messages.ts'
import { Network, type Host } from '../support/network.ts'

/** A pool in which one member has announced its restart, and stopped. */
function poolWithRestart(count: number) {
  const network = new Network(count)
  const hosts = network.grow(count)
  network.run(40_000)
  const away = hosts[1] as Host
  let isAnnounced = false
  away.core.serf.announceRestart(() => (isAnnounced = true))
  expect(network.run(5_000, () => isAnnounced)).toBeLessThanOrEqual(1_300)
  away.state = 'dead'
  return { network, away, other: hosts[0] as Host }
}

describe.each([3, 30])('in a pool of %i', (count) => {
  test('a member that announced its restart stays alive for the grace period, and fails if it never returns', () => {
    const { network, away } = poolWithRestart(count)
    network.run(restartGraceMs - 100)
    expect(network.opinions(away.name)).toEqual(['alive'])
    expect(network.run(30_000, () => network.opinions(away.name).join() === 'failed')).toBeLessThan(20_000)
  })

  test('a member that does not know the announcement cannot declare it dead', () => {
    const { network, away, other } = poolWithRestart(count)
    const { incarnation } = away.core.serf.swim.self
    const dead = encodeSwim('dead', { incarnation, node: away.name, from: 'consul' })
    other.core.packet({ host: '10.9.9.9', port: 8301 }, dead)
    network.run(restartGraceMs - 100)
    expect(network.opinions(away.name)).toEqual(['alive'])
  })
})

describe('a member that is probed by unknown members', () => {
  /** Returns when it requested a state, out of one ping per second. */
  function requestsAtMs(node: string, sourceNode: string): number[] {
    const network = new Network(1)
    const { core } = network.add('new')
    const from = { host: '10.9.9.9', port: 8301 }
    const ping = encodeSwim('ping', {
      seqNo: 1,
      node,
      sourceNode,
      sourceAddr: Buffer.alloc(0),
      sourcePort: 0,
    })
    const times: number[] = []
    for (; network.nowMs < 60_000; network.run(1_000)) {
      core.packet(from, ping)
      if (core.takeEffects().exchanges.some(({ to }) => to.host === from.host)) times.push(network.nowMs)
    }
    return times
  }

  test('requests their state, but only three times after its start', () => {
    expect(requestsAtMs('new', 'stranger')).toEqual([0, 10_000, 20_000])
  })

  test.each([
    ['other', 'stranger'],
    ['', 'stranger'],
    ['new', ''],
    ['new', 'new'],
  ])('does not for a ping to %j from %j', (node, sourceNode) => {
    expect(requestsAtMs(node, sourceNode)).toEqual([])
  })
})
