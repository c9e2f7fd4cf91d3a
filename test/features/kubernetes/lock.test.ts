/** Who may write for a cluster, and what happens when the writer changes. */
import { expect, test } from 'vitest'
import { missingWriters } from '../../../src/features/kubernetes/server.ts'
import { apiRequest, type ApiHandler } from '../../../src/ports/request.ts'
import { anEndpoint, aService, aSlice } from './objects.ts'
import { running, send, setPods } from './steps.ts'
import { World } from './world.ts'

test('a holder that was only slow writes nothing after another has taken over', async () => {
  const world = await World.start()
  world.kube.put(aService('web'))
  setPods(world, { 'web-1': 'ready' })
  const thaw = Promise.withResolvers<void>()
  const late: Promise<unknown>[] = []
  let isFrozen = false
  const api: ApiHandler = (request) => {
    const reply = isFrozen ? thaw.promise.then(() => world.api(request)) : world.api(request)
    if (isFrozen && request.body.includes('delete')) late.push(reply)
    return reply
  }
  world.agent({ api })
  await world.atOnce(() => world.pods())
  isFrozen = true
  setPods(world, { 'web-1': 'terminating' })
  await world.atOnce(() => late.length > 0)
  setPods(world, { 'web-1': 'ready', 'web-2': 'ready' })
  world.away.add('a')
  world.agent({ name: 'b' })
  await world.atOnce(() => world.instances().length === 2)
  thaw.resolve()
  expect(await late[0]).toMatchObject({ status: 409 })
  expect([world.holder(), world.pods()]).toEqual(['b', 'web-1 passing, web-2 passing'])
})

test('an agent whose watches have died lists again before it writes', async () => {
  const { world, agent } = await running()
  const own = new Set(world.kube.watches.keys())
  world.agent({ name: 'b' })
  await world.atOnce(() => world.kube.watches.size === 14)
  for (const watch of world.kube.watches.keys()) if (!own.has(watch)) world.kube.deaf.add(watch)
  setPods(world, { 'web-1': 'ready', 'web-2': 'ready' })
  await world.atOnce(() => world.instances().length === 2)
  await agent.stop()
  setPods(world, { 'web-1': 'ready', 'web-2': 'ready', 'web-3': 'ready' })
  await world.inTime(() => world.instances().length === 3)
  expect(world.history.filter(({ kind }) => kind === 'deregistration')).toEqual([])
})

test('a second cluster with the same node name writes nothing, until the node is handed over', async () => {
  const { world, agent } = await running()
  const second = await world.addCluster('second')
  second.kube.put(aService('web'))
  setPods(second, { 'web-7': 'ready' })
  await agent.stop()
  const other = world.agent({ name: 'b', kubeconfig: second.kubeconfig })
  await world.inTime(() =>
    other.says('kubernetes-cannot-write').includes('kv delete -recurse proconsul/kubernetes/k8s/'),
  )
  expect(world.pods()).toBe('web-1 passing')
  await world.api(apiRequest('DELETE', '/v1/kv/proconsul/kubernetes/k8s/?recurse'))
  await world.inTime(() => world.pods() === 'web-7 passing')
})

test('a cluster whose Service `kubernetes` is made again stays the same', async () => {
  const { world } = await running()
  world.kube.delete('services', 'default/kubernetes')
  world.kube.put(aService('kubernetes', { namespace: 'default' }))
  setPods(world, { 'web-2': 'ready' })
  await world.inTime(() => world.pods() === 'web-2 passing')
  // An agent of 0.5.0 compares only this.
  expect(String(world.registry.state.kv('proconsul/kubernetes/k8s/register').run().value?.value)).toContain(
    `"Cluster":"${world.kube.get('services', 'default/kubernetes')?.metadata.uid}"`,
  )
})

test('without the right to read kube-system, it writes, and still keeps another cluster out', async () => {
  const { world, agent } = await running()
  const second = await world.addCluster('second')
  world.kube.refuse = second.kube.refuse = (what) => (what === 'get namespaces' ? 403 : undefined)
  await agent.stop()
  const other = world.agent({ name: 'b', kubeconfig: second.kubeconfig })
  await world.inTime(() => other.says('kubernetes-cannot-write').includes('another Kubernetes cluster'))
  setPods(world, { 'web-2': 'ready' })
  const next = world.agent({ name: 'c' })
  await world.inTime(() => world.pods() === 'web-2 passing')
  expect(next.conditions()).toEqual([])
})

test('a node whose metadata was erased stays that of the cluster, until an agent takes its name', async () => {
  const { world, agent } = await running()
  const meta = (): unknown => world.registry.state.node('k8s').run().value?.node.meta?.['external-source']
  const erase = (Check?: object): Promise<unknown> =>
    send(world, '/v1/catalog/register', { Node: 'k8s', Address: '127.0.0.2', Check })
  await erase()
  expect(meta()).toBeUndefined()
  await world.pass(60_000, 1_000)
  await world.inTime(meta)
  await agent.stop()
  await erase()
  const look = missingWriters(world.registry.state, world.clock)
  look()
  world.clock.advance(30_000)
  expect(look()).toHaveLength(1)
  setPods(world, { 'web-2': 'ready' })
  const next = world.agent()
  await world.inTime(() => world.pods() === 'web-2 passing' && meta())
  await next.stop()
  await erase({ CheckID: 'serfHealth', Name: 'serf', Status: 'passing' })
  const last = world.agent()
  await world.inTime(() => last.says('kubernetes-cannot-write').includes('Choose another'))
})

test('an agent with other namespaces reports that, and removes no live pod of the others', async () => {
  const { world, agent } = await running()
  setPods(world, { 'web-1': 'ready', 'web-2': 'ready' })
  await world.atOnce(() => world.instances().length === 2)
  const other = world.agent({ name: 'b', namespaces: ['bank'] })
  await world.inTime(() =>
    other.says('kubernetes-problems').includes('namespaces is ["bank"] here, but [] at a'),
  )
  await agent.stop()
  await world.inTime(() =>
    other.says('kubernetes-problems').startsWith('The instances from the namespace shop'),
  )
  expect(world.pods()).toBe('web-1 passing, web-2 passing')
  setPods(world, { 'web-1': 'ready', 'web-2': 'unready' })
  await world.inTime(() => world.pods() === 'web-1 passing, web-2 critical')
  setPods(world, { 'web-1': 'terminating', 'web-2': 'ready' })
  await world.inTime(() => world.pods() === 'web-2 passing')
})

test.each(['opts out', 'is deleted'])(
  'in an excluded namespace, the instances of a Service go when it %s',
  async (change) => {
    const { world, agent } = await running()
    world.kube.put(aService('twin'), aSlice('twin', [anEndpoint('web-1')]))
    await world.atOnce(() => world.instances('twin-shop').length === 1)
    await agent.stop()
    const other = world.agent({
      name: 'b',
      namespaces: ['bank'],
      servicePrefix: 'b-',
      registerByDefault: false,
    })
    await world.inTime(() => other.says('kubernetes-problems').startsWith('The instances from'))
    expect(world.instances('twin-shop')).toHaveLength(1)
    if (change === 'is deleted') world.kube.delete('services', 'shop/twin')
    else world.kube.put(aService('twin', { annotations: { 'service-sync': 'false' } }))
    await world.inTime(() => world.instances('twin-shop').length === 0)
    expect(world.pods()).toBe('web-1 passing')
  },
)

test('the node of a machine is never used', async () => {
  const world = await World.start()
  await send(world, '/v1/catalog/register', { Node: 'k8s', Address: '10.0.0.1' })
  const { index } = world.registry
  const agent = world.agent()
  await world.inTime(() => agent.says('kubernetes-cannot-write').includes('Choose another kubernetes.node'))
  expect(world.registry.index).toBe(index)
})

test('the leader reports a node that has had no writer for half a minute', async () => {
  const { world, agent } = await running()
  const look = missingWriters(world.registry.state, world.clock)
  const after = (delayMs: number): unknown => (look(), world.clock.advance(delayMs), look())
  expect(after(30_000)).toEqual([])
  await agent.stop()
  expect(after(29_000)).toEqual([])
  expect(after(1_000)).toEqual([
    { code: 'kubernetes-no-writer', message: expect.stringContaining('node k8s ') },
  ])
  world.agent()
  await world.atOnce(() => look().length === 0)
})

test('it also reports exports without a writer, until their key is deleted', async () => {
  const world = await World.start()
  const agent = world.agent({ register: false, exportNamespace: 'default' })
  await world.inTime(() => world.holder('export'))
  const look = missingWriters(world.registry.state, world.clock)
  await agent.stop()
  expect(look()).toEqual([])
  world.clock.advance(30_000)
  expect(look()[0]?.message).toContain('kv delete proconsul/kubernetes/k8s/export')
  await world.api(apiRequest('DELETE', '/v1/kv/proconsul/kubernetes/k8s/export'))
  expect(look()).toEqual([])
})
