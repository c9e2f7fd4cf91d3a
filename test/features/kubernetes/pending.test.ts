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

function aController(kind: string, replicas: number, status: object, name = 'web'): KubeObject {
  const template = { metadata: { labels: { app: name } } }
  return { kind, metadata: { namespace: 'shop', name }, spec: { replicas, template }, status }
}

const overQuota = { conditions: [{ type: 'ReplicaFailure', message: 'exceeded quota: small' }] }

test.each([
  ['Deployment', overQuota, 'the deployment shop/web is not ready: it has no pods (exceeded quota: small)'],
  ['StatefulSet', { replicas: 0 }, 'the statefulset shop/web is not ready: it has no pods'],
  ['DaemonSet', { desiredNumberScheduled: 2 }, 'the daemonset shop/web is not ready: it has no pods'],
])('a service whose %s cannot create pods is down, until it wants none', async (kind, status, output) => {
  const { world } = await running({ service })
  const others = [aController(kind, 2, status, 'cart'), aPendingPod('cart-1', 'cart')]
  world.kube.put(...others, aController(kind, 2, status))
  setPods(world, { 'web-1': 'terminating' })
  await world.atOnce(() => world.state() === 'absent')
  await world.pass(stuckAfterMs - 5_000, 1_000)
  expect(world.state()).toBe('absent')
  await world.inTime(() => world.state() === 'down')
  expect(world.instances().flatMap(({ checks }) => checks.map((check) => check.output))).toEqual([output])
  world.kube.put(aController(kind, 0, {}))
  await world.inTime(() => world.instances().length === 0)
})

test('a controller that has pods does not stand in for them', async () => {
  const { world } = await running({ service })
  world.kube.put(
    aController('Deployment', 2, { replicas: 1 }),
    aController('DaemonSet', 2, { currentNumberScheduled: 1 }),
  )
  setPods(world, { 'web-1': 'terminating' })
  await world.atOnce(() => world.state() === 'absent')
  await world.pass(stuckAfterMs + 10_000, 1_000)
  expect(world.state()).toBe('absent')
})

test.each(['pods', 'deployments'])(
  'without the right to watch %s, the sync goes on and names that right',
  async (resource) => {
    const world = await World.start()
    world.kube.refuse = (what) => (what === `list ${resource}` ? 403 : undefined)
    world.kube.put(service)
    setPods(world, { 'web-1': 'ready' })
    const agent = world.agent()
    await world.inTime(() => world.pods() === 'web-1 passing' && agent.says('kubernetes-problems'))
    expect(agent.says('kubernetes-problems')).toContain(`add list and watch on ${resource} to`)
  },
)
