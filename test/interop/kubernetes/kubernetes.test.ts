/**
 * The sync with two real API servers. Two client agents follow `prod`, with only the rights that the manual names, and the
 * servers follow `edge`. The tests build on each other.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { AgentProcess } from '../../support/agent-process.ts'
import { DnsClient } from '../../support/dns-client.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { Receiver } from '../../support/receiver.ts'
import { TestCluster } from '../../support/test-cluster.ts'
import { ApiServer } from './api-server.ts'
import { testChart } from './chart.ts'
import { addressOf, Shop } from './pods.ts'

interface Row {
  readonly Node: { readonly Node: string }
  readonly Service: { readonly Address: string; readonly Port: number; readonly Meta: object }
  readonly Checks: readonly { readonly Status: string; readonly Output: string }[]
}

interface Slices {
  readonly items: readonly {
    readonly ports: readonly { readonly port: number }[]
    readonly endpoints:
      | readonly { readonly addresses: string[]; readonly conditions: { ready: boolean } }[]
      | null
  }[]
}

const rbac = '/apis/rbac.authorization.k8s.io/v1'
const slicesIn = (namespace: string): string =>
  `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`

let prod: ApiServer
let edge: ApiServer
let shop: Shop
let cluster: TestCluster
let clients: readonly AgentProcess[]
let receiver: Receiver
/** A client agent that no test kills while it is the reader. */
let reader: AgentProcess
let edgeLists: number
const stops: (() => unknown)[] = []

/** The addresses of ready pods that DNS has shown, and so must show in every answer. */
const ready = new Set<string>()
const lapses = new Set<string>()
let lookups = 0

async function addresses(): Promise<readonly string[]> {
  const dns = new DnsClient(reader.host)
  const { answers } = await dns.ask({ name: 'web-shop.service.consul', type: 'A', tcp: true })
  return answers.map(({ data }) => data)
}

function watchDns(): () => Promise<void> {
  const stopping = new AbortController()
  const watching = (async () => {
    while (!stopping.signal.aborted) {
      const [before, asked] = [[...ready], reader]
      const found = await addresses().catch((error: Error) => error)
      lookups += 1
      if (!(found instanceof Error))
        for (const each of before) if (ready.has(each) && !found.includes(each)) lapses.add(each)
      if (found instanceof Error && asked === reader) lapses.add(found.message)
      await sleep(50)
    }
  })()
  return () => (stopping.abort(), watching)
}

async function entersDns(address: string): Promise<void> {
  await eventually(`${address} is in DNS`, async () => (await addresses()).includes(address))
  ready.add(address)
}

async function leavesDns(address: string, change: () => Promise<unknown>): Promise<void> {
  ready.delete(address)
  await change()
  await eventually(`${address} has left DNS`, async () => !(await addresses()).includes(address))
}

const rows = (service = 'web-shop'): Promise<Row[]> => reader.get(`/v1/health/service/${service}`)
const rowOf = async (pod: string): Promise<Row | undefined> =>
  (await rows(`${pod.split('-')[0]}-shop`)).find(({ Service }) => Service.Address === addressOf(pod))

async function startPod(pod: string): Promise<void> {
  await shop.addPod(pod)
  await eventually(`${pod} is registered`, () => rowOf(pod))
  expect(await addresses()).not.toContain(addressOf(pod))
  await shop.setReady(pod, true)
  await entersDns(addressOf(pod))
}

const deletePod = (pod: string, graceSeconds?: number): Promise<void> =>
  leavesDns(addressOf(pod), () => shop.deletePod(pod, graceSeconds))

function writer(): Promise<AgentProcess> {
  return eventually('an agent holds the lock', async () => {
    const [row] = await reader.get<{ Session?: string; Value: string }[]>(
      '/v1/kv/proconsul/kubernetes/prod/register',
    )
    return row?.Session ? clients.find(({ name }) => atob(row.Value).includes(`"${name}"`)) : undefined
  })
}

async function conditions(agent: AgentProcess): Promise<string> {
  return JSON.stringify(
    (await agent.get<{ Stats: { conditions?: object } }>('/v1/agent/self')).Stats.conditions ?? {},
  )
}

/** `edge` has no controllers. */
async function addEdgeEndpoint(address: string): Promise<void> {
  await edge.ask('POST', slicesIn('shop'), {
    metadata: { name: `web-${address}`, labels: { 'kubernetes.io/service-name': 'web' } },
    addressType: 'IPv4',
    ports: [{ name: 'http', port: 8080 }],
    endpoints: [{ addresses: [address] }],
  })
  await entersDns(address)
}

async function listsOfEdge(): Promise<number> {
  const metrics = await edge.ask<string>('GET', '/metrics')
  const line = /^apiserver_request_total\{code="200".*resource="endpointslices".*verb="LIST".* (\d+)$/m
  return Number(line.exec(metrics)?.[1])
}

/** Returns the kubeconfig of an account with the rights of the manual. */
async function createAccount(): Promise<string> {
  const manual = readFileSync(join(import.meta.dirname, '../../../docs/kubernetes.md'), 'utf8')
  const role = parse(/```yaml\n(apiVersion: rbac[^`]*)/.exec(manual)?.[1] ?? '') as object
  const metadata = { name: 'proconsul-sync' }
  const binding = (kind: string): object => ({
    metadata,
    roleRef: { kind, ...metadata },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', ...metadata }],
  })
  const verbs = ['create', 'update', 'delete']
  const rules = [{ apiGroups: ['', 'discovery.k8s.io'], resources: ['services', 'endpointslices'], verbs }]
  const accounts = '/api/v1/namespaces/default/serviceaccounts'
  await prod.ask('POST', accounts, { metadata })
  await prod.ask('POST', `${rbac}/clusterroles`, role)
  await prod.ask('POST', `${rbac}/clusterrolebindings`, binding('ClusterRole'))
  await prod.ask('POST', `${rbac}/namespaces/default/roles`, { metadata, rules })
  await prod.ask('POST', `${rbac}/namespaces/default/rolebindings`, binding('Role'))
  const path = `${accounts}/${metadata.name}/token`
  const { status } = await prod.ask<{ status: { token: string } }>('POST', path, { spec: {} })
  return prod.kubeconfigWith('sync', status.token)
}

beforeAll(async () => {
  const net = await claimNet()
  prod = await ApiServer.start(`${net}.100`)
  stops.push(() => prod.stop())
  edge = await ApiServer.start(`${net}.101`, { controllers: [], flags: ['--watch-cache=false'] })
  stops.push(() => edge.stop())
  receiver = await Receiver.start()
  stops.push(() => receiver.stop())
  shop = await Shop.create(prod)
  await shop.addService('web')
  await (await Shop.create(edge)).addService('web', { selector: {} })
  const sync = (node: string, kubeconfig: string, more = ''): string =>
    `-hcl=kubernetes { register = true, node = "${node}", kubeconfig = "${kubeconfig}"${more} }`
  const watch = `type = "health_changes", for = "0s", filter = "NodeMeta[\\"external-source\\"] == kubernetes"`
  cluster = new TestCluster(net, [
    sync('edge', edge.kubeconfig),
    `-hcl=watches = [{ ${watch}, http_handler_config { path = "${receiver.origin}" } }]`,
  ])
  stops.push(() => cluster.stop())
  const ofProd = sync('prod', await createAccount(), ', export_namespace = "default"')
  clients = [11, 12].map((number) => cluster.client(number, `sync-${number}`, [ofProd]))
  reader = clients[0] as AgentProcess
  await cluster.start(...clients)
  stops.push(watchDns())
})

afterEach(({ task }) => {
  if (task.result?.state === 'fail') console.log(cluster.output())
})

afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

describe('the sync', () => {
  afterEach(() => expect([...lapses], 'ready pods that have left DNS').toEqual([]))

  test('two clusters share one service, each on its own node', async () => {
    await startPod('web-1')
    await addEdgeEndpoint('10.2.0.1')
    expect((await rows()).map(({ Node }) => Node.Node).toSorted()).toEqual(['edge', 'prod'])
    expect((await rowOf('web-1'))?.Service).toMatchObject({
      Port: 8080,
      Tags: ['k8s'],
      Meta: { 'external-k8s-ns': 'shop', 'external-k8s-ref-name': 'web-1', 'port-http': '80' },
    })
    // Its watches expire during the next tests.
    edgeLists = await listsOfEdge()
    await edge.compact()
  })

  test('a rollout and scaling to zero send no alarm, but a pod that is no longer ready or fails does', async () => {
    await startPod('web-2')
    await deletePod('web-1')
    await startPod('web-3')
    await deletePod('web-2', 0)
    await shop.addService('job')
    const runJob = async (pod: string): Promise<void> => {
      await shop.addPod(pod)
      await eventually(`${pod} is registered`, () => rowOf(pod))
      await shop.setReady(pod, true)
      await eventually(`${pod} passes`, async () => (await rowOf(pod))?.Checks[0]?.Status === 'passing')
    }
    await runJob('job-21')
    await shop.deletePod('job-21')
    await eventually('job has no instance', async () => (await rows('job-shop')).length === 0)
    await runJob('job-22')

    // Messages keep their order, so an alarm for any of that would come first.
    await leavesDns(addressOf('web-3'), () => shop.setReady('web-3', false))
    const first = await eventually('an alarm', () => receiver.requests[0])
    expect(first.body).toContain('the pod shop/web-3 is not ready')
    expect(first.body).not.toMatch(/job-shop|shop\/web-[12]/)
    await shop.setReady('web-3', true)
    await entersDns(addressOf('web-3'))
    await shop.fail('job-22', 3)
    await eventually('an alarm with the exit code', () =>
      receiver.requests.some(({ body }) => /job-shop.*gone.*exit code 3/s.test(body)),
    )
  })

  test('node ports and load balancers have their own addresses, and a wrong annotation is reported', async () => {
    const selector = { app: 'web' }
    const ports = [{ port: 80, targetPort: 'main', nodePort: 30_080 }]
    await shop.addService('door', { type: 'NodePort', selector, ports })
    await shop.addService(
      'gate',
      { type: 'LoadBalancer', selector },
      { 'consul.hashicorp.com/service-port': 'x' },
    )
    const status = { loadBalancer: { ingress: [{ ip: '198.51.100.1' }] } }
    await prod.ask('PATCH', '/api/v1/namespaces/shop/services/gate/status', { status })
    for (const [service, Address, Port] of [
      ['door-shop', '192.0.2.1', 30_080],
      ['gate-shop', '198.51.100.1', 80],
    ] as const) {
      const row = await eventually(`${service} is registered`, async () => (await rows(service))[0])
      expect(row).toMatchObject({ Service: { Address, Port }, Checks: [{ Status: 'passing' }] })
    }
    const agent = await writer()
    await eventually('it names the annotation', async () =>
      /Service shop\/gate: .*service-port.*use a number/.test(await conditions(agent)),
    )
  })

  test('a service on a machine gets a Service whose endpoints follow its health, until it has a selector', async () => {
    const register = (Status: string, Meta = {}): Promise<string> =>
      reader.put('/v1/catalog/register', {
        Node: 'machine',
        Address: '192.0.2.7',
        Service: { Service: 'orders', Port: 5000, Tags: ['k8s-export'], Meta },
        Check: { Name: 'orders', ServiceID: 'orders', Status },
      })
    const shows = (wanted: string): Promise<unknown> =>
      eventually(`the slices have "${wanted}"`, async () => {
        const path = `${slicesIn('default')}?labelSelector=kubernetes.io/service-name=orders`
        const found = (await prod.ask<Slices>('GET', path)).items.flatMap(({ ports, endpoints }) =>
          (endpoints ?? []).map((each) => `${each.addresses[0]}:${ports[0]?.port} ${each.conditions.ready}`),
        )
        return found.join() === wanted
      })
    const spec = async (): Promise<{ clusterIP: string }> =>
      (await prod.ask<{ spec: { clusterIP: string } }>('GET', '/api/v1/namespaces/default/services/orders'))
        .spec
    await register('passing')
    await shows('192.0.2.7:5000 true')
    const { clusterIP } = await spec()
    await register('critical', { 'k8s-port': '5432' })
    await shows('192.0.2.7:5000 false')
    expect(await spec()).toMatchObject({ clusterIP, ports: [{ port: 5432 }] })
    await reader.put('/v1/catalog/deregister', { Node: 'machine' })
    await shows('')
    expect(await rows('orders-default')).toEqual([])

    await register('passing')
    await shows('192.0.2.7:5000 true')
    const path = '/api/v1/namespaces/default/services/orders'
    const own = { selector: { app: 'orders' }, ports: [{ name: 'http', port: 8080 }] }
    await prod.ask('PATCH', path, { spec: own })
    await eventually('the team has its Service', async () => {
      const { metadata } = await prod.ask<{ metadata: { annotations?: object } }>('GET', path)
      return metadata.annotations === undefined
    })
    await shows('')
    expect(await spec()).toMatchObject({ clusterIP, ...own })
  })

  test('everything stays while the API server is dead, and changes arrive again afterwards', async () => {
    await prod.kill()
    await eventually('an agent reports it', async () =>
      (await conditions(reader)).includes('kubernetes-unreachable'),
    )
    await prod.restart()
    await startPod('web-4')
    await deletePod('web-3')
  })

  test('another agent takes over when the writer is killed', async () => {
    const killed = await writer()
    reader = clients.find((each) => each !== killed) as AgentProcess
    await killed.kill()
    await deletePod('web-4')
    await startPod('web-5')
    expect(await writer()).toBe(reader)
  })

  test('agents list again when a watch has expired', async () => {
    await eventually('all three servers have listed', async () => (await listsOfEdge()) >= edgeLists + 3)
    await addEdgeEndpoint('10.2.0.2')
  })

  test('both clusters stay current when the leader is killed', async () => {
    await (await cluster.leader()).kill()
    await Promise.all([startPod('web-6'), addEdgeEndpoint('10.2.0.3')])
    await deletePod('web-5')
    expect(lookups).toBeGreaterThan(20)
  })
})

describe('the chart', () => testChart(() => prod))
