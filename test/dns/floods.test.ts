/** Limits for the sum of queries, each of which is harmless. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { AnswerCache } from '../../src/dns/answer-cache.ts'
import { Lookup } from '../../src/dns/answer/lookup.ts'
import { recordType } from '../../src/dns/answer/message.ts'
import { pending, type Directory, type Instance } from '../../src/dns/directory/directory.ts'
import { RemoteDirectory } from '../../src/dns/directory/remote-directory.ts'
import { serveTcp } from '../../src/dns/sockets/tcp.ts'
import { aNode, aService } from '../state/builders.ts'
import { registryWorld } from '../support/api-world.ts'
import { decodeReply, encodeQuestion } from '../support/dns-client.ts'
import { dnsWorld, usualConfig } from './dns-world.ts'

function instancesAt(count: number, addressOf: (at: number) => string): readonly Instance[] {
  return Array.from({ length: count }, (_, at) => ({
    node: aNode({ name: `node-${at}` }),
    service: aService({ address: addressOf(at) }),
    checks: [],
  }))
}

/** Every service has these instances. */
function directoryOf(read: () => readonly Instance[], watchers = new Set<unknown>()): Directory {
  return {
    instances: (key) => ({ key, topics: [key], run: () => ({ index: 1, value: read() }) }),
    node: () => expect.unreachable(),
    addressOwner: () => expect.unreachable(),
    declared: () => expect.unreachable(),
    datacenters: () => expect.unreachable(),
    watch(_, run) {
      watchers.add(run)
      return () => void watchers.delete(run)
    },
  }
}

test('large answers displace older ones before they fill the memory', () => {
  const instances = instancesAt(200, (at) => `10.0.0.${at}`)
  const watchers = new Set()
  const directory = directoryOf(() => instances, watchers)
  const cache = new AnswerCache(new Lookup(directory, usualConfig, 'dc1', []), directory, 1_000_000)
  const name = (at: number): string => `\x03${100 + at}\x07service\x06consul`
  for (let at = 0; at < 100; at++) cache.find(name(at), at % 2 ? recordType.a : recordType.srv)
  expect(cache.get(name(99), recordType.a)?.rows).toHaveLength(200)
  expect(cache.size).toBeGreaterThan(2)
  expect(cache.size).toBeLessThan(20)
  expect(watchers.size).toBe(cache.size)
  cache.clear()
  expect([cache.size, watchers.size]).toEqual([0, 0])
})

test('large results of servers displace older ones', async () => {
  const world = dnsWorld()
  for (const name of ['a', 'b', 'c']) {
    const Service = { Service: name, Tags: ['x'.repeat(10_000)] }
    await world.register({ Node: 'n', Address: '10.0.0.1', Service })
  }
  const parts = { handler: world.api, clock: world.clock, metrics: silentMetrics, bytesMax: 25_000 }
  const directory = new RemoteDirectory(parts, usualConfig)
  onTestFinished(() => directory.stop())
  const isKnown = (name: string): boolean => directory.instances(name).run().value !== pending
  for (const name of ['a', 'b', 'c']) {
    expect(isKnown(name)).toBe(false)
    await new Promise<void>((resolve) => directory.watch(directory.instances(name).topics, resolve))
  }
  expect(['c', 'b', 'a'].map(isKnown)).toEqual([true, true, false])
})

test.each(['A', 'SRV'] as const)(
  'aliases that lead to each other do not multiply the work for %s',
  (type) => {
    const instances = instancesAt(200, (at) => `s${at}.service.consul`)
    let reads = 0
    const directory = directoryOf(() => (++reads > 200 ? expect.unreachable() : instances))
    const { answers } = dnsWorld({}, { directory }).ask({ name: 'web.service.consul', type, tcp: true })
    expect(answers.length).toBeGreaterThan(0)
  },
)

test('costly names wait in a queue, while cached ones are answered at once', async () => {
  const world = registryWorld()
  let nowMs = 0
  world.clock.nowMs = () => nowMs
  const instances = instancesAt(1, () => '10.0.0.1')
  const directory = directoryOf(() => {
    nowMs += 10
    return instances
  })
  const { responder, ask } = dnsWorld({}, { world, directory })
  const packets = Array.from({ length: 100 }, (_, at) =>
    encodeQuestion({ name: `s${at}.service.consul`, type: 'A' }),
  )
  const later = packets.filter((packet) => responder.answer(packet, false) === 'later')
  expect(nowMs).toBeLessThan(50)
  expect(ask({ name: 's0.service.consul', type: 'A' }).answers).toHaveLength(1)
  const replies = later.map((packet) => responder.answerLater(packet, false))
  expect(nowMs).toBeLessThan(50)
  for (const reply of await Promise.all(replies)) expect(decodeReply(reply).answers).toHaveLength(1)
  nowMs += 1_000
  expect(ask({ name: 'new.service.consul', type: 'A' }).answers).toHaveLength(1)
})

test('many queries on one TCP connection leave turns for other work', async () => {
  const address = { host: '127.0.86.43', port: 8600 }
  let [answered, inFirstTurn] = [0, 0]
  const answer = (): Buffer => {
    if (++answered === 1) setImmediate(() => (inFirstTurn = answered))
    return Buffer.alloc(1)
  }
  const responder = { answer, answerLater: () => expect.unreachable() }
  onTestFinished(await serveTcp({ responder, log: silentLogger }, address))
  const socket = connect(address).end(Buffer.alloc(2 * 10_000))
  await once(socket.resume(), 'close')
  expect(socket.bytesRead).toBe(3 * 10_000)
  expect(inFirstTurn).toBeLessThan(5_000)
})
