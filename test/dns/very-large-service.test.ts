import { expect, test } from 'vitest'
import type { Directory } from '../../src/dns/directory/directory.ts'
import { aNode, aService } from '../state/builders.ts'
import { decodeReply, encodeQuestion, type Question } from '../support/dns-client.ts'
import { addressesIn, dnsWorld, type DnsWorld } from './dns-world.ts'

const web: Question = { name: 'web.service.consul', type: 'A', tcp: true }
const addressOf = (at: number): string => `10.0.${at >> 8}.${at & 255}`

function register({ registry }: DnsWorld, at: number, port: number): void {
  const node = aNode({ name: `node-${at}`, address: addressOf(at) })
  registry.apply({ type: 'register', node, skipNodeUpdate: false, service: aService({ port }), checks: [] })
}

test('other names are answered while the first queries for a very large service wait for its list', async () => {
  const world = dnsWorld()
  for (let at = 0; at < 3_000; at++) register(world, at, 80)
  // Each step uses up a time slice.
  let nowMs = world.clock.nowMs()
  world.clock.nowMs = () => (nowMs += 2)
  const packet = encodeQuestion(web)
  expect(world.responder.answer(packet, true)).toBe('later')
  const waiting = [1, 2].map(() => world.responder.answerLater(packet, true))
  await new Promise((resume) => setImmediate(resume))
  expect(addressesIn(world.ask({ name: 'node-7.node.consul', type: 'A' }))).toEqual([addressOf(7)])
  register(world, 3_000, 80)
  for (const reply of await Promise.all(waiting)) expect(decodeReply(reply).answers).toHaveLength(3_001)
  expect(world.ask(web).answers).toHaveLength(3_001)
  expect(world.clock.pending).toBe(0)
})

test('each instance of a service that does not fit into a message gets its turn', async () => {
  const world = dnsWorld()
  const all = Array.from({ length: 4_200 }, (_, at) => at)
  for (const at of all) register(world, at, 80)
  const first = addressesIn(decodeReply(await world.responder.answerLater(encodeQuestion(web), true)))
  register(world, 0, 81)
  const second = addressesIn(world.ask(web))
  // As many as fit into 64 KiB.
  expect(first.length).toBeGreaterThan(4_000)
  expect(first.length).toBeLessThan(all.length)
  expect(new Set([...first, ...second])).toEqual(new Set(all.map(addressOf)))
})

test('no more instances are looked at than fit into a message', () => {
  let looked = 0
  const instances = Array.from({ length: 10_000 }, (_, at) => ({
    node: aNode({ name: `node-${at}`, address: `10.0.${at >> 8}.${at & 255}` }),
    service: aService(),
    get checks() {
      looked += 1
      return []
    },
  }))
  const directory: Directory = {
    instances: () => ({ key: 'web', topics: [], run: () => ({ index: 1, value: instances }) }),
    node: () => expect.unreachable(),
    addressOwner: () => expect.unreachable(),
    declared: () => expect.unreachable(),
    datacenters: () => expect.unreachable(),
    watch: () => expect.unreachable(),
  }
  const { ask } = dnsWorld({}, { directory })
  const { answers } = ask({ name: 'web.service.consul', type: 'A', tcp: true })
  expect(answers.length).toBeGreaterThan(4_000)
  expect(looked).toBeLessThan(5_000)
})
