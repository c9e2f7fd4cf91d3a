/** Arguments that change the meaning of a call are never ignored. */
import { beforeEach, expect, test } from 'vitest'
import { exactly } from '../../src/server/consul-requests.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { answerWith } from '../../src/consul-rpc/answer.ts'
import { unreadArguments } from '../../src/consul-rpc/arguments.ts'
import { callOf, type Answer, type Call, type Outcome } from '../../src/consul-rpc/calls.ts'
import { encodeValues, readValue, textOf } from '../../src/formats/msgpack/value.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { putEntry } from '../features/mesh/catalog/world.ts'
import { imported, peersIn } from '../features/peering/reads/imports.ts'
import { peered } from './peered.ts'
import { methods } from './all-methods.ts'

function decoded(bytes: Buffer): Call {
  const reader = new Reader(bytes)
  return callOf([readValue(reader), readValue(reader)])
}

const recorded = peered.calls.map(({ bytes }) => decoded(Buffer.from(bytes, 'base64')))
const forPeer = recorded.filter(({ args }) => textOf(args['PeerName']) !== '')
const isWrite = ({ method }: Call): boolean => /register$/i.test(method)

let world: RegistryWorld
let answer: Answer
let warnings: unknown[]

const send = (sent: Call): Promise<Outcome> => answer(sent, new Cancellation())
const call = (ServiceMethod: string, args: object): Promise<Outcome> =>
  send(decoded(encodeValues({ ServiceMethod }, args)))
const local = { Node: 'app-1', Address: '10.1.0.5' }

beforeEach(async () => {
  world = registryWorld()
  warnings = []
  answer = answerWith(methods, exactly(world.api), {
    ...silentLogger,
    warn: (_, fields) => void warnings.push(fields),
  })
  await call('Catalog.Register', { ...local, Service: { ID: 'db', Service: 'db' } })
})

test('every argument of a current agent is known', () => {
  expect(recorded.length).toBeGreaterThan(15)
  expect(recorded.flatMap(unreadArguments)).toEqual([])
})

test('reads for a peer find its imports or fail, although the local catalog has the name', async () => {
  const reads = forPeer.filter((each) => !isWrite(each))
  expect(reads).toHaveLength(5)
  for (const read of reads) expect((await send(read)).error).toMatch(/^\?peer /)
  const peers = peersIn((command) => world.registry.write(command))
  await peers.create('stage')
  await peers.put(imported('db', 1, { peer: 'stage', node: 'app-1' }))
  const answered = new Set<string>()
  for (const read of reads) {
    const { error, result = {} } = await send(read)
    const text = JSON.stringify(result)
    expect(error ?? text).toMatch(/^\?peer is not supported here|"PeerName":"stage"/)
    expect(text).not.toContain(local.Address)
    if (!error) answered.add(read.method)
    const here = await send({ ...read, args: { ...read.args, PeerName: undefined } })
    expect(JSON.stringify(here.result)).toContain(local.Address)
  }
  expect([...answered].toSorted()).toEqual([
    'Catalog.NodeServices',
    'Catalog.ServiceNodes',
    'Health.ServiceNodes',
  ])
})

test('writes for a peer are refused, and leave the local node of that name alone', async () => {
  const writes = forPeer.filter(isWrite)
  expect(writes).toHaveLength(2)
  for (const write of writes) expect((await send(write)).error).toMatch(/^PeerName "stage" is not supported/)
  const node = { ...local, Address: '10.9.0.5', PeerName: 'stage' }
  expect((await call('Txn.Apply', { Ops: [{ Node: { Verb: 'set', Node: node } }] })).error).toMatch(
    /^PeerName/,
  )
  for (const [path, body] of [
    ['catalog/register', node],
    ['catalog/register', { ...local, Check: { Name: 'up', PeerName: 'stage' } }],
    ['catalog/deregister', node],
    ['txn', [{ Node: { Verb: 'set', Node: node } }]],
  ] as const) {
    expect(await ask(world.api, `PUT /v1/${path}`, { body })).toMatchObject({
      status: 400,
      text: expect.stringContaining('PeerName is not supported'),
    })
  }
  expect((await ask(world.api, 'GET /v1/health/service/db')).json).toMatchObject([
    { Node: local, Checks: [] },
  ])
})

test('sameness groups, partitions and namespaces are refused, except for the default', async () => {
  const inGroup = recorded.find(({ args }) => textOf(args['SamenessGroup']) !== '') as Call
  expect((await send(inGroup)).error).toMatch(/^SamenessGroup "g" is not supported/)
  for (const field of ['Partition', 'Namespace']) {
    const set = (name: string): Promise<Outcome> =>
      call('KVS.Apply', { Op: 'set', DirEnt: { Key: 'a', [field]: name } })
    expect((await set('team')).error).toContain(`${field} "team" is not supported`)
    expect(await set('default')).toEqual({ result: true })
  }
  expect(await call('Catalog.Register', { ...local, NodeMeta: { Namespace: 'mine' } })).toEqual({
    result: {},
  })
  expect(warnings).toEqual([])
})

test('an unknown argument with a value is logged once', async () => {
  for (const Newer of [false, true, true]) await call('Catalog.ListNodes', { Newer, Unset: { Inner: '' } })
  expect(warnings).toEqual([{ method: 'Catalog.ListNodes', argument: 'Newer' }])
})

test('a service keeps its named ports, and its agent reads back what it sent', async () => {
  const Ports = [
    { Name: 'admin', Port: 9090, Default: false },
    { Name: 'http', Port: 8080, Default: true },
  ]
  await call('Catalog.Register', { ...local, Service: { ID: 'api', Service: 'api', Port: 0, Ports } })
  expect((await call('Health.ServiceNodes', { ServiceName: 'api' })).result).toMatchObject({
    Nodes: [{ Service: { Port: 8080, Ports } }],
  })
  expect((await call('Catalog.NodeServices', { Node: 'app-1' })).result).toMatchObject({
    NodeServices: { Services: { api: { Port: 0, Ports } } },
  })
  expect(warnings).toEqual([])
})

test('the topology of a service outside the mesh is empty', async () => {
  const asked = recorded.find(({ method }) => method === 'Internal.ServiceTopology') as Call
  expect((await send(asked)).result).toMatchObject({ ServiceTopology: { MetricsProtocol: 'tcp' } })
})

test('what the mesh lacks fails with the reason, and only lists of peers are empty', async () => {
  const Service = { Kind: 'connect-proxy', Service: 'p', Port: 1, Proxy: { DestinationServiceName: 'shop' } }
  await call('Catalog.Register', { ...local, Service })
  const asked = (method: string) => call(method, { ServiceName: 'shop' })
  expect((await asked('Internal.ServiceTopology')).error).toContain('do not compute the topology')
  expect((await asked('Internal.ServiceGateways')).error).toContain('only the virtual IPs')
  expect((await asked('FederationState.ListMeshGateways')).error).toContain('use retry_join_wan')
  expect((await asked('Internal.ExportedPeeredServices')).result).toMatchObject({ KnownLeader: true })
})

test('a transparent proxy has no destinations, and keeps those of an entry from Consul', async () => {
  const destinations = () => call('Internal.IntentionUpstreamsDestination', { ServiceName: 'shop' })
  await world.registry.write(putEntry('service-defaults', 'db', { Protocol: 'http' }))
  expect((await destinations()).result).toMatchObject({ Services: [], KnownLeader: true })
  const Destination = { Addresses: ['example.com'], Port: 443 }
  await world.registry.write(putEntry('service-defaults', 'partner', { Destination }))
  expect((await destinations()).error).toContain('only the virtual IPs')
})
