import { expect, test } from 'vitest'
import { aCoordinate, aNode } from '../state/builders.ts'
import { ask, registryWorld } from '../support/api-world.ts'

const place = { Vec: [0.5, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 1e-5 }
const row = { Node: 'Host-1', Segment: '', Coord: place }

test('coordinates are listed as Consul lists them', async () => {
  const { api, registry } = registryWorld()
  const node = aNode({ name: 'Host-1' })
  registry.apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  const coordinates = ['host-1', 'unknown'].map((each) => ({ node: each, coordinate: aCoordinate(0.5) }))
  registry.apply({ type: 'set-coordinates', coordinates })
  expect((await ask(api, 'GET /v1/coordinate/nodes')).json).toEqual([row])
  expect((await ask(api, 'GET /v1/coordinate/nodes?segment=x')).json).toEqual([])
  expect((await ask(api, 'GET /v1/coordinate/node/host-1')).json).toEqual([row])
  for (const target of ['unknown', '', 'host-1?segment=x']) {
    expect(await ask(api, `GET /v1/coordinate/node/${target}`)).toMatchObject({ status: 404, text: '' })
  }
  registry.updateCoordinate({ node: 's1', coordinate: aCoordinate(0.5) })
  expect((await ask(api, 'GET /v1/coordinate/datacenters')).json).toEqual([
    { Datacenter: 'dc1', AreaID: 'wan', Coordinates: [{ ...row, Node: 's1' }] },
  ])
})

test('a node reports its coordinate', async () => {
  const { api, registry } = registryWorld()
  const reply = await ask(api, 'PUT /v1/coordinate/update', {
    body: { Node: 'n1', Segment: '', Coord: place },
  })
  expect(reply).toMatchObject({ status: 200, text: '' })
  expect(registry.noted).toEqual([{ node: 'n1', coordinate: aCoordinate(0.5) }])
})

test('if coordinates are disabled, requests fail with that reason', async () => {
  const { api } = registryWorld({ coordinates: false })
  for (const line of ['GET /v1/coordinate/nodes', 'PUT /v1/coordinate/update']) {
    expect(await ask(api, line)).toMatchObject({ status: 401, text: 'Coordinate support disabled' })
  }
})

test.each([
  [{ Node: 5 }, 400, 'Request decode failed: Node: expected a string, got 5'],
  [{ Node: 'n1' }, 400, 'Request decode failed: Coord is missing'],
  [{ Node: 'n1', Coord: { Vec: [1, 0] } }, 500, 'incompatible coordinate'],
  [{ Node: 'n1', Coord: { Vec: ['x'] } }, 400, 'Coord.Vec[0]: expected a number'],
  [{ Node: 'n1', Segment: 'a', Coord: place }, 500, 'Network segments are not supported'],
])('%j is rejected', async (body, status, text) => {
  const { api, registry } = registryWorld()
  const reply = await ask(api, 'PUT /v1/coordinate/update', { body })
  expect(reply).toMatchObject({ status, text: expect.stringContaining(text) })
  expect(registry.noted).toEqual([])
})

test('each node has an answer of its own, also if that is long enough to be cached', async () => {
  const { api, registry } = registryWorld()
  const names = ['a', 'b'].map((letter) => letter.repeat(512))
  for (const name of names) {
    const node = aNode({ name })
    registry.apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
    registry.apply({ type: 'set-coordinates', coordinates: [{ node: name, coordinate: aCoordinate(0.5) }] })
  }
  for (const Node of names)
    expect((await ask(api, `GET /v1/coordinate/node/${Node}`)).json).toEqual([{ ...row, Node }])
})
