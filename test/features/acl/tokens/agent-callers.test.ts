import { expect, test } from 'vitest'
import { observeTokens } from '../../../../src/features/acl/tokens/agent-callers.ts'
import { serverCallers } from '../../../../src/features/acl/tokens/server-callers.ts'
import type { AclConfig } from '../../../../src/features/acl/settings.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import type { Callers } from '../../../../src/ports/access.ts'
import type { AgentTokens } from '../../../../src/ports/agent-tokens.ts'
import { failure } from '../../../../src/base/failure.ts'
import { replyOf } from '../../../../src/ports/request.ts'
import { jsonReply } from '../../../../src/api/replies.ts'
import { aPolicy, aToken } from '../../../state/builders.ts'
import { LocalRegistry } from '../../../support/local-registry.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

const registry = new LocalRegistry()
registry.apply({
  type: 'change-access',
  set: {
    policies: [aPolicy()],
    tokens: [
      aToken({ secretHash: registry.hashOf('SECRET'), policies: ['policy-1'] }),
      aToken({ accessorId: 'token-2' }),
    ],
  },
  remove: {},
})
const warnings: unknown[] = []
const log = { ...silentLogger, warn: (_: string, fields?: object) => void warnings.push(fields) }

function callers(trial: boolean): Callers {
  const acl = { enabled: true, trial, defaultPolicy: 'deny' } as AclConfig
  const config = { acl, datacenter: 'dc1', primaryDatacenter: 'dc1', nodeName: 'n1' }
  const tokens: Partial<AgentTokens> = { isRecovery: (secret) => secret === 'emergency' }
  const usage = observeTokens(config, log, { note: () => {} })
  return serverCallers(registry, {
    config,
    tokens: tokens as AgentTokens,
    usage,
    clock: new ManualClock(),
    log,
  })
}

const mayWrite = async (from: Callers, secret: string): Promise<boolean> =>
  (await from.of(secret)).authorizer.allows('key', 'write', 'shop/a')

test('trial mode refuses nobody, not even programs with a token that does not exist', async () => {
  const enforced = callers(false)
  await expect(enforced.of('stale')).rejects.toMatchObject({ code: 'access.unknown-token' })
  expect(await mayWrite(enforced, 'SECRET')).toBe(false)
  const trial = callers(true)
  expect([await mayWrite(trial, 'SECRET'), await mayWrite(trial, 'stale')]).toEqual([true, true])
  expect((await trial.of('stale')).authorizer.allows('acl', 'read', '')).toBe(false)
  expect(warnings).toEqual([
    { token: 'token-1', permission: 'key:write', name: 'shop/a' },
    { token: 'unknown', permission: 'key:write', name: 'shop/a' },
  ])
})

test('the recovery token may use this agent and read nodes', async () => {
  const { accessorId, authorizer } = await callers(false).of('emergency')
  expect(accessorId).toBe('agent-recovery:n1')
  expect([authorizer.allows('agent', 'write', 'n1'), authorizer.allows('node', 'read', 'n2')]).toEqual([
    true,
    true,
  ])
  expect([authorizer.allows('agent', 'read', 'n2'), authorizer.allows('key', 'read', 'a')]).toEqual([
    false,
    false,
  ])
})

function callersOf(secondary: LocalRegistry, trial: boolean): Callers {
  const acl = {
    enabled: true,
    trial,
    defaultPolicy: 'deny',
    downPolicy: 'extend-cache',
    cacheMs: 30_000,
  } as AclConfig
  const config = { acl, datacenter: 'dc1', primaryDatacenter: 'primary', nodeName: 'n1' }
  const tokens: Partial<AgentTokens> = { isRecovery: () => false }
  return serverCallers(secondary, {
    config,
    tokens: tokens as AgentTokens,
    usage: observeTokens(config, log, { note: () => {} }),
    clock: new ManualClock(),
    log,
  })
}

test('a copy of a token is not used after its replication was switched off', async () => {
  const secondary = new LocalRegistry()
  secondary.apply({
    type: 'change-access',
    set: { tokens: [aToken({ secretHash: secondary.hashOf('SECRET') })] },
    remove: {},
  })
  secondary.others.set('primary', async () => replyOf(failure('access.unknown-token')))
  const from = callersOf(secondary, false)
  await expect(from.of('SECRET')).rejects.toMatchObject({ code: 'access.unknown-token' })
})

test('trial mode accepts expired tokens of the primary datacenter', async () => {
  const secondary = new LocalRegistry()
  const rights = { AccessorID: 'token-1', ExpiresAtMs: 0, Policies: [] }
  secondary.others.set('primary', async () => jsonReply(rights))
  const from = callersOf(secondary, true)
  expect([await mayWrite(from, 'SECRET'), await mayWrite(from, 'SECRET')]).toEqual([true, true])
})
