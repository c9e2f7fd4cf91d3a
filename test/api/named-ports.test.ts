/** Services with `Ports`, in the catalog, the log, snapshots and DNS. */
import { expect, test } from 'vitest'
import { service as consulService } from '../../src/archive/consul/catalog-records.ts'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { encodeValues, readValue } from '../../src/formats/msgpack/value.ts'
import { readService } from '../../src/consul-json/service.ts'
import { decodeCommand, encodeCommand, type Command } from '../../src/state/index.ts'
import { addressesIn, dnsWorld } from '../dns/dns-world.ts'
import { ask, registryWorld } from '../support/api-world.ts'

const Ports = [
  { Name: 'gRPC', Port: 9090, Default: false },
  { Name: 'http', Port: 8080, Default: true },
]
const node = { Node: 'n1', Address: '10.0.0.1' }
const withPorts = readService({ ID: 'api', Service: 'api', Ports })!

async function filled() {
  const world = dnsWorld()
  world.registry.apply({ type: 'raise-format-level', level: 4 })
  await world.register({ ...node, Service: { Service: 'api', Tags: ['blue'], Ports } })
  await world.register({
    Node: 'n2',
    Address: '10.0.0.2',
    Service: { Service: 'api', Port: 80, Tags: ['old.port'] },
  })
  return world
}

test('answers have the ports, and the default one as the port; filters select by them', async () => {
  const { api } = await filled()
  const get = async (path: string, filter: string) =>
    (await ask(api, `GET /v1/${path}?filter=${encodeURIComponent(filter)}`)).json
  expect(await get('health/service/api', 'Service.Ports.Name == gRPC')).toMatchObject([
    { Service: { Port: 8080, Ports } },
  ])
  expect(await get('catalog/service/api', 'ServicePorts.Port == 9090')).toMatchObject([
    { ServicePort: 8080, ServicePorts: Ports },
  ])
  expect(await get('health/service/api', 'Service.Ports is empty')).toMatchObject([{ Service: { Port: 80 } }])
  expect((await ask(api, 'GET /v1/catalog/node/n2')).text).not.toContain('Ports')
})

test('a transaction writes a service as it was read, and a registration without ports removes them', async () => {
  const world = await filled()
  const body = [{ Service: { Verb: 'set', Node: 'n2', Service: { Service: 'api', Port: 8080, Ports } } }]
  expect((await ask(world.api, 'PUT /v1/txn', { body })).json).toMatchObject({
    Results: [{ Service: { Ports } }],
  })
  await world.register({ ...node, Service: { Service: 'api', Port: 8080 } })
  expect((await ask(world.api, 'GET /v1/catalog/node/n1')).text).not.toContain('Ports')
})

const [grpc, http] = Ports
test.each([
  [{ Ports: [grpc] }, 'one of the Ports must be marked as Default'],
  [{ Ports: [http, { ...grpc, Default: true }] }, 'only one port can be marked as default'],
  [{ Ports: [http, { ...grpc, Name: 'http' }] }, 'has to be unique'],
  [{ Ports: [{ ...http, Name: ' ' }] }, 'Ports.Name cannot be empty'],
  [{ Ports: [{ ...http, Name: 'x'.repeat(256) }] }, 'at most 255 bytes'],
  [{ Ports: [{ ...http, Port: 0 }] }, 'Ports.Port must be non-zero'],
  [{ Ports: [{ ...http, Port: 65_536 }] }, '65536'],
  [{ Ports: Array(1_025).fill(http) }, 'at most 1024'],
  [{ Port: 9090, Ports }, 'Port 9090 differs from the default port'],
])('invalid ports are refused: %#', async (fields, reason) => {
  const { api } = registryWorld()
  const Service = { Service: 'api', ...fields }
  const replies = [
    await ask(api, 'PUT /v1/catalog/register', { body: { ...node, Service } }),
    await ask(api, 'PUT /v1/txn', { body: [{ Service: { Verb: 'set', Node: 'n1', Service } }] }),
  ]
  for (const { status, text } of replies)
    expect([status >= 400, text]).toEqual([true, expect.stringContaining(reason)])
})

test.each([
  ['api.service.consul', [80, 8080]],
  ['api.service.grpc.port.consul', [9090]],
  ['api.service.http.port.consul', [8080]],
  ['grpc.port.api.service.consul', [9090]],
  ['blue.api.service.grpc.port.dc1.consul', [9090]],
  ['_api._tcp.service.dc1.dc.grpc.port.consul', [9090]],
  ['_api._tcp.grpc.port.consul', [9090]],
  ['old.port.api.service.consul', [80]],
  ['green.api.service.grpc.port.consul', 'NXDOMAIN'],
  ['api.service.absent.port.consul', 'NXDOMAIN'],
  ['absent.port.api.service.consul', 'NXDOMAIN'],
  // Resolvers ask for these on their way.
  ['port.consul', []],
  ['grpc.port.consul', []],
  ['service.grpc.port.consul', []],
  ['port.api.service.consul', []],
] as const)('SRV %s has the ports %j', async (name, expected) => {
  const { answers, code } = (await filled()).ask({ name, type: 'SRV' })
  const ports = answers.map(({ data }) => Number(data.split(' ')[2])).toSorted((a, b) => a - b)
  expect(code === 0 ? ports : code === 3 ? 'NXDOMAIN' : code).toEqual(expected)
})

test('addresses for a port are those of the instances that have it', async () => {
  const reply = (await filled()).ask({ name: 'api.service.grpc.port.consul', type: 'A' })
  expect(addressesIn(reply)).toEqual(['10.0.0.1'])
})

test('commands with named ports have numbers of their own', () => {
  const host = { id: '', name: 'n1', address: '10.0.0.1', taggedAddresses: undefined, meta: undefined }
  const commands: readonly Command[] = [
    { type: 'register', node: host, skipNodeUpdate: false, service: withPorts, checks: [] },
    {
      type: 'transaction',
      operations: [{ on: 'service', verb: 'set', node: 'n1', service: withPorts, index: 0 }],
    },
  ]
  const entries = commands.map((command) => encodeCommand(command))
  expect(entries.map((bytes) => bytes[0])).toEqual([83, 84])
  expect(entries.map((bytes) => decodeCommand(bytes))).toEqual(commands)
})

test('snapshots for Consul have both fields, and no Ports for other services', () => {
  const stamped = { ...withPorts, createIndex: 1, modifyIndex: 1 }
  expect(consulService.write(stamped)).toMatchObject({ Port: 8080, Ports })
  expect(consulService.read(readValue(new Reader(encodeValues(consulService.write(stamped)))))).toMatchObject(
    { port: 8080, ports: withPorts.ports },
  )
  const { ports: _, ...plain } = stamped
  expect(consulService.write(plain)).not.toHaveProperty('Ports')
})
