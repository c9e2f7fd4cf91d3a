/** From the objects of a cluster to instances, and from those to transactions. */
import { describe, expect, test } from 'vitest'
import { differenceOf, inBatches } from '../../../src/features/kubernetes/difference.ts'
import { planOf, type Plan } from '../../../src/features/kubernetes/instances.ts'
import { nodes, services, slices } from '../../../src/features/kubernetes/objects.ts'
import { endingOf, notReadyReasonOf } from '../../../src/features/kubernetes/pods.ts'
import { afterExit, aNode, anEndpoint, aPod, aService, aSlice, type KubeObject } from './objects.ts'
import { load, settingsFrom } from './world.ts'

const onePod = [aSlice('web', [anEndpoint('web-1')])]
const workers = new Map([
  ['worker', nodes.read(aNode('worker', { InternalIP: '192.168.0.1', ExternalIP: '203.0.113.1' }))],
  ['inner', nodes.read(aNode('inner', { InternalIP: '192.168.0.2' }))],
])

function plan(service: KubeObject, given: readonly KubeObject[] = onePod, hcl = ''): Plan {
  return planOf(
    services.read(service),
    given.map((each) => slices.read(each)),
    { settings: settingsFrom(hcl), nodes: workers },
  )
}
const places = ({ instances }: Plan): string[] =>
  instances.map(({ service }) => `${service.Address}:${service.Port}`)
const annotated = (annotations: Record<string, string>): Plan => plan(aService('web', { annotations }))

test("a pod has the name, the ID and the metadata that Consul's sync gives it", () => {
  const { instances } = plan(aService('web'), [
    aSlice('web', [anEndpoint('web-1', 'ready', { zone: 'west' })]),
  ])
  expect(instances.map(({ service }) => service)).toEqual([
    {
      ID: 'web-shop-48dcd507ca02',
      Service: 'web-shop',
      Address: '10.1.0.1',
      Port: 8080,
      Ports: [{ Name: 'http', Port: 8080, Default: true }],
      Tags: ['k8s'],
      Weights: { Passing: 1, Warning: 1 },
      Meta: {
        'external-source': 'kubernetes',
        'external-k8s-ns': 'shop',
        'external-k8s-ref-kind': 'Pod',
        'external-k8s-ref-name': 'web-1',
        'external-k8s-ref-uid': 'uid-web-1',
        'external-k8s-node-name': 'worker',
        'external-k8s-topology-zone': 'west',
        'port-http': '80',
      },
    },
  ])
})

test.each<[string, Parameters<typeof aService>[1], string, string | undefined]>([
  [
    'the namespaces of the system',
    { namespace: 'kube-system', annotations: { 'service-sync': 'true' } },
    '',
    undefined,
  ],
  ['an empty list of exceptions', { namespace: 'kube-system' }, 'exclude_namespaces = []', 'web-kube-system'],
  ['another namespace', {}, 'namespaces = ["other"]', undefined],
  ['all namespaces', {}, 'namespaces = ["*"]', 'web-shop'],
  ['an ExternalName', { spec: { type: 'ExternalName' } }, '', undefined],
  ['opting out', { annotations: { 'service-sync': 'False' } }, '', undefined],
  ['not opting in', {}, 'register_by_default = false', undefined],
  ['opting in', { annotations: { 'service-sync': 'true' } }, 'register_by_default = false', 'web-shop'],
  ['no ClusterIP', {}, 'register_cluster_ip = false', undefined],
  ['a prefix', {}, 'service_prefix = "k8s-"\nnamespace_suffix = false', 'k8s-web'],
  ['a name of its own', { annotations: { 'service-name': ' store ' } }, 'service_prefix = "k8s-"', 'store'],
])('selection and name: %s', (_, options, hcl, name) => {
  expect(plan(aService('web', options), onePod, hcl).name).toBe(name)
})

test('no pod joins the service of the servers', () => {
  for (const found of [
    annotated({ 'service-name': 'Consul' }),
    plan(aService('consul'), onePod, 'namespace_suffix = false'),
  ])
    expect(found).toMatchObject({
      instances: [],
      problems: [expect.stringContaining('belongs to the servers')],
    })
})

describe('addresses and ports', () => {
  test('a pod without the default port is left out, instead of getting its calls on another', () => {
    const [http, metrics] = [
      { name: 'http', port: 8080 },
      { name: 'metrics', port: 9090 },
    ]
    const given = [
      aSlice('web', [anEndpoint('web-1')], { ports: [http, metrics] }),
      aSlice('web', [anEndpoint('web-2')], { name: 'web-b', ports: [metrics] }),
    ]
    const spec = { ports: [http, metrics] }
    const found = plan(aService('web', { spec }), given)
    expect(places(found)).toEqual(['10.1.0.1:8080'])
    expect(found.problems).toEqual([expect.stringMatching(/shop\/web: .*port http .*targetPort/)])
    const other = plan(aService('web', { spec, annotations: { 'service-port': 'metrics' } }), given)
    expect(places(other)).toEqual(['10.1.0.1:9090', '10.1.0.2:9090'])
  })

  const ports = [
    { name: 'http', port: 80, nodePort: 30_080 },
    { name: 'admin', port: 81, nodePort: 30_081 },
  ]
  const pods = [aSlice('web', [anEndpoint('web-1'), anEndpoint('web-2', 'unready', { nodeName: 'inner' })])]

  test('a named target port may differ between slices, and the order of the Service decides the default', () => {
    const given = [1, 2].map((at) =>
      aSlice('web', [anEndpoint(`web-${at}`)], {
        ports: [
          { name: 'admin', port: 9000 + at },
          { name: 'http', port: 8000 + at },
        ],
      }),
    )
    const withPort = (port?: string): Plan =>
      plan(
        aService('web', { spec: { ports }, ...(port && { annotations: { 'service-port': port } }) }),
        given,
      )
    expect(places(withPort())).toEqual(['10.1.0.1:8001', '10.1.0.2:8002'])
    expect(places(withPort('admin'))).toEqual(['10.1.0.1:9001', '10.1.0.2:9002'])
    expect(withPort('7').instances[0]?.service.Ports?.map(({ Name, Port }) => `${Name}=${Port}`)).toEqual([
      'default=7',
      'http=8001',
      'admin=9001',
    ])
  })

  test('a node port has the address of each pod’s node', () => {
    const service = aService('web', { spec: { type: 'NodePort', ports } })
    expect(places(plan(service, pods))).toEqual(['203.0.113.1:30080', '192.168.0.2:30080'])
    expect(places(plan(service, pods, 'node_port_address = "internal"'))).toEqual([
      '192.168.0.1:30080',
      '192.168.0.2:30080',
    ])
    const external = plan(service, pods, 'node_port_address = "external"')
    expect(places(external)).toEqual(['203.0.113.1:30080'])
    expect(external.problems).toEqual([
      expect.stringMatching(/shop\/web: its pods on inner .* kubernetes.node_port_address/),
    ])
  })

  test('a load balancer has its own addresses while there are pods, or the pods', () => {
    const status = {
      loadBalancer: { ingress: [{ ip: '198.51.100.1' }, { hostname: 'lb.example' }, { ip: '198.51.100.1' }] },
    }
    const service = aService('web', { spec: { type: 'LoadBalancer', ports }, status })
    expect(places(plan(service, pods))).toEqual(['198.51.100.1:80', 'lb.example:80'])
    expect(places(plan(service, []))).toEqual([])
    expect(places(plan(service, pods, 'load_balancer_pods = true'))).toEqual([
      '10.1.0.1:8080',
      '10.1.0.2:8080',
    ])
    expect(places(plan(aService('web', { spec: { externalIPs: ['198.51.100.2'] } })))).toEqual([
      '198.51.100.2:80',
    ])
  })

  test('an address in two slices is one instance, and a missing condition means ready', () => {
    const [unready, unknown] = [
      anEndpoint('web-1', 'unready'),
      anEndpoint('web-1', 'ready', { conditions: {} }),
    ]
    for (const order of [
      [unready, unknown],
      [unknown, unready],
    ]) {
      const { instances } = plan(
        aService('web'),
        order.map((each) => aSlice('web', [each])),
      )
      expect(instances.map(({ endpoints }) => endpoints[0]?.isReady)).toEqual([true])
    }
  })
})

test('annotations add tags, metadata and a weight', () => {
  const { instances, problems } = annotated({
    'service-tags': 'a, b\\,c,',
    'service-meta-team': 'x',
    'service-weight': '7',
  })
  expect(problems).toEqual([])
  expect(instances[0]?.service).toMatchObject({
    Tags: ['k8s', 'a', 'b,c'],
    Meta: { team: 'x' },
    Weights: { Passing: 7 },
  })
})

test.each([
  ['service-sync', 'yes', 'use "true" or "false"'],
  ['service-name', 'a b', 'without spaces'],
  ['service-port', 'grpc', 'or "http"'],
  ['service-weight', '0', 'from 1 to 65535'],
  ['service-tags', 'x'.repeat(20_000), 'at most 16384'],
  ['service-meta-a.b', 'x', 'invalid characters'],
  ['service-meta-external-source', 'x', 'choose another'],
  ['service-tag', 'x', 'it is unknown'],
])('a wrong %s is ignored, and reported with its Service and the remedy', (key, value, remedy) => {
  const { instances, problems } = annotated({ [key]: value })
  expect(instances).toEqual(annotated({}).instances)
  expect(problems).toEqual([
    expect.stringMatching(new RegExp(`^Service shop/web: .*consul.hashicorp.com/${key}: .*${remedy}`)),
  ])
})

test('transactions stay within their limits, and add healthy instances first', () => {
  const endpoints = Array.from({ length: 200 }, (_, at) =>
    anEndpoint(`web-${at}`, at < 100 ? 'unready' : 'ready'),
  )
  const batchesOf = (tags: string): ReturnType<typeof inBatches> => {
    const { instances } = plan(aService('web', { annotations: { 'service-tags': tags } }), [
      aSlice('web', endpoints),
    ])
    return inBatches(
      differenceOf('k8s', new Map(instances.map((each) => [each.service.ID, each])), new Map(), new Map())
        .changes,
    )
  }
  expect(batchesOf('').map(({ length }) => length)).toEqual([63, 63, 63, 11])
  expect(
    batchesOf('')
      .flat()
      .findIndex(({ entry }) => entry.check?.Status === 'critical'),
  ).toBe(100)
  expect(batchesOf('x'.repeat(16_000))[0]).toHaveLength(7)
})

test.each<[object, string | undefined, number?]>([
  [{ phase: 'Running' }, undefined],
  [{ phase: 'Succeeded' }, 'stopped'],
  [{ ...afterExit('Failed', 143), reason: 'Terminated' }, 'stopped'],
  [afterExit('Failed', 137, 'OOMKilled'), 'crashed', 137],
  [{ phase: 'Failed', reason: 'Evicted', message: 'x'.repeat(999) }, 'crashed'],
])('the end of a pod with %j', (status, cause, exitCode) => {
  const ending = endingOf('shop/web-1', aPod('web-1', status))
  expect([ending?.cause, ending?.exitCode]).toEqual([cause, exitCode])
  expect(ending?.output.length ?? 0).toBeLessThanOrEqual(512)
})

test('an exit explains nothing if the pod was ready after it', () => {
  const unreadySince = (lastTransitionTime: string): string | undefined => {
    const state = { running: { startedAt: '2026-05-01T10:00:00Z' } }
    const containerStatuses = [{ name: 'app', state, lastState: { terminated: { exitCode: 1 } } }]
    return notReadyReasonOf(
      aPod('web-1', { conditions: [{ type: 'Ready', lastTransitionTime }], containerStatuses }),
    )
  }
  expect(unreadySince('2026-05-01T09:59:00Z')).toBe('its container app exited (exit code 1)')
  expect(unreadySince('2026-05-01T10:00:02Z')).toBe('its container app exited (exit code 1)')
  expect(unreadySince('2026-05-08T10:00:00Z')).toBeUndefined()
})

test('a pod that is only slow has no trouble', () => {
  const waiting = (reason: string): string | undefined =>
    notReadyReasonOf(aPod('web-1', { containerStatuses: [{ name: 'app', state: { waiting: { reason } } }] }))
  expect(waiting('ContainerCreating')).toBeUndefined()
  expect(waiting('ImagePullBackOff')).toBe(waiting('ErrImagePull'))
  expect(waiting('CreateContainerConfigError')).toBe(
    'its container app cannot start (CreateContainerConfigError)',
  )
})

test.each([
  ['register = true', 'kubernetes.node is missing'],
  ['export_namespace = "default"', 'kubernetes.node is missing'],
  ['register = true\nnode = "a b"', 'kubernetes.node: "a b"'],
  ['namespaces = ["Shop"]', 'expected a namespace name'],
  ['node_port_address = "public"', 'external-first'],
])('the settings %j are refused', (hcl, problem) => {
  expect(load(hcl).problems).toEqual([expect.stringContaining(problem)])
})
