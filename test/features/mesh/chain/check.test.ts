import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { checkEntries } from '../../../../src/features/mesh/chain/check.ts'
import {
  entryKinds,
  entryLabel,
  entriesFrom,
  type ConfigEntry,
  type Entries,
} from '../../../../src/features/mesh/entries/entry.ts'
import { entriesOf } from '../../../../src/features/mesh/entries/table.ts'
import { allHttp, entry, meshWorld, redirect, resolver, router, speaks, splitter } from './world.ts'

const subsets = (name: string): ConfigEntry => resolver(name, { Subsets: { v1: {} } })
const toService = (name: string, Service: string): ConfigEntry => splitter(name, { Weight: 100, Service })
const ingress = (Protocol: string, Name: string): ConfigEntry =>
  entry('ingress-gateway', 'edge', { Listeners: [{ Port: 80, Protocol, Services: [{ Name }] }] })
const byPath = (name: string): ConfigEntry =>
  entry('service-intentions', name, {
    Sources: [{ Name: 'a', Permissions: [{ Action: 'allow', HTTP: { PathPrefix: '/' } }] }],
  })
const permissive = entry('service-defaults', 'web', { MutualTLSMode: 'permissive' })
const allowing = entry('mesh', 'mesh', { AllowEnablingPermissiveMutualTLS: true })
const asNew = (after: ConfigEntry) => ({ kind: after.kind, name: after.name, before: undefined, after })

test.each<[string, ConfigEntry[], ConfigEntry, RegExp]>([
  [
    'a circle of redirects',
    [redirect('a', 'b')],
    redirect('b', 'a'),
    /resolver\/b -> service-resolver\/a -> .*remove one/,
  ],
  [
    'a circle of splitters',
    [allHttp, toService('a', 'b')],
    toService('b', 'a'),
    /splitter\/b -> service-splitter\/a -> /,
  ],
  [
    'an unknown subset',
    [allHttp],
    router('a', { Service: 'b', ServiceSubset: 'v1' }),
    /define the subset in service-resolver\/b/,
  ],
  [
    'a splitter on TCP',
    [],
    toService('a', 'a'),
    /set Protocol in service-defaults\/a .* delete service-splitter\/a/,
  ],
  [
    'another protocol at the end of a long chain',
    [allHttp, router('a', { Service: 'b' }), toService('b', 'c'), redirect('c', 'd')],
    speaks('D', 'grpc'),
    /service "d" has "grpc" .* service-resolver\/c leads to it/,
  ],
  ['permissions on TCP', [], byPath('db'), /set Protocol in service-defaults\/db/],
  [
    'TCP below permissions',
    [allHttp, byPath('db')],
    speaks('db', ''),
    /remove the Permissions from service-intentions\/db/,
  ],
  ['a listener of another protocol', [allHttp], ingress('tcp', 'web'), /on port 80 of ingress-gateway\/edge/],
  [
    'a router behind a TCP listener',
    [ingress('tcp', 'web'), allHttp],
    router('web'),
    /ingress-gateway\/edge/,
  ],
  [
    'two gateways of one name',
    [ingress('tcp', 'web')],
    entry('terminating-gateway', 'edge'),
    /delete ingress-gateway\/edge/,
  ],
  ['permissive TLS', [], permissive, /service-defaults\/web .* set it to true/],
  [
    'subsets of an external service',
    [subsets('a')],
    entry('service-defaults', 'a', { ExternalSNI: 'x' }),
    /service-resolver\/a/,
  ],
])('%s is refused with the entry in the way', (_, before, written, message) => {
  const { put, registry } = meshWorld()
  for (const each of before) expect(put(each)).toBeUndefined()
  expect(put(written)).toMatch(message)
  expect(entriesOf(registry.state).get(written.kind, written.name)).toBeUndefined()
})

test('an entry cannot go while another needs it', () => {
  const { put, remove } = meshWorld()
  const route = router('a', { Service: 'b', ServiceSubset: 'v1' })
  expect(put(route, subsets('b'), allHttp)).toBeUndefined()
  expect(remove(subsets('b'))).toContain('which service-router/a uses')
  expect(remove(allHttp)).toContain('delete service-router/a')
  expect([route, subsets('b'), allHttp].map(remove)).toEqual([undefined, undefined, undefined])
})

test('a service that is permissive already can be changed after the mesh has forbidden it', () => {
  const { put, remove } = meshWorld()
  expect([put(permissive, allowing), remove(allowing)]).toEqual([undefined, undefined])
  expect(
    put(entry('service-defaults', 'web', { MutualTLSMode: 'permissive', Protocol: 'http' })),
  ).toBeUndefined()
})

test('a check reads only the entries that a change concerns', () => {
  const { put, registry } = meshWorld()
  put(
    allHttp,
    ...Array.from({ length: 500 }, (_, at) => router(`other-${at}`, { Service: 'db' })),
    router('web', { Service: 'api' }),
  )
  const all = entriesOf(registry.state)
  const asked = new Set<string>()
  const counting: Entries = {
    ...all,
    get: (kind, name) => (asked.add(name), all.get(kind, name)),
    list: () => expect.unreachable('no list is needed'),
  }
  expect(checkEntries(counting, [asNew(speaks('api', 'http'))])).toBeUndefined()
  expect([...asked].toSorted()).toEqual(['api', 'global', 'web'])
})

test('splitters that multiply, splitters in a long row, and too many large chains are refused', () => {
  const layers = (count: number, width: number): ConfigEntry[] =>
    Array.from({ length: count * width }, (_, at) => {
      const layer = Math.floor(at / width)
      const next = Array.from({ length: width }, (__, to) => ({
        Weight: 100 / width,
        Service: `s${layer + 1}-${to}`,
      }))
      return splitter(`s${layer}-${at % width}`, ...next)
    })
  expect(meshWorld().put(allHttp, ...layers(30, 10))).toContain('has more than 20000 routes, splits')
  expect(meshWorld().put(allHttp, ...layers(5_000, 1))).toContain('more than 32 splitters follow each other')
  const callers = Array.from({ length: 500 }, (_, at) => router(`caller-${at}`, { Service: 's0-0' }))
  expect(meshWorld().put(allHttp, ...layers(3, 10), ...callers)).toContain('write fewer entries at once')
})

test('whatever is accepted one by one also passes a check of everything', async () => {
  const name = fc.constantFrom('a', 'b', 'c', 'd')
  const subset = fc.constantFrom('', '', 'v1')
  const anyEntry = fc.oneof(
    fc.constant(allHttp),
    fc.tuple(name, fc.constantFrom('http', 'grpc', '')).map((args) => speaks(...args)),
    fc.tuple(name, name).map((args) => redirect(...args)),
    fc
      .tuple(name, name)
      .map(([own, Service]) => resolver(own, { Subsets: { v1: {} }, Failover: { '*': { Service } } })),
    fc
      .tuple(name, name, subset)
      .map(([own, Service, ServiceSubset]) => splitter(own, { Weight: 100, Service, ServiceSubset })),
    fc
      .tuple(name, name, subset)
      .map(([own, Service, ServiceSubset]) => router(own, { Service, ServiceSubset })),
    name.map(byPath),
    name.map((service) => ingress('http', service)),
  )
  const steps = fc.array(fc.tuple(anyEntry, fc.nat(3)), { maxLength: 40, size: 'max' })
  const holds = fc.property(steps, (changes) => {
    const { put, remove, registry } = meshWorld()
    for (const [each, dice] of changes) {
      const stored = entryKinds.flatMap((kind): readonly ConfigEntry[] =>
        entriesOf(registry.state).list(kind),
      )
      const wanted = [
        ...stored.filter((other) => entryLabel(other) !== entryLabel(each)),
        ...(dice === 0 ? [] : [each]),
      ]
      const isValid = checkEntries(entriesFrom(wanted), wanted.map(asNew)) === undefined
      expect((dice === 0 ? remove(each) : put(each)) === undefined).toBe(isValid)
    }
  })
  await fc.assert(holds, { seed: 1, numRuns: 150 })
})
