/** The way from an imitation of Kubernetes into the catalog and the history. */
import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { realEnvironment } from '../../../src/cloud/ask.ts'
import { withToken } from '../../../src/api/with-token.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { failure } from '../../../src/base/failure.ts'
import { ApiServer } from '../../../src/features/kubernetes/api-server.ts'
import { replyOf, type ApiHandler } from '../../../src/ports/request.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { afterExit, aNode, anEndpoint, aPod, aService, aSlice } from './objects.ts'
import { running, send, setPods } from './steps.ts'
import { World } from './world.ts'

const failures = ({ history }: World): unknown[] =>
  history.filter(({ status, kind }) => status === 'critical' || kind === 'gone')

describe('pods', () => {
  test('an override outlasts a failure of its pod, and does not pass to the next pod at that address', async () => {
    const { world } = await running()
    const override = { Node: 'k8s', ServiceID: world.instances()[0]?.service.id, Maintenance: 'heap dump' }
    const statuses = (): string =>
      world.pods().replace(/\w+,\w+/, (both) => both.split(',').toSorted().join())
    await send(world, '/v1/catalog/override', override)
    setPods(world, { 'web-1': 'unready' })
    await world.atOnce(() => statuses() === 'web-1 critical,critical')
    setPods(world, { 'web-1': 'ready' })
    await world.atOnce(() => statuses() === 'web-1 critical,passing')
    setPods(world, { 'web-1': 'terminating' })
    await world.atOnce(() => statuses() === '')
    setPods(world, { 'next-1': 'ready' })
    await world.atOnce(() => statuses() === 'next-1 passing')
    await send(world, '/v1/catalog/override', override)
    expect(statuses()).toBe('next-1 critical,passing')
    setPods(world, { 'third-1': 'ready' })
    await world.atOnce(() => statuses() === 'third-1 passing')
  })

  test('a rollout and scaling to zero are no failure', async () => {
    const { world } = await running()
    setPods(world, { 'web-1': 'ready', 'web-2': 'unready' })
    await world.atOnce(() => world.pods() === 'web-1 passing, web-2 critical')
    expect(world.state()).toBe('passing')
    setPods(world, { 'web-1': 'terminating', 'web-2': 'ready' })
    await world.atOnce(() => world.pods() === 'web-2 passing')
    // The slice never shows that this one terminates.
    setPods(world, {})
    await world.atOnce(() => world.state() === 'absent')
    expect(failures(world)).toEqual([])
    expect(world.history.filter(({ kind }) => kind === 'deregistration').map(({ cause }) => cause)).toEqual([
      'stopped',
      'stopped',
    ])
  })

  test('a pod may start for fifteen minutes, unless its container exits', async () => {
    const { world } = await running()
    setPods(world, { 'web-2': 'unready' })
    await world.atOnce(() => world.state() === 'starting')
    const { state, index } = world.registry
    state.apply(index + 1, { type: 'review-health' }, 600)
    world.registry.index += 1
    expect(world.state()).toBe('starting')
    world.kube.put(aPod('web-2', afterExit('Running', 1)))
    await world.inTime(() => world.state() === 'down')
    expect(world.instances()[0]?.checks[0]?.output).toBe(
      'the pod shop/web-2 is not ready: its container app exited (exit code 1)',
    )
  })

  test('a pod that was ready fails, also for the next writer, but not its successor with the same name', async () => {
    const { world, agent } = await running()
    world.kube.put(aPod('web-1', afterExit('Running', 137, 'OOMKilled')))
    setPods(world, { 'web-1': 'unready' })
    await world.atOnce(() => world.instances()[0]?.checks[0]?.output.includes('ran out of memory'))
    expect(world.state()).toBe('down')
    const before = world.instances()
    await agent.stop()
    world.agent({ name: 'b' })
    await world.atOnce(() => world.holder() === 'b')
    await world.pass(2_000)
    expect(world.instances()).toEqual(before)
    setPods(world, { 'web-1': 'ready' })
    await world.atOnce(() => world.state() === 'passing')
    world.kube.put(
      aSlice('web', [
        anEndpoint('web-1', 'unready', { targetRef: { kind: 'Pod', name: 'web-1', uid: 'next' } }),
      ]),
    )
    await world.atOnce(() => world.state() === 'starting')
  })

  test('a service whose last pod fails for good is gone, with the exit code', async () => {
    const { world } = await running()
    world.kube.put(aPod('web-1', afterExit('Failed', 3)))
    setPods(world, {})
    await world.atOnce(() => world.state() === 'gone')
    expect(world.history.find(({ kind }) => kind === 'deregistration')).toMatchObject({
      cause: 'crashed',
      exitCode: 3,
    })
  })

  test('a pod that moves between slices stays, and one that has lost its label leaves in order', async () => {
    const { world } = await running()
    world.kube.put(aPod('web-1', { phase: 'Running' }))
    const { index } = world.registry
    let isAsked = false
    world.kube.refuse = (what) => void (isAsked ||= what === 'get pods')
    setPods(world, {})
    await world.atOnce(() => isAsked)
    world.kube.put(aSlice('web', [anEndpoint('web-1'), anEndpoint('web-2')], { name: 'web-b' }))
    await world.atOnce(() => world.pods() === 'web-1 passing, web-2 passing')
    expect(world.registry.index).toBe(index + 1)
    world.kube.delete('endpointslices', 'shop/web-b')
    await world.inTime(() => world.state() === 'absent')
  })

  test('a load balancer passes with any pod, starts with new ones, and fails with old ones', async () => {
    const status = { loadBalancer: { ingress: [{ ip: '198.51.100.1' }] } }
    const { world } = await running({ service: aService('web', { spec: { type: 'LoadBalancer' }, status }) })
    setPods(world, { 'web-1': 'terminating', 'web-2': 'unready' })
    await world.atOnce(() => world.state() === 'starting')
    setPods(world, { 'web-2': 'ready', 'web-3': 'unready' })
    await world.atOnce(() => world.state() === 'passing')
    expect(failures(world)).toEqual([])
    setPods(world, { 'web-2': 'unready', 'web-3': 'unready' })
    await world.atOnce(() => world.state() === 'down')
  })

  test('pods with one address and different ports are instances of their own, and keep their IDs', async () => {
    const { world } = await running()
    const ids = (): string[] =>
      world
        .instances()
        .map(({ service }) => `${service.port} ${service.id}`)
        .toSorted()
    const [first] = ids()
    const ports = [{ name: 'http', port: 9090 }]
    world.kube.put(aSlice('web', [anEndpoint('twin-1')], { name: 'web-0', ports }))
    await world.atOnce(() => world.pods() === 'twin-1 passing, web-1 passing')
    const [, second] = ids()
    expect(ids()[0]).toBe(first)
    setPods(world, { 'web-1': 'terminating' })
    await world.atOnce(() => world.pods() === 'twin-1 passing')
    expect(ids()).toEqual([second])
    world.kube.put(
      aService('alias', { annotations: { 'service-name': 'web-shop' } }),
      aSlice('alias', [anEndpoint('other-1')]),
    )
    await world.atOnce(() => world.pods() === 'other-1 passing, twin-1 passing')
    expect(ids()).toEqual([first, second])
  })

  test('a node port follows the address of its node', async () => {
    const { world } = await running()
    world.kube.put(aNode('worker', { InternalIP: '192.168.0.1' }))
    world.kube.put(
      aService('web', { spec: { type: 'NodePort', ports: [{ name: 'http', port: 80, nodePort: 30_080 }] } }),
    )
    await world.atOnce(() => world.instances()[0]?.service.address === '192.168.0.1')
    world.kube.put(aNode('worker', { InternalIP: '192.168.0.2' }))
    await world.atOnce(() => world.instances()[0]?.service.address === '192.168.0.2')
  })
})

describe('the catalog', () => {
  test('nothing is written while nothing changes, also with an override and a wrong annotation', async () => {
    const { world, agent } = await running({
      service: aService('web', { annotations: { 'service-weight': 'x' } }),
    })
    world.agent({ name: 'b' })
    const id = world.instances()[0]?.service.id
    expect(
      await send(world, '/v1/catalog/override', {
        Node: 'k8s',
        ServiceID: id,
        Maintenance: 'test',
        Weights: { Passing: 5, Warning: 1 },
      }),
    ).toMatchObject({ status: 200 })
    const { index } = world.registry
    await world.pass(130_000, 1_000)
    expect(world.registry.index).toBe(index)
    expect(world.state()).toBe('maintenance')
    expect(agent.warnings).toEqual([expect.stringContaining('service-weight')])
    expect(agent.says('kubernetes-problems')).toContain('Service shop/web')
    world.kube.put(aService('web'))
    await world.atOnce(() => agent.conditions().length === 0)
  })

  test("it takes over from Consul's sync in place, and leaves other instances and nodes alone", async () => {
    const world = await World.start()
    const source = { 'external-source': 'kubernetes' }
    const register = (Node: string, ID: string, Meta: object): Promise<unknown> =>
      send(world, '/v1/catalog/register', {
        Node,
        Address: '127.0.0.1',
        NodeMeta: source,
        Service: { ID, Service: 'web-shop', Address: ID, Port: 8080, Tags: ['k8s'], Meta },
        Check: {
          CheckID: `shop/${ID}`,
          Name: 'c',
          Type: 'kubernetes-readiness',
          ServiceID: ID,
          Status: 'passing',
        },
      })
    const id = 'web-shop-48dcd507ca02'
    await register('k8s', id, source)
    await register('k8s', 'dead', source)
    await register('k8s', 'by-hand', {})
    await register('other', 'elsewhere', source)
    const { createIndex } = world.registry.state.catalog.service('k8s', id) ?? {}
    world.kube.put(aService('web'))
    setPods(world, { 'web-1': 'ready' })
    world.agent()
    await world.atOnce(() => world.pods() === 'by-hand passing, elsewhere passing, web-1 passing')
    expect(world.registry.state.catalog.service('k8s', id)?.createIndex).toBe(createIndex)
  })

  test('a deregistered instance and a deregistered node return, and a restored backup is corrected', async () => {
    const { world } = await running()
    for (const ServiceID of [world.instances()[0]?.service.id, undefined]) {
      const startMs = world.clock.nowMs()
      await send(world, '/v1/catalog/deregister', { Node: 'k8s', ServiceID })
      await world.inTime(() => world.pods() === 'web-1 passing')
      expect(world.clock.nowMs() - startMs).toBeLessThan(30_000)
    }
    const backup = [...world.registry.state.snapshot()]
    setPods(world, { 'web-1': 'terminating', 'web-2': 'ready' })
    await world.atOnce(() => world.pods() === 'web-2 passing')
    await world.pass(5_000)
    await world.registry.restore(ReadableStream.from(backup))
    const startMs = world.clock.nowMs()
    await world.inTime(() => world.pods() === 'web-2 passing')
    expect(world.clock.nowMs() - startMs).toBeLessThan(30_000)
  })

  test('without a leader it reports that, and catches up; a full quota holds up only what is new', async () => {
    const world = await World.start()
    let refusal: ((body: string) => Error | undefined) | undefined
    const api: ApiHandler = async (request) => {
      const error = refusal?.(request.body.toString())
      return error ? replyOf(error) : world.api(request)
    }
    const agent = world.agent({ api })
    await world.atOnce(() => world.holder())
    refusal = () => failure('raft.no-leader')
    world.kube.put(aService('web'), aService('new'), aSlice('new', [anEndpoint('new-9')]))
    setPods(world, { 'web-1': 'ready' })
    await world.inTime(() => agent.says('kubernetes-cannot-write').includes('leader'))
    refusal = (body) =>
      body.includes('new-shop') ? failure('limits.state-quota', { reason: 'full' }) : undefined
    await world.inTime(
      () => world.pods() === 'web-1 passing' && agent.says('kubernetes-problems').includes('new-shop'),
    )
    refusal = undefined
    await world.pass(60_000, 1_000)
    await world.inTime(() => world.pods('new-shop') === 'new-9 passing' && agent.conditions().length === 0)
  })
})

describe('the API server', () => {
  test('nothing is removed while it is away or a list is incomplete', async () => {
    const { world, agent } = await running()
    const { kube } = world
    kube.put(aService('zoo'), aSlice('zoo', [anEndpoint('zoo-9')]))
    await world.atOnce(() => world.pods('zoo-shop'))
    kube.pageSizeMax = 1
    kube.refuse = (what, url) =>
      what === 'list endpointslices' && url.searchParams.has('continue') ? 500 : undefined
    kube.expireWatches()
    setPods(world, { 'web-2': 'ready' })
    await world.inTime(
      () => agent.says('kubernetes-unreachable').includes('endpointslices') && !world.holder(),
    )
    expect([world.pods(), world.pods('zoo-shop')]).toEqual(['web-1 passing', 'zoo-9 passing'])
    kube.refuse = () => undefined
    await world.inTime(() => world.pods() === 'web-2 passing' && agent.conditions().length === 0)
    expect(world.history.filter(({ serviceName }) => serviceName === 'zoo-shop')).toHaveLength(1)
  })

  test('a server that throttles every second request still lets a list of several pages end', async () => {
    const world = await World.start()
    world.kube.put(aService('web'), aService('zoo'))
    setPods(world, { 'web-1': 'ready' })
    world.kube.pageSizeMax = 1
    let requests = 0
    world.kube.refuse = (what) => (what.endsWith(' services') && ++requests % 2 === 0 ? 429 : undefined)
    world.agent()
    await world.inTime(() => world.pods() === 'web-1 passing')
  })

  test('a missing right is reported with the remedy', async () => {
    const world = await World.start()
    world.kube.put(aService('web'))
    setPods(world, { 'web-1': 'ready' })
    world.kube.refuse = (what) => (what === 'watch nodes' ? 403 : undefined)
    const agent = world.agent()
    await world.inTime(() => agent.says('kubernetes-unreachable').includes('list and watch on nodes'))
    expect(world.holder()).toBeUndefined()
    world.kube.refuse = (what) => (what === 'get pods' ? 403 : undefined)
    await world.inTime(() => world.pods() === 'web-1 passing')
    setPods(world, {})
    await world.atOnce(() => agent.says('kubernetes-problems').includes('add get on pods'))
    expect(world.state()).toBe('absent')
  })

  test("a plugin's token is renewed before it expires", async () => {
    const world = await World.start()
    const { kubeconfig } = await world.addCluster('second')
    const status = { token: 't', expirationTimestamp: new Date(Date.now() + 60_000).toISOString() }
    const args = ['-c', 'printf . >>"$0.runs"; echo "$1"', kubeconfig, JSON.stringify({ status })]
    const config = JSON.parse(readFileSync(kubeconfig, 'utf8')) as object
    const contexts = [{ name: 'test', context: { cluster: 'test', user: 'u' } }]
    const users = [{ name: 'u', user: { exec: { command: '/bin/sh', args } } }]
    writeFileSync(kubeconfig, JSON.stringify({ ...config, contexts, users }))
    const server = new ApiServer(kubeconfig, realEnvironment({}), world.clock)
    for (const [afterMs, runs] of [
      [0, '.'],
      [5_000, '.'],
      [40_000, '..'],
    ] as const) {
      world.clock.advance(afterMs)
      await server.ask('/api/v1/namespaces/kube-system', { cancellation: new Cancellation() })
      expect(readFileSync(`${kubeconfig}.runs`, 'utf8')).toBe(runs)
    }
  })

  test('a kubeconfig that cannot be read is a condition', async () => {
    const world = await World.start()
    const agent = world.agent({ kubeconfig: '/nowhere/kubeconfig' })
    await world.inTime(() => agent.says('kubernetes-unreachable').includes('/nowhere/kubeconfig'))
  })
})

test("the manual's policy is enough, a refused name holds up no other, and a deleted token removes nothing", async () => {
  const acl = aclWorld()
  const Rules = `node "k8s" { policy = "write" }
    session "k8s" { policy = "write" }
    key_prefix "proconsul/kubernetes/k8s/" { policy = "write" }
    service_prefix "web" { policy = "write" }`
  await acl.ask('PUT /v1/acl/policy', { Name: 'sync', Rules })
  const token = (await acl.ask('PUT /v1/acl/token', { Policies: [{ Name: 'sync' }] })).json as Record<
    string,
    string
  >
  const world = await World.start(acl)
  world.kube.put(aService('web'), aService('bank'), aSlice('bank', [anEndpoint('bank-9')]))
  setPods(world, { 'web-1': 'ready' })
  const agent = world.agent({ api: withToken(acl.api, () => token['SecretID'] ?? '') })
  await world.atOnce(() =>
    /rejected bank-shop .*Permission denied.*kubernetes.token/.test(agent.says('kubernetes-problems')),
  )
  setPods(world, { 'web-1': 'terminating', 'web-2': 'ready' })
  await world.atOnce(() => world.pods() === 'web-2 passing')
  await acl.ask(`DELETE /v1/acl/token/${token['AccessorID']}`)
  await world.inTime(() => agent.says('kubernetes-cannot-write').includes('kubernetes.token'))
  expect(world.pods()).toBe('web-2 passing')
})

test('instances that the token can no longer read are reported, and removed when it can again', async () => {
  const acl = aclWorld()
  const policy = (prefix: string): object => ({
    Name: 'sync',
    Rules: ['node "k8s"', 'session "k8s"', 'key_prefix "proconsul/"', `service_prefix "${prefix}"`]
      .map((rule) => `${rule} { policy = "write" }`)
      .join('\n'),
  })
  const { ID } = (await acl.ask('PUT /v1/acl/policy', policy(''))).json as { ID: string }
  const token = (await acl.ask('PUT /v1/acl/token', { Policies: [{ ID }] })).json as { SecretID: string }
  const api = withToken(acl.api, () => token.SecretID)
  const world = await World.start(acl)
  world.kube.put(aService('web'))
  setPods(world, { 'web-1': 'ready' })
  const first = world.agent({ api })
  await world.inTime(() => world.pods() === 'web-1 passing')
  await first.stop()

  await acl.ask(`PUT /v1/acl/policy/${ID}`, policy('k8s-'))
  const second = world.agent({ api, servicePrefix: 'k8s-' })
  await world.inTime(() => second.says('kubernetes-problems').includes('cannot read all instances'))
  expect([world.pods(), world.pods('k8s-web-shop')]).toEqual(['web-1 passing', 'web-1 passing'])
  await acl.ask(`PUT /v1/acl/policy/${ID}`, policy(''))
  second.compareSoon()
  await world.inTime(() => world.pods() === '' && second.conditions().length === 0)
})
