import { beforeEach, expect, test } from 'vitest'
import { denied } from '../../../../src/access/authorizers.ts'
import { hashOf } from '../../../../src/features/acl/tokens/policy-compiler.ts'
import { RemoteCallers } from '../../../../src/features/acl/tokens/remote-token-resolver.ts'
import { StateCallers } from '../../../../src/features/acl/tokens/token-resolver.ts'
import type { AclConfig } from '../../../../src/features/acl/settings.ts'
import { failure } from '../../../../src/base/failure.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import type { AclSettings } from '../../../../src/ports/acl.ts'
import { apiRequest, replyOf, type ApiReply, type ApiRequest } from '../../../../src/ports/request.ts'
import { aPolicy, aToken } from '../../../state/builders.ts'
import { registryWorld, type RegistryWorld } from '../../../support/api-world.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

const aclSettings: AclSettings = {
  primaryDatacenter: 'dc1',
  replicatesTokens: false,
  nodeName: 's1',
  defaultPolicy: 'deny',
  downPolicy: 'extend-cache',
  resetFile: { read: async () => undefined, remove: async () => {} },
}
// Where there is no other token, it says so.
const unknown = expect.objectContaining({ message: expect.stringMatching(/ACL not found$/) as unknown })
let server: RegistryWorld
let clock: ManualClock
let asked: ApiRequest[]
let isServerThere: boolean

beforeEach(() => {
  const access = {
    callers: { of: (secret: string) => local.of(secret) },
    nodeName: 's1',
    isListingRestricted: false,
  }
  server = registryWorld({}, access, aclSettings)
  const parts = { registry: server.registry, log: silentLogger, wallNowMs: () => 0 }
  const local = new StateCallers(parts, { defaultPolicy: 'deny' })
  clock = new ManualClock()
  asked = []
  isServerThere = true
  create({})
})

/** Its secret is `SECRET`, and it may read `shop/…`, in all datacenters but `west`. */
function create(fields: Partial<Parameters<typeof aToken>[0]>): void {
  const token = aToken({ secretHash: hashOf('SECRET'), policies: ['policy-1'], ...fields })
  const policies = [aPolicy({ datacenters: ['dc1', 'east'] })]
  server.registry.apply({ type: 'change-access', set: { policies, tokens: [token] }, remove: {} })
}

function callers(acl: Partial<AclConfig> = {}, datacenter = 'dc1'): RemoteCallers {
  const ask = async (request: ApiRequest) => {
    asked.push(request)
    if (!isServerThere) throw new Error('no server')
    return server.api(request)
  }
  const settings = { defaultPolicy: 'deny', downPolicy: 'extend-cache', cacheMs: 30_000, ...acl } as const
  return new RemoteCallers(
    { ask, clock, wallNowMs: () => clock.nowMs(), log: silentLogger },
    { datacenter, acl: settings },
  )
}

const mayRead = async (from: RemoteCallers, key: string, secret = 'SECRET'): Promise<boolean> =>
  (await from.of(secret)).authorizer.allows('key', 'read', key)

test('a server returns the rights of a token, once for concurrent requests and for a while after', async () => {
  const client = callers()
  expect(await Promise.all([mayRead(client, 'shop/a'), mayRead(client, 'other')])).toEqual([true, false])
  clock.advance(29_999)
  expect(client.of('SECRET')).toMatchObject({ accessorId: 'token-1' })
  expect(asked).toHaveLength(1)
  create({ policies: [] })
  clock.advance(1)
  expect(await mayRead(client, 'shop/a')).toBe(false)
})

test('callers without a token have the rights of the anonymous one', async () => {
  expect(await mayRead(callers(), 'shop/a', '')).toBe(false)
  create({ accessorId: 'anonymous', secretHash: hashOf('anonymous') })
  expect(await mayRead(callers(), 'shop/a', '')).toBe(true)
})

test('rights apply to the datacenter of the caller, and local tokens have none in others', async () => {
  expect(await mayRead(callers({}, 'east'), 'shop/a')).toBe(true)
  expect(await mayRead(callers({}, 'west'), 'shop/a')).toBe(false)
  create({ isLocal: true })
  await expect(callers({}, 'east').of('SECRET')).rejects.toEqual(unknown)
  expect(await mayRead(callers(), 'shop/a')).toBe(true)
})

test('a server without a copy of a token forwards the request to the primary datacenter', async () => {
  const callers = { of: () => ({ accessorId: 'token-1', authorizer: denied }) }
  const access = { callers, nodeName: 's2', isListingRestricted: false }
  const secondary = registryWorld({}, access, { ...aclSettings, primaryDatacenter: 'primary' })
  secondary.registry.others.set('primary', (request) => server.api(request))
  const ask = (request: ApiRequest) => secondary.api(request)
  const acl = { defaultPolicy: 'deny', downPolicy: 'deny', cacheMs: 30_000 } as const
  const mayReadIn = (datacenter: string): Promise<boolean> =>
    mayRead(
      new RemoteCallers(
        { ask, clock, wallNowMs: () => clock.nowMs(), log: silentLogger },
        { datacenter, acl },
      ),
      'shop/a',
    )
  expect([await mayReadIn('east'), await mayReadIn('west')]).toEqual([true, false])
})

test('only a server with a leader ends the extension of a token, but any server rejects one that is not extended', async () => {
  const [extending, allowing] = [callers(), callers({ downPolicy: 'allow' })]
  for (const client of [extending, allowing]) await client.of('SECRET')
  const { registry } = server
  const withLeader = { contact: registry.contact, readBarrier: registry.readBarrier }
  registry.contact = () => ({ knownLeader: false, lastContactMs: 5_000 })
  registry.readBarrier = (mode) => (mode === 'stale' ? undefined : Promise.reject(failure('raft.no-leader')))
  create({ secretHash: hashOf('OTHER') })
  clock.advance(30_000)
  expect(await mayRead(extending, 'shop/a')).toBe(true)
  await expect(allowing.of('SECRET')).rejects.toEqual(unknown)
  await expect(callers({ defaultPolicy: 'allow' }).of('SECRET')).rejects.toEqual(unknown)
  Object.assign(registry, withLeader)
  clock.advance(30_000)
  await expect(extending.of('SECRET')).rejects.toEqual(unknown)
})

test('a deleted token is rejected, and a new one works immediately', async () => {
  const client = callers()
  await client.of('SECRET')
  server.registry.apply({ type: 'change-access', set: {}, remove: { tokens: ['token-1'] } })
  clock.advance(30_000)
  await expect(client.of('SECRET')).rejects.toEqual(unknown)
  create({})
  expect(await mayRead(client, 'shop/a')).toBe(true)
})

test.each([
  ['allow', 'deny', [true, true]],
  ['deny', 'allow', [false, false]],
  ['extend-cache', 'deny', [true, false]],
  ['async-cache', 'deny', [true, false]],
  ['extend-cache', 'allow', [true, true]],
] as const)(
  'while no server answers, the down policy %s decides about known and new tokens (default policy %s)',
  async (downPolicy, defaultPolicy, expected) => {
    const client = callers({ defaultPolicy, downPolicy })
    await client.of('SECRET')
    isServerThere = false
    clock.advance(30_000)
    expect([await mayRead(client, 'shop/a'), await mayRead(client, 'shop/a', 'NEW')]).toEqual(expected)
  },
)

test('an expired token is rejected, also while no server responds', async () => {
  create({ expiresAtMs: 31_000 })
  const client = callers()
  await client.of('SECRET')
  isServerThere = false
  clock.advance(30_999)
  expect(await mayRead(client, 'shop/a')).toBe(true)
  clock.advance(1)
  await expect(client.of('SECRET')).rejects.toEqual(unknown)
})

test('a token that is created again after it expired works', async () => {
  create({ expiresAtMs: 10_000 })
  const client = callers({ downPolicy: 'async-cache' })
  await client.of('SECRET')
  clock.advance(10_000)
  await expect(client.of('SECRET')).rejects.toEqual(unknown)
  create({ accessorId: 'token-2', expiresAtMs: undefined })
  clock.advance(20_000)
  expect(await mayRead(client, 'shop/a')).toBe(true)
})

test('async-cache returns cached rights immediately, and updates them in the background', async () => {
  const client = callers({ downPolicy: 'async-cache' })
  await client.of('SECRET')
  create({ policies: [] })
  clock.advance(30_000)
  const old = client.of('SECRET')
  expect(old).not.toBeInstanceOf(Promise)
  await new Promise(setImmediate)
  expect(client.of('SECRET')).not.toBe(old)
  expect(asked).toHaveLength(2)
})

test('with rights that no server could tell, a list is an error instead of empty', async () => {
  isServerThere = false
  const { api } = registryWorld(
    {},
    { callers: callers(), nodeName: 's2', isListingRestricted: false },
    aclSettings,
  )
  const { status, body } = await api(apiRequest('GET', '/v1/catalog/services'))
  expect(`${status} ${body.toString()}`).toMatch(/^503 the permissions of the token are unknown/)
})

test.each([
  ['extend-cache', true],
  ['allow', true],
  ['deny', false],
] as const)(
  'while servers are silent, a known token works after a second with %s: %s',
  async (downPolicy, works) => {
    let isSilent = false
    const ask = (request: ApiRequest) => (isSilent ? new Promise<never>(() => {}) : server.api(request))
    const client = new RemoteCallers(
      { ask, clock, wallNowMs: () => clock.nowMs(), log: silentLogger },
      { datacenter: 'dc1', acl: { defaultPolicy: 'deny', downPolicy, cacheMs: 30_000 } },
    )
    await client.of('SECRET')
    isSilent = true
    clock.advance(30_000)
    const answers: boolean[] = []
    const request = (): void => void mayRead(client, 'shop/a').then((may) => answers.push(may))
    const after = async (ms: number): Promise<readonly boolean[]> => {
      clock.advance(ms)
      await new Promise((resume) => setImmediate(resume))
      return answers.splice(0)
    }
    request()
    expect(await after(999)).toEqual([])
    expect(await after(1)).toEqual(works ? [true] : [])
    // Later requests do not wait for the same renewal again.
    request()
    expect(await after(0)).toEqual(works ? [true] : [])
  },
)

test('a slow answer does not let in a token that was revoked while it was unused', async () => {
  const slow = Promise.withResolvers<ApiReply>()
  let ask = server.api
  const client = new RemoteCallers(
    { ask: (request) => ask(request), clock, wallNowMs: () => clock.nowMs(), log: silentLogger },
    { datacenter: 'dc1', acl: { defaultPolicy: 'deny', downPolicy: 'extend-cache', cacheMs: 30_000 } },
  )
  await client.of('SECRET')
  ask = () => slow.promise
  clock.advance(3_600_000)
  const caller = client.of('SECRET')
  clock.advance(2_000)
  await new Promise((resume) => setImmediate(resume))
  slow.resolve(replyOf(failure('access.unknown-token')))
  await expect(caller).rejects.toThrow('ACL not found')
})

test.each(['agent.no-servers', 'raft.no-leader'] as const)(
  'the down policy does not apply because one server fails with %s',
  async (code) => {
    const { api } = server
    const failures = [replyOf(failure(code))]
    server = { ...server, api: async (request) => failures.pop() ?? api(request) }
    const client = callers({ defaultPolicy: 'allow' })
    expect(await client.of('SECRET')).toMatchObject({ accessorId: 'token-1' })
    // A cached token does not wait for a second server.
    clock.advance(30_000)
    failures.push(replyOf(failure(code)))
    expect(await client.of('SECRET')).toMatchObject({ accessorId: 'token-1' })
    expect(asked).toHaveLength(3)
  },
)

test('a renewal that a move interrupts does not bring back the permissions of the former cluster', async () => {
  const client = callers()
  expect(await mayRead(client, 'shop/a')).toBe(true)
  clock.advance(30_000)
  isServerThere = false
  const renewal = mayRead(client, 'shop/a')
  client.forget()
  expect([await renewal, await mayRead(client, 'shop/a')]).toEqual([false, false])
})
