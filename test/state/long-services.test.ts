/** Services with thousands of instances, whose lists are updated instead of being built anew. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { type StateStore } from '../../src/state/index.ts'
import { aCheck, aNode, aService, Registry } from './builders.ts'
import { newStore } from '../support/new-store.ts'

const many = 1_100

/** Two instances on each node. */
function filled(): Registry {
  const registry = new Registry()
  for (let at = 0; at < many; at += 1) {
    const node = aNode({ name: `node-${at >> 1}` })
    const service = aService({ id: `web-${at & 1}`, tags: [`v${at % 3}`] })
    // Checks are sorted by their own ids, here against the order of their instances.
    registry.register({ node, service, checks: [aCheck({ id: `check-${~at & 1}`, serviceId: service.id })] })
  }
  return registry
}

/** One that has to build every list anew. */
function restored(store: StateStore): StateStore {
  const copy = newStore()
  const restoring = copy.restore()
  for (const chunk of store.snapshot()) restoring.add(chunk)
  restoring.finish(store.applied)
  return copy
}

const listsOf = (store: StateStore): unknown => [
  store.instances('web').run(),
  store.services().run(),
  store.serviceChecks('web').run(),
  store.nodesWithServices().run(),
  store.nodesWithChecks().run(),
  store.checksInState('any').run(),
]

function changeSomething(registry: Registry, below: (limit: number) => number): void {
  const name = `${below(9) === 0 ? 'Node' : 'node'}-${below(many)}`
  const serviceId = `web-${below(3)}`
  const kind = below(7)
  if (kind === 0) registry.deregister(name)
  else if (kind === 1) registry.deregister(name, { serviceId })
  else if (kind === 2) registry.deregister(name, { checkId: `of-${serviceId}` })
  else {
    const node = aNode({ name, address: `10.0.0.${below(3)}` })
    const service = aService({
      id: serviceId,
      name: ['web', 'Web', 'web', 'db'][below(4)] as string,
      port: below(9),
      tags: [`v${below(4)}`, `v${below(5)}`],
    })
    const check = aCheck({ id: `of-${serviceId}`, serviceId: kind === 3 ? '' : serviceId })
    registry.register({ node, service, checks: [check] })
  }
}

test('the lists of a long service show every change', () => {
  const registry = filled()
  const { below } = seededRandom(20)
  for (let round = 0; round < 30; round += 1) {
    const shown = listsOf(registry.store)
    if (round % 6 === 0) expect(shown).toEqual(listsOf(restored(registry.store)))
    for (let change = below(5); change >= 0; change -= 1) changeSomething(registry, below)
  }
  expect(registry.store.instances('web').run().value.length).toBeGreaterThan(1_000)
})

test('lists that were read before do not change', () => {
  const registry = filled()
  const instances = registry.store.instances('web').run().value
  const [first] = instances
  registry.deregister('node-0')
  expect([instances.length, instances[0]]).toEqual([many, first])
  expect(registry.store.instances('web').run().value).toEqual(instances.slice(2))
})

test('all clients that wait for the list of nodes share it until something changes', () => {
  const registry = filled()
  const read = (): unknown => registry.store.nodesWithChecks().run().value
  const before = read()
  registry.set('unrelated')
  expect(read()).toBe(before)
  registry.register({ node: aNode({ name: 'node-0' }), checks: [aCheck()] })
  expect(read()).not.toBe(before)
})

test('long lists are put together in steps, and only once', () => {
  const registry = filled()
  const { store } = registry
  for (const query of [store.instances('web'), store.serviceChecks('web'), store.nodesWithServices()]) {
    expect([...(query.prepare?.() ?? [])].length, query.key).toBeGreaterThan(1)
    expect(query.prepare?.(), query.key).toBeUndefined()
    registry.deregister('node-0')
    expect(query.prepare?.(), query.key).toBeUndefined()
  }
})

const serviceLists = ({ store }: Registry) => [store.instances('web'), store.serviceChecks('web')]

/** From the records of each node, without the lists of the service. */
function expectedLists({ store }: Registry): unknown {
  const nodes = store.nodesWithChecks().run().value
  const isWeb = (name: string) => name.toLowerCase() === 'web'
  const instances = nodes.flatMap(({ node, services, checks }) =>
    services
      .filter(({ name }) => isWeb(name))
      .map((service) => {
        const of = (id: string) => checks.filter(({ serviceId }) => serviceId === id)
        return { node, service, checks: [...of(''), ...of(service.id)] }
      }),
  )
  return [instances, nodes.flatMap(({ checks }) => checks.filter(({ serviceName }) => isWeb(serviceName)))]
}

test('lists contain what changed while they were put together', () => {
  const { below } = seededRandom(21)
  for (let round = 0; round < 5; round += 1) {
    const registry = filled()
    for (const query of serviceLists(registry)) {
      for (const _ of query.prepare?.() ?? []) {
        for (let change = 0; change < 15; change += 1) changeSomething(registry, below)
      }
    }
    expect(serviceLists(registry).map((query) => query.run().value)).toEqual(expectedLists(registry))
  }
})

/** More changes than the history keeps. */
function keepBusy(registry: Registry): void {
  for (let port = 1; port < 9_000; port += 1) {
    registry.register({ node: aNode({ name: 'busy' }), service: aService({ id: 'db', name: 'db', port }) })
  }
}

test('a list that the latest changes cannot update is put together in steps again', () => {
  const registry = filled()
  const lists = serviceLists(registry)
  for (const query of lists) query.run()
  keepBusy(registry)
  expect(lists.map((query) => query.prepare?.())).toEqual([undefined, undefined])
  registry.deregister('node-0')
  for (const query of lists) expect([...(query.prepare?.() ?? [])].length, query.key).toBeGreaterThan(1)
  expect(lists.map((query) => query.run().value)).toEqual(expectedLists(registry))
})

test('the steps end even if the catalog changes faster than the history can follow', () => {
  const registry = filled()
  const query = registry.store.instances('web')
  let node = 0
  for (const _ of query.prepare?.() ?? []) {
    registry.deregister(`node-${node++}`)
    keepBusy(registry)
  }
  expect(query.prepare?.()).toBeUndefined()
  expect(serviceLists(registry).map((each) => each.run().value)).toEqual(expectedLists(registry))
})

test('a restored list is put together only once, although the catalog has not changed since', () => {
  const query = restored(filled().store).instances('web')
  expect([...(query.prepare?.() ?? [])].length).toBeGreaterThan(1)
  expect(query.prepare?.()).toBeUndefined()
})
