/** Agents of Consul compare their records with those in the catalog, and register again what differs. */
import * as fc from 'fast-check'
import { beforeEach, expect, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { exactHeader } from '../../src/ports/route.ts'
import { tokens } from '../support/access-control.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { newStore } from '../support/new-store.ts'

type Json = Readonly<Record<string, unknown>>

const headers = { [exactHeader]: '1' }
const unsetProxy = { Mode: '', Config: null, Upstreams: null }
const unsetMesh = { MeshGateway: { Mode: '' }, Expose: { Checks: false, Paths: null } }
const unsetDefinition = { HTTP: '', Header: null, Interval: 0, TLSSkipVerify: false }

const text = fc.constantFrom('', 'a', '__x', 'ü"')
const mapOf = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<Json | null> =>
  fc.option(fc.dictionary(text, value, { maxKeys: 2, noNullPrototype: true }))
const tags = fc.option(fc.array(text, { maxLength: 2 }))
const locality = fc.option(fc.record({ Region: text, Zone: text }))

const anyNode = fc.record({ TaggedAddresses: mapOf(text), Meta: mapOf(text), Locality: locality })
const anyService = fc.record({
  Tags: tags,
  Meta: mapOf(text),
  TaggedAddresses: mapOf(fc.record({ Address: text, Port: fc.nat(9) })),
  Weights: fc.record({ Passing: fc.integer({ min: 1, max: 9 }), Warning: fc.nat(9) }),
  Locality: locality,
  EnableTagOverride: fc.boolean(),
  Connect: fc.record({ Native: fc.boolean(), SidecarService: fc.constant(null) }),
  Proxy: fc
    .record({ Config: mapOf(fc.oneof(text, fc.nat(9), fc.constant(null))), Upstreams: tags })
    .map((given) => ({ ...unsetProxy, ...unsetMesh, ...given })),
})
const anyDefinition = fc.option(fc.record({ Header: mapOf(tags), Interval: fc.nat(9) }), { nil: {} })

let world: RegistryWorld
beforeEach(async () => {
  world = registryWorld()
  await world.registry.write({ type: 'raise-format-level', level: newestLevel })
})

async function register(node: Json, service: Json, check: Json = {}): Promise<void> {
  const { Meta: NodeMeta, ...place } = node
  const Service = { ID: 'web', Service: 'web', Port: 80, ...service }
  const owner = { ServiceID: 'web', ServiceName: 'web', ServiceTags: service['Tags'] }
  const Check = { CheckID: 'c', Name: 'c', Status: 'passing', ...owner, ...check }
  const body = { Node: 'n1', Address: '10.0.0.1', ...place, NodeMeta, Service, Check, OfNewerRelease: 1 }
  const { status, text: message } = await ask(world.api, 'PUT /v1/catalog/register', { body, headers })
  expect([status, message]).toEqual([200, 'true'])
}

async function readBack(asked = { headers }): Promise<{ node: Json; service: Json; check: Json }> {
  const { json: list } = await ask(world.api, 'GET /v1/catalog/node-services/n1', asked)
  const { json: checks } = await ask(world.api, 'GET /v1/health/node/n1', asked)
  const { Node: node, Services: services } = list as { Node: Json; Services: readonly Json[] }
  return { node, service: services[0] as Json, check: (checks as readonly Json[])[0] as Json }
}

/** As Go reads it: missing fields have the zero value. */
function inGo(unset: Json, { MeshGateway, Expose, ...others }: Json): Json {
  if (!MeshGateway) return { ...unset, ...others }
  return {
    ...unset,
    ...others,
    MeshGateway: { ...unsetMesh.MeshGateway, ...MeshGateway },
    Expose: { ...unsetMesh.Expose, ...(Expose as object) },
  }
}

test('an agent reads back exactly what it registered', async () => {
  const property = fc.property(anyNode, anyService, anyDefinition, async (node, service, definition) => {
    const Definition = { ...unsetDefinition, ...definition }
    await register(node, service, { Definition })
    const found = await readBack()
    const { Proxy: proxy, Connect: connect, ...others } = service
    expect({ Locality: null, ...found.node }).toMatchObject(node)
    expect({ Locality: null, ...found.service }).toMatchObject(others)
    expect(inGo(unsetProxy, found.service['Proxy'] as Json)).toEqual(proxy)
    expect(inGo({ Native: false, SidecarService: null }, found.service['Connect'] as Json)).toEqual(connect)
    expect(found.check['ServiceTags'] ?? null).toEqual(service.Tags)
    expect(inGo(unsetDefinition, found.check['Definition'] as Json)).toEqual(Definition)
  })
  await fc.assert(property, { seed: 1, numRuns: 300 })
})

test('other readers see no difference between null and empty', async () => {
  await register({}, { Tags: null })
  const usual = await readBack({ headers: {} as typeof headers })
  await register({}, { Tags: [], Proxy: { Config: {}, Upstreams: [] }, Connect: { Native: false } })
  const { service, check } = await readBack({ headers: {} as typeof headers })
  expect(service).toEqual({ ...usual.service, ModifyIndex: service['ModifyIndex'] })
  expect(check).toEqual({ ...usual.check, ModifyIndex: check['ModifyIndex'] })
})

test('a check keeps the tags that its agent knows while other programs change those of the service', async () => {
  await register({}, { Tags: ['blue'], EnableTagOverride: true })
  const Service = { Service: 'web', Tags: ['green'], EnableTagOverride: true }
  const body = { Node: 'n1', SkipNodeUpdate: true, Service }
  await ask(world.api, 'PUT /v1/catalog/register', { body })
  const { service, check } = await readBack()
  expect([service['Tags'], check['ServiceTags']]).toEqual([['green'], ['blue']])
})

test('the order in which Go sends the entries of a map makes no difference', async () => {
  await register({}, { Proxy: { Config: { a: 1, b: [{ c: 1, d: 2 }] } } })
  const before = await readBack()
  await register({}, { Proxy: { Config: { b: [{ d: 2, c: 1 }], a: 1 } } })
  expect(await readBack()).toEqual(before)
})

test('usual records need no more memory', async () => {
  const { registry } = (world = registryWorld())
  await register(
    { Meta: { 'consul-network-segment': '' } },
    { Tags: null, Proxy: unsetProxy, Connect: { Native: false } },
  )
  const { services = [] } = registry.state.node('n1').run().value ?? {}
  expect(services.filter((service) => 'asSent' in service)).toEqual([])
})

test('a restored snapshot has the same records and the same bytes', async () => {
  await register({ Locality: { Region: 'r', Zone: '' } }, { Tags: [], Connect: { Native: true } })
  const chunks = [...world.registry.state.snapshot()]
  const copy = newStore()
  const restoring = copy.restore()
  for (const chunk of chunks) restoring.add(chunk)
  restoring.finish(world.registry.state.applied)
  expect(Buffer.concat([...copy.snapshot()])).toEqual(Buffer.concat(chunks))
  expect(copy.node('n1').run()).toEqual(world.registry.state.node('n1').run())
})

test('a token for a service cannot change the locality of its node', async () => {
  const service = 'service "web" { policy = "write" }'
  const { access } = tokens({ service, agent: `${service} node "n1" { policy = "write" }` })
  const { api, registry } = registryWorld({}, access)
  await registry.write({ type: 'raise-format-level', level: newestLevel })
  const statusOf = async (token: string, Zone: string): Promise<number> => {
    const body = { Node: 'n1', Address: '10.0.0.1', Locality: { Zone }, Service: { Service: 'web' } }
    const asked = { body, headers: { ...headers, 'x-consul-token': token } }
    return (await ask(api, 'PUT /v1/catalog/register', asked)).status
  }
  expect(await statusOf('agent', 'a')).toBe(200)
  expect(await statusOf('service', 'a')).toBe(200)
  expect(await statusOf('service', 'b')).toBe(403)
  expect(await statusOf('agent', 'b')).toBe(200)
})
