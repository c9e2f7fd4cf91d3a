import { expect, test } from 'vitest'
import { ThreadShare } from '../../../src/system/files/thread-share.ts'
import { WriteQueue } from '../../../src/system/files/write-queue.ts'

test('jobs beyond the share of threads wait, and start in order, also after a failure', async () => {
  const share = new ThreadShare(0)
  const first = Promise.withResolvers<void>()
  const started: number[] = []
  const jobs = [0, 1, 2].map((n) =>
    share.run(async () => (started.push(n) === 1 ? first.promise : undefined)),
  )
  await new Promise(setImmediate)
  expect(started).toEqual([0])
  first.reject(new Error('broken'))
  await Promise.allSettled(jobs)
  expect(started).toEqual([0, 1, 2])
})

test('while the disk stands still, callers get an error instead of a thread, until the write ends', async () => {
  const queue = new WriteQueue(10)
  const thaw = Promise.withResolvers<void>()
  let begun = 0
  const write = (): Promise<void> => {
    begun += 1
    return thaw.promise
  }
  const writes = Array.from({ length: 1_000 }, () => queue.run('/data/a', write))
  const outcomes = Promise.allSettled(writes)
  const stalled = 'the disk has not finished a write for 0.01 s (/data/a); check the disk'
  await expect(queue.unlessStalled(async () => writes[0])).rejects.toThrow(stalled)
  await expect(queue.run('/data/b', write)).rejects.toThrow(stalled)
  expect(queue.lastFailure()).toMatchObject({ kind: 'stalled', path: '/data/a' })
  thaw.resolve()
  expect((await outcomes).filter(({ status }) => status === 'fulfilled')).toHaveLength(begun)
  expect(begun).toBeLessThan(10)
  expect(queue.lastFailure()).toBeUndefined()
  expect(await queue.run('/data/b', async () => 'written')).toBe('written')
})

test('a full disk is reported until the same file is written', async () => {
  const queue = new WriteQueue()
  const full = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
  await expect(queue.run('/data/a', () => Promise.reject(full))).rejects.toBe(full)
  await queue.run('/data/b', async () => {})
  expect(queue.lastFailure()).toEqual({ kind: 'full', path: '/data/a', reason: 'no space left on device' })
  await queue.run('/data/a', async () => {})
  expect(queue.lastFailure()).toBeUndefined()
})
