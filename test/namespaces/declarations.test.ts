import { expect, test } from 'vitest'
import { RouteTable } from '../../src/api/index.ts'
import { get } from '../../src/api/routing/route.ts'
import { features } from '../../src/features/features.ts'
import { routes } from '../support/routes.ts'

test('a route that does not say how it meets namespaces stops the start', () => {
  expect(() => new RouteTable([get('/v1/teams', () => {})])).toThrow("GET /v1/teams declares 'namespaces'")
})

test("a server part whose routes exist in each namespace is opened in each: set namespaces: 'each'", () => {
  const needed = features.filter(
    (each) => each.server && each.routes?.some(({ namespaces }) => namespaces === 'each'),
  )
  expect(needed.length).toBeGreaterThan(5)
  expect(needed.filter(({ namespaces }) => namespaces !== 'each').map(({ name }) => name)).toEqual([])
})

test('only the mesh and events are refused outside default, as the manual says', () => {
  const ofMesh = new Set(features.flatMap((each) => (each.name.startsWith('mesh/') ? each.routes : [])))
  const refused = routes.all.filter((route) => route.namespaces === 'default-only' && !ofMesh.has(route))
  expect(refused.map(({ pattern }) => pattern)).toEqual(['/v1/event/fire/', '/v1/event/list'])
})
