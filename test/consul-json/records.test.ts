import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { checkBodyFields, checkDataJson, checkOf, readCheck } from '../../src/consul-json/check.ts'
import { coordinateFields, coordinateJson, coordinateOf } from '../../src/consul-json/coordinate.ts'
import { decodeBody, each, ignored, object, type Reader } from '../../src/records/decode.ts'
import { nodeFields, nodeJson, nodeOf, readNode } from '../../src/consul-json/node.ts'
import { readService, serviceBodyFields, serviceJson, serviceOf } from '../../src/consul-json/service.ts'
import type { CheckData, NodeData, ServiceData } from '../../src/state/records.ts'
import { aWorld } from '../agent/local/builders.ts'
import { ask, registryWorld } from '../support/api-world.ts'

const text = fc.string({ unit: 'binary', maxLength: 8 })
const name = fc.string({ minLength: 1, maxLength: 8 })
const small = fc.nat(65_535)
const maybe = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(value, { nil: undefined })
const labels = fc.dictionary(
  text.filter((key) => key !== '__proto__'),
  text,
  { maxKeys: 3, noNullPrototype: true },
)
const address = fc.record({ address: text, port: small })

const services: fc.Arbitrary<ServiceData> = fc
  .record({
    id: name,
    name,
    kind: text,
    tags: fc.array(text, { maxLength: 3 }),
    address: text,
    port: small,
    socketPath: maybe(name),
    locality: maybe(fc.record({ region: text, zone: text })),
    taggedAddresses: maybe(fc.dictionary(name, address, { minKeys: 1, maxKeys: 2, noNullPrototype: true })),
    meta: maybe(labels),
    weights: fc.record({ passing: fc.integer({ min: 1, max: 65_535 }), warning: small }),
    enableTagOverride: fc.boolean(),
  })
  .map(({ socketPath, locality, ...others }) => ({
    ...others,
    ...(socketPath !== undefined && { socketPath }),
    ...(locality && { locality }),
  }))

const checks: fc.Arbitrary<CheckData> = fc.record({
  id: name,
  name: text,
  status: fc.constantFrom('passing', 'warning', 'critical'),
  notes: text,
  output: text,
  serviceId: text,
  type: name,
  interval: text,
  timeout: text,
  definition: fc.constantFrom({}, { Interval: '10s', TCP: '127.0.0.1:80', Header: { a: ['b'] } }),
})

const nodes: fc.Arbitrary<NodeData> = fc.record({
  id: text,
  name,
  address: text,
  taggedAddresses: maybe(labels),
  meta: maybe(labels),
})

const number = fc.double({ min: 0, max: 1_000, noNaN: true })
const coordinates = fc.record({
  vec: fc.array(number, { maxLength: 8 }),
  error: number,
  adjustment: number,
  height: number,
})

const once = { seed: 20, numRuns: 300 }

describe('what was written is read as the same record, from a request and from an answer', () => {
  async function sameInBothModes<T, Body>(
    records: fc.Arbitrary<T>,
    codec: {
      readonly write: (record: T) => object
      readonly strict: Reader<Body>
      readonly of: (body: Body) => T
      readonly read: (json: unknown) => T | undefined
    },
  ): Promise<void> {
    await fc.assert(
      fc.property(records, (record) => {
        const json = JSON.stringify(codec.write(record))
        expect(codec.of(decodeBody(Buffer.from(json), codec.strict))).toEqual(record)
        expect(codec.read(JSON.parse(json))).toEqual(record)
      }),
      once,
    )
  }

  test('a service', async () => {
    const strict = object(serviceBodyFields)
    await sameInBothModes(services, { write: serviceJson, strict, of: serviceOf, read: readService })
  })

  test('a check', async () => {
    const strict = object(checkBodyFields)
    await sameInBothModes(checks, { write: checkDataJson, strict, of: checkOf, read: readCheck })
  })

  test('a node', async () => {
    const strict = object({ ...nodeFields, ...each(ignored, 'Datacenter', 'CreateIndex', 'ModifyIndex') })
    const write = (node: NodeData): object => nodeJson({ ...node, createIndex: 1, modifyIndex: 1 }, 'dc1')
    await sameInBothModes(nodes, { write, strict, of: nodeOf, read: readNode })
  })

  test('a coordinate', async () => {
    const strict = object(coordinateFields)
    const read = (json: unknown) => coordinateOf(strict(json))
    await sameInBothModes(coordinates, { write: coordinateJson, strict, of: coordinateOf, read })
  })
})

test('the catalog returns services and checks as they were registered with an agent', async () => {
  const { api, registry } = registryWorld()
  const { agent } = await aWorld(undefined, { catalog: api })
  agent.start()
  const ttl = { kind: 'ttl', ttlMs: 600_000 } as const
  const rules = { successBeforePassing: 0, failuresBeforeWarning: 0, failuresBeforeCritical: 0 }
  const check = {
    ...rules,
    id: '',
    name: '',
    notes: 'n',
    serviceId: '',
    outputBytesMax: 0,
    status: 'warning',
    action: ttl,
    deregisterCriticalAfterMs: undefined,
  } as const
  await fc.assert(
    fc.property(services, async (service) => {
      await agent.registerService(service, [check], true)
      const node = (await ask(api, 'GET /v1/catalog/node-services/web-1')).json as { Services: unknown[] }
      const health = (await ask(api, 'GET /v1/health/node/web-1')).json as unknown[]
      expect(node.Services.map(readService)).toEqual([service])
      expect(health.map(readCheck)).toEqual([...agent.checks().values()])
      const { index } = registry
      await agent.syncAll()
      expect(registry.index).toBe(index)
      await agent.deregisterService(service.id)
    }),
    { ...once, numRuns: 100 },
  )
  await agent.stop()
})

test('what another release writes is read as far as it is known', () => {
  expect(readService({ ID: 'web', Service: 'web', Port: '80', Tags: null, Newer: [{ Port: 1 }] })).toEqual(
    readService({ ID: 'web', Service: 'web' }),
  )
  expect(readCheck({ CheckID: 'a', Status: 'unheard-of', Output: 7 })).toMatchObject({
    status: 'critical',
    output: '',
  })
  expect([readService(null), readCheck([]), readNode({ ID: 'x' })]).toEqual([undefined, undefined, undefined])
})
