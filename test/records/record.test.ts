import { expect, expectTypeOf, test } from 'vitest'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { readValue, writeValue, type Value } from '../../src/formats/msgpack/value.ts'
import { Writer } from '../../src/formats/msgpack/writer.ts'
import { decodeBody, onlyDefault } from '../../src/records/decode.ts'
import { field, internal, optional, record, stamps, within } from '../../src/records/record.ts'
import {
  anything,
  base64,
  choice,
  labels,
  list,
  milliseconds,
  text,
  texts,
  time,
  type TypeOf,
} from '../../src/records/types.ts'

const route = record({
  path: field('Path', text),
  timeoutMs: field('Timeout', milliseconds, { empty: 'omitted' }),
})
const entry = record(
  {
    name: field('Name', text),
    mode: field('Mode', choice('', 'direct')),
    secret: internal(text),
    routes: field('Routes', list(route), { empty: 'null' }),
    meta: field('Meta', labels),
    hosts: optional(field('Hosts', texts)),
    config: optional(field('Config', anything)),
    ttl: field('DNS', within('TTL', text)),
    expiresAtMs: field('Expires', time),
    hash: field('Hash', base64, { isAssigned: true }),
    ...stamps,
  },
  {
    ignored: ['Old'],
    unsupported: { Peer: '' },
    alsoAccepted: { Namespace: onlyDefault },
    jsonOrder: ['Mode', 'Peer'],
  },
)
type Entry = TypeOf<typeof entry>

const full: Entry = {
  name: 'web',
  mode: 'direct',
  secret: '',
  routes: [{ path: '/', timeoutMs: 1_500 }],
  meta: { a: 'b' },
  hosts: ['h'],
  config: { nested: [{ on: true }] },
  ttl: '5s',
  expiresAtMs: 86_400_000,
  hash: 'AAE=',
  createIndex: 1,
  modifyIndex: 2,
}

const request = (json: unknown): Entry => decodeBody(Buffer.from(JSON.stringify(json)), entry.fromJson)

function sent(value: Value): Value {
  const writer = new Writer()
  writeValue(writer, value)
  return readValue(new Reader(writer.finish()))
}

test('the type follows from the fields', () => {
  expectTypeOf<Entry['mode']>().toEqualTypeOf<'' | 'direct'>()
  expectTypeOf<Pick<Entry, 'hosts'>>().toEqualTypeOf<{ readonly hosts?: readonly string[] }>()
  expect(Object.keys(request({}))).toEqual(
    Object.keys(full).filter((key) => key !== 'hosts' && key !== 'config'),
  )
})

test('JSON has the names, the order and the empty forms of Consul, and no internal field', () => {
  expect(JSON.stringify(entry.toJson({ ...full, secret: 'x' }))).toBe(
    '{"Mode":"direct","Peer":"","Name":"web","Routes":[{"Path":"/","Timeout":"1.5s"}],"Meta":{"a":"b"},"Hosts":["h"],' +
      '"Config":{"nested":[{"on":true}]},"DNS":{"TTL":"5s"},"Expires":"1970-01-02T00:00:00Z","Hash":"AAE=","CreateIndex":1,"ModifyIndex":2}',
  )
  expect(JSON.stringify(entry.toJson(request({})))).toBe(
    '{"Mode":"","Peer":"","Name":"","Routes":null,"Meta":null,"DNS":{"TTL":""},"Hash":"","CreateIndex":0,"ModifyIndex":0}',
  )
})

test('a client can send an answer back, and cannot set what the server assigns', () => {
  expect(request(entry.toJson(full))).toStrictEqual({ ...full, hash: '', createIndex: 0, modifyIndex: 0 })
})

test.each([
  [{ Routes: [{ Path: 1 }] }, 'Routes[0].Path: expected a string, got 1'],
  [{ Mode: 'other' }, 'Mode: expected one of "", "direct", got "other"'],
  [{ Expires: 'soon' }, 'Expires: expected a time'],
  [{ Peer: 'east' }, 'Peer is not supported'],
  [{ Namespace: 'team' }, 'Namespace is not supported'],
  [{ secret: 'x' }, 'unknown field "secret"'],
])('a request with %j is refused', (json, message) => {
  expect(() => request(json)).toThrow(message)
})

test('msgpack keeps a record and the order of its keys', () => {
  expect(entry.write(full)).toMatchObject({
    Meta: { a: 'b' },
    Routes: [{ Timeout: 1.5e9 }],
    Hash: Buffer.of(0, 1),
  })
  for (const each of [full, request({})]) {
    expect(Object.entries(entry.read(sent(entry.write(each))))).toEqual(Object.entries(each))
  }
})

test('fields of Consul that would be lost are named', () => {
  const value = sent({
    Old: 1,
    Empty: '',
    Namespace: 'default',
    New: 1,
    Routes: [{ Retries: 2 }],
    DNS: { Zone: 'z' },
  })
  expect(entry.unread?.(value)).toEqual(['New', 'Routes.Retries', 'DNS.Zone'])
})

test('a stored record needs all fields but the optional ones, with their types', () => {
  expect([full, request({})].map(entry.accepts)).toEqual([true, true])
  for (const wrong of [
    { name: undefined },
    { hosts: [1] },
    { routes: [{}] },
    { ttl: {} },
    { createIndex: -1 },
  ]) {
    expect(entry.accepts({ ...full, ...wrong })).toBe(false)
  }
})
