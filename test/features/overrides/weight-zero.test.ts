/** An instance that an override sets to weight 0 leaves each answer that has another instance for its traffic. */
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Client } from '../../../sdk/src/client.ts'
import { findService } from '../../../sdk/src/discovery/watch.ts'
import type { HealthEntry } from '../../../sdk/src/records/catalog.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { runSteps } from '../../../src/base/steps.ts'
import { catalogMethods } from '../../../src/consul-rpc/methods/catalog.ts'
import { topics } from '../../../src/consul-rpc/subscribe/topics.ts'
import { exportOf, type Row } from '../../../src/features/kubernetes/exports.ts'
import { exportMessage } from '../../../src/features/peering/core/export-message.ts'
import { importRow } from '../../../src/features/peering/core/import-row.ts'
import { decode, instancesIn } from '../../../src/features/peering/protocol/messages.ts'
import { dnsWorld, type DnsWorld } from '../../dns/dns-world.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { ask } from '../../support/api-world.ts'
import { decodeReply, encodeQuestion } from '../../support/dns-client.ts'
import { readEvents } from '../../support/event-reader.ts'

interface Setup {
  readonly Status?: string
  readonly registered?: object
  readonly override?: object
}

/** The old release has the number 1 as its port and in its address, and the canary has 2. */
const registration = (at: number, { Status = 'passing', registered }: Setup): object => ({
  Node: `node-${at}`,
  Address: `10.0.0.${at}`,
  Service: { Service: 'web', Port: at, Tags: [`v${at}`], Connect: { Native: true }, Weights: registered },
  Check: { Name: 'alive', ServiceID: 'web', Status },
})

async function worldWith(...instances: readonly Setup[]): Promise<DnsWorld> {
  const world = dnsWorld()
  let ids = 0
  world.registry.newId = () => `aaaaaaaa-0000-4000-8000-00000000000${++ids}`
  for (const [at, setup] of instances.entries()) {
    await world.register(registration(at + 1, setup))
    const body = { Node: `node-${at + 1}`, ServiceID: 'web', Weights: setup.override }
    if (setup.override) await ask(world.api, 'PUT /v1/catalog/override', { body })
  }
  for (const Tags of [[], ['v2']])
    await ask(world.api, 'POST /v1/query', {
      body: { Name: `q${Tags.join()}`, Service: { Service: 'web', Tags } },
    })
  return world
}

const get = async <T = HealthEntry[]>({ api }: DnsWorld, target: string): Promise<T> =>
  JSON.parse((await ask(api, `GET ${target}`)).text) as T
const portsOf = (rows: readonly HealthEntry[]): number[] => rows.map(({ Service }) => Service.Port)
const isUsable = ({ Checks = [] }: { readonly Checks?: readonly { readonly Status?: string }[] }): boolean =>
  Checks.every(({ Status }) => Status !== 'critical')

type Route = (world: DnsWorld) => Promise<readonly number[]>

const inDns =
  (name: string, type: 'A' | 'SRV' = 'A'): Route =>
  async ({ responder }) => {
    const question = encodeQuestion({ name: `${name}.consul`, type })
    const { answers } = decodeReply(await responder.answerLater(question, false))
    return answers.map(({ data }) => Number(type === 'A' ? data.split('.')[3] : data.split(' ')[2]))
  }
const inHttp =
  (target: string): Route =>
  async (world) =>
    portsOf(await get(world, target))
const inQuery =
  (name: string): Route =>
  async (world) =>
    portsOf((await get<{ Nodes: HealthEntry[] }>(world, `/v1/query/${name}/execute`)).Nodes)
const inSdk =
  (query: string): Route =>
  async (world) => {
    const reply = async () => ({ data: await get(world, `/v1/health/service/web${query}`) })
    const client = { health: { service: () => ({ reply }) } } as unknown as Client
    return (await findService(client, 'web', {})).map(({ port }) => port)
  }
const atConsulAgent =
  (more: object): Route =>
  async (world) => {
    const target = catalogMethods['Health.ServiceNodes']?.request?.({
      ServiceName: Buffer.from('web'),
      ...more,
    })
    return portsOf((await get(world, `${target?.path}?${target?.query}`)).filter(isUsable))
  }

async function exported({ registry }: DnsWorld): Promise<readonly Buffer[]> {
  const instances = registry.state.instances('web').run().value
  const { parts } = await runSteps(exportMessage(instances, { datacenter: 'dc1', bytesMax: Infinity }))
  return [...instancesIn(Buffer.concat(parts))].filter((each) => each !== undefined)
}

const passingRoutes: Readonly<Record<string, Route>> = {
  '?passing': inHttp('/v1/health/service/web?passing'),
  '?passing with a filter': inHttp('/v1/health/service/web?passing&filter=Service.Port!=9'),
  '?passing in the mesh': inHttp('/v1/health/connect/web?passing'),
}

/** These accept warnings. */
const routes: Readonly<Record<string, Route>> = {
  'A records': inDns('web.service'),
  'SRV records': inDns('web.service', 'SRV'),
  'a connect name': inDns('web.connect'),
  'a query name': inDns('q.query'),
  'a query': inQuery('q'),
  'the SDK': inSdk(''),
  'a read by a Consul agent': atConsulAgent({}),
  'a subscription of a Consul agent': async (world) => {
    const topic = topics.get(1)
    return portsOf((await get(world, `${topic?.path('web')}?${topic?.options}`)).filter(isUsable))
  },
  'an export to Consul': async (world) =>
    (await exported(world))
      .map((part) => decode('Instance', part))
      .filter(isUsable)
      .map(({ Service }) => Service?.Port ?? 0),
}

const rolledBack = { override: { Passing: 0 } }
const warns = { Status: 'warning' }

describe.each<[name: string, old: Setup, canary: Setup, listed: number[], passing: number[]]>([
  ['a rolled-back canary leaves', {}, rolledBack, [1], [1]],
  ['so does one with a warning weight', {}, { override: { Passing: 0, Warning: 5 } }, [1], [1]],
  ['so does one that warns', {}, { ...warns, ...rolledBack }, [1], [1]],
  [
    'an override of the warning weight counts',
    {},
    { ...warns, override: { Passing: 5, Warning: 0 } },
    [1],
    [1],
  ],
  ['a canary with a weight stays', {}, { override: { Passing: 5, Warning: 0 } }, [1, 2], [1, 2]],
  ['weight 0 takes over from a failed release', { Status: 'critical' }, rolledBack, [2], [2]],
  ['all stay if all have weight 0', rolledBack, rolledBack, [1, 2], [1, 2]],
  ['a registered 0 stays', {}, { registered: { Passing: 0, Warning: 1 } }, [1, 2], [1, 2]],
  ['a registered warning weight of 0 stays', {}, { ...warns, registered: { Passing: 3 } }, [1, 2], [1]],
])('%s', (_name, old, canary, listed, passing) => {
  test.each([...Object.entries(routes), ...Object.entries(passingRoutes)])('in %s', async (name, route) => {
    const ports = await route(await worldWith(old, canary))
    expect(ports.toSorted((a, b) => a - b)).toEqual(name in routes ? listed : passing)
  })
})

test.each<[string, Route]>([
  ['a tag in DNS', inDns('v2.web.service')],
  ['a query for its tag', inQuery('qv2')],
  ['?tag', inHttp('/v1/health/service/web?passing&tag=v2')],
  ['?filter', inHttp('/v1/health/service/web?passing&filter=Service.Port==2')],
  ['the SDK with a tag', inSdk('?tag=v2')],
  ['a Consul agent with a tag', atConsulAgent({ ServiceTags: [Buffer.from('v2')], TagFilter: true })],
])('%s still leads to a rolled-back canary', async (_name, route) => {
  expect(await route(await worldWith({}, rolledBack))).toEqual([2])
})

test('an instance that ?passing omits for a warning does not replace the canary', async () => {
  const world = await worldWith(warns, rolledBack)
  expect(await inHttp('/v1/health/service/web?passing')(world)).toEqual([2])
  expect(await atConsulAgent({})(world)).toEqual([1, 2])
})

test('an instance that the token may not see does not replace the canary', async () => {
  const world = aclWorld()
  for (const at of [1, 2]) await world.ask('PUT /v1/catalog/register', registration(at, {}))
  await world.ask('PUT /v1/catalog/override', { Node: 'node-2', ServiceID: 'web', Weights: { Passing: 0 } })
  const Rules = 'service "web" { policy = "read" }\nnode "node-2" { policy = "read" }'
  await world.ask('PUT /v1/acl/policy', { Name: 'canary', Rules })
  const token = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'canary' }] })
  const { json } = await world.ask(
    'GET /v1/health/service/web?passing',
    '',
    (token.json as { SecretID: string }).SecretID,
  )
  expect(portsOf(json as HealthEntry[])).toEqual([2])
})

test('a read without ?passing shows the canary as it is', async () => {
  const rows = await get(await worldWith({}, rolledBack), '/v1/health/service/web')
  expect(rows[1]).toMatchObject({ WeightsOverridden: true, Checks: [{ Status: 'passing' }] })
})

test('Kubernetes gets the canary as not ready', async () => {
  const rows = await get<Row[]>(await worldWith({}, rolledBack), '/v1/health/service/web')
  const endpoints = [...exportOf('web', rows).slices.values()].flatMap((slice) => slice.endpoints)
  expect(Object.fromEntries(endpoints)).toEqual({ '10.0.0.1': true, '10.0.0.2': false })
})

test('a peer that runs Proconsul imports the canary as healthy, with weight 0', async () => {
  const [, canary] = await exported(await worldWith({}, rolledBack))
  const place = {
    peer: 'east',
    namespace: 'default',
    datacenter: 'dc1',
    domains: [],
    isCommonAgent: () => false,
  }
  expect(importRow(canary as Buffer, 'web', place)).toMatchObject({
    status: 'passing',
    service: { weights: { passing: 0, warning: 0 } },
  })
})

test('a stream with ?passing drops the canary, and has it back while the old release fails', async () => {
  const world = await worldWith({}, {})
  const cancellation = new Cancellation()
  onTestFinished(() => cancellation.cancel())
  const { stream } = await ask(world.api, 'GET /v1/watch/service/web?passing', { cancellation })
  const events = readEvents(stream as AsyncIterable<Buffer>)
  const next = async (count: number): Promise<string> => {
    const heard: string[] = []
    while (heard.length < count) {
      const { name, data } = (await events.next()).value ?? {}
      heard.push(`${name}${(data as Partial<HealthEntry>).Service?.Port ?? ''}`)
    }
    return heard.join(' ')
  }
  expect(await next(4)).toBe('reset put1 put2 ready')
  const body = { Node: 'node-2', ServiceID: 'web', Weights: { Passing: 0 } }
  await ask(world.api, 'PUT /v1/catalog/override', { body })
  expect(await next(1)).toBe('delete')
  await world.register(registration(1, { Status: 'critical' }))
  expect(await next(3)).toBe('reset put2 ready')
  await world.register(registration(1, {}))
  expect(await next(3)).toBe('reset put1 ready')
})
