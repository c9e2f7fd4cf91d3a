/** Keys that expire: the API, the state and the leader's timers together. */
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger as log } from '../../src/base/logger.ts'
import { expireKeys, KeyDeadlines } from '../../src/server/leader/key-expiry.ts'
import { kvTopic } from '../../src/state/topics.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { repeatOn } from '../support/task-loop.ts'

function leaderWorld() {
  const { api, registry, clock } = registryWorld()
  registry.apply({ type: 'limit-key-versions', limits: { perKey: 20, bytes: 1_000_000 } })
  let stop = repeatOn(registry.state, clock, log)(expireKeys({ registry, clock }))
  onTestFinished(() => stop())
  const { state } = registry
  return {
    api,
    registry,
    state,
    put: (target: string, body = 'x') => ask(api, `PUT /v1/kv/${target}`, { body }),
    get: (key: string) => state.kv(key).run().value,
    write: (key: string, expireMs: number) =>
      registry.apply({
        type: 'kv-set-expiring',
        key,
        value: Buffer.of(1),
        flags: 0,
        cas: undefined,
        expireMs,
      }),
    elect() {
      stop()
      stop = repeatOn(registry.state, clock, log)(expireKeys({ registry, clock }))
    },
    async pass(ms: number) {
      for (let left = ms; left > 0; left -= 50) {
        await new Promise(setImmediate)
        clock.advance(50)
      }
    },
  }
}

test('a key is deleted after its time, never before, and a renewal is no change', async () => {
  const { api, state, put, get, pass } = leaderWorld()
  await put('a?expire=3s&flags=7')
  const { json } = await ask(api, 'GET /v1/kv/a')
  expect(json).toMatchObject([{ Expire: '3s', Flags: 7 }])
  let wakes = 0
  state.watch([kvTopic('a')], () => (wakes += 1))
  await pass(2_950)
  await put('a?expire=3s&flags=7')
  await pass(2_950)
  expect([(await ask(api, 'GET /v1/kv/a')).json, wakes]).toEqual([json, 0])
  expect((await put('a?expire=3s&flags=7&cas=1')).text).toMatch('false')
  await pass(550)
  expect([get('a'), wakes, state.expiringKeys.size]).toEqual([undefined, 1, 0])
  expect(state.kvVersions('a').run().value).toMatchObject([{ isDeletion: true }, { flags: 7 }])
})

test('a renewal wins against an expiry that follows it in the log', () => {
  const { registry, write, get } = leaderWorld()
  const { index } = write('a', 1_000)
  write('a', 1_000)
  registry.apply({ type: 'expire-keys', keys: [['a', index]] })
  expect(get('a')).toBeDefined()
})

test('any write without expire makes the key stay, and locked keys cannot expire', async () => {
  const { api, state, put, get, pass } = leaderWorld()
  await ask(api, 'PUT /v1/catalog/register', { body: { Node: 'n1', Address: '10.0.0.1' } })
  const created = await ask(api, 'PUT /v1/session/create', { body: { Node: 'n1', NodeChecks: [] } })
  const { ID } = created.json as { ID: string }
  const keys = ['plain', 'locked', 'txn', 'tree/again']
  for (const key of keys) await put(`${key}?expire=1s`)
  await put('plain')
  await put(`locked?acquire=${ID}`)
  await ask(api, 'PUT /v1/txn', { body: [{ KV: { Verb: 'set', Key: 'txn', Value: 'eA==' } }] })
  await ask(api, 'DELETE /v1/kv/tree/?recurse')
  await put('tree/again')
  expect((await put('locked?expire=1s')).text).toContain('is locked, so it cannot expire')
  expect(await put(`other?expire=1s&acquire=${ID}`)).toMatchObject({ status: 400 })
  await pass(2_000)
  expect([keys.filter(get), state.expiringKeys.size]).toEqual([keys, 0])
})

test.each(['', '30', '0', '-1s', '999ms', '24h1s', 'soon'])('expire=%s is refused', async (text) => {
  const { put, get } = leaderWorld()
  expect(await put(`a?expire=${text}`)).toMatchObject({
    status: 400,
    text: expect.stringContaining('1s to 24h'),
  })
  expect(get('a')).toBeUndefined()
})

test('a new leader and a restore start the time again', async () => {
  const { registry, state, write, get, pass, elect } = leaderWorld()
  write('a', 2_000)
  await pass(1_900)
  elect()
  await pass(1_900)
  const before = get('a')
  const restore = state.restore()
  for (const chunk of state.snapshot()) restore.add(chunk)
  restore.finish(registry.index)
  await pass(1_900)
  expect(get('a')).toEqual({ ...before, expireMs: 2_000 })
  await pass(600)
  expect(get('a')).toBeUndefined()
})

test('keys that expire at once go in bounded entries', async () => {
  const { registry, state, write, pass } = leaderWorld()
  for (let at = 0; at < 10_240; at++) write(`k/${at}`, 1_000)
  const deadlines = new KeyDeadlines(state)
  expect([deadlines.follow(0), deadlines.size, deadlines.due(1_000).length]).toEqual([true, 1_024, 256])
  const { index } = registry
  await pass(5_000)
  expect(state.sizes().keys).toBe(0)
  expect(registry.index - index).toBeGreaterThanOrEqual(10_240 / 256)
  expect(registry.index - index).toBeLessThan(60)
})

test('the deadlines grow with the keys, not with their renewals', () => {
  const { state, write } = leaderWorld()
  const deadlines = new KeyDeadlines(state)
  for (let round = 0; round < 100; round++) {
    for (let at = 0; at < 200; at++) write(`k/${at}`, 86_400_000)
    deadlines.follow(round * 250)
    expect(deadlines.size).toBeLessThanOrEqual(600)
  }
})
