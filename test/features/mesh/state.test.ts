/** What all parts of the mesh must keep true in the replicated state. */
import { expect, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { connectInstances, gatewayLinks } from '../../../src/features/mesh/catalog/queries.ts'
import { compileChain } from '../../../src/features/mesh/chain/compile.ts'
import { entriesMax } from '../../../src/features/mesh/writes/apply.ts'
import { intentionSource } from '../../../src/features/mesh/entries/kinds/service-intentions.ts'
import { selectEntries } from '../../../src/features/mesh/entries/table.ts'
import { decodeCommand, encodeCommand } from '../../../src/state/commands/command-codec.ts'
import type { Command, StateStore } from '../../../src/state/index.ts'
import { ask } from '../../support/api-world.ts'
import { newStore } from '../../support/new-store.ts'
import { deleteEntry, linking, listening, plain, putEntry, register, sidecarOf } from './catalog/world.ts'
import { meshWorld } from './chain/world.ts'

/** Applies them as a server does, from their bytes. */
function apply(store: StateStore, ...commands: readonly Command[]): StateStore {
  for (const command of commands) {
    const position = Math.max(2, store.applied - store.indexOffset + 1)
    store.apply(position, decodeCommand(encodeCommand(command, undefined, store.schema), store.schema))
  }
  store.flush()
  return store
}

const storeAfter = (...commands: readonly Command[]): StateStore =>
  apply(newStore(), { type: 'raise-format-level', level: floorLevel }, ...commands)

function intend(name: string, Action: string): Command {
  const source = intentionSource.fromJson({ Name: name, Action, Precedence: 9, Type: 'consul' })
  const limits = { bytesMax: 100_000, countMax: entriesMax }
  return { type: 'change-intention', destination: 'db', change: { operation: 'put', source }, ...limits }
}

test('a waiting chain is compiled again only for entries that it has read', () => {
  const store = storeAfter()
  let [compiled, woken] = [0, 0]
  const query = selectEntries(store, 'web', (entries) => {
    compiled++
    return compileChain(entries, { service: 'web', datacenter: 'dc1', trustDomain: '' })
  })
  store.watch(query.topics, () => woken++)
  expect([query.run().value.protocol, query.run().index, compiled]).toEqual(['tcp', 1, 1])
  apply(store, putEntry('service-defaults', 'db', { Protocol: 'http' }), intend('web', 'allow'))
  expect(woken).toBe(0)
  apply(store, putEntry('service-defaults', 'web', { Protocol: 'http' }))
  expect([woken, query.run().value.protocol, query.run().index]).toEqual([1, 'http', store.applied])
})

test('a gateway changes only the answers about its own services', () => {
  const store = storeAfter(register(sidecarOf('web')), listening('in', 'tcp', 'web'))
  const indexes = (): number[] =>
    [connectInstances(store, 'web'), gatewayLinks(store, 'in')].map((query) => query.run().index)
  const before = indexes()
  apply(store, linking('out', 'db'), register(plain('db')))
  expect(indexes()).toEqual(before)
})

test('the quota counts only what a replaced intention adds', () => {
  const store = storeAfter(intend('web', 'allow'))
  expect(store.growth(intend('web', 'deny'), 0)).toBeLessThanOrEqual(0)
  expect(store.growth(intend('api', 'allow'), 0)).toBeGreaterThan(0)
})

test('the list of changes needs no permission while it is empty, so it names no deleted entry', async () => {
  const { registry, api } = meshWorld()
  const { index } = registry.apply(putEntry('service-defaults', 'secret'))
  registry.apply(deleteEntry('service-defaults', 'secret'))
  const { json } = await ask(api, `GET /v1/internal/config-changes?since=${index}`)
  expect(json).toEqual({ isWhole: true, entries: [], removed: [], cluster: 'td' })
})

test.each([
  ['a number beyond 64 bits', '{"a":184467440737095516150,"b":9007199254740993,"c":1e999,"d":-0}'],
  ['names of prototypes', '{"__proto__":{"protocol":"http"},"constructor":1,"toJSON":2}'],
  ['half of a character', '{"\\ud800":"\\udc00"}'],
  ['deep nesting', `{"a":${'['.repeat(20_000)}${']'.repeat(20_000)}}`],
])('a replayed and a restored server agree about free-form values with %s', async (_, config) => {
  const { registry, api } = meshWorld()
  const written: Command[] = []
  const write = registry.write.bind(registry)
  registry.write = (command) => {
    written.push(command)
    return write(command)
  }
  const body = `{"Kind":"proxy-defaults","Name":"global","Config":${config}}`
  const { status } = await ask(api, 'PUT /v1/config', { body })
  expect(status).toBe(written.length > 0 ? 200 : 400)
  const commands = [...written, intend('web', 'allow')]
  const [replayed, restored] = [storeAfter(...commands), newStore()]
  const restore = restored.restore()
  for (const chunk of replayed.snapshot()) restore.add(chunk)
  restore.finish(replayed.applied)
  const before = replayed.hash()
  expect([replayed, restored].map((store) => apply(store, ...commands).hash())).toEqual([before, before])
})
