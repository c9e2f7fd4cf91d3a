/** A sidecar follows the protection of its instance. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { emptyProxy } from '../../../src/records/proxy.ts'
import type { CheckStatus, Labels } from '../../../src/state/index.ts'
import { aCheck, aNode } from '../../state/builders.ts'
import { ask } from '../../support/api-world.ts'
import { newStore } from '../../support/new-store.ts'
import { sidecarOf } from '../mesh/catalog/world.ts'
import { nodesOf, World } from './world.ts'

const asking = { 'protect-threshold': '0.5' }

function setSidecars(
  world: World,
  nodes: string,
  meta: Labels | undefined,
  alias: CheckStatus,
  port: CheckStatus = 'passing',
): void {
  const proxy = { ...emptyProxy, destinationServiceName: 'web', destinationServiceId: 'web-1' }
  const service = { ...sidecarOf('web'), meta, proxy }
  const checks = [
    aCheck({ id: 'alias', serviceId: service.id, type: 'alias', status: alias }),
    aCheck({ id: 'port', serviceId: service.id, type: 'tcp', status: port }),
  ]
  for (const name of nodes)
    world.server.registry.apply({
      type: 'register',
      node: aNode({ name }),
      skipNodeUpdate: false,
      service,
      checks,
    })
}

async function begin(ofService: Labels | undefined, ofSidecars: Labels | undefined): Promise<World> {
  const world = new World()
  world.meta = ofService
  setSidecars(world, 'abc', ofSidecars, 'passing')
  return world.begin('abc')
}

const inMesh = async ({ server }: World): Promise<string> =>
  nodesOf((await ask(server.api, 'GET /v1/health/connect/web?passing')).json)

test('a sidecar without the metadata is kept with its instance, unless it is down or in maintenance itself', async () => {
  const world = await begin(asking, undefined)
  world.set('abc', 'critical')
  setSidecars(world, 'abc', undefined, 'critical')
  expect(await inMesh(world)).toBe('abc')
  setSidecars(world, 'a', undefined, 'critical', 'critical')
  world.check('b', '_service_maintenance:web-proxy', 'critical', 'web-proxy')
  expect(await inMesh(world)).toBe('c')
  await world.pass()
  await world.pass(15 * 60_000)
  expect(await inMesh(world)).toBe('')
})

test('an override that ends the protection of the instances ends that of their sidecars', async () => {
  const world = await begin(asking, asking)
  world.set('abc', 'critical')
  setSidecars(world, 'abc', asking, 'critical')
  expect(await inMesh(world)).toBe('abc')
  const body = ['a', 'b', 'c'].map((Node) => ({
    Node,
    ServiceID: 'web-1',
    Meta: { 'protect-threshold': '0' },
  }))
  await ask(world.server.api, 'PUT /v1/catalog/override', { body })
  await world.pass()
  expect(await inMesh(world)).toBe('')
})

test('sidecars that fail together have their own protection, while their instances are up', async () => {
  const world = await begin(undefined, asking)
  setSidecars(world, 'abc', asking, 'passing', 'critical')
  world.set('a', 'critical')
  expect(await inMesh(world)).toBe('bc')
})

test('whenever the sidecars show something else, their index moves, and a restore shows the same', async () => {
  const random = seededRandom(3)
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T
  const meta = { 'protect-threshold': '0.8', 'protect-duration': '3s', 'protect-window': '1s' }
  const world = await begin(meta, meta)
  const { state } = world.server.registry
  const status = (): CheckStatus => pick(['passing', 'passing', 'warning', 'critical', 'critical'])
  let kept = 0
  for (let round = 0; round < 300; round++) {
    const before = state.connectInstances('web').run()
    const node = pick(['a', 'b', 'c'])
    // Now and then, the instances give up their protection.
    world.meta = round % 100 < 70 ? { ...meta, 'protect-status': status() } : undefined
    await pick<() => unknown>([
      () => world.set(node, status()),
      () => world.set(node, status()),
      () => setSidecars(world, node, meta, status(), pick(['passing', status()])),
      () => world.pass(500),
    ])()
    const restored = newStore()
    const restoring = restored.restore()
    for (const chunk of state.snapshot()) restoring.add(chunk)
    restoring.finish(state.applied)
    const after = state.connectInstances('web').run()
    expect(restored.connectInstances('web').run()).toEqual(after)
    if (after.index === before.index) expect(after.value).toEqual(before.value)
    if (after.value.some(({ protectedAs }) => protectedAs)) kept++
  }
  expect(kept).toBeGreaterThan(30)
})
