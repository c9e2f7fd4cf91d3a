import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { KnownMembers, readKnownMembers, readPastMembers } from '../../../src/gossip/driver/known-members.ts'
import type { MemberEvent } from '../../../src/gossip/ports.ts'
import { eventually } from '../../support/eventually.ts'

let folder: string
let file: string

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'known-members-'))
  file = join(folder, 'snapshot')
})
afterEach(() => rm(folder, { recursive: true }))

const open = (rejoinAfterLeave = false): Promise<KnownMembers> =>
  KnownMembers.open(file, { log: silentLogger, rejoinAfterLeave })

function event(kind: MemberEvent['kind'], name: string, host = '10.0.0.1'): MemberEvent {
  const versions = [1, 5, 2, 2, 5, 4] as const
  return { kind, member: { name, host, port: 8301, tags: {}, status: 'alive', versions } }
}

test('the file of a real Consul agent is read: members and clocks, but no comments', async () => {
  const lines = [
    'alive: c1 127.0.0.11:28301',
    'alive: a b [::1]:28301',
    'clock: 1',
    'event-clock: 12',
    'event-clock: 34',
    '# x',
    'alive: cut 127.0',
  ]
  await writeFile(
    file,
    [...lines, 'alive: gone 127.0.0.12:1', 'not-alive: gone', 'event-clock: 3'].join('\n'),
  )
  const known = await open()
  expect(known.list()).toEqual([
    ['c1', '127.0.0.11:28301'],
    ['a b', '[::1]:28301'],
  ])
  expect(known.clocks).toEqual({ member: 1, event: 34, query: 0 })
})

test('a member that moved before its failure was detected is remembered at its new address', async () => {
  const known = await open()
  known.record(event('join', 'one'))
  known.record(event('update', 'one', '10.0.0.2'))
  await known.close()
  expect((await open()).list()).toEqual([['one', '10.0.0.2:8301']])
})

test('after a leave no members are remembered, unless the agent should rejoin', async () => {
  const known = await open()
  known.record(event('join', 'one'))
  known.recordLeave()
  known.record(event('join', 'late'))
  await known.close()
  expect((await open()).list()).toEqual([])
  expect((await open(true)).list()).toEqual([['one', '10.0.0.1:8301']])
})

test('a leave is remembered even if the file is compacted at the same time', async () => {
  await writeFile(file, `alive: one 10.0.0.1:8301\n${'# old\n'.repeat(30_000)}`)
  const known = await open()
  expect(known.list()).toHaveLength(1)
  known.recordLeave()
  await known.close()
  expect((await readFile(file)).length).toBeLessThan(1_000)
  expect((await open()).list()).toEqual([])
})

test('a line truncated by a crash does not affect the next one', async () => {
  await writeFile(file, 'alive: one 10.0.0.1:8301\nalive: tw')
  const known = await open()
  known.record(event('join', 'three'))
  await known.close()
  expect((await open()).list().map(([name]) => name)).toEqual(['one', 'three'])
})

test('the clocks survive a restart, and are reset by a leave', async () => {
  const known = await open()
  known.recordClocks({ member: 3, event: 7, query: 2 })
  known.recordClocks({ member: 3, event: 9, query: 2 })
  await known.close()
  const again = await open()
  expect(again.clocks).toEqual({ member: 3, event: 9, query: 2 })
  again.recordLeave()
  again.recordClocks({ member: 4, event: 10, query: 2 })
  await again.close()
  expect((await open()).clocks).toEqual({ member: 0, event: 0, query: 0 })
})

test('the file is compacted as it grows', async () => {
  const known = await open()
  known.record(event('join', 'lasting'))
  known.record(event('join', 'brief'))
  known.record(event('failed', 'brief'))
  known.recordClocks({ member: 3, event: 7, query: 2 })
  for (let round = 0; round < 400; round++) {
    for (let at = 0; at < 20; at++) known.record(event(round % 2 ? 'failed' : 'join', `member-${at}`))
    await known.close()
  }
  expect((await readFile(file)).length).toBeLessThan(200_000)
  const again = await open()
  expect(again.list()).toEqual([['lasting', '10.0.0.1:8301']])
  expect(await readPastMembers(file)).toContainEqual(['brief', '10.0.0.1:8301'])
  expect(again.clocks).toEqual({ member: 3, event: 7, query: 2 })
})

test('compaction keeps the members that are gone, but a start does not contact them', async () => {
  await writeFile(file, `alive: gone 10.0.0.9:8301\nnot-alive: gone\n${'# old\n'.repeat(30_000)}`)
  const known = await open()
  known.record(event('join', 'one'))
  await known.close()
  expect((await readFile(file)).length).toBeLessThan(1_000)
  expect((await readPastMembers(file)).map(([name]) => name)).toEqual(['gone', 'one'])
  expect((await open()).list()).toEqual([['one', '10.0.0.1:8301']])
})

test('without a writable folder the pool still works, but remembers nothing', async () => {
  const known = await open()
  await rm(folder, { recursive: true })
  known.record(event('join', 'one'))
  await known.close()
  expect(known.list()).toHaveLength(1)
  await writeFile(folder, '')
  await expect(
    KnownMembers.open(join(folder, 'x', 'y'), { log: silentLogger, rejoinAfterLeave: false }),
  ).rejects.toThrow()
})

test('in a large pool, joins are written together, and at the latest when the agent stops', async () => {
  const known = await open()
  const saved = async () => (await readKnownMembers(file, false)).size
  const join = (at: number) => known.record(event('join', `host-${at}`))
  for (let at = 0; at < 32; at++) join(at)
  await known.close()
  join(32)
  join(33)
  expect(await saved()).toBe(32)
  await eventually('both are saved', async () => (await saved()) === 34)
  join(34)
  await known.close()
  expect(await saved()).toBe(35)
})
