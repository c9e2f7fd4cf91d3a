/** Subscriptions of Consul's agents, over a real connection. */
import { credentials, loadPackageDefinition, Server, ServerCredentials, status } from '@grpc/grpc-js'
import { loadSync } from '@grpc/proto-loader'
import * as fc from 'fast-check'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { silentLogger } from '../../src/base/logger.ts'
import { Subscriptions } from '../../src/consul-rpc/index.ts'
import { Feed } from '../../src/consul-rpc/subscribe/feeds.ts'
import { topics, type Topic } from '../../src/consul-rpc/subscribe/topics.ts'
import type { ProtoGrpcType } from '../../src/gen/subscribe.ts'
import type { Event__Output as Event } from '../../src/gen/subscribe/Event.ts'
import type { Question } from '../../src/gen/subscribe/Question.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import type { Command } from '../../src/state/index.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'
import { aclWorld } from '../support/acl-world.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { eventually } from '../support/eventually.ts'
import { imported, peersIn } from '../features/peering/reads/imports.ts'
import { peered } from './peered.ts'

const contract = join(import.meta.dirname, '../../proto/consul/subscribe.proto')
const loaded = loadPackageDefinition(loadSync(contract, { longs: Number })) as unknown as ProtoGrpcType
const { StateChangeSubscription } = loaded.subscribe

const endings: (() => void)[] = []
afterEach(() => {
  for (const end of endings.splice(0)) end()
})

/** What an agent knows, built from events as Consul does it. */
class Agent {
  readonly events: Event[] = []
  readonly known = new Map<string, string>()
  /** The fewest instances that a watch could have been given since the first list. */
  fewest = Infinity
  index = 0
  error: { readonly code: status; readonly details: string } | undefined
  #isReady = false

  constructor(address: string, question: Question) {
    const client = new StateChangeSubscription(address, credentials.createInsecure())
    const stream = client.Subscribe(question)
    endings.push(
      () => stream.cancel(),
      () => client.close(),
    )
    stream
      .on('data', (event: Event) => this.#take(event))
      .on('error', (error) => (this.error = error as never))
  }

  #take(event: Event): void {
    this.events.push(event)
    for (const { ServiceHealth, Service } of event.EventBatch?.Events ?? []) {
      const { Node: node, Service: service, Checks: checks } = ServiceHealth?.CheckServiceNode ?? {}
      const name = Service?.Name ?? `${node?.Node} ${service?.ID}`
      if (ServiceHealth?.Op || Service?.Op) this.known.delete(name)
      else
        this.known.set(
          name,
          `${service?.Port} ${checks?.map(({ CheckID, Status }) => `${CheckID} ${Status}`)}`,
        )
    }
    if (event.EndOfSnapshot) this.#isReady = true
    if (!this.#isReady) return
    this.index = event.Index ?? 0
    this.fewest = Math.min(this.fewest, this.known.size)
  }
}

interface Served {
  readonly subscriptions: Subscriptions
  subscribe(question: Question): Agent
}

async function serve(handler: ApiHandler): Promise<Served> {
  const server = new Server()
  const subscriptions = new Subscriptions(handler, silentLogger)
  subscriptions.addTo(server)
  endings.push(() => server.forceShutdown())
  const port = await new Promise<number>((resolve, reject) => {
    const done = (error: Error | null, bound: number): void => (error ? reject(error) : resolve(bound))
    server.bindAsync('127.0.91.2:0', ServerCredentials.createInsecure(), done)
  })
  const subscribe = (question: Question): Agent => new Agent(`127.0.91.2:${port}`, question)
  return { subscriptions, subscribe }
}

const web = { Topic: 1, NamedSubject: { Key: 'web' } }
const register = (node: string, port = 80, critical = false): Command => ({
  type: 'register',
  node: aNode({ name: node }),
  skipNodeUpdate: false,
  service: aService({ port }),
  checks: [aCheck({ serviceId: 'web-1', status: critical ? 'critical' : 'passing' })],
})
const deregister = (node: string): Command => ({ type: 'deregister', node, serviceId: '', checkId: '' })

test('an agent always ends up with the instances of the service, at the index of the HTTP API', async () => {
  const { registry, api } = registryWorld()
  const { subscribe } = await serve(api)
  const agents = [subscribe(web), subscribe({ Topic: 1, Key: 'web' })]
  const hosts = fc.constantFrom('a', 'b', 'c', 'd')
  const step = fc.oneof(
    fc.tuple(hosts, fc.nat(2), fc.boolean()).map((given) => register(...given)),
    hosts.map(deregister),
  )
  const run = async (steps: readonly Command[]): Promise<void> => {
    for (const command of steps) registry.apply(command)
    const { json, headers } = await ask(api as never, 'GET /v1/health/service/web')
    const rows = json as readonly {
      Node: { Node: string }
      Service: { ID: string; Port: number }
      Checks: object[]
    }[]
    const wanted = rows.map(({ Node, Service, Checks }) => {
      const checks = Checks as readonly { CheckID: string; Status: string }[]
      return [
        `${Node.Node} ${Service.ID}`,
        `${Service.Port} ${checks.map((c) => `${c.CheckID} ${c.Status}`)}`,
      ]
    })
    for (const agent of agents) {
      await eventually('the same instances', () => {
        expect(Object.fromEntries(agent.known)).toEqual(Object.fromEntries(wanted))
        return agent.index <= Number(headers['X-Consul-Index'])
      })
    }
  }
  await fc.assert(fc.property(fc.array(step, { maxLength: 6 }), run), { seed: 3, numRuns: 40 })
})

test('the changes of one log entry arrive in one batch, with the index that callers mix with other queries', async () => {
  const { registry, api } = registryWorld()
  for (const node of ['a', 'b', 'c']) registry.apply(register(node))
  const { subscribe } = await serve(api)
  const agent = subscribe({ ...web, Index: 7 })
  await eventually('the snapshot', () => agent.index === 13)
  expect(agent.events[0]).toMatchObject({ Index: 13, NewSnapshotToFollow: true })
  const operation = { on: 'service', verb: 'delete', service: aService(), index: 0 } as const
  registry.apply({ type: 'transaction', operations: ['a', 'b'].map((node) => ({ ...operation, node })) })
  await eventually('the deletion', () => agent.index === 14)
  expect(agent.events.at(-1)?.EventBatch?.Events).toHaveLength(2)
  expect([...agent.known.keys()]).toEqual(['c web-1'])
})

test('events have the named ports of a service', async () => {
  const { registry, api } = registryWorld()
  const service = aService({ port: 80, ports: [{ name: 'http', port: 80, isDefault: true }] })
  registry.apply({ ...register('a'), service } as Command)
  const agent = (await serve(api)).subscribe(web)
  await eventually('the instance', () => agent.known.size === 1)
  expect(JSON.stringify(agent.events)).toContain('"Ports":[{"Port":80,"Name":"http","Default":true}]')
})

test('names of services are followed too, and instances in the mesh are none', async () => {
  const { registry, api } = registryWorld()
  const { subscribe } = await serve(api)
  const [names, mesh, other] = [
    subscribe({ Topic: 7 }),
    subscribe({ ...web, Topic: 2 }),
    subscribe({ Topic: 6 }),
  ]
  await eventually('both snapshots', () => names.index > 0 && mesh.index > 0)
  registry.apply(register('a'))
  await eventually('the name', () => names.known.has('web'))
  registry.apply(deregister('a'))
  await eventually('its end', () => !names.known.has('web'))
  expect(mesh.known.size).toBe(0)
  await eventually('a refusal', () => other.error?.code === status.INVALID_ARGUMENT)
})

test('a check has its definition, with durations and headers as messages', async () => {
  const Definition = { HTTP: 'http://a/', Interval: '10s', Timeout: 1.5e9, Header: { A: ['b'] } }
  const instance = { Node: { Node: 'a' }, Service: { ID: 'web-1' }, Checks: [{ CheckID: 'c', Definition }] }
  const agent = (await serve(answers([5, JSON.stringify([instance])]))).subscribe(web)
  await eventually('the snapshot', () => agent.index === 5)
  const { ServiceHealth } = agent.events[0]?.EventBatch?.Events?.[0] ?? {}
  expect(ServiceHealth?.CheckServiceNode?.Checks?.[0]?.Definition).toMatchObject({
    HTTP: 'http://a/',
    Interval: { Seconds: 10 },
    Timeout: { Seconds: 1, Nanos: 5e8 },
    Header: { A: { Value: ['b'] } },
  })
})

test('agents with the same answer share the encoded events', async () => {
  const body = (port: number): Buffer =>
    Buffer.from(JSON.stringify([{ Node: { Node: 'a' }, Service: { ID: 'x', Port: port }, Checks: [] }]))
  const feed = new Feed(topics.get(1) as never)
  const [old, sameOld] = [feed.view(4, body(1)), feed.view(4, body(1))]
  const [next, sameNext] = [feed.view(5, body(2)), feed.view(5, body(2))]
  expect(await old.snapshot()).toBe(await sameOld.snapshot())
  expect(next.changesSince(old)).toHaveLength(1)
  expect(next.changesSince(old)).toBe(sameNext.changesSince(sameOld))
})

test('an agent only learns what its token may read, and nothing after the token was deleted', async () => {
  const world = aclWorld()
  const rules = 'service "web" { policy = "read" } node_prefix "" { policy = "read" }'
  await world.ask('PUT /v1/acl/policy', { Name: 'p', Rules: rules })
  const made = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'p' }] })
  const { SecretID, AccessorID } = made.json as { SecretID: string; AccessorID: string }
  const { subscribe } = await serve(({ method, path, query, headers, cancellation }) =>
    world.ask(`${method} ${path}?${query}`, '', headers['x-consul-token'] ?? '', { cancellation }),
  )
  world.registry.apply(register('a'))
  const [reader, stranger] = [subscribe({ ...web, Token: SecretID }), subscribe(web)]
  await eventually('both snapshots', () => reader.index > 0 && stranger.index > 0)
  expect([reader.known.size, stranger.known.size]).toEqual([1, 0])
  await world.ask(`DELETE /v1/acl/token/${AccessorID}`)
  world.registry.apply(register('b'))
  await eventually('the end', () => reader.error?.code === status.PERMISSION_DENIED)
  expect(reader.error?.details).toContain('ACL not found')
  expect([reader.known.size, stranger.known.size]).toEqual([1, 0])
})

const answers = (...replies: readonly (readonly [index: number, body: string])[]): ApiHandler => {
  const left = [...replies]
  return ({ cancellation }) => {
    const next = left.shift()
    if (!next) return new Promise((resolve) => cancellation.onCancel(() => resolve(reply(1, '[]'))))
    return Promise.resolve(reply(...next))
  }
}
const reply = (index: number, body: string) => ({
  status: 200,
  headers: { 'X-Consul-Index': String(index) },
  body: Buffer.from(body),
})
const row = '[{"Node":{"Node":"a"},"Service":{"ID":"x"},"Checks":[]}]'

const rowsOf = (...ids: readonly string[]): string =>
  JSON.stringify(ids.map((ID) => ({ Node: { Node: 'a' }, Service: { ID }, Checks: [] })))

test.each([
  ['the rights of its token changed', 5],
  ['the cluster was rebuilt with lower indexes', 3],
])('an agent gets the difference, and never an empty list, after %s', async (_, index) => {
  const agent = (await serve(answers([5, rowsOf('x')], [index, rowsOf('y')]))).subscribe(web)
  await eventually('the difference', () => agent.known.has('a y'))
  expect([[...agent.known.keys()], agent.index, agent.fewest, agent.error]).toEqual([
    ['a y'],
    index,
    1,
    undefined,
  ])
})

test('more changes than one message holds arrive in several, without an empty list in between', async () => {
  const ids = (name: string): string[] =>
    Array.from({ length: 50 }, (_, at) => `${name}${at}`.padEnd(100_000))
  const handler = answers([5, rowsOf(...ids('old'))], [6, rowsOf(...ids('new'))])
  const agent = (await serve(handler)).subscribe(web)
  await eventually('the last change', () => agent.index === 6 || agent.error)
  expect([agent.error, agent.fewest]).toEqual([undefined, 50])
  expect([...agent.known.keys()].map((name) => name.slice(0, 5))).toEqual(Array(50).fill('a new'))
})

test('an agent that reconnects keeps its list, unless its token may now see less', async () => {
  const world = aclWorld()
  world.registry.apply(register('a'))
  const rules = 'service "web" { policy = "read" } node "a" { policy = "read" }'
  await world.ask('PUT /v1/acl/policy', { Name: 'p', Rules: rules })
  const { SecretID: Token } = (await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'p' }] })).json as {
    SecretID: string
  }
  const { subscribe } = await serve(({ method, path, query, headers, cancellation }) =>
    world.ask(`${method} ${path}?${query}`, '', '', { headers, cancellation }),
  )
  const before = subscribe({ ...web, Token })
  const Index = await eventually('the snapshot', () => before.index)
  const [reader, anonymous] = [subscribe({ ...web, Token, Index }), subscribe({ ...web, Index })]
  await eventually('both answers', () => reader.known.size === 1 && anonymous.index > 0)
  expect(reader.events.filter((event) => event.NewSnapshotToFollow)).toEqual([])
  expect(anonymous.events[0]).toMatchObject({ NewSnapshotToFollow: true })
})

test('a server without a leader does not replace the list of an agent by an older one', async () => {
  const older = { ...reply(3, '[]'), headers: { 'X-Consul-Index': '3', 'X-Consul-Knownleader': 'false' } }
  const agent = (await serve(async () => older)).subscribe({ ...web, Index: 5 })
  await eventually('the end', () => agent.error?.code === status.UNAVAILABLE)
  expect(agent.events).toEqual([])
})

test('a server that lags behind its leader sends its agents to another', async () => {
  const { registry, api } = registryWorld()
  registry.apply(register('a'))
  const agent = (await serve(api)).subscribe(web)
  await eventually('it has the list', () => agent.known.size === 1)
  registry.lastContactMs = 8_000
  await eventually('it is refused', () => (registry.outdated.notify(), agent.error !== undefined))
  expect([agent.error?.code, agent.known.size]).toEqual([status.UNAVAILABLE, 1])
})

test('an agent keeps its subscription if nothing changed, however many other answers there are', () => {
  const feed = new Feed(topics.get(1) as never)
  const own = feed.view(4, Buffer.from('[]'))
  for (let rights = 1; rights < 100; rights += 1) feed.view(4, Buffer.from(`[${rights}]`))
  expect(feed.view(4, Buffer.from('[]'), own)).toBe(own)
})

test('a change only costs as much as the instances that it concerns', async () => {
  const parsed: string[] = []
  const topic = topics.get(1) as Topic
  const keyOf = (row: string): string => {
    parsed.push(row)
    return topic.keyOf(row)
  }
  const feed = new Feed({ ...topic, keyOf })
  const body = (port: number, ids: readonly number[]): Buffer =>
    Buffer.from(
      JSON.stringify(
        ids.map((id) => ({
          Node: { Node: 'a' },
          Service: { ID: `web-${id}`, Port: id % 999 === 0 ? port : 1 },
          Checks: [],
        })),
      ),
    )
  const ids = Array.from({ length: 1_000 }, (_, id) => id)
  const old = feed.view(4, body(80, ids))
  expect(feed.view(5, body(81, ids)).changesSince(old)).toHaveLength(1)
  expect(parsed.length).toBeLessThan(10)
})

test('agents of a server that stops get an error that leaves their list alone', async () => {
  const { subscriptions, subscribe } = await serve(answers([5, row]))
  const agent = subscribe(web)
  await eventually('the snapshot', () => agent.index === 5)
  subscriptions.stop()
  await eventually('the end', () => agent.error?.code === status.UNAVAILABLE)
})

test('a subscription for a peer gets no local instance, and one for a partition is refused', async () => {
  const { registry, api } = registryWorld()
  const { subscribe } = await serve(api)
  const recorded = (bytes: string): Agent =>
    subscribe(StateChangeSubscription.service.Subscribe.requestDeserialize(Buffer.from(bytes, 'base64')))
  const add = (name: string): unknown =>
    registry.apply({
      type: 'register',
      node: aNode({ name }),
      skipNodeUpdate: false,
      service: aService({ name: 'db' }),
      checks: [],
    })
  add('a')
  const imports = peersIn((command) => registry.write(command))
  await imports.create('stage')
  const local = recorded(peered.subscriptions.local)
  const peers = [recorded(peered.subscriptions.peer), subscribe({ Topic: 1, Key: 'db', PeerName: 'stage' })]
  await eventually('the snapshots', () => [local, ...peers].every(({ index }) => index > 0))
  add('b')
  await eventually('the change', () => local.known.size === 2)
  for (const { known, error } of peers) expect([known.size, error]).toEqual([0, undefined])
  await imports.put(imported('db', 1, { peer: 'stage' }))
  await eventually('the import', () => peers.every(({ known }) => known.has('n1 db-1')))
  const named = { PeerName: 'stage' }
  expect(peers[0]?.events.at(-1)?.EventBatch?.Events).toMatchObject([
    { ServiceHealth: { CheckServiceNode: { Node: named, Service: named, Checks: [named] } } },
  ])

  const other = subscribe({ Topic: 1, NamedSubject: { Key: 'db', Partition: 'team' } })
  await eventually('the refusal', () => other.error?.code === status.INVALID_ARGUMENT)
  expect(other.error?.details).toContain('Partition "team" is not supported')
})
