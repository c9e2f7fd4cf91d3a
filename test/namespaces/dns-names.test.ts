import { expect, test } from 'vitest'
import { qualified, subjectOf } from '../../src/dns/answer/subject.ts'

const place = { domains: ['consul'], datacenter: 'dc1', declared: new Map() }

test.each<[name: string, kind: string, namespace?: string | undefined, datacenter?: string]>([
  ['v1.web.service.dev.ns', 'service', 'dev'],
  ['web.service.dev.ns.west.dc', 'service', 'dev', 'west'],
  ['web.service.west.dc.dev.ns', 'service', 'dev', 'west'],
  ['web.service.dev.ns.grpc.port', 'service', 'dev'],
  ['_web._tcp.dev.ns', 'service', 'dev'],
  ['web.service.node.ns', 'service', 'node'],
  ['web.service.ns.ns', 'service', 'ns'],
  ['a.node.dc.ns.dc1.dc', 'node', 'dc'],
  ['service.dev.ns', 'between', 'dev'],
  ['dev.ns', 'between', 'dev'],
  ['ns.dc1.dc', 'between'],
  ['web.service.ns', 'service', undefined, 'ns'],
  ['web.service.ns.dc', 'service', undefined, 'ns'],
  ['_web._tcp.service.ns', 'service', undefined, 'ns'],
  ['node.service.ns', 'service', undefined, 'ns'],
  ['_web._tcp.service.ns.dc1.dc', 'service', 'service'],
  ['dev.ns.service', 'service'],
  ['web.service.dev.dc1', 'nothing'],
  ['web.service.d/v.ns', 'nothing'],
  ['web.service.dev.ns.default.ap', 'nothing'],
])('%s.consul is a %s', (...[name, kind, namespace, datacenter]) => {
  const parsed = subjectOf(`${name}.consul`.split('.'), place)
  expect([parsed.subject.kind, parsed.nsLabel, parsed.datacenter]).toEqual([kind, namespace, datacenter])
})

test('in a datacenter named ns, a keyword before it is no namespace', () => {
  const parse = (name: string) => subjectOf(name.split('.'), { ...place, datacenter: 'ns' })
  expect(parse('v1.node.service.ns.consul').subject).toEqual(parse('v1.node.service.consul').subject)
  expect(parse('web.service.dev.ns.consul').nsLabel).toBe('dev')
})

test.each([
  ['db.service.consul.', 'db.service.dev.ns.consul'],
  ['db.service.west.consul', 'db.service.west.dev.ns.consul'],
  ['db.service.prod.ns.consul', 'db.service.prod.ns.consul'],
  ['db.example.com', 'db.example.com'],
])('in dev, the address %s points to %s', (address, target) => {
  expect([qualified(address, 'dev', place), qualified(address, undefined, place)]).toEqual([target, address])
})
