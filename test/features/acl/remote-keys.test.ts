import { setImmediate as turn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { RemoteKeys } from '../../../src/features/acl/login/remote-keys.ts'
import { TestSurroundings } from './surroundings.ts'

/** A cache that has fetched `old`. Each further fetch waits for the test. */
async function cache() {
  const surroundings = new TestSurroundings()
  const fetches: PromiseWithResolvers<string>[] = []
  const keys = new RemoteKeys(() => {
    const fetch = Promise.withResolvers<string>()
    if (fetches.push(fetch) === 1) fetch.resolve('old')
    return fetch.promise
  }, surroundings)
  await Promise.all([keys.current(), keys.current()])
  const pass = async (ms: number): Promise<void> => {
    await turn()
    surroundings.clock.advance(ms)
    await turn()
  }
  return { keys, fetches, pass, warnings: surroundings.warnings }
}

test('any number of unknown keys cause one fetch in a second', async () => {
  const { keys, fetches, pass } = await cache()
  const waiting = Array.from({ length: 1_000 }, () => keys.newest())
  await pass(999)
  expect(fetches).toHaveLength(1)
  expect(await keys.current()).toBe('old')
  await pass(1)
  fetches[1]?.resolve('new')
  expect(new Set(await Promise.all(waiting))).toEqual(new Set(['new']))
  await pass(5_000)
  expect(fetches).toHaveLength(2)
})

test('a fetch that started before a login does not decide that its key is unknown', async () => {
  const { keys, fetches, pass } = await cache()
  void keys.newest()
  await pass(1_000)
  const later = keys.newest()
  await pass(5_000)
  expect(fetches).toHaveLength(2)
  fetches[1]?.resolve('old')
  await pass(0)
  fetches[2]?.resolve('new')
  expect(await later).toBe('new')
})

test('an issuer that hangs delays a known key by two seconds, and not again for half a minute', async () => {
  const { keys, fetches, pass, warnings } = await cache()
  await pass(600_000)
  const slow = keys.current()
  await pass(2_000)
  expect(await slow).toBe('old')
  fetches[1]?.reject(new Error('timeout'))
  await pass(29_999)
  expect(await keys.current()).toBe('old')
  expect(fetches).toHaveLength(2)
  expect(warnings).toMatchObject([{ error: 'timeout' }])
  await pass(1)
  const again = keys.current()
  await pass(0)
  fetches[2]?.resolve('new')
  expect(await again).toBe('new')
})
