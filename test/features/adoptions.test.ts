import { expect, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { ask, registryWorld } from '../support/api-world.ts'

function cluster() {
  const { api, registry } = registryWorld()
  registry.apply({ type: 'raise-format-level', level: newestLevel })
  registry.apply({ type: 'set-metadata', key: 'cluster-id', value: '51d07be2-0000-4000-8000-000000000000' })
  return (line: string) => ask(api, line.replace(' ', ' /v1/operator/'))
}

test('an adoption lasts a day, and can be ended', async () => {
  const call = cluster()
  await call('PUT adoption/9F3C41D2-0000-4000-8000-000000000000')
  const [row] = (await call('GET adoptions')).json as { Cluster: string; SetAt: string; ExpiresAt: string }[]
  expect([row?.Cluster, Date.parse(row?.ExpiresAt ?? '') - Date.parse(row?.SetAt ?? '')]).toEqual([
    '9f3c41d2',
    86_400_000,
  ])
  for (const expected of [true, false]) expect((await call('DELETE adoption/9f3c41d2')).json).toBe(expected)
})

test.each([
  ['blue', `"blue" is not a cluster's ID`],
  ['51d07be2', '51d07be2 is this cluster'],
  ['00000004', 'already adopts 00000001, 00000002, 00000003'],
])('adopting %s is refused: %s', async (id, text) => {
  const call = cluster()
  for (const at of [1, 2, 3, 3]) expect((await call(`PUT adoption/0000000${at}`)).status).toBe(200)
  expect(await call(`PUT adoption/${id}`)).toMatchObject({ status: 400, text: expect.stringContaining(text) })
})
