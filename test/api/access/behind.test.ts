/** A follower that has not yet applied the latest change of a token. */
import { expect, test } from 'vitest'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'

const all = 'acl = "write" operator = "read" key_prefix "" { policy = "read" }'
const headers = { 'x-consul-token': 'app' }

/** The token has the rules `before` until a read waits for the leader. Undefined: it does not exist. */
function follower(before: string | undefined, after: string | undefined) {
  const control = tokens()
  control.set('app', before)
  const { api, registry } = registryWorld({}, control.access)
  const write = () =>
    registry.apply({ type: 'kv-set', key: 'a', value: Buffer.of(), flags: 0, cas: undefined })
  write()
  registry.readBarrier = (mode) => {
    registry.barriers.push(mode)
    if (mode === 'stale') return undefined
    return Promise.resolve().then(() => {
      control.set('app', after)
      write()
    })
  }
  return {
    registry,
    statusOf: async (line: string, more = {}) =>
      (await ask(api, line, { headers: { ...headers, ...more } })).status,
  }
}

test.each(['/v1/kv/a', '/v1/kv/a?consistent', '/v1/operator/usage', '/v1/snapshot'])(
  '%s follows a change of the token that is complete at the leader',
  async (target) => {
    expect(await follower(undefined, all).statusOf(`GET ${target}`)).toBe(200)
    expect(await follower('', all).statusOf(`GET ${target}`)).toBe(200)
    expect(await follower(all, '').statusOf(`GET ${target}`)).toBe(403)
    expect(await follower(all, undefined).statusOf(`GET ${target}`)).toBe(403)
  },
)

test('a stale read is refused without waiting', async () => {
  const { registry, statusOf } = follower(undefined, all)
  expect(await statusOf('GET /v1/kv/a?stale')).toBe(403)
  expect(registry.barriers).toEqual([])
})

test('a stale read that must be revalidated follows a new token', async () => {
  const { statusOf } = follower(undefined, all)
  expect(await statusOf('GET /v1/kv/a?stale&cached', { 'cache-control': 'must-revalidate' })).toBe(200)
})

test('a server without a leader refuses without waiting', async () => {
  const { registry, statusOf } = follower(undefined, all)
  registry.contact = () => ({ knownLeader: false, lastContactMs: 5_000 })
  expect(await statusOf('GET /v1/kv/a')).toBe(403)
  expect(registry.barriers).toEqual([])
})

test('the refusal stands if the leader does not answer', async () => {
  const { registry, statusOf } = follower(undefined, all)
  registry.readBarrier = () => Promise.reject(new Error('no leader'))
  expect(await statusOf('GET /v1/kv/a')).toBe(403)
})
