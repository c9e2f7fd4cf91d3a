import { expect, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { ruleLevels } from '../../src/state/rule-levels.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { newStore } from '../support/new-store.ts'

function worldAt(level: number = floorLevel): ReturnType<typeof registryWorld> {
  const world = registryWorld({ level })
  world.registry.apply({ type: 'limit-key-versions', limits: { perKey: 3, bytes: 1_000_000 } })
  return world
}

test.each<[string, boolean]>([
  ['PUT /v1/kv/shop/new', false],
  ['PUT /v1/kv/shop/a?flags=1', false],
  ['DELETE /v1/kv/shop/b', true],
  ['PUT /v1/kv/shopping', true],
])('after %s, a deletion with the index of the listing answers %s', async (line, isDeleted) => {
  const { api } = worldAt()
  for (const key of ['shop/a', 'shop/b']) await ask(api, `PUT /v1/kv/${key}`)
  const index = (await ask(api, 'GET /v1/kv/shop/?keys')).headers['X-Consul-Index']
  await ask(api, line)
  expect((await ask(api, `DELETE /v1/kv/shop/?recurse&cas=${index}`)).json).toBe(isDeleted)
  expect((await ask(api, 'GET /v1/kv/shop/a')).status).toBe(isDeleted ? 404 : 200)
})

test.each([
  [ruleLevels.keyHolders, [true, false]],
  [ruleLevels.keyHolders - 1, [undefined, undefined]],
])('at level %i, deletions say whether their keys were held: %j', async (level, held) => {
  const { api, registry } = worldAt(level)
  for (const line of ['PUT /v1/kv/a/lease?expire=1m', 'PUT /v1/kv/a/plain', 'DELETE /v1/kv/a/?recurse'])
    await ask(api, line)
  const [change] = (await ask(api, 'GET /v1/kv-changes/a/?limit=1')).json as {
    Keys: { WasHeld?: boolean }[]
  }[]
  expect(change?.Keys.map(({ WasHeld }) => WasHeld)).toEqual(held)
  const store = newStore()
  const restoring = store.restore()
  for (const chunk of registry.state.snapshot()) restoring.add(chunk)
  restoring.finish(registry.state.applied)
  expect(['a/lease', 'a/plain'].map((key) => store.kvVersions(key).run().value[0]?.wasHeld)).toEqual(held)
})
