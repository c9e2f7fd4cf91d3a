import { expect, test } from 'vitest'
import { capacityTag, formatCapacity, serverOf, type Capacity } from '../../../src/agent/membership/tags.ts'
import {
  capacityOf,
  floorFor,
  formatFloor,
  isShort,
  isWorthAnnouncing,
  noFloor,
  parseFloor,
  quotaOf,
  successorOf,
  type Voter,
} from '../../../src/server/quota/capacity.ts'
import { describeRemedy } from '../../../src/server/quota/messages.ts'
import { formatBytes, MiB } from '../../../src/formats/bytes.ts'
import { serverMember } from '../fake-pool.ts'

const GiB = 1_024 * MiB
const aCapacity = (bytes: number, more: Partial<Capacity> = {}): Capacity => {
  return { bytes, source: 'memory', isDiskFull: false, ...more }
}
const aVoter = (name: string, capacity: Capacity | undefined, more: Partial<Voter> = {}): Voter => {
  return { name, isLeader: false, isAlive: true, capacity, ...more }
}
const onDisk = (freeBytes: number, raftBytes: number, settingBytes?: number): Capacity =>
  capacityOf({ settingBytes, memoryBytes: 6 * GiB, disk: { freeBytes, raftBytes, totalBytes: 20 * GiB } })

test.each([
  [152 * MiB, '22.4 MiB'],
  [6 * GiB, '2.36 GiB'],
  [40 * MiB, '4 MiB'],
])('with %d bytes of memory, a server can hold %s', (memoryBytes, expected) => {
  const { bytes, source } = capacityOf({ settingBytes: undefined, memoryBytes, disk: undefined })
  expect([formatBytes(bytes), source]).toEqual([expected, 'memory'])
})

test('a small disk lowers the capacity, and the files of Raft on it do not', () => {
  expect(onDisk(19 * GiB, 0).source).toBe('memory')
  const expected = aCapacity(200 * MiB, { source: 'disk', memoryBytes: onDisk(19 * GiB, 0).bytes })
  expect([onDisk(1_164 * MiB, 0), onDisk(164 * MiB, 1_000 * MiB)]).toEqual([expected, expected])
})

test('the setting overrides memory and disk, and only "no quota" also ignores a full disk', () => {
  expect(onDisk(GiB, 0, 9 * GiB)).toEqual(aCapacity(9 * GiB, { source: 'setting' }))
  expect(onDisk(MiB, 0, 9 * GiB).isDiskFull).toBe(true)
  expect(onDisk(MiB, 0, Infinity)).toEqual(aCapacity(Infinity, { source: 'setting' }))
})

test('small changes of free space are not gossiped', () => {
  const announced = onDisk(GiB, 0)
  expect(isWorthAnnouncing(onDisk(GiB - 20 * MiB, 0), announced)).toBe(false)
  expect(isWorthAnnouncing(onDisk(GiB / 2, 0), announced)).toBe(true)
  expect(isWorthAnnouncing(onDisk(MiB, 0), announced)).toBe(true)
})

test.each([
  aCapacity(5 * GiB),
  aCapacity(Infinity, { source: 'setting' }),
  aCapacity(MiB, { isDiskFull: true }),
  aCapacity(MiB, { source: 'disk', memoryBytes: GiB, isShort: true }),
])('other servers read the capacity %o from the tags', (capacity) => {
  const member = serverMember('a', 'dc1')
  const tags = { ...member.tags, [capacityTag]: formatCapacity(capacity) }
  expect(serverOf({ ...member, tags })?.capacity).toEqual(capacity)
  expect(serverOf(member)?.capacity).toBeUndefined()
})

test.each([
  [[90, 4, 80], [], 80],
  [[90, 4, 80], [1], 80],
  [[90, 4, 80], [0], 4],
  [[90, 4], [], 4],
])(
  'memory for %j MiB, of which %j have failed, gives a quota of %d MiB',
  (sizes, failed: number[], expected) => {
    const voters = sizes.map((size, at) =>
      aVoter(`${size}`, aCapacity(size * MiB), { isAlive: !failed.includes(at) }),
    )
    expect(quotaOf(voters, noFloor)).toMatchObject({
      bytes: expected * MiB,
      server: `${expected}`,
      source: 'memory',
    })
  },
)

test('servers that do not tell their memory are not assumed to have more than the largest that does', () => {
  const unlimited = aVoter('unlimited', aCapacity(Infinity, { source: 'setting' }))
  expect(quotaOf([unlimited, aVoter('old', undefined), aVoter('a', aCapacity(GiB))], noFloor).bytes).toBe(GiB)
})

test('the setting of a voter counts while it is down, and the remedy names force-leave', () => {
  const small = aVoter('small', aCapacity(MiB, { source: 'setting' }), { isAlive: false })
  const quota = quotaOf([small, aVoter('a', aCapacity(GiB)), aVoter('b', aCapacity(GiB))], noFloor)
  expect([quota.bytes, describeRemedy(quota)]).toEqual([MiB, expect.stringContaining('force-leave small')])
})

test('a full disk stops growth only if its server is needed for a majority', () => {
  const [roomy, full] = [aCapacity(GiB), aCapacity(GiB, { isDiskFull: true })]
  const fullServer = (...voters: Voter[]): unknown => quotaOf(voters, noFloor).fullServer
  expect(fullServer(aVoter('a', roomy), aVoter('b', roomy), aVoter('c', full))).toBeUndefined()
  expect(
    fullServer(aVoter('a', roomy), aVoter('b', roomy), aVoter('c', full, { isLeader: true })),
  ).toBeUndefined()
  expect(fullServer(aVoter('a', full))).toBe('a')
  expect(fullServer(aVoter('a', roomy), aVoter('b', roomy, { isAlive: false }), aVoter('c', full))).toBe('c')
})

test('the floor of an upgrade holds on the same servers, shrinks on smaller ones, and yields to a setting', () => {
  const floor = parseFloor(formatFloor(floorFor(200 * MiB, [aVoter('a', aCapacity(100 * MiB))])))
  const quota = (capacity: Capacity): unknown => {
    const { bytes, source } = quotaOf([aVoter('a', capacity)], floor)
    return [bytes / MiB, source]
  }
  expect(quota(aCapacity(100 * MiB))).toEqual([250, 'upgrade'])
  expect(quota(aCapacity(50 * MiB))).toEqual([125, 'upgrade'])
  expect(quota(aCapacity(400 * MiB))).toEqual([400, 'memory'])
  expect(quota(aCapacity(60 * MiB, { source: 'setting' }))).toEqual([60, 'setting'])
})

test('a cluster that fitted at its upgrade gets no floor on smaller servers', () => {
  const floor = floorFor(40 * MiB, [aVoter('a', aCapacity(100 * MiB))])
  expect(quotaOf([aVoter('a', aCapacity(20 * MiB))], floor).bytes).toBe(20 * MiB)
})

const withDisk = (megabytes: number, more: Partial<Capacity> = {}): Capacity =>
  aCapacity(megabytes * MiB, { source: 'disk', memoryBytes: GiB, ...more })

test.each([
  [[90, 4, 80], [], 80],
  [[90, 4, 5], [], 5],
  [[90, 4, 80], [1], 80],
  [[90, 4, 80], [0], 4],
  [[90, 4, 80, 5, 70], [], 70],
  [[90, 4, 80, 70], [], 70],
  [[4], [], 4],
])(
  'disks for %j MiB, of which %j have failed, give a quota of %d MiB',
  (disks, failed: number[], expected) => {
    const voters = disks.map((size, at) =>
      aVoter(`${size}`, withDisk(size), { isAlive: !failed.includes(at) }),
    )
    expect(quotaOf(voters, noFloor)).toMatchObject({
      bytes: expected * MiB,
      server: `${expected}`,
      source: 'disk',
    })
  },
)

test('a majority must hold the state both in memory and on disk', () => {
  const voters = [aVoter('a', aCapacity(50 * MiB)), aVoter('b', withDisk(40)), aVoter('c', aCapacity(GiB))]
  expect(quotaOf(voters, noFloor)).toMatchObject({ bytes: 50 * MiB, server: 'a', source: 'memory' })
})

test.each([
  ['holds next to nothing', withDisk(4), 0, true],
  ['is nearly used up', withDisk(50), 41, true],
  ['is smaller, but has room', withDisk(50), 39, false],
  ['was short, and has little more room', withDisk(50, { isShort: true }), 39, true],
  ['is about as large as the others', withDisk(95), 100, false],
  ['has little memory, and an empty state', aCapacity(4 * MiB), 0, false],
  ['has little memory, which is nearly used up', aCapacity(50 * MiB), 41, true],
  ['has about as much memory as the others', aCapacity(95 * MiB), 100, false],
])('under a quota of 100 MiB, is a server short that %s?', (_, capacity, usedMiB, expected) => {
  const quota = quotaOf([aVoter('a', withDisk(100))], noFloor)
  expect(isShort(capacity, { quota, floor: noFloor, usedBytes: usedMiB * MiB })).toBe(expected)
})

test('a leader that lacks space hands over to the roomiest server, and to none that would hand back', () => {
  const [short, full] = [withDisk(4, { isShort: true }), aCapacity(GiB, { isDiskFull: true })]
  const successor = (own: Capacity, ...others: Capacity[]): unknown =>
    successorOf(
      own,
      others.map((capacity) => ({ capacity })),
    )?.capacity
  expect(successor(short, withDisk(50), withDisk(90))).toEqual(withDisk(90))
  expect(successor(full, full, aCapacity(GiB))).toEqual(aCapacity(GiB))
  expect(successor(withDisk(50), withDisk(40))).toEqual(withDisk(40))
  expect(successor(full, full, withDisk(4))).toBeUndefined()
})
