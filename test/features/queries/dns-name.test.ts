/** Names of prepared queries, as answered by every agent. */
import { beforeEach, expect, test } from 'vitest'
import { callerOf } from '../../../src/dns/caller.ts'
import { Question as ReadQuestion } from '../../../src/dns/answer/message.ts'
import { ask } from '../../support/api-world.ts'
import { decodeReply, encodeQuestion, type Question, type Reply } from '../../support/dns-client.ts'
import { addressesIn, dnsWorld, type DnsWorld } from '../../dns/dns-world.ts'

let world: DnsWorld

beforeEach(async () => {
  world = dnsWorld({ serviceTtl: { web: 5 } })
  for (const at of [1, 2, 3]) {
    await world.register({
      Node: `node-${at}`,
      Address: `10.0.0.${at}`,
      Service: { ID: 'web', Service: 'web', Port: 80, Tags: [`v${at}`] },
      Check: { CheckID: 'alive', Name: 'alive', ServiceID: 'web', Status: at === 3 ? 'critical' : 'passing' },
    })
  }
})

async function create(query: object): Promise<void> {
  const { status, text } = await ask(world.api, 'POST /v1/query', { body: query })
  if (status !== 200) throw new Error(text)
}

async function answer(question: Question): Promise<Reply> {
  const packet = encodeQuestion(question)
  const reply = world.responder.answer(packet, question.tcp ?? false)
  return decodeReply(reply instanceof Buffer ? reply : await world.responder.answerLater(packet, false))
}

/** Lets a second pass on the test clock, and pending work complete. */
async function tick(): Promise<void> {
  world.clock.advance(1_000)
  await new Promise((resume) => setImmediate(resume))
}

const near = { name: 'near.query.consul', type: 'A' } as const

test('a query has a name, with its own TTL or that of its service', async () => {
  await create({ Name: 'near', Service: { Service: 'web' }, DNS: { TTL: '1m30s' } })
  const reply = await answer(near)
  expect(addressesIn(reply)).toEqual(['10.0.0.1', '10.0.0.2'])
  expect(reply.answers.map(({ ttl }) => ttl)).toEqual([90, 90])
  expect(addressesIn(await answer({ ...near, type: 'SRV' }))).toEqual([
    '1 1 80 node-1.node.dc1.consul.',
    '1 1 80 node-2.node.dc1.consul.',
  ])
  expect((await answer({ ...near, name: 'absent.query.consul' })).code).toBe(3)
})

test('a query without a TTL has that of its service', async () => {
  await create({ Name: 'near', Service: { Service: 'web' } })
  expect((await answer(near)).answers.map(({ ttl }) => ttl)).toEqual([5, 5])
})

test.each(['a.b.query', '_a.b._tcp.query', '_a.b._udp.query.dc1'])(
  '%s.consul is the query a.b',
  async (name) => {
    await create({ Name: 'a.b', Service: { Service: 'web', Tags: ['v2'] } })
    for (const type of ['A', 'ANY'] as const) {
      expect(addressesIn(await answer({ name: `${name}.consul`, type }))).toEqual(['10.0.0.2'])
    }
  },
)

test('a template answers for every name with its prefix', async () => {
  const Template = { Type: 'name_prefix_match', Regexp: '^web-(.+)$' }
  await create({ Name: 'web-', Template, Service: { Service: 'web', Tags: ['${match(1)}'] } })
  expect(addressesIn(await answer({ name: 'WEB-V1.query.consul', type: 'A' }))).toEqual(['10.0.0.1'])
  expect((await answer({ name: 'web-v3.query.consul', type: 'A' })).code).toBe(3)
})

test('the nearest instance is always returned first', async () => {
  await create({ Name: 'near', Service: { Service: 'web', Near: 'node-2' } })
  for (let time = 0; time < 8; time++) {
    expect((await answer(near)).answers.map(({ data }) => data)).toEqual(['10.0.0.2', '10.0.0.1'])
  }
})

test('a critical instance that is returned anyway has weight 0', async () => {
  await create({ Name: 'near', Service: { Service: 'web', IgnoreCheckIDs: ['alive'], Tags: ['v3'] } })
  expect(addressesIn(await answer({ ...near, type: 'SRV' }))).toEqual(['1 0 80 node-3.node.dc1.consul.'])
})

test('an instance that was deregistered is no longer returned', async () => {
  await create({ Name: 'near', Service: { Service: 'web' } })
  await answer(near)
  world.registry.apply({ type: 'deregister', node: 'node-1', serviceId: '', checkId: '' })
  while (addressesIn(await answer(near)).length > 1) await tick()
  expect(addressesIn(await answer(near))).toEqual(['10.0.0.2'])
})

test('instances in another datacenter have names there, and are polled', async () => {
  const other = dnsWorld()
  await other.register({ Node: 'far', Address: '10.9.0.1', Service: { Service: 'db', Port: 81 } })
  world.registry.others.set('dc2', other.api)
  await create({ Name: 'near', Service: { Service: 'db', Failover: { NearestN: 1 } } })
  expect(addressesIn(await answer({ ...near, type: 'SRV' }))).toEqual(['1 1 81 far.node.dc2.consul.'])
  other.registry.apply({ type: 'deregister', node: 'far', serviceId: '', checkId: '' })
  while ((await answer(near)).code !== 3) await tick()
})

test.each([
  ['of the sender', undefined],
  ["of a resolver's client", { address: '10.0.0.2', bits: 32 }],
])('proximity may depend on the address %s', async (_whose, subnet) => {
  await create({ Name: 'near', Service: { Service: 'web', Near: '_ip' } })
  const packet = encodeQuestion({ ...near, ednsBytes: 1_232, ...(subnet && { subnet }) })
  const sender = subnet ? '10.0.0.1' : '10.0.0.2'
  for (let time = 0; time < 8; time++) {
    expect(world.responder.answer(packet, false)).toBe('later')
    const { answers, edns } = decodeReply(await world.responder.answerLater(packet, false, sender))
    expect(answers.map(({ data }) => data)).toEqual(['10.0.0.2', '10.0.0.1'])
    // Other clients in the same network may get a different answer.
    expect(edns).toBe(subnet ? '1232 0008000800012020' + '0a000002' : '1232 ')
  }
})

test.each([
  ['::ffff:10.0.0.2', ['10.0.0.2', '10.0.0.1']],
  ['fe80::2%eth0', undefined],
])('the sender is recognised, although the socket reports it as %s', async (sender, order) => {
  await create({ Name: 'near', Service: { Service: 'web', Near: '_ip' } })
  const packet = encodeQuestion(near)
  for (let time = 0; time < 8; time++) {
    const { answers } = decodeReply(await world.responder.answerLater(packet, false, sender))
    const found = answers.map(({ data }) => data)
    expect(order ? found : found.toSorted()).toEqual(order ?? ['10.0.0.1', '10.0.0.2'])
  }
})

test("a resolver's client may have an IPv6 address", () => {
  const address = 'fd00'.padEnd(31, '0') + '3'
  const packet = Buffer.from(`0008001400028000${address}`, 'hex')
  const question = Object.assign(new ReadQuestion(), { subnetAt: 0, subnetBytes: packet.length })
  expect(callerOf(packet, question, '10.0.0.1')).toBe('fd00::3')
})

test('if no instance is near, clients are distributed as usual', async () => {
  await create({ Name: 'near', Service: { Service: 'web', Near: 'elsewhere' } })
  const first = new Set<string>()
  for (let time = 0; time < 64; time++) first.add((await answer(near)).answers[0]?.data ?? '')
  expect([...first].toSorted()).toEqual(['10.0.0.1', '10.0.0.2'])
})
