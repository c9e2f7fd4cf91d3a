import { describe, expect, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { seededRandom } from '../../src/base/random.ts'
import {
  readSnapshot,
  type AuthMethodData,
  type BindingRuleData,
  type StateStore,
} from '../../src/state/index.ts'
import { aPolicy, aRole, aToken, Registry } from './builders.ts'
import { allTables } from '../support/new-store.ts'

const aMethod: AuthMethodData = {
  name: 'Kube',
  type: 'jwt',
  displayName: '',
  description: '',
  maxTokenTtlMs: 0,
  tokenLocality: 'local',
  config: { JWTSupportedAlgs: ['ES256'] },
}
const aRule: BindingRuleData = {
  id: 'rule-1',
  description: '',
  authMethod: 'kube',
  selector: '',
  bindType: 'service',
  bindName: 'web',
  bindVariable: undefined,
}

/** A cluster with access control in use. */
function secured(): Registry {
  const registry = new Registry()
  registry.write({ type: 'raise-format-level', level: 2 })
  registry.setAccess({
    policies: [aPolicy(), aPolicy({ id: 'policy-2', name: 'ops' })],
    roles: [aRole({ policies: ['policy-1', 'policy-2'] })],
    tokens: [
      aToken({ policies: ['policy-1'], roles: ['role-1'] }),
      aToken({ accessorId: 'token-2', authMethod: 'Kube' }),
    ],
    authMethods: [aMethod],
    bindingRules: [aRule],
  })
  return registry
}

const idsOf = ({ store }: Registry): unknown => ({
  policies: store.access
    .all('policies')
    .run()
    .value.map(({ id }) => id),
  roles: store.access
    .all('roles')
    .run()
    .value.map(({ id }) => id),
  tokens: store.access
    .all('tokens')
    .run()
    .value.map(({ accessorId }) => accessorId),
  authMethods: store.access
    .all('authMethods')
    .run()
    .value.map(({ name }) => name),
  bindingRules: store.access
    .all('bindingRules')
    .run()
    .value.map(({ id }) => id),
})

describe('records of access control', () => {
  test('are found by id, by name in any case, and tokens by the hash of their secret', () => {
    const { store, index } = secured()
    const { access } = store
    expect(access.one('policies', 'POLICY-1').run()).toMatchObject({ index, value: { name: 'shop' } })
    expect(access.named('policies', 'Shop').run().value?.id).toBe('policy-1')
    expect(access.named('roles', 'SELLER').run().value?.id).toBe('role-1')
    expect(access.one('authMethods', 'kube').run().value?.type).toBe('jwt')
    expect(access.tokenBySecret('hash of secret of token-2')?.accessorId).toBe('token-2')
    expect(access.tokenBySecret('secret of token-2')).toBeUndefined()
    expect(access.one('tokens', 'never').run()).toEqual({ index, value: undefined })
  })

  test('keep the index of their creation when they change', () => {
    const registry = secured()
    const created = registry.index
    registry.setAccess({ policies: [aPolicy({ name: 'store' })] })
    const { access } = registry.store
    expect(access.one('policies', 'policy-1').run().value).toMatchObject({
      name: 'store',
      createIndex: created,
      modifyIndex: created + 1,
    })
    expect(access.named('policies', 'shop').run().value).toBeUndefined()
    expect(access.all('tokens').run().index).toBe(created)
  })

  test('only wake clients that wait for the same kind', () => {
    const registry = secured()
    const woken: string[] = []
    const { access } = registry.store
    for (const kind of ['policies', 'roles', 'tokens'] as const) {
      registry.store.watch(access.all(kind).topics, () => woken.push(kind))
    }
    registry.setAccess({ roles: [aRole()] })
    expect(woken).toEqual(['roles'])
  })
})

describe('removing a record also removes the links to it:', () => {
  test('a policy is removed from roles and tokens', () => {
    const registry = secured()
    registry.removeAccess({ policies: ['policy-1', 'never'] })
    const { access } = registry.store
    expect(access.one('roles', 'role-1').run().value).toMatchObject({
      policies: ['policy-2'],
      modifyIndex: registry.index,
    })
    expect(access.one('tokens', 'token-1').run().value?.policies).toEqual([])
  })

  test('a role is removed from tokens', () => {
    const registry = secured()
    registry.removeAccess({ roles: ['role-1'] })
    expect(registry.store.access.one('tokens', 'token-1').run().value?.roles).toEqual([])
  })

  test('an auth method is removed with its rules and the tokens that it created', () => {
    const registry = secured()
    registry.removeAccess({ authMethods: ['kube'] })
    expect(idsOf(registry)).toMatchObject({ authMethods: [], bindingRules: [], tokens: ['token-1'] })
  })
})

test.each([1, 2, 3])(
  'a removal changes exactly the records that link to it, also after a restore, seed %i',
  (seed) => {
    const { below } = seededRandom(seed)
    const registry = new Registry()
    const { access } = registry.store
    const one = (prefix: string): string => `${prefix}-${below(4)}`
    const some = (prefix: string): string[] => Array.from({ length: below(4) }, () => one(prefix))
    const linked = () => ({
      roles: access.all('roles').run().value,
      tokens: access.all('tokens').run().value,
      rules: access.all('bindingRules').run().value,
    })
    for (let step = 0; step < 200; step++) {
      const [policy, role, method] = [one('policy'), one('role'), one('kube')]
      const [accessorId, authMethod] = [`token-${below(30)}`, below(2) === 0 ? '' : one('KUBE')]
      registry.setAccess({
        policies: [aPolicy({ id: policy, name: policy })],
        roles: [aRole({ id: role, name: role, policies: some('policy') })],
        tokens: [aToken({ accessorId, authMethod, policies: some('policy'), roles: some('role') })],
        authMethods: [{ ...aMethod, name: method }],
        bindingRules: [{ ...aRule, id: one('rule'), authMethod: one('Kube') }],
      })
      if (below(20) === 0) registry.restore()
      if (below(4) > 0) continue
      const before = linked()
      registry.removeAccess({ policies: [policy.toUpperCase()], roles: [role], authMethods: [method] })
      const stays = (record: { authMethod: string }): boolean => record.authMethod.toLowerCase() !== method
      const without = <Holder extends object>(record: Holder, field: keyof Holder, id: string): Holder => {
        const ids = record[field] as readonly string[]
        const rest = ids.filter((each) => each !== id)
        return ids.includes(id) ? { ...record, [field]: rest, modifyIndex: registry.index } : record
      }
      expect(linked()).toEqual({
        roles: before.roles.filter(({ id }) => id !== role).map((each) => without(each, 'policies', policy)),
        tokens: before.tokens
          .filter(stays)
          .map((each) => without(without(each, 'policies', policy), 'roles', role)),
        rules: before.rules.filter(stays),
      })
    }
  },
)

describe('names are unique:', () => {
  test('a second record with the same name is refused, and the whole command has no effect', () => {
    const registry = secured()
    const before = idsOf(registry)
    expect(
      registry.write({
        type: 'change-access',
        set: {
          roles: [aRole({ id: 'role-2', name: 'x' })],
          policies: [aPolicy({ id: 'policy-3', name: 'OPS' })],
        },
        remove: { tokens: ['token-1'] },
      }),
    ).toEqual({ refused: 'Invalid Policy: A Policy with Name "OPS" already exists' })
    expect(registry.setAccess({ roles: [aRole({ id: 'role-2' })] })).toEqual({
      refused: 'Invalid Role: A Role with Name "seller" already exists',
    })
    expect(
      registry.setAccess({ tokens: [aToken({ accessorId: 'token-3', secretId: 'secret of token-1' })] }),
    ).toEqual({ refused: 'another token has this SecretID' })
    expect(idsOf(registry)).toEqual(before)
  })

  test('one command can swap names, or reuse that of a removed record', () => {
    const registry = secured()
    registry.setAccess({ policies: [aPolicy({ name: 'ops' }), aPolicy({ id: 'policy-2', name: 'shop' })] })
    const { access } = registry.store
    expect(access.named('policies', 'ops').run().value?.id).toBe('policy-1')
    expect(access.named('policies', 'shop').run().value?.id).toBe('policy-2')
    const set = { policies: [aPolicy({ id: 'policy-3', name: 'ops' })] }
    registry.write({ type: 'change-access', set, remove: { policies: ['policy-1'] } })
    expect(access.named('policies', 'ops').run().value?.id).toBe('policy-3')
  })
})

test('a bootstrap succeeds once, and again with the index of the last one', () => {
  const registry = secured()
  const bootstrap = (accessorId: string, resetIndex: number): unknown =>
    registry.write({ type: 'bootstrap-access', token: aToken({ accessorId }), resetIndex })
  expect(bootstrap('first', 7)).toEqual({ done: false })
  expect(bootstrap('first', 0)).toEqual({ done: true })
  const { index } = registry
  expect(registry.store.access.bootstrappedAt).toBe(index)
  expect([bootstrap('second', 0), bootstrap('second', index - 1)]).toEqual([{ done: false }, { done: false }])
  expect(bootstrap('second', index)).toEqual({ done: true })
  expect(registry.store.access.bootstrappedAt).toBe(registry.index)
  expect(registry.store.access.one('tokens', 'first').run().value).toBeDefined()
})

test('deletions are remembered for other datacenters that copy the records', () => {
  const registry = secured()
  const { index } = registry
  registry.removeAccess({ policies: ['POLICY-1'], tokens: ['token-1', 'never'] })
  registry.removeAccess({ policies: ['policy-2'] })
  const { access } = registry.store
  expect(access.removedAfter('policies', index)).toEqual(['policy-1', 'policy-2'])
  expect(access.removedAfter('policies', index + 1)).toEqual(['policy-2'])
  expect(access.removedAfter('tokens', index)).toEqual(['token-1'])
  const restored = new Registry()
  const restoring = restored.store.restore()
  for (const chunk of registry.store.snapshot()) restoring.add(chunk)
  restoring.finish(registry.index)
  expect(restored.store.access.removedAfter('policies', index)).toBeUndefined()
})

describe('a snapshot', () => {
  const bytesOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])
  const restore = (store: StateStore, bytes: Buffer, index: number): void => {
    const restoring = store.restore()
    restoring.add(bytes)
    restoring.finish(index)
  }

  test('contains all records, and the restored state behaves the same', () => {
    const registry = secured()
    registry.write({ type: 'bootstrap-access', token: aToken({ accessorId: 'first' }), resetIndex: 0 })
    const restored = new Registry()
    restore(restored.store, bytesOf(registry.store), registry.index)
    restored.index = registry.index
    for (const each of [registry, restored])
      each.removeAccess({ policies: ['policy-1'], authMethods: ['Kube'] })
    expect(idsOf(restored)).toEqual(idsOf(registry))
    expect(restored.store.access.bootstrappedAt).toBe(registry.store.access.bootstrappedAt)
    expect(restored.store.access.tokenBySecret('hash of secret of first')?.accessorId).toBe('first')
    expect(bytesOf(restored.store).equals(bytesOf(registry.store))).toBe(true)
    expect(restored.store.hash()).toBe(registry.store.hash())
  })

  test('does not mention access control if it was never used, so that older releases can read it', () => {
    const types = new Set<string>()
    const reader = readSnapshot(allTables, ({ type, record }) =>
      types.add(`${type} ${(record as { name?: string }).name ?? ''}`),
    )
    reader.add(bytesOf(new Registry().store))
    reader.end()
    expect([...types].filter((type) => type.includes('access'))).toEqual([])
  })

  test('of another cluster keeps its indexes', () => {
    const registry = secured()
    registry.write({ type: 'bootstrap-access', token: aToken({ accessorId: 'first' }), resetIndex: 0 })
    const ours = new Registry()
    ours.write({ type: 'raise-format-level', level: floorLevel })
    const adoption = ours.store.adoption(2)
    const adopted = [...adoption.add(bytesOf(registry.store))]
    adoption.end()
    restore(ours.store, Buffer.concat(adopted), 2)
    expect(ours.store.access.bootstrappedAt).toBe(registry.store.access.bootstrappedAt)
    const policy = registry.store.access.one('policies', 'policy-1').run()
    expect(ours.store.access.one('policies', 'policy-1').run()).toEqual(policy)
  })
})
