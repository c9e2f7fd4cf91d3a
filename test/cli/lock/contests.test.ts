/** The races and failures of locks, which the command's tests cannot time. */
import { expect, test } from 'vitest'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import { semaphoreFlags } from '../../../src/domain/semaphore.ts'
import { AgentApi } from '../../../src/cli/agent-api.ts'
import { untilLost } from '../../../src/cli/lock/guard.ts'
import { HeldSession } from '../../../src/cli/lock/held-session.ts'
import { LockKeys } from '../../../src/cli/lock/lock-keys.ts'
import { Mutex } from '../../../src/cli/lock/mutex.ts'
import { aborted } from '../../../src/cli/lock/pause.ts'
import { Semaphore } from '../../../src/cli/lock/semaphore.ts'
import { atWrite, keyWorld } from '../kv/world.ts'

const never = new AbortController().signal
const refuse = () => jsonReply(false)

/** `holders` are listed in a semaphore for two, but have no session any more. */
async function lockWorld(...holders: readonly string[]) {
  const list = JSON.stringify({ Limit: 2, Holders: Object.fromEntries(holders.map((id) => [id, true])) })
  const world = await keyWorld(holders.length > 0 ? { [`.lock?flags=${semaphoreFlags}`]: list } : {})
  await world.lock('other')
  const api = new AgentApi({ flags: { 'http-addr': world.address }, environment: {}, errorPrefix: '' })
  const keys = new LockKeys(api)
  return {
    api,
    world,
    id: world.registry.state.sessions().run().value[0]?.id as string,
    mutex: new Mutex(keys, 'p/.lock'),
    semaphore: new Semaphore(keys, 'p', 2),
    listed: () => Object.keys((JSON.parse(world.keys()['.lock'] ?? '') as { Holders: object }).Holders),
  }
}

test('a new holder keeps the place of one whose lock delay still runs, and frees the others', async () => {
  const { world, semaphore, id, listed } = await lockWorld('delayed', 'gone', '../other')
  world.intercept = ({ path }, pass) => (path.endsWith('/delayed') ? refuse() : pass())
  expect(await semaphore.acquire(id, never)).toBe(true)
  expect(listed()).toEqual(['delayed', id])
  expect(Object.keys(world.keys())).toEqual(['.lock', id])
  expect(world.requests.map(({ path }) => path)).not.toContain('/v1/kv/other')
})

test('a semaphore is acquired and released again after a concurrent write', async () => {
  const { world, semaphore, id, listed } = await lockWorld()
  world.intercept = atWrite(2, refuse)
  await semaphore.acquire(id, never)
  expect(listed()).toEqual([id])
  world.intercept = atWrite(1, refuse)
  await semaphore.release(id)
  expect([listed(), Object.keys(world.keys())]).toEqual([[], ['.lock']])
})

test('a refused write acquires nothing', async () => {
  const { world, mutex, semaphore, id } = await lockWorld()
  world.intercept = ({ method }, pass) => (method === 'PUT' ? refuse() : pass())
  expect(await mutex.acquire(id, never, AbortSignal.abort())).toBe(false)
  await expect(semaphore.acquire(id, never)).rejects.toThrow('failed to make contender entry')
})

test.each(['mutex', 'semaphore'] as const)('a %s is cleaned up only while nobody holds it', async (kind) => {
  const { world, id, [kind]: contest } = await lockWorld()
  expect(await contest.cleanUp()).toBe(true)
  await contest.acquire(id, never)
  expect(await contest.cleanUp()).toBe(false)
  await contest.release(id)
  expect([await contest.cleanUp(), world.keys()]).toEqual([true, {}])
  expect(await contest.acquire(id, AbortSignal.abort())).toBe(false)
})

test.each([
  ['its key is overwritten', jsonReply([{ Key: 'p/.lock', Flags: 0 }]), 3, 1],
  ['a read fails without retries', textReply(500, 'No cluster leader'), 0, 1],
  ['the last retry fails', textReply(500, 'No cluster leader'), 1, 2],
])('a lock counts as lost when %s', async (_, reply, retries, reads) => {
  const { world, semaphore: contest, id } = await lockWorld()
  await contest.acquire(id, never)
  const first = await contest.look({})
  world.requests.length = 0
  world.intercept = () => reply
  await untilLost({ contest, session: { id, lost: never } as HeldSession, retries }, first, never)
  // A retry must answer at once, so only the first read blocks.
  expect(world.requests.map(({ query }) => query.includes('index='))).toEqual([true, false].slice(0, reads))
})

test('a lock that is still delayed is tried again, and a cleanup that loses a race says so', async () => {
  const { world, mutex, id } = await lockWorld()
  world.intercept = atWrite(1, refuse)
  expect(await mutex.acquire(id, never)).toBe(true)
  expect(world.requests.filter(({ query }) => query.includes('index='))).toEqual([])
  await mutex.release(id)
  world.intercept = ({ method }, pass) => (method === 'DELETE' ? refuse() : pass())
  expect(await mutex.cleanUp()).toBe(false)
})

test('a session lies on the chosen node, and ending it is no loss', async () => {
  const { world, api } = await lockWorld()
  world.intercept = () => jsonReply({ ID: 's1' })
  const terms = { ttlMs: 600_000, leaseMs: 600_000, lockDelayMs: 0 }
  const session = await HeldSession.create(api, { name: 'job', node: 'n2', behavior: 'release', ...terms })
  await session.end()
  expect(JSON.parse(String(world.requests[0]?.body))).toMatchObject({ Node: 'n2' })
  expect(session.lost.aborted).toBe(false)
})

test('a loss that came before the wait is not missed', async () => {
  await expect(aborted(AbortSignal.abort())).resolves.toBeUndefined()
})

test('a semaphore whose places are all delayed is tried again, and lists its holder as Consul does', async () => {
  const { world, semaphore, id } = await lockWorld('a', 'b')
  const delayed = new Set(['/v1/kv/p/a', '/v1/kv/p/b'])
  world.intercept = ({ path }, pass) => (delayed.delete(path) ? refuse() : pass())
  expect(await semaphore.acquire(id, never)).toBe(true)
  expect(JSON.parse(world.keys()['.lock'] ?? '')).toEqual({ Limit: 2, Holders: { [id]: true } })
})

test('a contender for a full semaphore blocks instead of polling', async () => {
  const { world, api, id } = await lockWorld()
  const [semaphore, stop] = [new Semaphore(new LockKeys(api), 'p', 1), new AbortController()]
  await semaphore.acquire(id, never)
  const queries: string[] = []
  world.intercept = ({ method, query }, pass) => {
    if (method === 'GET' && queries.push(query) === 2) stop.abort()
    return method === 'GET' ? pass() : jsonReply(true)
  }
  await expect(semaphore.acquire('next', never, stop.signal)).rejects.toThrow()
  expect(queries[1]).toMatch(/index=\d+&wait=60s/)
})

test('the end of a session cancels its renewal, which would keep the command running', async () => {
  const renewal = Promise.withResolvers<AbortSignal>()
  const send = async (route: string, options: { signal: AbortSignal }): Promise<object> => {
    if (route !== 'PUT /v1/session/renew/{id}') return {}
    renewal.resolve(options.signal)
    await aborted(options.signal)
    return { status: 200 }
  }
  const api = { send, call: async () => ({ ID: 'a' }) } as unknown as AgentApi
  const terms = { ttlMs: 10_000, lockDelayMs: 0, leaseMs: 1_000 }
  const session = await HeldSession.create(api, { name: 'job', behavior: 'release', ...terms })
  // On a stalled machine, the lease can end before its first renewal.
  const signal = await Promise.race([renewal.promise, aborted(session.lost).then(() => session.lost)])
  await session.end()
  expect(signal.aborted).toBe(true)
})
