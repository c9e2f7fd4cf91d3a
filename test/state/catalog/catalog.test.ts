import { describe, expect, test } from 'vitest'
import type { CheckStatus } from '../../../src/state/index.ts'
import { aCheck, aNode, aService, Registry } from '../builders.ts'

const serfHealth = (status: CheckStatus) => aCheck({ id: 'serfHealth', status })

describe('nodes', () => {
  test('names ignore case and are shown as last registered', () => {
    const registry = new Registry()
    registry.register({ node: aNode({ name: 'Host' }), service: aService(), checks: [aCheck()] })
    registry.register({ node: aNode({ name: 'HOST' }) })
    expect(
      registry.store
        .nodes()
        .run()
        .value.map((node) => node.name),
    ).toEqual(['HOST'])
    expect(registry.store.node('host').run().value?.services).toMatchObject([{ id: 'web-1', node: 'HOST' }])
    expect(registry.store.nodeChecks('hOsT').run().value).toMatchObject([{ id: 'alive', node: 'HOST' }])
  })

  test('an id with a new name renames its node, which keeps its CreateIndex but loses its services and checks', () => {
    const registry = new Registry()
    registry.register({ node: aNode({ id: 'id-1', name: 'old' }), service: aService() })
    const createIndex = registry.index
    registry.register({ node: aNode({ id: 'id-1', name: 'new' }) })
    expect(registry.store.nodes().run().value).toMatchObject([{ name: 'new', createIndex }])
    expect(registry.store.instances('web').run().value).toEqual([])
    expect(registry.store.node('old').run().value).toBeUndefined()
  })

  test.each(['passing', 'warning'] as const)(
    'another id cannot take over a name while its node is alive (%s), and the whole request has no effect',
    (status) => {
      const registry = new Registry()
      const node = aNode({ id: 'id-1', name: 'z', address: '10.0.0.9' })
      registry.register({ node, checks: [serfHealth(status)] })
      expect(registry.register({ node: aNode({ id: 'id-2', name: 'Z' }), service: aService() })).toEqual({
        refused:
          'failed inserting node: Error while renaming Node ID: "id-2": ' +
          'Node name Z is reserved by node id-1 with name z (10.0.0.9)',
      })
      expect(registry.store.instances('web').run()).toEqual({ index: 1, value: [] })
    },
  )

  test('renaming a node to the name of a live one is refused, and the error contains the address', () => {
    const registry = new Registry()
    registry.register({ node: aNode({ name: 'z', address: '10.0.0.9' }), checks: [serfHealth('passing')] })
    registry.register({ node: aNode({ id: 'id-2', name: 'y' }) })
    expect(registry.register({ node: aNode({ id: 'id-2', name: 'z' }) })).toEqual({
      refused:
        'failed inserting node: Error while renaming Node ID: "id-2" (10.0.0.1): ' +
        'Node name z is reserved by node  with name z (10.0.0.9)',
    })
  })

  test.each([
    { holder: 'is dead', id: 'id-1', checks: [serfHealth('critical')] },
    { holder: 'has no agent', id: 'id-1', checks: [] },
    { holder: 'has no id', id: '', checks: [serfHealth('passing')] },
  ])('another id can take over the name of a node that $holder', ({ id, checks }) => {
    const registry = new Registry()
    registry.register({ node: aNode({ id }), checks })
    expect(registry.register({ node: aNode({ id: 'id-2' }) })).toEqual({ done: true })
    expect(registry.store.nodes().run().value).toMatchObject([{ id: 'id-2' }])
    // The old id is free again, so it does not rename the new node.
    registry.register({ node: aNode({ id: 'id-1', name: 'elsewhere' }) })
    expect(registry.store.nodes().run().value).toHaveLength(2)
  })

  test('skipNodeUpdate does not change an existing node, but creates a missing one', () => {
    const registry = new Registry()
    registry.register({ node: aNode({ address: '10.0.0.1' }) })
    registry.register({ node: aNode({ address: '' }), skipNodeUpdate: true, service: aService() })
    registry.register({ node: aNode({ name: 'host-2', address: '' }), skipNodeUpdate: true })
    expect(registry.store.nodes().run().value).toMatchObject([{ address: '10.0.0.1' }, { address: '' }])
    expect(registry.store.instances('web').run().value).toHaveLength(1)
  })
})

describe('services and checks', () => {
  test('an instance contains its node, the checks of the node, then its own checks', () => {
    const registry = new Registry()
    registry.register({
      service: aService(),
      checks: [aCheck({ id: 'a', serviceId: 'web-1' }), aCheck({ id: 'z' }), serfHealth('passing')],
    })
    const db = aService({ id: 'db', name: 'db' })
    registry.register({ service: db, checks: [aCheck({ id: 'b', serviceId: 'db' })] })
    expect(registry.store.instances('WEB').run().value).toMatchObject([
      {
        node: { name: 'host-1' },
        service: { id: 'web-1' },
        checks: [{ id: 'serfHealth' }, { id: 'z' }, { id: 'a' }],
      },
    ])
    expect(registry.store.serviceChecks('web').run().value).toMatchObject([{ id: 'a' }])
  })

  test('a registration with fewer fields than the last one is a change', () => {
    const registry = new Registry()
    registry.register({ service: aService({ socketPath: '/run/web', locality: { region: 'r', zone: 'z' } }) })
    registry.register({ service: aService() })
    const [instance] = registry.store.instances('web').run().value
    expect(instance?.service).toEqual({ ...aService(), node: 'host-1', createIndex: 2, modifyIndex: 3 })
  })

  test('a check of an unknown service is refused, and the whole request has no effect', () => {
    const registry = new Registry()
    expect(registry.register({ checks: [aCheck(), aCheck({ id: 'c', serviceId: 'nope' })] })).toEqual({
      refused:
        'failed inserting check: Missing service registration on node "host-1": ' +
        'check "c" names service "nope"',
    })
    expect(registry.store.nodes().run()).toEqual({ index: 1, value: [] })
  })

  test('a check contains the name and tags of its service, and changes with them', () => {
    const registry = new Registry()
    registry.register({ service: aService({ tags: ['v1'] }), checks: [aCheck({ serviceId: 'web-1' })] })
    const createIndex = registry.index
    registry.register({ service: aService({ name: 'shop', tags: ['v2'] }) })
    expect(registry.store.serviceChecks('web').run()).toEqual({ index: registry.index, value: [] })
    expect(registry.store.serviceChecks('shop').run().value).toMatchObject([
      { serviceName: 'shop', serviceTags: ['v2'], createIndex, modifyIndex: registry.index },
    ])
  })

  test('services are listed with the sorted tags of all instances, without duplicates', () => {
    const registry = new Registry()
    registry.register({ service: aService({ tags: ['b', 'a'] }) })
    registry.register({ node: aNode({ name: 'host-2' }), service: aService({ tags: ['c', 'a'] }) })
    registry.register({ service: aService({ id: '2', name: 'db' }) })
    registry.register({ service: aService({ id: '3', name: 'Web', tags: ['d'] }) })
    expect([...registry.store.services().run().value]).toEqual([
      ['Web', ['d']],
      ['db', []],
      ['web', ['a', 'b', 'c']],
    ])
  })
})

describe('deregistering', () => {
  const full = (): Registry => {
    const registry = new Registry()
    registry.register({ service: aService(), checks: [aCheck(), aCheck({ id: 'own', serviceId: 'web-1' })] })
    return registry
  }
  const left = ({ store }: Registry) => ({
    node: store.nodes().run().value.length,
    services: store.instances('web').run().value.length,
    checks: store
      .checksInState('any')
      .run()
      .value.map((check) => check.id),
  })

  test('a service is removed with its checks, even if the request also names a check', () => {
    const registry = full()
    registry.deregister('HOST-1', { serviceId: 'web-1', checkId: 'alive' })
    expect(left(registry)).toEqual({ node: 1, services: 0, checks: ['alive'] })
  })

  test('a check is removed alone', () => {
    const registry = full()
    registry.deregister('host-1', { checkId: 'own' })
    expect(left(registry)).toEqual({ node: 1, services: 1, checks: ['alive'] })
  })

  test('a node is removed with everything on it', () => {
    const registry = full()
    registry.deregister('host-1')
    expect(left(registry)).toEqual({ node: 0, services: 0, checks: [] })
  })

  test('removing something absent succeeds and changes no index', () => {
    const registry = full()
    const before = registry.store.hash()
    const gone = [{}, { serviceId: 'nope' }, { checkId: 'nope' }]
    expect(gone.map((what, at) => registry.deregister(at === 0 ? 'nope' : 'host-1', what))).toEqual(
      gone.map(() => ({ done: true })),
    )
    expect(registry.store.hash()).toBe(before)
  })
})
