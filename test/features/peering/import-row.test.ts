import { expect, test } from 'vitest'
import { addressAtPeer, importRow } from '../../../src/features/peering/core/import-row.ts'
import { encode } from '../../../src/features/peering/protocol/messages.ts'
import type { Instance } from '../../../src/gen/subscribe/Instance.ts'
import { instance } from './far-side.ts'

const place = {
  peer: 'prod',
  namespace: 'default',
  datacenter: 'dc1',
  domains: ['alt.example.com', 'consul'],
  isCommonAgent: (node: string) => node.startsWith('agent'),
}
const rowOf = (sent: Instance) => importRow(encode('Instance', sent), 'a', place)

test.each([
  [[], 'none'],
  [['passing', 'warning'], 'warning'],
  [['passing', 'maintenance'], 'critical'],
  [[''], 'critical'],
])('the checks %j give the status %s', (statuses, status) => {
  expect(rowOf({ ...instance('a', 1), Checks: statuses.map((Status) => ({ Status })) })?.status).toBe(status)
})

test.each<[string, Parameters<typeof instance>[2], string]>([
  ['no node', { Node: { Node: '' } }, 'no node name'],
  ['no ID', { Service: { ID: '' } }, 'no ID'],
  ['another service', { Service: { Service: 'b' } }, 'belongs to "b"'],
  ['the separator of keys', { Node: { Node: 'n\0x' } }, 'control character'],
  ['a long ID', { Service: { ID: 'x'.repeat(1_025) } }, '1024 characters'],
  ['a port that SRV cannot hold', { Service: { Port: 70_000 } }, 'port or a weight'],
  ['a negative weight', { Service: { Weights: { Passing: -1 } } }, 'port or a weight'],
  [
    'a key that no TXT record should have',
    { Node: { Meta: { ['k'.repeat(129)]: '' } } },
    'metadata of its node',
  ],
  ['a value that none can have', { Node: { Meta: { k: 'v'.repeat(70_000) } } }, 'metadata of its node'],
  ['a large record', { Service: { Tags: ['x'.repeat(140_000)] } }, 'larger than 128'],
  ['many values', { Service: { Tags: Array.from({ length: 9_000 }, () => '') } }, 'more than 8192 values'],
  [
    'a query of ours as a tagged address',
    { Node: { TaggedAddresses: { wan: 'q.query.consul' } } },
    'resolved in this cluster',
  ],
])('an instance with %s is skipped', (_, options, fault) => {
  expect(() => rowOf(instance('a', 1, options))).toThrow(fault)
})

test('nothing of the mesh is imported', () => {
  const TaggedAddresses = { 'consul-virtual': { Address: '240.0.0.1' } }
  const { service } =
    rowOf(instance('a', 1, { Service: { Connect: { Native: true }, TaggedAddresses } })) ?? {}
  expect([service?.connect, service?.taggedAddresses]).toEqual([undefined, undefined])
  expect(rowOf(instance('a', 1, { Service: { Kind: 'connect-proxy' } }))).toBeUndefined()
})

test('absent weights are 1, but weights of 0 stay', () => {
  const weightsOf = (Service: Instance['Service']) => rowOf(instance('a', 1, { Service }))?.service.weights
  expect([weightsOf({}), weightsOf({ Weights: {} })]).toEqual([
    { passing: 1, warning: 1 },
    { passing: 0, warning: 0 },
  ])
})

test.each([
  ['10.0.0.1', 'default', '10.0.0.1'],
  ['db.Example.com', 'default', 'db.Example.com'],
  ['notconsul', 'default', 'notconsul'],
  ['smtp.service.consul', 'default', 'smtp.service.prod.peer.consul'],
  ['V2.Smtp.Service.Consul.', 'default', 'v2.smtp.service.prod.peer.consul'],
  ['h1.node.alt.example.com', 'default', 'h1.node.prod.peer.alt.example.com'],
  ['Agent1.node.consul', 'dev', 'Agent1.node.consul'],
  ['agent.example.com.node.dc1.consul.', 'dev', 'agent.example.com.node.dc1.consul.'],
  ['agent1.node.dc1.dc.alt.example.com', 'dev', 'agent1.node.dc1.dc.alt.example.com'],
  ['agent1.service.consul', 'default', 'agent1.service.prod.peer.consul'],
  ['smtp.service.consul', 'dev', 'smtp.service.dev.ns.prod.peer.consul'],
])('the address %s in the namespace %s becomes %s', (address, namespace, expected) => {
  expect(addressAtPeer(address, { ...place, namespace })).toBe(expected)
})

test.each([
  'consul',
  'service.consul',
  'db.service.dc1.consul',
  'db.service.prod.ns.consul',
  'db.service.x.peer.consul',
  'h1.node.dc1.consul',
  'agent1.node.dc2.consul',
  'agent1.node.x.peer.consul',
])('the address %s has no form for a peer', (address) =>
  expect(() => addressAtPeer(address, place)).toThrow('resolved in this cluster'),
)

test('the highest port and weight and tagged addresses are kept, and a negative port means none', () => {
  const TaggedAddresses = { wan: { Address: 'x.node.consul', Port: 1 } }
  const sent = [{ Port: 65_535, Weights: { Passing: 65_535 }, TaggedAddresses }, { Port: -1 }]
  expect(sent.map((Service) => rowOf(instance('a', 1, { Service }))?.service)).toMatchObject([
    {
      port: 65_535,
      weights: { passing: 65_535 },
      taggedAddresses: { wan: { address: 'x.node.prod.peer.consul' } },
    },
    { port: 0 },
  ])
})
