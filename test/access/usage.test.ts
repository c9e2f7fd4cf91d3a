import { beforeEach, describe, expect, test } from 'vitest'
import { Authorizers } from '../../src/access/authorizers.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import { suggestPolicy } from '../../src/access/suggest.ts'
import { Usage } from '../../src/access/usage.ts'
import type { Authorizer } from '../../src/ports/access.ts'
import { seesNodeTotals } from '../../src/api/reading/visibility.ts'

const authorizers = new Authorizers({ defaultPolicy: 'deny', hash: (text) => text })
let told: string[]
let usage: Usage

beforeEach(() => {
  told = []
  usage = new Usage(({ accessorId, right }, { isFirst }) =>
    told.push(`${accessorId} ${right?.access} ${right?.name}${isFirst ? ', first' : ''}`),
  )
})

const observed = (accessorId: string, policy = ''): Authorizer =>
  usage.observed({ accessorId, authorizer: authorizers.of([readPolicy(policy, 'request')]) }).authorizer

describe('trial mode', () => {
  test('shows the states of services, which sum up all nodes', () => {
    expect([observed('shop'), authorizers.of([])].map(seesNodeTotals)).toEqual([true, false])
  })

  test('allows everything but access to tokens, snapshots and encryption keys', () => {
    const shop = observed('shop', 'key "a" { policy = "read" }')
    expect(shop.allows('key', 'write', 'a')).toBe(true)
    expect(shop.allows('operator', 'write', '')).toBe(true)
    expect(shop.allowsAllBelow('key', 'write', '')).toBe(true)
    expect([shop.allows('acl', 'read', ''), shop.allows('keyring', 'read', '')]).toEqual([false, false])
    expect(shop.allowsAllBelow('acl', 'write', '')).toBe(false)
    const admin = observed('admin', 'acl = "write" keyring = "read"')
    expect([admin.allows('acl', 'write', ''), admin.allows('keyring', 'read', '')]).toEqual([true, true])
  })

  test("reports each denial, and marks the first of a token's permission", () => {
    const shop = observed('shop', 'key "a" { policy = "read" }')
    for (const name of ['a', 'b', 'c', 'b']) shop.allows('key', 'read', name)
    shop.allows('key', 'write', 'a')
    observed('other').allows('key', 'read', 'b')
    expect(told).toEqual([
      'shop read b, first',
      'shop read c',
      'shop read b',
      'shop write a, first',
      'other read b, first',
    ])
  })

  test('has each record of an answer checked, whatever the token may see', () => {
    const admin = observed(
      'admin',
      'service_prefix "" { policy = "write" } key_prefix "" { policy = "read" }',
    )
    expect(admin.allowsAllBelow('service', 'read', '')).toBe(false)
    // The prefix of a list of keys says enough.
    expect(admin.allowsAllBelow('key', 'read', 'shop/')).toBe(true)
    expect(admin.id).not.toBe(observed('same', 'service_prefix "" { policy = "write" }').id)
    expect(usage.usesOf('admin')).toEqual([{ resource: 'key', access: 'read', name: 'shop/', isBelow: true }])
  })
})

test('the actions of a token become a policy that allows exactly those', () => {
  const token = observed('admin', 'service_prefix "" { policy = "write" }')
  token.allows('service', 'write', 'web')
  token.allows('node', 'read', 'host-1')
  token.allows('acl', 'read', '')
  expect(suggestPolicy(usage.usesOf('admin'))).toBe(
    'node "host-1" {\n  policy = "read"\n}\n\nservice "web" {\n  policy = "write"\n}\n',
  )
  expect(suggestPolicy(usage.usesOf('unknown'))).toBe('')
})

test('however much a token does, no more than a thousand uses are remembered, which cover all of it', () => {
  const token = observed('busy')
  const names = Array.from({ length: 5_000 }, (_, at) => `${at % 1_250}/key-${at}`)
  for (const name of names) token.allows('key', 'write', name)
  token.allows('event', 'write', 'deploy')
  expect(usage.usesOf('busy').length).toBeLessThanOrEqual(1_000)
  const suggested = authorizers.of([readPolicy(suggestPolicy(usage.usesOf('busy')), 'request')])
  expect(names.filter((name) => !suggested.allows('key', 'write', name))).toEqual([])
  expect(suggested.allows('event', 'write', 'deploy')).toBe(true)
})

test('the most recently used tokens are kept', () => {
  for (let at = 0; at < 5_000; at += 1) {
    observed(`token-${at}`).allows('key', 'read', 'a')
    observed('busy').allows('key', 'read', 'b')
  }
  expect(usage.usesOf('busy')).toHaveLength(1)
  expect(usage.usesOf('token-4999')).toHaveLength(1)
  expect(usage.usesOf('token-0')).toEqual([])
  expect(usage.take()).toHaveLength(4_096)
})
