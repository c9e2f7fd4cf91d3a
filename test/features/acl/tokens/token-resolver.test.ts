import { beforeEach, describe, expect, test } from 'vitest'
import { hashOf } from '../../../../src/features/acl/tokens/policy-compiler.ts'
import { StateCallers } from '../../../../src/features/acl/tokens/token-resolver.ts'
import { anonymousAccessorId } from '../../../../src/base/failure.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import type { Access, Caller, Resource } from '../../../../src/ports/access.ts'
import type { TokenData } from '../../../../src/state/index.ts'
import { aPolicy, aRole, aToken, Registry } from '../../../state/builders.ts'

let registry: Registry
let nowMs: number
let isCaughtUp: boolean
let callers: StateCallers
/** What this server learns while it waits to be up to date. */
let arriving: (() => void) | undefined
const errors: unknown[] = []

beforeEach(() => {
  registry = new Registry()
  nowMs = 1_000
  isCaughtUp = true
  arriving = undefined
  errors.length = 0
  const log = { ...silentLogger, error: (_: string, fields?: object) => errors.push(fields) }
  const { store: state } = registry
  const readBarrier = (): Promise<void> => {
    arriving?.()
    return Promise.resolve()
  }
  const contact = () => ({ knownLeader: true, lastContactMs: 0 })
  const parts = {
    registry: { state, datacenter: 'east', readBarrier, contact, isCaughtUp: () => isCaughtUp },
    log,
    wallNowMs: () => nowMs,
  }
  callers = new StateCallers(parts, { defaultPolicy: 'deny' })
})

/** Its secret is `SECRET`. */
function create(fields: Partial<TokenData>): void {
  registry.setAccess({ tokens: [aToken({ secretId: 'SECRET', secretHash: hashOf('SECRET'), ...fields })] })
}

/** Known tokens are answered at once. */
const callerOf = (secret: string): Caller => callers.of(secret) as Caller
const may = (resource: Resource, access: Access, name: string, secret = 'SECRET'): boolean =>
  callerOf(secret).authorizer.allows(resource, access, name)

describe('the rights of a token are those of', () => {
  test('its policies, its roles and the identities of both', () => {
    registry.setAccess({
      policies: [aPolicy(), aPolicy({ id: 'policy-2', name: 'b', rules: 'event "a" { policy = "write" }' })],
      roles: [
        aRole({ policies: ['policy-2'], nodeIdentities: [{ nodeName: 'host', datacenter: 'east' }] }),
        aRole({ id: 'role-2', name: 'b', serviceIdentities: [{ serviceName: 'db', datacenters: [] }] }),
      ],
    })
    create({
      policies: ['policy-1', 'gone'],
      roles: ['role-1', 'role-2', 'gone'],
      serviceIdentities: [{ serviceName: 'web', datacenters: ['east', 'west'] }],
      templatedPolicies: [{ templateName: 'builtin/nomad-server', name: '', datacenters: [] }],
    })
    expect(may('key', 'read', 'shop/a')).toBe(true)
    expect(may('event', 'write', 'a')).toBe(true)
    expect(may('node', 'write', 'host')).toBe(true)
    expect([may('service', 'write', 'db'), may('service', 'write', 'web')]).toEqual([true, true])
    expect(may('acl', 'write', '')).toBe(true)
    expect([may('key', 'write', 'shop/a'), may('node', 'write', 'other')]).toEqual([false, false])
  })

  test('this datacenter only', () => {
    registry.setAccess({ policies: [aPolicy({ datacenters: ['west'] })] })
    create({
      policies: ['policy-1'],
      serviceIdentities: [{ serviceName: 'web', datacenters: ['west'] }],
      nodeIdentities: [{ nodeName: 'host', datacenter: 'west' }],
      templatedPolicies: [{ templateName: 'builtin/dns', name: '', datacenters: ['west'] }],
    })
    expect([
      may('key', 'read', 'shop/a'),
      may('service', 'read', 'web'),
      may('node', 'read', 'host'),
    ]).toEqual([false, false, false])
  })
})

test('a change of a policy, a role or the token counts at once', () => {
  registry.setAccess({ policies: [aPolicy()], roles: [aRole()] })
  create({ roles: ['role-1'] })
  expect(may('key', 'read', 'shop/a')).toBe(false)
  registry.setAccess({ roles: [aRole({ policies: ['policy-1'] })] })
  expect(may('key', 'read', 'shop/a')).toBe(true)
  registry.setAccess({ policies: [aPolicy({ rules: '' })] })
  expect(may('key', 'read', 'shop/a')).toBe(false)
  registry.setAccess({ policies: [aPolicy()] })
  create({})
  expect(may('key', 'read', 'shop/a')).toBe(false)
})

test('a change of another policy or role does not resolve a token again', () => {
  registry.setAccess({ policies: [aPolicy()] })
  create({ policies: ['policy-1'], nodeIdentities: [{ nodeName: 'web-1', datacenter: 'east' }] })
  const before = callerOf('SECRET')
  registry.setAccess({ policies: [aPolicy({ id: 'policy-2', name: 'other' })], roles: [aRole()] })
  expect(callerOf('SECRET')).toBe(before)
  registry.setAccess({ policies: [aPolicy({ datacenters: ['west'] })] })
  expect(may('key', 'read', 'shop/a')).toBe(false)
})

test('tokens with the same policies share their rights, which are resolved only once', () => {
  registry.setAccess({ policies: [aPolicy()] })
  create({ policies: ['policy-1'] })
  const other = { accessorId: 'token-2', secretId: 'OTHER', secretHash: hashOf('OTHER') }
  registry.setAccess({ tokens: [aToken({ ...other, policies: ['policy-1'] })] })
  expect(callerOf('SECRET')).toBe(callerOf('SECRET'))
  expect(callerOf('OTHER').accessorId).toBe('token-2')
  expect(callerOf('OTHER').authorizer).toBe(callerOf('SECRET').authorizer)
})

describe('a token is unknown', () => {
  const unknown = expect.objectContaining({ code: 'access.unknown-token', message: 'ACL not found' })

  beforeEach(() => {
    const others = ['token-8', 'token-9'].map((id) =>
      aToken({ accessorId: id, secretId: id, secretHash: hashOf(id) }),
    )
    registry.setAccess({ tokens: others })
  })

  test('and the answer says so if there has never been one', async () => {
    registry.removeAccess({ tokens: ['token-8', 'token-9'] })
    await expect(callers.of('SECRET')).rejects.toMatchObject({ code: 'access.not-bootstrapped' })
  })

  test('if it does not exist, or has been deleted', async () => {
    create({})
    await expect(callers.of('secret')).rejects.toEqual(unknown)
    registry.removeAccess({ tokens: ['token-1'] })
    await expect(callers.of('SECRET')).rejects.toEqual(unknown)
  })

  test('from the moment at which it expires', async () => {
    create({ expiresAtMs: 5_000 })
    nowMs = 4_999
    expect(callerOf('SECRET').accessorId).toBe('token-1')
    nowMs = 5_000
    await expect(callers.of('SECRET')).rejects.toEqual(unknown)
  })
})

test('a token that was created through another server a moment ago is waited for', async () => {
  arriving = () => create({})
  expect(await callers.of('SECRET')).toMatchObject({ accessorId: 'token-1' })
})

test('callers without a token have the rights of the anonymous one, if there is one', () => {
  expect(callerOf('').accessorId).toBe(anonymousAccessorId)
  expect(may('key', 'read', 'shop/a', '')).toBe(false)
  registry.setAccess({
    policies: [aPolicy()],
    tokens: [
      aToken({ accessorId: anonymousAccessorId, secretHash: hashOf('anonymous'), policies: ['policy-1'] }),
    ],
  })
  expect(may('key', 'read', 'shop/a', '')).toBe(true)
})

test('a policy that cannot be read denies everything, and the log names it once', () => {
  registry.setAccess({
    policies: [aPolicy(), aPolicy({ id: 'policy-2', name: 'broken', rules: 'key "shop/a" {' })],
  })
  create({ policies: ['policy-1', 'policy-2'] })
  expect([may('key', 'read', 'shop/a'), may('key', 'read', 'shop/b')]).toEqual([false, false])
  create({ policies: ['policy-2', 'policy-1'] })
  expect(may('key', 'read', 'shop/b')).toBe(false)
  expect(errors).toEqual([{ policy: 'broken', reason: expect.stringContaining('At 1:15') }])
})

test('whoever keeps sending a wrong token does not wait each time', async () => {
  let waits = 0
  arriving = () => (waits += 1)
  for (const _ of [1, 2, 3]) await expect(callers.of('wrong')).rejects.toThrow('ACL not found')
  expect(waits).toBe(1)
  registry.setAccess({ tokens: [aToken({ secretHash: hashOf('wrong') })] })
  expect(callerOf('wrong').accessorId).toBe('token-1')
})

test('a server that has not caught up does not say that a token does not exist', async () => {
  isCaughtUp = false
  await expect(callers.of('SECRET')).rejects.toThrow('No cluster leader')
  arriving = () => create({})
  expect(await callers.of('SECRET')).toMatchObject({ accessorId: 'token-1' })
})
