import { expect, test } from 'vitest'
import { stuckAfterMs } from '../../../src/features/kubernetes/pending.ts'
import { aPod, aService, type KubeObject } from './objects.ts'
import { running, setPods } from './steps.ts'
import { World } from './world.ts'

const service = aService('web', { spec: { selector: { app: 'web' } } })

function aPendingPod(name: string, app: string, namespace = 'shop'): KubeObject {
  const conditions = [{ type: 'PodScheduled', reason: 'Unschedulable' }]
  const pod = aPod(name, { phase: 'Pending', conditions }, namespace)
  return { ...pod, metadata: { ...pod.metadata, labels: { app } } }
}

test('a service whose replacements never start is down, until one of them runs', async () => {
  const { world } = await running({ service })
  const others = [aPendingPod('cart-1', 'cart'), aPendingPod('web-0', 'web', 'other')]
  world.kube.put(...others, aPendingPod('web-2', 'web'), aPendingPod('web-3', 'web'))
  setPods(world, { 'web-1': 'terminating' })
  await world.atOnce(() => world.state() === 'absent')
  await world.pass(stuckAfterMs - 5_000, 1_000)
  expect(world.state()).toBe('absent')
  await world.inTime(() => world.state() === 'down')
  expect(world.instances().flatMap(({ checks }) => checks.map(({ output }) => output))).toEqual([
    'the pod shop/web-2 is not ready: it has not started (Unschedulable)',
  ])
  world.kube.put(aPod('web-2', { phase: 'Running' }))
  setPods(world, { 'web-2': 'ready' })
  await world.inTime(() => world.pods() === 'web-2 passing')
  expect(world.state()).toBe('passing')
})

test('without the right to watch pods, the sync goes on and names that right', async () => {
  const world = await World.start()
  world.kube.refuse = (what) => (what === 'list pods' ? 403 : undefined)
  world.kube.put(service)
  setPods(world, { 'web-1': 'ready' })
  const agent = world.agent()
  await world.inTime(() => world.pods() === 'web-1 passing' && agent.says('kubernetes-problems'))
  expect(agent.says('kubernetes-problems')).toContain('add list and watch on pods')
})
