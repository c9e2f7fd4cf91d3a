/** Answers of a server to various names. `test/interop` compares them with Consul. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { failure } from '../../src/base/failure.ts'
import type { Directory } from '../../src/dns/directory/directory.ts'
import type { Freshness } from '../../src/dns/directory/freshness.ts'
import { StateDirectory } from '../../src/dns/directory/state-directory.ts'
import { registryWorld } from '../support/api-world.ts'
import { decodeReply, encodeQuestion } from '../support/dns-client.ts'
import { addressesIn, dnsWorld } from './dns-world.ts'

const notFresh = (refresh: Freshness['refresh']): Freshness => ({ isFresh: () => false, refresh })
const web = { name: 'web.service.consul', type: 'A' } as const
const instance = (at: number, status = 'passing'): object => ({
  Node: `node-${at}`,
  Address: `10.0.0.${at}`,
  Service: { ID: 'web', Service: 'web', Port: 80, Weights: { Passing: 10, Warning: 1 } },
  Check: { Name: 'alive', Status: status, ServiceID: 'web' },
})

test('the second domain may be part of the first', async () => {
  const { register, ask } = dnsWorld({ altDomain: 'test.consul' })
  await register(instance(1))
  for (const name of ['web.service.test.consul', 'web.service.dc1.test.consul', web.name])
    expect(addressesIn(ask({ ...web, name }))).toEqual(['10.0.0.1'])
})

describe('answers follow the state immediately', () => {
  test('when an instance is registered, fails, recovers and is removed', async () => {
    const { register, ask, registry } = dnsWorld()
    expect(ask(web).code).toBe(3)
    await register(instance(1))
    await register(instance(2))
    expect(addressesIn(ask(web))).toEqual(['10.0.0.1', '10.0.0.2'])
    await register(instance(1, 'critical'))
    expect(addressesIn(ask(web))).toEqual(['10.0.0.2'])
    await register(instance(1, 'warning'))
    expect(addressesIn(ask(web))).toEqual(['10.0.0.1', '10.0.0.2'])
    registry.apply({ type: 'deregister', node: 'node-2', serviceId: '', checkId: '' })
    expect(addressesIn(ask(web))).toEqual(['10.0.0.1'])
  })

  test('when a node gets another address, for its name and both addresses', async () => {
    const { register, ask, clock } = dnsWorld()
    const node = { name: 'db.node.consul', type: 'A' } as const
    const pointer = (last: number) => ask({ name: `${last}.0.0.10.in-addr.arpa`, type: 'PTR' })
    await register({ Node: 'db', Address: '10.0.0.1' })
    expect([ask(node).answers[0]?.data, pointer(1).answers[0]?.data]).toEqual([
      '10.0.0.1',
      'db.node.dc1.consul.',
    ])
    await register({ Node: 'db', Address: '10.0.0.2' })
    clock.advance(1_000)
    expect([ask(node).answers[0]?.data, pointer(2).answers[0]?.data]).toEqual([
      '10.0.0.2',
      'db.node.dc1.consul.',
    ])
    expect(pointer(1).code).toBe(3)
  })
})

test(`SRV records have the weight for the instance's health`, async () => {
  const { register, ask } = dnsWorld()
  await register(instance(1))
  await register(instance(2, 'warning'))
  expect(addressesIn(ask({ ...web, type: 'SRV' }))).toEqual([
    '1 1 80 node-2.node.dc1.consul.',
    '1 10 80 node-1.node.dc1.consul.',
  ])
})

test('a missing name may be cached as long as the SOA record says', async () => {
  const { ask } = dnsWorld()
  expect(ask({ ...web, name: 'absent.service.consul' })).toMatchObject({
    code: 3,
    answers: [],
    authority: [
      { name: 'service.consul.', type: 'SOA', ttl: 4, data: 'ns.consul. hostmaster.consul. 7 1 2 3 4' },
    ],
  })
})

test('the TTL is that of the exact name, then of the longest prefix, then of all services', async () => {
  const { register, ask } = dnsWorld({
    serviceTtl: { '*': 1, 'web*': 2, 'web-a*': 3, 'WEB-b': 4 },
    nodeTtl: 9,
  })
  const names = ['db', 'web', 'web-abc', 'web-b']
  for (const Service of names) await register({ Node: 'a', Address: '10.0.0.1', Service: { Service } })
  const ttls = names.map((name) => ask({ ...web, name: `${name}.service.consul` }).answers[0]?.ttl)
  expect(ttls).toEqual([1, 2, 3, 4])
  expect(ask({ ...web, name: 'a.node.consul' }).answers[0]?.ttl).toBe(9)
})

test('TTLs that are too large for a record are limited to its maximum', async () => {
  const endless = 5_000_000_000
  const { register, ask } = dnsWorld({
    nodeTtl: endless,
    soa: { refresh: endless, retry: 2, expire: 3, minTtl: endless },
  })
  await register({ Node: 'db', Address: '10.0.0.1' })
  expect(ask({ name: 'db.node.consul', type: 'A' }).answers[0]?.ttl).toBe(2_147_483_647)
  expect(ask({ name: 'consul', type: 'SOA' }).answers[0]?.data).toMatch(/ 2147483647 2 3 2147483647$/)
})

test('external names are refused, and not authoritatively', () => {
  expect(dnsWorld().ask({ name: 'example.org', type: 'A' })).toMatchObject({
    code: 5,
    flags: 'qr rd',
    authority: [],
  })
})

test('names may contain characters beyond ASCII', async () => {
  const { register, ask } = dnsWorld()
  await register({ Node: 'über', Address: '10.0.0.1' })
  const name = `${Buffer.from('über').toString('latin1')}.NODE.consul`
  expect(addressesIn(ask({ name, type: 'A' }))).toEqual(['10.0.0.1'])
})

test('services and tags beyond ASCII are found as written', async () => {
  const { register, ask } = dnsWorld()
  await register({ Node: 'a', Address: '10.0.0.1', Service: { Service: 'Über', Tags: ['Ä'] } })
  const name = Buffer.from('Ä.Über.service.consul').toString('latin1')
  expect(addressesIn(ask({ name, type: 'A' }))).toEqual(['10.0.0.1'])
})

test('three name servers are returned, each as often as the others', async () => {
  const { register, ask } = dnsWorld()
  for (const at of [1, 2, 3, 4, 5])
    await register({
      Node: `server-${at}`,
      Address: `10.0.0.${at}`,
      Service: { Service: 'consul', Port: 8300 },
    })
  const seen = new Set<string>()
  for (let time = 0; time < 30; time++) {
    const { answers, additional } = ask({ name: 'consul', type: 'NS' })
    expect([answers.length, additional.length]).toEqual([3, 3])
    for (const { data } of answers) seen.add(data)
  }
  expect(seen.size).toBe(5)
  expect(ask({ name: 'consul', type: 'SOA' }).authority).toHaveLength(3)
})

test('SRV has the aliases that lead from its target to an address', async () => {
  const { register, ask } = dnsWorld()
  const at = (Service: string, Address: string) =>
    register({ Node: 'a', Address: '10.0.0.1', Service: { Service, Address } })
  await Promise.all([
    at('db', '10.0.0.2'),
    at('alias', 'db.service.consul'),
    at('web', 'alias.service.consul'),
  ])
  expect(ask({ ...web, type: 'SRV' }).additional).toMatchObject([
    { name: 'alias.service.consul.', type: 'CNAME', data: 'db.service.consul.' },
    { name: 'db.service.consul.', type: 'A', data: '10.0.0.2' },
  ])
})

test('aliases that form a loop end', async () => {
  const { register, ask } = dnsWorld()
  const alias = (Service: string, to: string) =>
    register({
      Node: 'a',
      Address: '10.0.0.1',
      Service: { ID: Service, Service, Address: `${to}.service.consul` },
    })
  await alias('egg', 'hen')
  await alias('hen', 'egg')
  const { code, answers } = ask({ ...web, name: 'egg.service.consul' })
  expect(code).toBe(0)
  expect(answers.length).toBeLessThanOrEqual(4)
  expect(ask({ name: 'egg.service.consul', type: 'SRV' }).answers).toHaveLength(1)
})

describe('a refusal', () => {
  const { ask, responder } = dnsWorld(
    {},
    { freshness: notFresh(() => Promise.reject(failure('raft.no-leader'))) },
  )

  test('contains the question and EDNS sizes of the query', async () => {
    const question = { ...web, ednsBytes: 1_232 }
    const failed = decodeReply(await responder.answerLater(encodeQuestion(question), false))
    expect(failed).toMatchObject({ code: 2, question: `${web.name}. 1 1`, edns: '1232 ' })
    expect(ask({ ...question, class: 3 })).toMatchObject({
      code: 5,
      question: `${web.name}. 1 3`,
      edns: '1232 ',
    })
  })

  test('does not announce a missing question', () => {
    const packet = encodeQuestion(web)
    packet.writeUInt16BE(0x0201, 4)
    expect((responder.answer(packet, false) as Buffer).toString('hex')).toBe(`000181010000${'0'.repeat(12)}`)
  })
})

test('names that are queried repeatedly are watched once', async () => {
  const world = registryWorld()
  const near = new StateDirectory(world.registry.state, world.clock)
  let watched = 0
  const directory: Directory = {
    instances: (name) => near.instances(name),
    node: (name) => near.node(name),
    addressOwner: (address) => near.addressOwner(address),
    declared: () => expect.unreachable(),
    datacenters: () => expect.unreachable(),
    watch(topics, run) {
      watched++
      return near.watch(topics, run)
    },
  }
  const { ask, responder } = dnsWorld({}, { world, directory })
  for (let time = 0; time < 5; time++) {
    ask({ ...web, type: 'MX' })
    await responder.answerLater(encodeQuestion(web), false)
  }
  expect(watched).toBe(2)
})

describe('with allow_stale off', () => {
  test('a name is answered only after the leader has confirmed the state', async () => {
    let confirm = Promise.withResolvers<void>()
    const { register, responder } = dnsWorld({}, { freshness: notFresh(() => confirm.promise) })
    await register(instance(1))
    const question = encodeQuestion(web)
    expect(responder.answer(question, false)).toBe('later')
    const confirmed = responder.answerLater(question, false)
    confirm.resolve()
    expect((await confirmed)[3]).toBe(0)
    confirm = Promise.withResolvers()
    const refused = responder.answerLater(question, false)
    confirm.reject(failure('raft.no-leader'))
    expect((await refused)[3]).toBe(2)
  })

  test('a leader that does not respond takes no more time than clients wait', async () => {
    const { responder, clock } = dnsWorld({}, { freshness: notFresh(() => new Promise(() => {})) })
    const reply = responder.answerLater(encodeQuestion(web), false)
    clock.advance(4_999)
    expect((await reply)[3]).toBe(2)
    expect(clock.pending).toBe(0)
  })
})

describe('any packet', () => {
  const { responder } = dnsWorld()

  test('gets no reply longer than a header unless it is a query', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 600 }), (bytes) => {
        const reply = responder.answer(Buffer.from(bytes), false)
        expect(
          reply === undefined || (reply instanceof Buffer && reply.length <= Math.max(bytes.length, 12)),
        ).toBe(true)
      }),
      { seed: 1, numRuns: 2_000 },
    )
  })

  test('that is a query with one changed byte gets a reply or none', async () => {
    const question = encodeQuestion({ ...web, ednsBytes: 1_232, subnet: { address: '10.1.2.0', bits: 24 } })
    await fc.assert(
      fc.property(fc.nat(question.length - 1), fc.nat(255), fc.nat(question.length), (at, octet, length) => {
        const packet = Buffer.from(question.subarray(0, length))
        if (at < length) packet[at] = octet
        const reply = responder.answer(packet, false)
        expect(reply === undefined || reply instanceof Buffer).toBe(true)
      }),
      { seed: 1, numRuns: 2_000 },
    )
  })

  test('of more than 4,096 bytes is not a query, over either transport', () => {
    const codeOf = (length: number): number => {
      const packet = Buffer.concat([encodeQuestion(web)], length)
      return decodeReply(responder.answer(packet, false) as Buffer).code
    }
    expect([codeOf(4_096), codeOf(4_097)]).toEqual([3, 1])
  })

  test('that is a reply is not answered, or two servers could reply to each other forever', () => {
    const packet = encodeQuestion(web)
    packet[2] = 0x81
    expect(responder.answer(packet, false)).toBeUndefined()
  })
})
