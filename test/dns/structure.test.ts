/** Names between the domain and a service. Resolvers that query label by label must be able to pass them. */
import { describe, expect, test } from 'vitest'
import type { TypeName } from '../support/dns-client.ts'
import { addressesIn, dnsWorld } from './dns-world.ts'

const world = dnsWorld()
const { ask, register } = world
const [exists, noSuchName] = [0, 3]

/** The code, the records, and the owner of the SOA record. */
function answerTo(name: string, type: TypeName = 'A'): readonly unknown[] {
  const { code, answers, authority } = ask({ name, type })
  return [code, answers.length, ...authority.map((each) => `${each.type} ${each.name}`)]
}

test.each([
  ['consul', 'consul'],
  ['service.consul', 'service.consul'],
  ['node.consul', 'node.consul'],
  ['query.consul', 'query.consul'],
  ['addr.consul', 'addr.consul'],
  ['dc1.consul', 'consul'],
  ['dc.consul', 'consul'],
  ['dc1.dc.consul', 'consul'],
  ['service.dc1.consul', 'service.dc1.consul'],
  ['_tcp.consul', 'consul'],
  ['_tcp.service.consul', 'service.consul'],
  ['_tcp.query.consul', 'query.consul'],
  ['0.10.in-addr.arpa', '0.10.in-addr.arpa'],
  ['d.f.ip6.arpa', 'd.f.ip6.arpa'],
])('%s exists without records', (name, zone) => {
  for (const type of ['A', 'AAAA', 'SRV', 'TXT'] as const)
    expect(answerTo(name, type)).toEqual([exists, 0, `SOA ${zone}.`])
})

test('only the domain itself has SOA and NS records', async () => {
  await register({ Node: 'server-1', Address: '10.0.0.1', Service: { Service: 'consul', Port: 8300 } })
  expect(answerTo('consul', 'SOA')).toEqual([exists, 1, 'NS consul.'])
  expect(answerTo('consul', 'NS')).toEqual([exists, 1])
  for (const type of ['SOA', 'NS'] as const) {
    expect(answerTo('service.consul', type)).toEqual([exists, 0, 'SOA service.consul.'])
    expect(answerTo('absent.service.consul', type)).toEqual([noSuchName, 0, 'SOA service.consul.'])
    expect(answerTo('server-1.node.consul', type)).toEqual([exists, 0, 'SOA node.consul.'])
  }
})

test('an address without an owner does not exist, but its network does', () => {
  expect(answerTo('9.0.0.10.in-addr.arpa', 'PTR')).toEqual([noSuchName, 0, 'SOA 0.0.10.in-addr.arpa.'])
  expect(answerTo('x.10.in-addr.arpa', 'PTR')).toEqual([noSuchName, 0, 'SOA 10.in-addr.arpa.'])
  expect(answerTo('1.0.0.10.in-addr.arpa', 'NS')).toEqual([exists, 0, 'SOA 0.0.10.in-addr.arpa.'])
})

describe('dots in names', () => {
  test('the last label is the service if it exists, else the longest name that does', async () => {
    const services = [
      ['10.0.1.1', 'Acme.Orders.Api', []],
      ['10.0.1.2', 'Orders.Api', ['Acme', 'v1.2']],
    ] as const
    for (const [Address, Service, Tags] of services)
      await register({ Node: Service, Address, Service: { Service, Tags } })
    const found = (name: string): string[] => addressesIn(ask({ name: `${name}.service.consul`, type: 'A' }))
    expect(found('Acme.Orders.Api')).toEqual(['10.0.1.1'])
    expect(found('orders.api')).toEqual(['10.0.1.2'])
    expect(found('v1.2.orders.api')).toEqual(['10.0.1.2'])
    // The end of a tag is an empty name.
    expect(answerTo('2.orders.api.service.consul')).toEqual([exists, 0, 'SOA service.consul.'])
    const rfc2782 = ask({ name: '_Acme.Orders.Api._tcp.service.consul', type: 'SRV' })
    expect(rfc2782.answers).toHaveLength(1)
    await register({ Node: 'api', Address: '10.0.1.3', Service: { Service: 'api', Tags: ['orders'] } })
    expect(found('orders.api')).toEqual(['10.0.1.3'])
  })

  test.each([
    ['has no such tag', [], 'passing', 'orders.api', ['10.0.1.2']],
    ['has no such tag, and the name has one', [], 'passing', 'v1.orders.api', ['10.0.1.2']],
    ['has only a longer tag', ['eu.orders'], 'passing', 'orders.api', ['10.0.1.2']],
    ['has the tag', ['orders'], 'passing', 'orders.api', ['10.0.1.1']],
    ['has the tag, but has failed', ['orders'], 'critical', 'orders.api', []],
  ])('orders.api beside an api that %s', async (_case, Tags, Status, name, addresses) => {
    const world = dnsWorld()
    const Check = { Name: 'alive', Status }
    await world.register({ Node: 'a', Address: '10.0.1.1', Service: { Service: 'api', Tags }, Check })
    await world.register({ Node: 'b', Address: '10.0.1.2', Service: { Service: 'orders.api', Tags: ['v1'] } })
    expect(addressesIn(world.ask({ name: `${name}.service.consul`, type: 'A' }))).toEqual(addresses)
  })
})

describe('an instance whose address is one of our names', () => {
  async function worldWith(Address: string): Promise<ReturnType<typeof dnsWorld>> {
    const world = dnsWorld()
    await world.register({
      Node: 'a',
      Address: '10.0.0.1',
      Service: { Service: 'vault', Tags: ['active'], Address, Port: 1 },
    })
    await world.register({ Node: 'b', Address: '10.0.0.2', Service: { Service: 'other' } })
    return world
  }

  test.each([
    'vault.service.consul',
    'Vault.Service.Consul.',
    'active.vault.service.consul',
    'vault.service.dc1.consul',
    'vault.service.default.ns.consul',
  ])('is at its node if %s selects it', async (address) => {
    const world = await worldWith(address)
    for (const name of ['vault.service.consul', 'active.vault.service.consul']) {
      expect(addressesIn(world.ask({ name, type: 'A' }))).toEqual(['10.0.0.1'])
      expect(addressesIn(world.ask({ name, type: 'SRV' }))).toEqual(['1 1 1 a.node.dc1.consul.'])
    }
  })

  test.each(['other.service.consul', 'standby.vault.service.consul', 'vault.service.example.com'])(
    'keeps the alias %s, which does not select it',
    async (address) => {
      const { answers } = (await worldWith(address)).ask({ name: 'vault.service.consul', type: 'CNAME' })
      expect(answers).toMatchObject([{ data: `${address}.` }])
    },
  )
})

test.each(['http://10.0.0.1', '10.1.2.3:8080', '[fd00::5]:80', '10.1.2.300', 'a b.example.org'])(
  'an instance with the address %s has no records, and does not hide others',
  async (Address) => {
    const { register, ask } = dnsWorld()
    await register({ Node: 'a', Address: '10.0.0.1', Service: { Service: 'web', Address, Port: 80 } })
    for (const type of ['A', 'SRV', 'ANY'] as const)
      expect(ask({ name: 'web.service.consul', type })).toMatchObject({ code: exists, answers: [] })
    await register({ Node: 'b', Address: '10.0.0.2', Service: { Service: 'web', Port: 80 } })
    expect(addressesIn(ask({ name: 'web.service.consul', type: 'A' }))).toEqual(['10.0.0.2'])
    expect(ask({ name: 'web.service.consul', type: 'SRV' }).answers).toHaveLength(1)
  },
)
