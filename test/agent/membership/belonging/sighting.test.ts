import { expect, test } from 'vitest'
import { leading, sightingIn, type Sighting } from '../../../../src/agent/membership/belonging/sighting.ts'
import { serverMember } from '../../../server/fake-pool.ts'

function seen(nowMs: number, tags: Record<string, string> = {}): Sighting | undefined {
  const members = [serverMember('s1', 'dc1', { tags: { cluster: 'aaaaaaaa-1', founded: '1000', ...tags } })]
  const how = { isAnswer: true, isJoin: true, isNamed: true }
  return sightingIn({ from: { host: 'x', port: 8301 }, ...how, mark: '', nowMs, members })
}

test("a cluster's age is unknown without the sender's clock, or the time of its founding", () => {
  const sightings = [seen(1_005_000), seen(0), seen(1_005_000, { founded: '' })]
  expect(sightings.map((each) => each?.ageMs)).toEqual([5_000, Infinity, Infinity])
})

test('a server that yields is no cluster to join', () => {
  expect(seen(1_005_000, { yields: '1' })).toBeUndefined()
})

test("a faster answer from Consul, which tells no time, does not hide the cluster's age", () => {
  expect(leading([seen(0), seen(1_005_000)] as Sighting[])?.ageMs).toBe(5_000)
})
