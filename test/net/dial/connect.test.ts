import { EventEmitter } from 'node:events'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { dial } from '../../../src/net/dial/connect.ts'

class Attempt extends EventEmitter {
  destroyed = false

  destroy(): void {
    this.destroyed = true
  }

  fail(code: string): void {
    this.emit('error', Object.assign(new Error(code), { code }))
  }
}

const attempts = vi.hoisted(() => new Map<string, Attempt>())
vi.mock('node:net', async (original) => ({
  ...(await original<object>()),
  connect: ({ host }: { host: string }) => attempts.set(host, new Attempt()).get(host),
}))

beforeEach(() => {
  attempts.clear()
  vi.useFakeTimers()
})
afterEach(() => void vi.useRealTimers())

const dialAll = (addresses: [string, ...string[]], signal?: AbortSignal) =>
  dial({ host: 'shop.test', port: 80 }, { signal, lookup: async () => addresses })
const open = (): string[] => [...attempts].flatMap(([host, { destroyed }]) => (destroyed ? [] : host))

test('a slow first attempt goes on while the other family is tried, and may still win', async () => {
  const dialing = dialAll(['10.0.0.1', '10.0.0.2', '2001:db8::7'])
  await vi.advanceTimersByTimeAsync(299)
  expect(open()).toEqual(['10.0.0.1'])
  await vi.advanceTimersByTimeAsync(5_000)
  expect(open()).toEqual(['10.0.0.1', '2001:db8::7', '10.0.0.2'])
  attempts.get('2001:db8::7')?.fail('ENETUNREACH')
  attempts.get('10.0.0.1')?.emit('connect')
  expect(await dialing).toBe(attempts.get('10.0.0.1'))
  expect(open()).toEqual(['10.0.0.1'])
})

test.each([
  ['ECONNREFUSED', 'EHOSTUNREACH', 'ECONNREFUSED'],
  ['ENETUNREACH', 'ECONNREFUSED', 'ECONNREFUSED'],
  ['ECONNREFUSED', 'EMFILE', 'EMFILE'],
])('after %s and %s, the error is %s', async (first, second, expected) => {
  const dialing = dialAll(['2001:db8::7', '10.0.0.1'])
  await vi.advanceTimersByTimeAsync(0)
  attempts.get('2001:db8::7')?.fail(first)
  attempts.get('10.0.0.1')?.fail(second)
  await expect(dialing).rejects.toThrow(expected)
})

test.each([false, true])('an abort ends everything; attempts have begun: %s', async (haveBegun) => {
  const run = new AbortController()
  const dialing = dialAll(['10.0.0.1', '10.0.0.2'], run.signal)
  if (haveBegun) await vi.advanceTimersByTimeAsync(0)
  run.abort(new Error('late'))
  await expect(dialing).rejects.toThrow('late')
  await vi.advanceTimersByTimeAsync(1_000)
  expect(open()).toEqual([])
})
