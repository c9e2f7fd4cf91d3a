import { expect, onTestFinished, test } from 'vitest'
import { MiB } from '../../src/formats/bytes.ts'
import { memory } from '../../src/system/memory.ts'
import { coreSettings } from '../../src/raft/index.ts'
import { entryOf, stateMachine } from '../../src/server/machine.ts'
import type { Command } from '../../src/state/index.ts'
import { newStore } from '../support/new-store.ts'

test('entries and snapshots count as growth, so that a follower without requests also collects garbage early', () => {
  let growths = 0
  memory.onGrowth = () => growths++
  onTestFinished(() => void (memory.onGrowth = undefined))
  const state = newStore()
  const machine = stateMachine(state)
  const put: Command = { type: 'kv-set', key: 'a', value: Buffer.alloc(400_000), flags: 0, cas: undefined }
  machine.apply(1, entryOf(put, state))
  expect(growths).toBe(1)
  const restore = machine.restore('snapshot')
  for (const chunk of machine.snapshot()) restore.add(chunk)
  expect(growths).toBeGreaterThan(1)
})

test.each([
  { hostBytes: 256 * MiB, memoryBytesMax: 8 * MiB, uncommittedBytesMax: 32 * MiB },
  { hostBytes: 4_096 * MiB, memoryBytesMax: 32 * MiB, uncommittedBytesMax: 64 * MiB },
])('the log in memory is limited on a host with $hostBytes bytes', ({ hostBytes, ...limits }) => {
  expect(coreSettings({ multiplier: 1, hostBytes })).toMatchObject(limits)
})
