import { beforeEach, expect, test } from 'vitest'
import { routedHeader, type ClassifiedHandler } from '../../../src/ports/route.ts'
import { withOwnNode } from '../../../src/api/index.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { aCheck, aCoordinate, aNode, aService } from '../../state/builders.ts'
import { ask, registryWorld, type RegistryWorld } from '../../support/api-world.ts'
import { classify } from '../../support/routes.ts'

let world: RegistryWorld
let api: ClassifiedHandler

/** c, a and b in a row, each a tenth of a second from the next; d somewhere. */
beforeEach(() => {
  world = registryWorld()
  api = withOwnNode(world.api, 'b')
  for (const name of ['a', 'b', 'c', 'd']) {
    const checks = [aCheck({ serviceId: 'web-1' })]
    const node = aNode({ name })
    world.registry.apply({ type: 'register', node, skipNodeUpdate: false, service: aService(), checks })
  }
  const places = { c: 0.1, a: 0.2, b: 0.3 }
  const coordinates = Object.entries(places).map(([node, at]) => ({ node, coordinate: aCoordinate(at) }))
  world.registry.apply({ type: 'set-coordinates', coordinates })
})

const nodesIn = (json: unknown): string[] =>
  (json as { Node: string | { Node: string } }[]).map(({ Node }) =>
    typeof Node === 'string' ? Node : Node.Node,
  )

test.each([
  '/v1/catalog/nodes',
  '/v1/catalog/service/web',
  '/v1/health/service/web',
  '/v1/health/checks/web',
  '/v1/health/state/any',
])('%s starts with the nearest nodes, and ends with those without a coordinate', async (path) => {
  const order = async (query: string): Promise<string> => {
    const { json } = await ask(api, `GET ${path}?${query}`)
    return nodesIn(json).join('')
  }
  expect(await order('')).toBe('abcd')
  expect(await order('near=c')).toBe('cabd')
  expect(await order('near=B')).toBe('bacd')
  expect(await order('stale&near=_agent&pretty')).toBe('bacd')
  for (const query of ['near=', 'near=d', 'near=nobody']) expect(await order(query)).toBe('abcd')
})

test('the order follows the coordinates, but blocking queries do not return for that', async () => {
  const before = await ask(api, 'GET /v1/health/service/web?near=c')
  world.registry.apply({ type: 'set-coordinates', coordinates: [{ node: 'a', coordinate: aCoordinate(9) }] })
  const after = await ask(api, 'GET /v1/health/service/web?near=c')
  expect([before, after].map(({ json }) => nodesIn(json).join(''))).toEqual(['cabd', 'cbad'])
  expect(after.headers['X-Consul-Index']).toBe(before.headers['X-Consul-Index'])
})

test('for callers from another datacenter nothing here is near', async () => {
  const request = {
    method: 'GET',
    namespace: 'default',
    path: '/v1/catalog/nodes',
    query: 'near=c',
    headers: { [routedHeader]: '1' },
  }
  const { body } = await api(
    classify({ ...request, body: Buffer.alloc(0), cancellation: new Cancellation() }),
  )
  expect(nodesIn(JSON.parse(body.toString())).join('')).toBe('abcd')
})
