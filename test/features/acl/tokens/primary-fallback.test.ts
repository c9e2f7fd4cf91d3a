/** A server that replicates tokens asks the primary datacenter about those that it lacks. */
import { beforeEach, expect, test } from 'vitest'
import { serverCallers } from '../../../../src/features/acl/tokens/server-callers.ts'
import type { AclConfig } from '../../../../src/features/acl/settings.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import { UnconfirmedError } from '../../../../src/base/unconfirmed-error.ts'
import type { Callers } from '../../../../src/ports/access.ts'
import type { ChangeAccessCommand, TokenData } from '../../../../src/state/index.ts'
import { aPolicy, aToken } from '../../../state/builders.ts'
import { aclWorld, type AclWorld } from '../../../support/acl-world.ts'
import { memoryTokens } from '../../../support/agent-tokens.ts'
import { LocalRegistry } from '../../../support/local-registry.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { anonymousAccessorId } from '../../../../src/base/failure.ts'

let primary: AclWorld
let here: LocalRegistry
let clock: ManualClock
let callers: Callers
let token: TokenData
let anonymous: TokenData
let asked: number
const policy = aPolicy({ rules: 'key "a" { policy = "read" }' })

const change = (registry: LocalRegistry, set: ChangeAccessCommand['set'], remove = {}): unknown =>
  registry.apply({ type: 'change-access', set, remove })
const mayRead = async (secret: string): Promise<boolean> =>
  (await callers.of(secret)).authorizer.allows('key', 'read', 'a')
const refused = { code: expect.stringMatching(/^access\.(unknown-token|not-bootstrapped)$/) as string }

beforeEach(() => {
  primary = aclWorld()
  here = Object.assign(new LocalRegistry(), { nowMs: () => primary.nowMs })
  clock = new ManualClock()
  asked = 0
  here.others.set('west', async ({ path, query, headers }) => {
    asked++
    return primary.ask(`GET ${path}?${query}`, '', headers['x-consul-token'])
  })
  token = aToken({ secretHash: here.hashOf('NEW'), policies: [policy.id], createdAtMs: primary.nowMs })
  change(primary.registry, { policies: [policy], tokens: [token] })
  anonymous = aToken({ accessorId: anonymousAccessorId, secretHash: here.hashOf('anonymous') })
  change(here, { tokens: [anonymous] })
  const acl = {
    enabled: true,
    defaultPolicy: 'deny',
    downPolicy: 'allow',
    cacheMs: 30_000,
    replicatesTokens: true,
  } as AclConfig
  const config = { acl, datacenter: 'east', primaryDatacenter: 'west', nodeName: 'n1' }
  callers = serverCallers(here, { config, tokens: memoryTokens(), usage: undefined, clock, log })
})

test('a token works before its copy arrives, and before that of its policy', async () => {
  expect(await mayRead('NEW')).toBe(true)
  expect(primary.registry.barriers).toContain('default')
  change(here, { tokens: [token] })
  expect(await mayRead('NEW')).toBe(true)
  change(here, { policies: [policy] })
  expect([await mayRead('NEW'), asked]).toEqual([true, 2])
})

test('a deleted token is refused at once, although the primary datacenter was asked about it', async () => {
  await callers.of('NEW')
  change(primary.registry, {}, { tokens: [token.accessorId] })
  await expect(mayRead('NEW')).rejects.toMatchObject(refused)
})

test('a local token of the primary datacenter is refused, and not asked about again and again', async () => {
  change(primary.registry, {
    tokens: [aToken({ accessorId: 'l', secretHash: here.hashOf('LOCAL'), isLocal: true })],
  })
  for (let count = 0; count < 3; count++) await expect(mayRead('LOCAL')).rejects.toMatchObject(refused)
  expect(asked).toBe(1)
})

test('without the primary datacenter, copies stay valid and other tokens are refused, whatever the down policy', async () => {
  change(here, { policies: [policy], tokens: [token] })
  here.others.clear()
  expect(await mayRead('NEW')).toBe(true)
  await expect(mayRead('OTHER')).rejects.toMatchObject(refused)
})

test('a token works as soon as the primary datacenter has joined', async () => {
  const west = here.others.get('west')!
  here.others.clear()
  await expect(mayRead('NEW')).rejects.toMatchObject(refused)
  here.others.set('west', west)
  expect(await mayRead('NEW')).toBe(true)
})

test('a rejection is final only if the primary datacenter has responded, or tokens were replicated', async () => {
  const isFinal = (secret: string): Promise<boolean> =>
    mayRead(secret).catch((error: unknown) => !(error instanceof UnconfirmedError))
  expect(await isFinal('ONE')).toBe(true)
  here.others.clear()
  expect([await isFinal('ONE'), await isFinal('TWO')]).toEqual([true, false])
  change(here, { tokens: [token, aToken({ accessorId: 'other', secretHash: here.hashOf('OTHER') })] })
  expect(await isFinal('TWO')).toBe(true)
})

test('a silent primary datacenter delays only the first unknown token', async () => {
  const question = Promise.withResolvers<void>()
  here.others.set('west', () => {
    question.resolve()
    return new Promise(() => {})
  })
  const first = mayRead('ONE')
  await question.promise
  clock.advance(2_000)
  await expect(first).rejects.toMatchObject(refused)
  await expect(mayRead('TWO')).rejects.toMatchObject(refused)
})

test('until the tables are copied, the primary decides about global tokens, and its answers are cached', async () => {
  change(here, { tokens: [{ ...token, policies: [] }] }, { tokens: [anonymousAccessorId] })
  change(primary.registry, { tokens: [{ ...anonymous, policies: [policy.id] }] })
  expect([await mayRead(''), await mayRead('NEW'), await mayRead(''), asked]).toEqual([true, true, true, 2])
  change(here, { tokens: [anonymous] })
  expect([await mayRead(''), await mayRead('NEW'), asked]).toEqual([false, false, 2])
})

test('a copy in use stops counting when the leader no longer replicates tokens', async () => {
  change(here, { policies: [policy], tokens: [token] })
  expect(await mayRead('NEW')).toBe(true)
  change(here, {}, { tokens: [anonymousAccessorId] })
  change(primary.registry, {}, { tokens: [token.accessorId] })
  await expect(mayRead('NEW')).rejects.toMatchObject(refused)
})

test('a local token never needs the primary', async () => {
  change(
    here,
    { policies: [policy], tokens: [{ ...token, isLocal: true }] },
    { tokens: [anonymousAccessorId] },
  )
  expect([await mayRead('NEW'), asked]).toEqual([true, 0])
})
