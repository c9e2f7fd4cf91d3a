/** Without servers, the registrations of the agent replace what the cache has about its node. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { emptyProxy } from '../../../src/records/proxy.ts'
import { aNode, aService } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { ask } from '../../support/api-world.ts'
import { TestAgent } from './own-agent.ts'
import { TestHost, type Answered, type HostSettings, type TestServer } from './world.ts'

const web = '/v1/health/service/web?stale'

async function started(settings: HostSettings = {}) {
  const host = new TestHost(settings)
  const agent = new TestAgent(host)
  const server = host.reached
  for (const node of ['a', 'z']) server.register('web', node)
  agent.register({ id: 'web-1', name: 'web', port: 8001 })
  await agent.sync()
  const cutOff = async (): Promise<void> => {
    await host.pass(4_000)
    host.connect(undefined)
    await host.pass()
  }
  return { host, agent, server, cutOff }
}

interface Row {
  readonly Node: { readonly Node: string }
  readonly Service: { readonly Port: number }
}

const ownPorts = ({ json }: Answered): readonly number[] =>
  (json as Row[]).filter(({ Node }) => Node.Node === 'here').map(({ Service }) => Service.Port)
const indexOf = ({ headers }: Answered): number => Number(headers['X-Consul-Index'])
const withoutStamps = ({ text }: Answered): string => text.replaceAll(/"(Create|Modify)Index":\d+/g, '')

describe('every read equals that of a server which has the registrations', () => {
  const targets = [
    ...['web', 'db'].flatMap((name) => [
      `/v1/health/service/${name}?`,
      `/v1/health/service/${name}?passing&tag=blue&`,
      `/v1/health/service/${name}?near=nowhere&protect-status=critical&filter=Node.Node==here&`,
      `/v1/catalog/service/${name}?`,
      `/v1/health/checks/${name}?`,
    ]),
    '/v1/health/service/sidecar?',
    '/v1/health/connect/web?',
    '/v1/health/connect/web?passing&',
    '/v1/catalog/connect/web?filter=ServicePort!=1&',
    ...['any', 'passing', 'critical'].map((status) => `/v1/health/state/${status}?`),
    ...['health/node', 'catalog/node', 'catalog/node-services'].map((path) => `/v1/${path}/here?`),
    '/v1/catalog/nodes?',
    '/v1/catalog/services?',
  ].map((target) => `${target}stale`)

  const id = fc.constantFrom('web-1', 'web-2', 'db-1')
  const status = fc.constantFrom('passing', 'warning', 'critical')
  const port = fc.constantFrom(1, 2)
  const tags = fc.subarray(['blue', 'green'])
  const steps = fc.array(
    fc.oneof(
      fc.record({ register: fc.record({ id, name: fc.constantFrom('web', 'db'), port, tags }), status }),
      fc.record({ sidecar: port, status }),
      fc.record({ deregister: fc.oneof(id, fc.constant('sidecar')) }),
      fc.record({ maintain: fc.oneof(id, fc.constant('')), isOn: fc.boolean() }),
    ),
    { maxLength: 6, size: 'max' },
  )
  type Step = (typeof steps extends fc.Arbitrary<infer List extends unknown[]> ? List : never)[number]
  const overrides = fc.subarray([
    { ServiceID: 'web-1', Maintenance: 'repair' },
    { ServiceID: 'web-1', Tags: ['!blue', 'canary'], Weights: { Passing: 7, Warning: 0 } },
    { Maintenance: 'reboot' },
  ])

  function take(agent: TestAgent, step: Step): void {
    const proxy = { ...emptyProxy, destinationServiceName: 'web', destinationServiceId: 'web-1' }
    if ('register' in step) agent.register(step.register, step.status)
    else if ('deregister' in step) agent.deregister(step.deregister)
    else if ('maintain' in step) agent.setMaintenance(step.maintain, step.isOn)
    else
      agent.register(
        { id: 'sidecar', name: 'sidecar', kind: 'connect-proxy', port: step.sidecar, proxy },
        step.status,
      )
  }

  // Only a server assigns a virtual address.
  const comparable = (reply: Answered): string =>
    withoutStamps(reply).replaceAll(/,"(Service)?TaggedAddresses":\{"consul-virtual":\{[^}]*\}\}/g, '')

  test('after any changes, and with any overrides', async () => {
    const property = fc.property(overrides, steps, steps, async (set, before, during) => {
      const { host, agent, server, cutOff } = await started()
      const readAll = () => Promise.all(targets.map((target) => host.get(target)))
      for (const fields of set) await agent.override(fields)
      for (const step of before) take(agent, step)
      await agent.sync()
      await readAll()
      await host.pass(1_100)
      const first = await readAll()
      await cutOff()
      let last = await readAll()
      expect(last.map((each) => [each.text, indexOf(each)])).toEqual(
        first.map((each) => [each.text, indexOf(each)]),
      )
      for (const step of during) {
        take(agent, step)
        await agent.sync(server)
        const now = await readAll()
        for (const [at, target] of targets.entries()) {
          const [reply, earlier] = [now[at] as Answered, last[at] as Answered]
          expect(comparable(reply), target).toBe(comparable(await ask(server.api, `GET ${target}`)))
          expect(indexOf(reply), target).toBeGreaterThanOrEqual(
            indexOf(earlier) + (reply.text === earlier.text ? 0 : 1),
          )
        }
        last = now
      }
    })
    await fc.assert(property, { numRuns: 25, seed: 1 })
  }, 120_000)
})

test('a local change ends a blocking query at once, and the index never goes back', async () => {
  const { host, agent, server, cutOff } = await started()
  let reply = await host.get(web)
  await cutOff()
  const seen: (readonly number[])[] = []
  const after = async (change: () => Promise<void> | void, ms: number): Promise<void> => {
    const index = indexOf(reply)
    void host.send(`GET ${web}&index=${index}`).then((next) => (reply = next))
    await host.pass()
    await change()
    await host.pass(ms)
    expect(indexOf(reply)).toBeGreaterThan(index)
    seen.push(ownPorts(reply))
  }
  for (const port of [1, 2, 3, 4, 5])
    await after(() => agent.register({ id: 'web-1', name: 'web', port }), 20)
  await after(() => agent.sync(server).then(() => host.connect(server)), 6_000)
  agent.deregister('web-1')
  await after(() => agent.sync(), 20)
  expect(seen).toEqual([[1], [2], [3], [4], [5], [5], []])
})

test.each([
  ['a server has no leader', (server: TestServer) => server.loseLeader(), false],
  ['the agent has not updated the catalog since an outage', () => {}, true],
])('the registrations also count while %s', async (_, change, isBehind) => {
  const { host, agent, server } = await started()
  agent.register({ id: 'web-1', name: 'web', port: 8002 })
  expect(ownPorts(await host.get(web))).toEqual([8001])
  change(server)
  agent.isBehind = isBehind
  await host.pass(1_100)
  expect(ownPorts(await host.get(web))).toEqual([8002])
})

test('a change during the first update after an outage counts until the catalog has it too', async () => {
  const { host, agent } = await started()
  const sent = Promise.withResolvers<void>()
  agent.settled = () => sent.promise
  agent.isBehind = true
  agent.register({ id: 'web-2', name: 'web', port: 8002 })
  expect(ownPorts(await host.get(web))).toEqual([8001, 8002])
  agent.isBehind = false
  expect(ownPorts(await host.get(web))).toEqual([8001, 8002])
  await agent.sync()
  sent.resolve()
  await host.pass()
  agent.deregister('web-2')
  expect(ownPorts(await host.get(web))).toEqual([8001, 8002])
})

test('a registration that the catalog has refused does not appear', async () => {
  const { host, agent, cutOff } = await started()
  agent.register({ id: 'web-2', name: 'web', port: 8002 })
  agent.refused.set('service web-2', 'Permission denied')
  await host.get(web)
  await cutOff()
  expect(ownPorts(await host.get(web))).toEqual([8001])
})

const readsOfTags = [
  web,
  ...['primary', 'replica'].map((tag) => `${web}&tag=${tag}`),
  ...['primary', 'replica'].map((tag) => `${web}&tag=${tag}&near=nowhere`),
  ...['health/checks/web', 'catalog/node/here', 'catalog/services'].map((path) => `/v1/${path}?stale`),
]

/** The second read keeps each answer in the cache. */
async function textsOfTags(host: TestHost, secret = ''): Promise<readonly string[]> {
  const readAll = () => Promise.all(readsOfTags.map(async (each) => (await host.get(each, secret)).text))
  await readAll()
  await host.pass(1_100)
  return readAll()
}

test('with enable_tag_override, the tags of the catalog stay until the service is registered with others', async () => {
  const { host, agent, server, cutOff } = await started()
  const fields = { id: 'web-1', name: 'web', port: 8001, tags: ['primary'], enableTagOverride: true }
  agent.register(fields)
  await agent.sync()
  const [node, service] = [aNode({ name: 'here' }), aService({ ...fields, tags: ['replica'] })]
  server.registry.apply({ type: 'register', node, skipNodeUpdate: true, service, checks: [] })
  const before = await textsOfTags(host)
  await cutOff()
  expect(await textsOfTags(host)).toEqual(before)
  agent.register({ ...fields, port: 8002 })
  expect(ownPorts(await host.get(`${web}&tag=replica`))).toEqual([8002])
  agent.register({ ...fields, tags: ['new'] })
  expect(ownPorts(await host.get(`${web}&tag=new`))).toEqual([8001])
})

describe('with access control', () => {
  const read = (resource: string, name?: string): string =>
    name === undefined
      ? `${resource}_prefix "" { policy = "read" }`
      : `${resource} "${name}" { policy = "read" }`
  const rules = {
    all: `${read('node')} ${read('service')}`,
    web: `${read('node', 'here')} ${read('service', 'web')}`,
    far: `${read('node', 'a')} ${read('service')}`,
    none: '',
    operator: 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }',
  }

  test('a token sees no instance that it may not read', async () => {
    const { host, agent, cutOff } = await started({ access: tokens(rules).access, ownSecrets: ['all'] })
    const targets = [
      web,
      '/v1/health/state/any?stale',
      '/v1/catalog/node/here?stale',
      '/v1/catalog/services?stale',
    ]
    const shown = async (secret: string): Promise<readonly string[]> => {
      const texts = await Promise.all(targets.map(async (each) => (await host.get(each, secret)).text))
      return ['web-1', 'web-2', 'private'].filter((each) => texts.join().includes(each))
    }
    const byAll = () => Promise.all(['all', 'web', 'far', 'none'].map(shown))
    await byAll()
    await host.pass(1_100)
    await byAll()
    await cutOff()
    agent.deregister('web-1')
    agent.register({ id: 'web-2', name: 'web' })
    agent.register({ id: 'private', name: 'private' })
    expect(await byAll()).toEqual([['web-2', 'private'], ['web-2'], [], []])
  })

  test('overrides that the agent may not read hold until a registration changes their field', async () => {
    const { host, agent, cutOff } = await started({ access: tokens(rules).access, ownSecrets: ['none'] })
    agent.register({ id: 'web-1', name: 'web', port: 8001, tags: ['primary'] })
    await agent.sync()
    const parts = { Tags: ['!primary', 'replica'], Meta: { canary: 'yes' }, Weights: { Passing: 5 } }
    await agent.override({ ServiceID: 'web-1', ...parts }, 'operator')
    const before = await textsOfTags(host, 'all')
    await cutOff()
    expect(await textsOfTags(host, 'all')).toEqual(before)
    agent.register({ id: 'web-1', name: 'web', port: 8002, tags: ['new'] })
    expect((await host.get(`${web}&tag=new`, 'all')).json).toMatchObject([
      { Service: { Port: 8002, Meta: { canary: 'yes' }, Weights: { Passing: 5 } } },
    ])
  })

  test.each([[['none', 'all']], [['none']]])(
    'a drain holds if the agent has the tokens %j',
    async (ownSecrets) => {
      const { host, agent, cutOff } = await started({ access: tokens(rules).access, ownSecrets })
      await agent.override({ ServiceID: 'web-1', Maintenance: 'repair' }, 'operator')
      await host.get(web, 'all')
      await cutOff()
      agent.register({ id: 'web-1', name: 'web', port: 8002 })
      expect(ownPorts(await host.get(`${web}&passing`, 'all'))).toEqual([])
    },
  )
})

test.each(['service', 'connect'])(
  'without servers, /v1/health/%s?passing omits an own instance with weight 0',
  async (kind) => {
    const { host, agent, cutOff } = await started()
    for (const port of [8001, 8002])
      agent.register({ id: `api-${port}`, name: 'api', port, connect: { native: true } })
    await agent.sync()
    await agent.override({ ServiceID: 'api-8002', Weights: { Passing: 0 } })
    const ports = async () => ownPorts(await host.get(`/v1/health/${kind}/api?passing&stale`))
    expect(await ports()).toEqual([8001])
    await cutOff()
    expect(await ports()).toEqual([8001])
    agent.deregister('api-8001')
    await host.pass()
    expect(await ports()).toEqual([8002])
  },
)
