import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { writeWhileRead } from '../../src/log/unread.ts'

test('an unread log does not fill the memory, and continues when it is read', () => {
  const waiting: (() => void)[] = []
  const taken: number[] = []
  const stream = new Writable({
    write({ length }: Buffer, _, done) {
      taken.push(length)
      waiting.push(done)
    },
  })
  const line = 'x'.repeat(1_000)
  for (let count = 0; count < 10_000; count++) writeWhileRead(stream, line)
  expect(stream.writableLength).toBeLessThan(1_100_000)
  for (let done = waiting.pop(); done; done = waiting.pop()) done()
  const before = stream.writableLength
  writeWhileRead(stream, line)
  expect(stream.writableLength - before).toBe(before < 1_048_576 ? 1_000 : 0)
})
