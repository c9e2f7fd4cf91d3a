/** Code that is written by hand must agree with the declared records. The samples follow from those, with any new field. */
import { fileURLToPath } from 'node:url'
import { loadSync, type MessageTypeDefinition } from '@grpc/proto-loader'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { mapFields } from '../../src/formats/msgpack/value.ts'
import { exactText, parseExact } from '../../src/formats/exact-json.ts'
import { checkJson } from '../../src/consul-json/check.ts'
import { instanceJson, serviceNodeJson } from '../../src/consul-json/instance.ts'
import { kvText } from '../../src/consul-json/kv.ts'
import { agentServiceJson } from '../../src/consul-json/service.ts'
import { check, checkFields } from '../../src/records/check.ts'
import { key } from '../../src/records/key.ts'
import { node, nodeFields } from '../../src/records/node.ts'
import { record, type Fields, type ObjectOf, type Stamped } from '../../src/records/record.ts'
import { service, serviceFields } from '../../src/records/service.ts'
import type { Shape } from '../../src/records/types.ts'
import { registrationOf, rowOf } from '../../src/state/commands/registration-row.ts'
import { serviceBytes } from '../../src/state/usage/footprint.ts'

type Json = Readonly<Record<string, unknown>>

const text = fc.oneof(fc.string({ unit: 'binary', maxLength: 6 }), fc.constantFrom('passing', 'warning'))
const few = { maxLength: 2, maxKeys: 2, noNullPrototype: true }
const leaves = {
  text,
  number: fc.nat(65_535),
  flag: fc.boolean(),
  duration: fc.constantFrom('10s', '1m30s'),
  time: fc.constant('2030-01-31T12:00:00Z'),
  bytes: fc.base64String({ maxLength: 8 }),
  anything: fc.constant({ a: [{ b: 1 }] }),
}

/** JSON in which each field may be absent. */
function jsonOf(shape: Shape): fc.Arbitrary<unknown> {
  if (shape.kind === 'object') return fc.record(mapFields(shape.fields, jsonOf), { requiredKeys: [] })
  if (!('item' in shape)) return leaves[shape.kind]
  const item = jsonOf(shape.item)
  return shape.kind === 'list' ? fc.array(item, few) : fc.dictionary(fc.constantFrom('a', 'b"'), item, few)
}

function samplesOf<F extends Fields>(fields: F): fc.Arbitrary<ObjectOf<F>> {
  const { shape, fromJson } = record(fields)
  return jsonOf(shape).map((json) => fromJson(json))
}

const stamped = <T>(data: T): T & Stamped => ({ ...data, createIndex: 7, modifyIndex: 9 })
const sent = (json: unknown): Json => parseExact(exactText(json)) as Json

const samples = fc.record({
  node: samplesOf(nodeFields),
  service: samplesOf(serviceFields),
  check: samplesOf(checkFields),
  key: jsonOf(key.shape).map((json) => stamped(key.fromJson(json))),
})
type Sample = typeof samples extends fc.Arbitrary<infer T> ? T : never

async function forAll(rule: (sample: Sample) => void): Promise<void> {
  await fc.assert(fc.property(samples, rule), { seed: 32, numRuns: 300 })
}

function instanceOf(sample: Sample) {
  const copied = {
    node: sample.node.name,
    serviceName: sample.service.name,
    serviceTags: sample.service.tags,
  }
  return {
    node: stamped(sample.node),
    service: stamped({ ...sample.service, node: sample.node.name }),
    check: stamped({ ...sample.check, ...copied }),
  }
}

const noMesh = { Proxy: { Mode: '', MeshGateway: {}, Expose: {} }, Connect: {} }

test('the hand-written JSON of keys and health is that of the records', async () => {
  await forAll((sample) => {
    const each = instanceOf(sample)
    const Check = { ...check.toJson(each.check), ExposedPort: 0 }
    expect(parseExact(kvText(sample.key))).toEqual(sent(key.toJson(sample.key)))
    expect(sent(checkJson(each.check))).toEqual(sent(Check))
    expect(sent(instanceJson({ ...each, checks: [each.check] }, 'dc1'))).toEqual(
      sent({
        Node: { ...node.toJson(each.node), Datacenter: 'dc1' },
        Service: { ...noMesh, ...sent(service.toJson(each.service)), PeerName: '' },
        Checks: [Check],
      }),
    )
  })
})

/** The other forms of a service differ in how they show empty fields. */
function filled(json: Json): Json {
  const isFilled = (value: unknown) =>
    typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : value
  return sent(Object.fromEntries(Object.entries(json).filter(([, value]) => isFilled(value))))
}

test('the catalog and the agent show every field of a service', async () => {
  await forAll((sample) => {
    const each = instanceOf(sample)
    const { CreateIndex, ModifyIndex, ...own } = service.toJson(each.service)
    // Within `Proxy`, agents omit other empty fields than the catalog.
    const shown = sent(agentServiceJson(sample.service, 'dc1'))
    expect(shown).toMatchObject(filled({ ...own, Proxy: undefined }))
    const asProxy = sent(agentServiceJson({ ...sample.service, kind: 'connect-proxy' }, 'dc1'))
    expect(service.fromJson(asProxy).proxy).toEqual(sample.service.proxy)
    const { Meta: NodeMeta, ...place } = node.toJson(each.node)
    const prefixed = Object.entries(own).map(([name, value]) => [
      `Service${name === 'Service' ? 'Name' : name}`,
      value,
    ])
    expect(sent(serviceNodeJson(each, 'dc1'))).toMatchObject(
      filled({ ...place, NodeMeta, ...Object.fromEntries(prefixed), CreateIndex, ModifyIndex }),
    )
  })
})

function withoutOptional<T extends object>(data: T, fields: Fields): T {
  return Object.fromEntries(Object.entries(data).filter(([name]) => !fields[name]?.isOptional)) as T
}

test('a registration is a row unless it has an optional field, and the row keeps all keys in their order', async () => {
  await forAll((sample) => {
    const whole = {
      type: 'register',
      node: sample.node,
      skipNodeUpdate: false,
      service: sample.service,
      checks: [sample.check],
    } as const
    const usual = {
      ...whole,
      node: withoutOptional(sample.node, nodeFields),
      service: withoutOptional(sample.service, serviceFields),
      checks: [withoutOptional(sample.check, checkFields)],
    }
    const row = rowOf(usual)
    expect(JSON.stringify(row && registrationOf(row))).toBe(JSON.stringify(usual))
    expect(rowOf(whole)).toEqual(JSON.stringify(whole) === JSON.stringify(usual) ? row : undefined)
  })
})

test('every optional field of a service counts towards the size of the registry', async () => {
  await forAll((sample) => {
    const usual = withoutOptional(sample.service, serviceFields)
    for (const [name, value] of Object.entries(sample.service).filter(([name]) => !(name in usual))) {
      expect(serviceBytes({ ...usual, [name]: value }, 'n'), name).toBeGreaterThan(serviceBytes(usual, 'n'))
    }
  })
})

test("the events for Consul's agents have every field", () => {
  const contract = loadSync(fileURLToPath(new URL('../../proto/consul/subscribe.proto', import.meta.url)))
  const fieldsIn = (message: string) =>
    (contract[`subscribe.${message}`] as MessageTypeDefinition<object, object>).type as {
      field: { name: string; typeName: string }[]
    }
  function missing(shape: Shape, message: string): string[] {
    if (shape.kind === 'list') return missing(shape.item, message)
    if (shape.kind !== 'object') return []
    return Object.entries(shape.fields).flatMap(([name, each]) => {
      const found = fieldsIn(message).field.find((field) => field.name === name)
      return found ? missing(each, found.typeName) : [`${message}.${name}`]
    })
  }
  const lacking = [
    ...missing(node.shape, 'Node'),
    ...missing(service.shape, 'Service'),
    ...missing(check.shape, 'Check'),
  ]
  // Indexes travel in `RaftIndex`. `TTL` only arrives with a snapshot of Consul, and events leave it out.
  // Consul's contract has no field for what an external check expects, and none for the mode of mutual TLS.
  expect(lacking.filter((name) => !/\.(Create|Modify)Index$/.test(name))).toEqual([
    'Proxy.MutualTLSMode',
    'Definition.PassingStatuses',
    'Definition.BodyContains',
    'Definition.TTL',
  ])
})
