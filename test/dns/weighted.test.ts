/** How weights order addresses. The world's random numbers have a seed. */
import { expect, test } from 'vitest'
import type { DnsConfig } from '../../src/config/dns.ts'
import { ask } from '../support/api-world.ts'
import { decodeReply, encodeQuestion, type Question } from '../support/dns-client.ts'
import { addressesIn, dnsWorld, type DnsWorld } from './dns-world.ts'

const web = { name: 'web.service.consul', type: 'A' } as const
type Row = readonly [address: string, passing: number, status?: string, warning?: number]

async function worldWith(rows: readonly Row[], config: Partial<DnsConfig> = {}): Promise<DnsWorld> {
  const world = dnsWorld(config)
  for (const [at, [Address, Passing, Status = 'passing', Warning = 1]] of rows.entries()) {
    await world.register({
      Node: `node-${at}`,
      Address,
      Service: { Service: 'web', Port: 80, Weights: { Passing, Warning } },
      Check: { Name: 'alive', ServiceID: 'web', Status },
    })
  }
  return world
}

/** Expects in which percentage of the answers each of `wanted` is the record at `place`. */
function expectShares(world: DnsWorld, question: Question, wanted: Record<string, number>, place = 0): void {
  const times = 4_000
  const shares: Record<string, number> = {}
  for (let time = 0; time < times; time++) {
    const data = world.ask(question).answers[place]?.data ?? 'none'
    shares[data] = (shares[data] ?? 0) + 100 / times
  }
  expect(Object.keys(shares).toSorted()).toEqual(Object.keys(wanted).toSorted())
  for (const [data, share] of Object.entries(wanted)) {
    expect(Math.abs((shares[data] as number) - share), data).toBeLessThan(2.5)
  }
}

const three: readonly Row[] = [
  ['10.0.0.1', 70],
  ['10.0.0.2', 25],
  ['10.0.0.3', 5],
]
const byWeight = { '10.0.0.1': 70, '10.0.0.2': 25, '10.0.0.3': 5 }

test.each([
  ['all records fit', {}],
  ['a_record_limit leaves one', { aRecordLimit: 1 }],
  ['udp_answer_limit leaves two', { udpAnswerLimit: 2 }],
])('the first record is drawn in proportion to its weight if %s', async (_case, config) => {
  expectShares(await worldWith(three, config), web, byWeight)
})

test('each further record is drawn from those that are left', async () => {
  const world = await worldWith(three, { aRecordLimit: 2 })
  expectShares(world, web, { '10.0.0.1': 27, '10.0.0.2': 59.6, '10.0.0.3': 13.3 }, 1)
})

test('a full message has each address once, and a complete one has all', async () => {
  const rows = Array.from({ length: 100 }, (_, at): Row => [`10.0.0.${at + 1}`, at === 99 ? 9_900 : 1])
  const world = await worldWith(rows)
  for (let time = 0; time < 20; time++) {
    const cut = addressesIn(world.ask({ ...web, ednsBytes: 600 }))
    expect([cut.length, new Set(cut).size]).toEqual([34, 34])
    expect(cut).toContain('10.0.0.100')
    expect(addressesIn(world.ask({ ...web, tcp: true }))).toEqual(rows.map(([address]) => address).toSorted())
  }
})

test('an instance with a warning has its warning weight, and instances at one address add up', async () => {
  const world = await worldWith([
    ['10.0.0.1', 100, 'warning', 2],
    ['10.0.0.2', 3],
    ['10.0.0.2', 5],
  ])
  expectShares(world, web, { '10.0.0.1': 20, '10.0.0.2': 80 })
})

test('IPv6 addresses and host names follow the weights too', async () => {
  const six = await worldWith([
    ['fd00::1', 9],
    ['fd00::2', 1],
    ['10.0.0.1', 50],
  ])
  const [heavy = '', light = ''] = addressesIn(six.ask({ ...web, type: 'AAAA' }))
  expectShares(six, { ...web, type: 'AAAA' }, { [heavy]: 90, [light]: 10 })
  const named = await worldWith([
    ['a.example.com', 9],
    ['b.example.com', 1],
  ])
  expectShares(named, web, { 'a.example.com.': 90, 'b.example.com.': 10 })
})

test('instances that registered the weight 0 stay in the answer, after all others', async () => {
  const world = await worldWith([
    ['10.0.0.1', 1, 'warning', 0],
    ['10.0.0.2', 1],
    ['10.0.0.3', 1, 'warning', 0],
  ])
  expectShares(world, web, { '10.0.0.2': 100 })
  expectShares(world, web, { '10.0.0.1': 50, '10.0.0.3': 50 }, 1)
})

test.each([
  ['registered weights stay as they are', [], [70, 25, 5]],
  ['overridden weights survive the division by 256 in HAProxy', [95, 5], [24_320, 1_280, 1_280]],
  ['large ones keep their proportions', [30_000, 1_000], [60_000, 2_000, 10]],
])('in SRV records, %s', async (_case, overrides, shown) => {
  const world = await worldWith(three)
  for (const [at, Passing] of overrides.entries())
    await ask(world.api, 'PUT /v1/catalog/override', {
      body: { Node: `node-${at}`, ServiceID: 'web', Weights: { Passing } },
    })
  const records = addressesIn(world.ask({ ...web, type: 'SRV' }))
  expect(records).toEqual(shown.map((weight, at) => `1 ${weight} 80 node-${at}.node.dc1.consul.`).toSorted())
})

test('names of features follow the weights, unless their order matters', async () => {
  const world = await worldWith([...three, ['10.0.0.4', 1, 'warning', 0]])
  const query = async (Name: string, Near: string): Promise<Question> => {
    await ask(world.api, 'POST /v1/query', { body: { Name, Service: { Service: 'web', Near } } })
    const question = { ...web, name: `${Name}.query.consul`, tcp: true }
    const reply = decodeReply(await world.responder.answerLater(encodeQuestion(question), true))
    expect(addressesIn(reply)).toEqual([...Object.keys(byWeight), '10.0.0.4'])
    return question
  }
  expectShares(world, await query('any', ''), byWeight)
  expectShares(world, await query('near', 'node-2'), { '10.0.0.3': 100 })
})

test.each([
  ['addresses', ['10.1.0.1', '10.1.0.2', '10.1.0.3'], { '10.1.0.1': 50, '10.1.0.2': 50 }],
  ['host names', ['a.example', 'b.example', 'c.example'], { 'a.example.': 50, 'b.example.': 50 }],
])('the %s of instances on the nearest node share the first place', async (_case, addresses, shares) => {
  const world = dnsWorld()
  for (const [at, Address] of addresses.entries()) {
    const Service = { ID: Address, Service: 'web', Address }
    await world.register({ Node: at < 2 ? 'here' : 'there', Address: '10.0.0.1', Service })
  }
  await ask(world.api, 'POST /v1/query', { body: { Name: 'q', Service: { Service: 'web', Near: 'here' } } })
  const question = { ...web, name: 'q.query.consul' }
  await world.responder.answerLater(encodeQuestion(question), false)
  expectShares(world, question, shares)
})
