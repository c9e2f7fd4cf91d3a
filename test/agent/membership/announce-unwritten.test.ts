import { expect, onTestFinished, test } from 'vitest'
import { announceUnwritten } from '../../../src/agent/membership/announce-unwritten.ts'
import {
  decodeUnwritten,
  encodeUnwritten,
  unwrittenTag,
} from '../../../src/agent/membership/unwritten-tag.ts'
import { refuseLongTags } from '../../../src/gossip/core/admission.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const failed = (count: number) =>
  new Map(Array.from({ length: count }, (_, at) => [`web-${at}`, 'failed' as const]))

function anAgent(atStart = failed(0)) {
  const clock = new ManualClock()
  const world = { out: atStart, changes: 0, tags: { other: 'x'.repeat(200) } as PoolMember['tags'] }
  const pool = {
    self: () => ({ status: 'alive', tags: world.tags }) as PoolMember,
    setTags(tags: PoolMember['tags']) {
      refuseLongTags(tags)
      world.tags = tags
      world.changes++
    },
  }
  onTestFinished(announceUnwritten({ pool, clock, outInstances: () => new Map([['default', world.out]]) }))
  const after = (seconds: number): string[] => {
    for (let passed = 0; passed < seconds; passed++) clock.advance(1_000)
    const has = decodeUnwritten(world.tags[unwrittenTag], 'default')
    return ['web-0', 'web-1', 'healthy'].filter((id) => has('failed', id))
  }
  return { world, after }
}

test('only what stays unwritten is announced, and only while it does', () => {
  const { world, after } = anAgent()
  for (const [count, seconds, announced] of [
    [2, 2, []],
    [1, 1, ['web-0']],
    [1, 60, ['web-0']],
    [0, 1, []],
  ] as const) {
    world.out = failed(count)
    expect(after(seconds)).toEqual(announced)
  }
  expect(world.changes).toBe(2)
})

test('a new process announces its failures at once', () => {
  expect(anAgent(failed(1)).after(0)).toEqual(['web-0'])
})

test('a set that does not fit fails all instances, but only if it lasts', () => {
  const { after } = anAgent(failed(60))
  expect(after(1)).toEqual([])
  expect(after(1)).toEqual(['web-0', 'web-1', 'healthy'])
})

test.each([
  [100, { dev: false, prod: false }],
  [20, { dev: true, prod: false }],
  [10, { dev: true, prod: true }],
  [5, { dev: true, prod: true }],
])('with room for %i characters, healthy instances fail in %j', (lengthMax, expected) => {
  const tag = encodeUnwritten(new Map(Object.entries({ prod: failed(2), dev: failed(10) })), lengthMax)
  expect(tag?.length).toBeLessThanOrEqual(lengthMax)
  for (const [namespace, failsAll] of Object.entries(expected)) {
    const has = decodeUnwritten(tag, namespace)
    expect([has('failed', 'web-1'), has('failed', 'healthy')]).toEqual([true, failsAll])
  }
})
