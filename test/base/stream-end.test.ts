import { expect, test } from 'vitest'
import { observeEnd, type StreamEnd } from '../../src/base/stream-end.ts'

const error = new Error('broken')

test.each([
  ['is read to its end', { fails: false, takes: 9 }, ['a', 'b', 'closed', 'complete']],
  ['is abandoned', { fails: false, takes: 1 }, ['a', 'closed', 'abandoned']],
  ['fails', { fails: true, takes: 9 }, ['a', 'b', 'closed', { error }, error]],
])('a stream that %s is closed, and its end is reported once', async (_, { fails, takes }, expected) => {
  const events: unknown[] = []
  async function* source() {
    try {
      yield* ['a', 'b']
      if (fails) throw error
    } finally {
      events.push('closed')
    }
  }
  try {
    for await (const chunk of observeEnd(source(), (end: StreamEnd) => events.push(end)))
      if (events.push(chunk) === takes) break
  } catch (thrown) {
    events.push(thrown)
  }
  expect(events).toEqual(expected)
})

test('an observer can turn a normal end into an error', async () => {
  async function* source() {
    yield 'a'
  }
  const observed = observeEnd(source(), (end) => {
    if (end === 'complete') throw error
  })
  const reader = observed[Symbol.asyncIterator]()
  expect(await reader.next()).toEqual({ done: false, value: 'a' })
  await expect(reader.next()).rejects.toBe(error)
})

test('an error that the reader throws in closes the source, and comes back', async () => {
  const events: unknown[] = []
  async function* source() {
    try {
      yield 'a'
    } finally {
      events.push('closed')
    }
  }
  async function* reader() {
    yield* observeEnd(source(), (end) => events.push(end))
  }
  const reading = reader()
  await reading.next()
  await expect(reading.throw(error)).rejects.toBe(error)
  expect(events).toEqual(['closed', { error }])
})
