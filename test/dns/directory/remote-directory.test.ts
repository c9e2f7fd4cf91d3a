/** DNS on a client agent: results are kept up to date, and remain available without servers. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type ApiHandler, type ApiReply, replyOf } from '../../../src/ports/request.ts'
import { failure } from '../../../src/base/failure.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { RemoteDirectory } from '../../../src/dns/directory/remote-directory.ts'
import { registryWorld } from '../../support/api-world.ts'
import { decodeReply, encodeQuestion, type Question, type Reply } from '../../support/dns-client.ts'
import { settle } from '../../support/settle.ts'
import { addressesIn, dnsWorld, usualConfig, type DnsWorld } from '../dns-world.ts'

const maxStaleMs = 600_000
const web = { name: 'web.service.consul', type: 'A' } as const

let world: DnsWorld
let directory: RemoteDirectory
let isServerThere: boolean
/** What is answered while the server is not there. */
let instead: ApiReply
/** The requested paths, in order. */
let asked: string[]

beforeEach(() => {
  const server = registryWorld()
  isServerThere = true
  instead = replyOf(failure('agent.no-servers'))
  asked = []
  const handler: ApiHandler = async (request) => {
    asked.push(request.path)
    return isServerThere ? server.api(request) : instead
  }
  const { clock } = server
  directory = new RemoteDirectory({ handler, clock, metrics: silentMetrics }, { ...usualConfig, maxStaleMs })
  world = dnsWorld({}, { world: server, directory })
})
afterEach(async () => {
  directory.stop()
  await settle()
  expect(world.clock.pending).toBe(0)
})

async function ask(question: Question): Promise<Reply> {
  const packet = encodeQuestion(question)
  const reply = world.responder.answer(packet, false)
  return decodeReply(reply instanceof Buffer ? reply : await world.responder.answerLater(packet, false))
}

const instance = (at: number): object => ({
  Node: `node-${at}`,
  Address: `10.0.0.${at}`,
  NodeMeta: { rack: 'a' },
  Service: { ID: 'web', Service: 'web', Port: 80, Address: at === 3 ? '10.0.9.3' : '' },
})

test('the first query waits for a server, and later ones are answered immediately', async () => {
  await world.register(instance(1))
  expect(world.responder.answer(encodeQuestion(web), false)).toBe('later')
  expect(addressesIn(await ask(web))).toEqual(['10.0.0.1'])
  const requests = asked.length
  expect(addressesIn(world.ask(web))).toEqual(['10.0.0.1'])
  expect(addressesIn(world.ask({ ...web, type: 'SRV' }))).toEqual(['1 1 80 node-1.node.dc1.consul.'])
  expect(asked).toHaveLength(requests)
})

test('every kind of name is answered as by a server', async () => {
  for (const at of [1, 3]) await world.register(instance(at))
  const server = dnsWorld({}, { world })
  const names = [
    'web.service',
    'node-1.node',
    'absent.service',
    'absent.node',
    '0a000001.addr',
    '_._tcp.service',
  ].map((name) => `${name}.consul`)
  const reversed = ['1.0.0.10', '3.9.0.10', '9.9.9.9'].map((name) => `${name}.in-addr.arpa`)
  for (const name of [...names, ...reversed]) {
    for (const type of ['A', 'SRV', 'TXT', 'ANY', 'PTR'] as const) {
      const { code, answers, authority, additional } = await ask({ name, type, tcp: true })
      const sorted = (reply: Pick<Reply, 'answers' | 'additional'>): unknown[] =>
        [reply.answers, reply.additional].map((records) =>
          records.map((each) => JSON.stringify(each)).toSorted(),
        )
      const expected = server.ask({ name, type, tcp: true })
      expect({ name, type, code, authority }).toMatchObject({
        code: expected.code,
        authority: expected.authority,
      })
      expect(sorted({ answers, additional })).toEqual(sorted(expected))
    }
  }
})

test('a change reaches the client automatically', async () => {
  await world.register(instance(1))
  await ask(web)
  await world.register(instance(2))
  while (addressesIn(await ask(web)).length < 2) await new Promise((resume) => setImmediate(resume))
  expect(addressesIn(await ask(web))).toEqual(['10.0.0.1', '10.0.0.2'])
})

test('without servers, it keeps answering for as long as max_stale allows', async () => {
  await world.register(instance(1))
  await ask(web)
  isServerThere = false
  // Ends the current blocking query.
  await world.register(instance(2))
  await world.clock.advanceUntil(() => world.clock.nowMs() > maxStaleMs / 2, 1_000)
  expect(addressesIn(await ask(web))).toContain('10.0.0.1')
  await world.clock.advanceUntil(() => world.clock.nowMs() > maxStaleMs + 10_000, 1_000)
  const tooOld = ask(web)
  await world.clock.advanceUntil(() => world.clock.nowMs() > maxStaleMs + 20_000, 1_000)
  expect((await tooOld).code).toBe(2)
  isServerThere = true
  await world.clock.advanceUntil(() => world.clock.nowMs() > maxStaleMs + 30_000, 1_000)
  expect(addressesIn(await ask(web))).toEqual(['10.0.0.1', '10.0.0.2'])
})

test('with allow_stale off, it answers nothing that no server has confirmed', async () => {
  directory.reconfigure({ ...usualConfig, maxStaleMs, allowStale: false })
  await world.register(instance(1))
  await ask(web)
  isServerThere = false
  // Ends the current blocking query.
  await world.register(instance(2))
  await settle()
  const reply = ask(web)
  await world.clock.advanceUntil(() => world.clock.nowMs() > 5_000, 1_000)
  expect((await reply).code).toBe(2)
})

test('without servers, unknown names do not displace known ones', async () => {
  await world.register(instance(1))
  await ask(web)
  isServerThere = false
  for (let at = 0; at < 2_500; at++) {
    const packet = encodeQuestion({ name: `x${at}.node.consul`, type: 'A' })
    expect(world.responder.answer(packet, false)).toBe('later')
    if (at % 100 === 0) await new Promise((resume) => setImmediate(resume))
  }
  expect(addressesIn(world.ask(web))).toEqual(['10.0.0.1'])
})

test('more simultaneous names than the limit do not block each other forever', async () => {
  isServerThere = false
  const packets = Array.from({ length: 2_500 }, (_, at) =>
    encodeQuestion({ name: `x${at}.node.consul`, type: 'A' }),
  )
  const replies = Promise.all(packets.map((packet) => world.responder.answerLater(packet, false)))
  await world.clock.advanceUntil(() => world.clock.nowMs() > 10_000, 1_000)
  expect(new Set((await replies).map((reply) => decodeReply(reply).code))).toEqual(new Set([2]))
})

test('unused names are no longer kept up to date', async () => {
  await world.register(instance(1))
  await ask(web)
  await world.clock.advanceUntil(() => world.clock.nowMs() > 3_600_000, 10_000)
  const requests = asked.length
  await world.clock.advanceUntil(() => world.clock.nowMs() > 7_200_000, 10_000)
  expect(asked).toHaveLength(requests)
})

test('an address that was looked up once is not requested repeatedly', async () => {
  await ask({ name: '9.9.9.9.in-addr.arpa', type: 'PTR' })
  await world.clock.advanceUntil(() => world.clock.nowMs() > 600_000, 1_000)
  expect(asked.length).toBeLessThan(5)
})

test('an address that is looked up constantly is kept', async () => {
  const question = encodeQuestion({ name: '9.9.9.9.in-addr.arpa', type: 'PTR' })
  await world.responder.answerLater(question, false)
  for (let second = 1; second < 120; second++) {
    await world.clock.advanceUntil(() => world.clock.nowMs() > second * 1_000, 1_000)
    expect(world.responder.answer(question, false)).toBeInstanceOf(Buffer)
  }
})

const emptyList: ApiReply = {
  status: 200,
  headers: { 'X-Consul-Index': '1', 'X-Consul-Knownleader': 'false' },
  body: Buffer.from('[]'),
}

/** Whether the address is still known 30 s and 90 s after servers began to give this answer. */
async function keptDespite(reply: ApiReply): Promise<boolean[]> {
  await world.register(instance(1))
  await ask(web)
  ;[isServerThere, instead] = [false, reply]
  // Ends the current blocking query.
  await world.register(instance(2))
  const kept: boolean[] = []
  for (const ms of [30_000, 90_000]) {
    await world.clock.advanceUntil(() => world.clock.nowMs() > ms, 1_000)
    kept.push(addressesIn(await ask(web)).length > 0)
  }
  return kept
}

test('older data from a server without a leader does not replace a known answer', async () => {
  expect(await keptDespite(emptyList)).toEqual([true, true])
})

test('a server that does not know a datacenter has a minute to find it again', async () => {
  expect(await keptDespite(replyOf(failure('dc.unknown')))).toEqual([true, false])
})
