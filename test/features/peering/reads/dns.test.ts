import { expect, test } from 'vitest'
import { subjectOf } from '../../../../src/dns/answer/subject.ts'
import { addressesIn, dnsWorld } from '../../../dns/dns-world.ts'
import { namespacedDns } from '../../../namespaces/dns/world.ts'
import { ask } from '../../../support/api-world.ts'
import { decodeReply, encodeQuestion, type TypeName } from '../../../support/dns-client.ts'
import { eventually } from '../../../support/eventually.ts'
import { imported, peersIn } from './imports.ts'

async function world() {
  const dns = dnsWorld({ translateWanAddrs: true })
  const peers = peersIn((command) => dns.registry.write(command))
  await dns.register({ Node: 'n1', Address: '10.0.0.1', Service: { Service: 'web', Port: 80 } })
  await peers.create('east')
  await peers.put(
    imported('web', 1, {
      Service: { Tags: ['a'] },
      Node: { TaggedAddresses: { wan: '192.0.2.1' }, Meta: { rack: 'r' } },
    }),
    imported('web', 2, { status: 'critical' }),
  )
  const reply = async (name: string, type: TypeName = 'A') =>
    decodeReply(await dns.responder.answerLater(encodeQuestion({ name: `${name}.consul`, type }), false))
  const dig = async (name: string, type?: TypeName) => {
    const found = await reply(name, type)
    return { 2: 'SERVFAIL', 3: 'NXDOMAIN' }[found.code] ?? addressesIn(found).join()
  }
  return { ...dns, peers, reply, dig }
}

test.each([
  ['web.service.east.peer', 'A', '10.9.0.1'],
  ['a.web.service.east.peer', 'A', '10.9.0.1'],
  ['b.web.service.east.peer', 'A', 'NXDOMAIN'],
  ['web.service.east.peer', 'SRV', '1 1 80 n1.node.east.peer.consul'],
  ['_web._a.east.peer', 'SRV', '1 1 80 n1.node.east.peer.consul'],
  ['n1.node.east.peer', 'A', '10.9.0.1'],
  ['0a090001.addr.east.peer', 'A', '10.9.0.1'],
  ['web.service', 'A', '10.0.0.1'],
  ['n2.node', 'A', 'NXDOMAIN'],
  ['web.service.none.peer', 'A', 'NXDOMAIN'],
  ['web.service.east.peer.dc1.dc', 'A', 'NXDOMAIN'],
  ['web.connect.east.peer', 'A', 'NXDOMAIN'],
  ['q.query.east.peer', 'A', 'NXDOMAIN'],
  ['service.east.peer', 'A', ''],
  ['east.peer', 'A', ''],
  ['peer', 'A', ''],
] as const)('%s.consul has for %s: %s', async (name, type, expected) => {
  expect((await (await world()).dig(name, type)).replace(/\.$/, '')).toBe(expected)
})

test('a datacenter may still be named peer', () => {
  const place = { domains: ['consul'], datacenter: 'dc1', declared: new Map() }
  const { datacenter, nsLabel } = subjectOf('a.ns.service.peer.consul'.split('.'), place)
  expect([datacenter, nsLabel]).toEqual(['peer', undefined])
})

test('the names of a peer end with the last peering', async () => {
  const { peers, dig } = await world()
  await dig('web.service.east.peer')
  await peers.delete('east')
  await eventually('the denial', async () => (await dig('web.service.east.peer')) === 'NXDOMAIN')
})

test('a shared name replaces cached answers, and its SRV records name no local node', async () => {
  const { peers, reply, dig } = await world()
  expect(await dig('web.service')).toBe('10.0.0.1')
  const Node = { TaggedAddresses: { lan_ipv6: 'fd00::1' }, Meta: { rack: 'r' } }
  await peers.put(imported('web', 1, { Node }))
  await peers.update('east', { sharedNames: ['web'] })
  expect([await dig('web.service'), await dig('web.service', 'AAAA')]).toEqual([
    '10.9.0.1',
    expect.stringMatching(/^fd00/),
  ])
  expect(JSON.stringify(await reply('web.service', 'SRV'))).not.toContain('n1.node')
  await peers.put(imported('web', 1, { status: 'critical' }))
  expect(await dig('web.service')).toBe('NXDOMAIN')
  await peers.update('east', { sharedNames: [] })
  expect(await dig('web.service')).toBe('10.0.0.1')
})

test.each(['web.service', 'web.service.late.peer'])('%s fails until the peer has sent it', async (name) => {
  const { peers, clock, dig } = await world()
  await peers.create('late', { awaited: ['web'], sharedNames: ['web'] })
  const answer = async () => {
    let text: string | undefined
    void dig(name).then((found) => (text = found))
    await clock.advanceUntil(() => text !== undefined, 100)
    return text
  }
  expect(await answer()).toBe('SERVFAIL')
  await peers.arrive(imported('web', 5, { peer: 'late' }))
  expect(await answer()).toBe('10.9.0.5')
})

test('a query that fails over to a peer has targets that resolve, and follows its imports', async () => {
  const { api, peers, dig } = await world()
  await peers.put(imported('db', 1, { Node: { TaggedAddresses: { wan: '192.0.2.1' } } }))
  await ask(api, 'POST /v1/query', {
    body: { Name: 'q', Service: { Service: 'db', Failover: { Targets: [{ Peer: 'east' }] } } },
  })
  expect(await dig('q.query')).toBe('10.9.0.1')
  expect(await dig('q.query', 'SRV')).toContain('0a090001.addr.dc1.consul')
  await peers.put(imported('db', 2))
  await eventually('the new instance', async () => (await dig('q.query')) === '10.9.0.1,10.9.0.2')
})

test('a peer belongs to one namespace, and the targets of its records name that', async () => {
  const { worlds, dig } = await namespacedDns('dev')
  const Node = { Meta: { 'consul-network-segment': '' } }
  for (const [number, { registry }] of [worlds.default, worlds.dev].entries()) {
    const peers = peersIn((command) => registry.write(command))
    await peers.create('east')
    await peers.put(imported('web', number, { Node }))
  }
  const names = [
    'web.service',
    'web.service.default.ns',
    'web.service.prod.ns',
    'n1.node.dev.ns',
    'n0.node',
    'dev.ns',
  ]
  const answers = await Promise.all(names.map((name) => dig(`${name}.east.peer`)))
  expect(answers).toEqual(['10.9.0.1', '10.9.0.0', 'NXDOMAIN', '10.9.0.1', 'NXDOMAIN', ''])
  expect(await dig('web.service.east.peer', 'SRV')).toContain('n1.node.dev.ns.east.peer.consul')
})
