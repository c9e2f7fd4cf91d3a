import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { type StateStore } from '../../../src/state/index.ts'
import { aCheck, aService, Registry } from '../builders.ts'
import { largeLog } from './large-log.ts'
import { newStore } from '../../support/new-store.ts'

const digestOf = (store: StateStore): string =>
  hash('sha256', Buffer.concat([...store.snapshot()])).slice(0, 16)

test('a log with many records on one node gives the snapshots that release 0.3.0 wrote', () => {
  const registry = new Registry()
  const { grow, shrink } = largeLog(300)
  const digests = [grow, shrink].map((commands) => {
    for (const command of commands) registry.write(command)
    return digestOf(registry.store)
  })
  expect(digests).toEqual(['0b8f2c9f7bc652ed', '2d5d1a16d8751b07'])
})

test('a stored registration beyond the limits of the API is applied, restored and removed', () => {
  const registry = new Registry()
  const ids = Array.from({ length: 50_000 }, (_, at) => `check-${(at * 7_919) % 50_000}`)
  registry.register({ service: aService(), checks: ids.map((id) => aCheck({ id, serviceId: 'web-1' })) })
  const copy = newStore()
  const restore = copy.restore()
  for (const chunk of registry.store.snapshot()) restore.add(chunk)
  restore.finish(registry.index)
  const [instance] = copy.instances('web').run().value
  expect(instance?.checks.map(({ id }) => id).join()).toBe(ids.toSorted().join())
  registry.deregister('host-1')
  expect(registry.store.usage().recordBytes).toBe(0)
})

test('many checks of a node mark each of its instances as changed only once', () => {
  const registry = new Registry()
  for (let at = 0; at < 100; at++) registry.register({ service: aService({ id: `web-${at}` }) })
  const before = registry.index
  registry.register({ checks: Array.from({ length: 1_000 }, (_, at) => aCheck({ id: `${at}` })) })
  // A mark for each pair would have pushed the beginning out of the history.
  expect(registry.store.instanceChanges('web').after(before)).toHaveLength(100)
})
